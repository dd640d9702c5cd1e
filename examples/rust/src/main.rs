//! Retrograph with neo4rs: the present, the past, retries, streams, errors.
//!
//!     BOLT_URI=bolt+s://graph.example:7687 BOLT_USER=ana BOLT_PASSWORD=… cargo run

use std::env::var;
use std::error::Error;
use std::time::{Duration, Instant};

use neo4rs::{ConfigBuilder, Graph, Neo4jErrorKind, Query, Txn, query};
use tokio::time::sleep;

const BALANCE: &str = "MATCH (a:Account {id: $id}) RETURN a.balance AS balance";

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let config = ConfigBuilder::default()
        .uri(var("BOLT_URI")?)
        .user(var("BOLT_USER")?)
        .password(var("BOLT_PASSWORD")?)
        .fetch_size(1000)
        .build()?;
    let graph = Graph::connect(config)?;

    let moment = retried(async || prepare(&graph).await).await?;
    let (now, past) = (
        retried(async || read_now(&graph).await).await?,
        retried(async || read_past(&graph, &moment).await).await?,
    );
    println!("A-1 has {now}, and had {past} at {}", moment.then);
    assert_eq!((now, past), (250, 100));

    let attempts = transfer(&graph, 50).await?;
    let now = retried(async || read_now(&graph).await).await?;
    println!("the transfer took {attempts} attempts; A-1 has {now}");
    assert!(attempts >= 2 && now == 250);

    let total = retried(async || stream(&graph).await).await?;
    println!("the rows add up to {total}");
    assert_eq!(total, 5_000_050_000);

    // Errors have codes that stay the same when messages change. Outside of a transaction this driver
    // repeats even such a query for a minute before it gives up.
    let second = retried(async || {
        let mut tx = graph.start_txn().await?;
        tx.run(query("CREATE (:Account {id: 'A-1'})")).await
    });
    match second.await {
        Err(neo4rs::Error::Neo4j(error)) => {
            println!("a second A-1: {}", error.code());
            assert_eq!(
                error.code(),
                "Neo.ClientError.Schema.ConstraintValidationFailed"
            );
        }
        other => panic!("the constraint did not hold: {other:?}"),
    }
    Ok(())
}

/// Runs the work again after a transient error, which had no effect: a conflict, or the loss of a cluster's leader. The
/// driver does so neither in a transaction nor once rows have begun to come.
async fn retried<T>(
    mut work: impl AsyncFnMut() -> Result<T, neo4rs::Error>,
) -> Result<T, neo4rs::Error> {
    let deadline = Instant::now() + Duration::from_secs(30);
    loop {
        match work().await {
            Err(neo4rs::Error::Neo4j(error))
                if error.kind() == Neo4jErrorKind::Transient && Instant::now() < deadline =>
            {
                eprintln!("once more: {}", error.code());
                sleep(Duration::from_millis(200)).await;
            }
            done => return done,
        }
    }
}

struct Moment {
    then: String,
    graph: String,
}

/// Two accounts, then a change. Returns the moment before the change, and the graph's name.
async fn prepare(graph: &Graph) -> Result<Moment, neo4rs::Error> {
    for text in [
        "MATCH (a:Account) DETACH DELETE a",
        "CREATE CONSTRAINT account_id IF NOT EXISTS FOR (a:Account) REQUIRE a.id IS UNIQUE",
        "UNWIND ['A-1', 'A-2'] AS id CREATE (:Account {id: id, balance: 100})",
    ] {
        graph.run(query(text)).await?;
    }
    // Every element knows since when it has been as it is.
    let since = "MATCH (a:Account {id: 'A-1'}) RETURN toString(system_from(a)) AS then";
    let row = graph.execute(query(since)).await?.single().await?;
    let name = graph
        .execute(query("CALL db.info() YIELD name RETURN name"))
        .await?
        .single()
        .await?;
    let raise = "MATCH (a:Account {id: 'A-1'}) SET a.balance = 250";
    graph.run(query(raise)).await?;
    Ok(Moment {
        then: row.get("then")?,
        graph: name.get("name")?,
    })
}

async fn read_now(graph: &Graph) -> Result<i64, neo4rs::Error> {
    let row = graph
        .execute(query(BALANCE).param("id", "A-1"))
        .await?
        .single()
        .await?;
    Ok(row.get("balance")?)
}

/// The driver sends no metadata with transactions, so the moment is in the name of the database, or in the
/// query.
async fn read_past(graph: &Graph, moment: &Moment) -> Result<i64, neo4rs::Error> {
    let database = format!("{}@{}", moment.graph, moment.then);
    let mut rows = graph
        .execute_on(database, query(BALANCE).param("id", "A-1"))
        .await?;
    let by_name: i64 = rows.single().await?.get("balance")?;
    let text = format!("AS OF datetime($then) {BALANCE}");
    let in_query = query(&text)
        .param("id", "A-1")
        .param("then", moment.then.as_str());
    let row = graph.execute(in_query).await?.single().await?;
    assert_eq!(by_name, row.get::<i64>("balance")?);
    Ok(by_name)
}

/// Moves money. This driver leaves it to us to begin again when somebody came in between.
async fn transfer(graph: &Graph, amount: i64) -> Result<u32, neo4rs::Error> {
    let mut rival = Some(query("MATCH (a:Account {id: 'A-1'}) SET a.balance = 300"));
    let mut attempts = 0;
    retried(async || {
        attempts += 1;
        let mut tx = graph.start_txn().await?;
        move_money(graph, &mut tx, amount, &mut rival).await?;
        tx.commit().await
    })
    .await?;
    Ok(attempts)
}

async fn move_money(
    graph: &Graph,
    tx: &mut Txn,
    amount: i64,
    rival: &mut Option<Query>,
) -> Result<(), neo4rs::Error> {
    let mut rows = tx.execute(query(BALANCE).param("id", "A-1")).await?;
    let balance: i64 = rows.single(tx.handle()).await?.get("balance")?;
    if let Some(change) = rival.clone() {
        // Somebody else is quicker: this transaction can no longer commit what it has read.
        graph.run(change).await?;
        *rival = None;
    }
    let take = query("MATCH (a:Account {id: 'A-1'}) SET a.balance = $balance");
    tx.run(take.param("balance", balance - amount)).await?;
    let give = query("MATCH (a:Account {id: 'A-2'}) SET a.balance = a.balance + $amount");
    tx.run(give.param("amount", amount)).await
}

/// A hundred thousand rows, of which a thousand at a time are on their way.
async fn stream(graph: &Graph) -> Result<i64, neo4rs::Error> {
    let text = "UNWIND range(1, 100000) AS x RETURN x, 'row ' + x AS text";
    let mut rows = graph.execute(query(text)).await?;
    let mut total = 0;
    while let Some(row) = rows.next().await? {
        total += row.get::<i64>("x")?;
    }
    Ok(total)
}
