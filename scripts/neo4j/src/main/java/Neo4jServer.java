import java.nio.file.Path;
import org.neo4j.configuration.GraphDatabaseSettings;
import org.neo4j.configuration.connectors.BoltConnector;
import org.neo4j.configuration.helpers.SocketAddress;
import org.neo4j.harness.Neo4jBuilders;

/** A Neo4j of the community edition on the loopback address, without users: {@code Neo4jServer PORT FOLDER}. */
public class Neo4jServer {
  public static void main(String[] arguments) throws InterruptedException {
    var address = new SocketAddress("127.0.0.1", Integer.parseInt(arguments[0]));
    var server = Neo4jBuilders.newInProcessBuilder(Path.of(arguments[1]))
        .withDisabledServer()
        .withConfig(BoltConnector.listen_address, address)
        .withConfig(GraphDatabaseSettings.udc_enabled, false)
        .build();
    System.out.println("listening on " + server.boltURI());
    Thread.currentThread().join();
  }
}
