//! The fault `quota`: an analyst uses up a privacy budget, appeals, and goes on once a steward has approved.

use crate::DrillError;
use crate::cluster::Cluster;
use crate::load::{Load, PROBE_GRAPH};

const ANALYST: &str = "drill-analyst";
const STEWARD: &str = "drill-steward";

/// The budget pays for four queries, and so does an appeal.
const QUERIES_MAX: i64 = 5;

/// Makes the users and the budget, in the drill's own tenant.
pub(crate) async fn prepare(cluster: &Cluster<'_>, password: &str) -> Result<(), DrillError> {
    let mut statements = vec!["UNWIND range(1, 100) AS age CREATE (:Person {age: age})".to_owned()];
    for user in [ANALYST, STEWARD] {
        statements.extend([
            format!("CREATE USER `{user}` SET PASSWORD $password CHANGE NOT REQUIRED"),
            format!("CREATE ROLE `{user}`"),
            format!("GRANT ROLE `{user}` TO `{user}`"),
            format!("CALL tenant.assignUser($graph, '{user}')"),
        ]);
    }
    statements.extend([
        format!("GRANT PRIVATE ON GRAPH $graph TO `{ANALYST}`"),
        "CALL privacy.declare($graph, {unit: 'Person'})".to_owned(),
        "CALL privacy.release($graph, 'drill')".to_owned(),
        format!("CALL privacy.setBudget($graph, 'tenant', $graph, {{epsilon: 1, period: 'total', approver: '{STEWARD}'}})"),
    ]);
    for text in statements {
        cluster
            .run(&cluster.clients[0], PROBE_GRAPH, &text, |query| {
                query
                    .param("graph", PROBE_GRAPH)
                    .param("password", password)
            })
            .await?;
    }
    Ok(())
}

/// Plays it through. Returns the seconds from the refusal to the next answer. `round` keeps the queries from being repeats, which are free.
pub(crate) async fn exhaust_and_appeal(
    cluster: &Cluster<'_>,
    load: &Load,
    password: &str,
    round: i64,
) -> Result<f64, DrillError> {
    let [analyst, steward] = [ANALYST, STEWARD].map(|user| cluster.clients_of(user, password));
    let (analyst, steward) = (&analyst?[0], &steward?[0]);
    let ask = |age: i64| {
        let text = "PRIVATE EPSILON 0.25 MATCH (p:Person) WHERE p.age > $age RETURN count(*)";
        cluster.run(analyst, PROBE_GRAPH, text, move |query| {
            query.param("age", round * QUERIES_MAX + age)
        })
    };
    for age in 0..QUERIES_MAX {
        match ask(age).await {
            Err(DrillError::Statement { source, .. })
                if source.code()
                    == Some(retrograph_errors::ErrorCode::PrivacyBudgetExceeded.reason()) =>
            {
                let refused = load.now();
                let appeal = "CALL privacy.appeal($graph, 1.0, 'drill')";
                let filed = cluster
                    .run(analyst, "system", appeal, |query| {
                        query.param("graph", PROBE_GRAPH)
                    })
                    .await?;
                let id = filed
                    .first()
                    .and_then(|row| row.get_at::<String>(0).ok())
                    .unwrap_or_default();
                cluster
                    .run(steward, "system", "CALL approval.approve($id)", |query| {
                        query.param("id", id.as_str())
                    })
                    .await?;
                return ask(age).await.map(|_| load.now() - refused);
            }
            answered => drop(answered?),
        }
    }
    Err(DrillError::Timeout(
        "the privacy budget refuses a query".to_owned(),
    ))
}
