package example;

import java.net.URI;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.neo4j.driver.AuthTokens;
import org.neo4j.driver.Config;
import org.neo4j.driver.Driver;
import org.neo4j.driver.GraphDatabase;
import org.neo4j.driver.TransactionConfig;
import org.neo4j.driver.exceptions.DatabaseException;
import org.neo4j.driver.net.ServerAddress;

/**
 * Payments that take place once each, also while the server that takes them dies. Makes those whose ids it reads, one a
 * line, and prints each id once the payment is certain.
 *
 * <pre>
 * mvn compile dependency:copy-dependencies
 * seq 100 | BOLT_URI=neo4j+s://graph.example:7687 BOLT_USER=ana BOLT_PASSWORD=… \
 *     java -cp 'target/classes:target/dependency/*' example.Payments
 * </pre>
 *
 * MEMBERS may name several members of a cluster, such as {@code one.example:7687 two.example:7687}, to connect while one is down.
 */
public final class Payments {
    private static final String UNKNOWN = "Neo.DatabaseError.Transaction.TransactionCommitFailed";

    static void main() {
        var auth = AuthTokens.basic(System.getenv("BOLT_USER"), System.getenv("BOLT_PASSWORD"));
        var config = Config.builder().withResolver(Payments::members).build();
        try (var driver = GraphDatabase.driver(System.getenv("BOLT_URI"), auth, config)) {
            for (var id = IO.readln(); id != null; id = IO.readln()) {
                pay(driver, id);
                IO.println(id);
            }
        }
    }

    /** Whom the driver asks for a routing table, in place of the address of BOLT_URI. */
    private static Set<ServerAddress> members(ServerAddress address) {
        var members = System.getenv("MEMBERS");
        if (members == null) {
            return Set.of(address);
        }
        return Stream.of(members.split(" "))
                .map(member -> URI.create("//" + member))
                .map(member -> ServerAddress.of(member.getHost(), member.getPort()))
                .collect(Collectors.toSet());
    }

    private static void pay(Driver driver, String id) {
        // However often this is run, by us or by the driver, the token has it take place once.
        var once = TransactionConfig.builder()
                .withMetadata(Map.of("token", "payment " + id))
                .build();
        try (var session = driver.session()) {
            session.executeWriteWithoutResult(tx -> tx.run("CREATE (:Payment {id: $id})", Map.of("id", id)), once);
        } catch (DatabaseException error) {
            // The driver leaves it to us to run again what may have taken place, if a server says so.
            if (!error.code().equals(UNKNOWN)) {
                throw error;
            }
            System.err.printf("%s once more: %s%n", id, error.getMessage());
            pay(driver, id);
        }
    }
}
