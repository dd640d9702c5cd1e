//! The part of an audit that adds up the spending of privacy budgets.

use std::collections::BTreeMap;

use retrograph_graph::value::Value;
use retrograph_privacy::Cost;
use retrograph_server::Spending;

use crate::failure::Failure;
use crate::output::{Format, print_table};

const COLUMNS: [&str; 9] = [
    "month",
    "tenant",
    "analyst",
    "purpose",
    "queries",
    "repeats",
    "exactAnswers",
    "epsilon",
    "delta",
];

/// Prints the sums of the private queries of each month, tenant, analyst and purpose.
pub(super) fn print(
    lines: &BTreeMap<[String; 4], Vec<Spending>>,
    format: Format,
) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for (key, queries) in lines {
        // The amounts are added in the exact units of budgets.
        let mut cost = Cost::default();
        for query in queries {
            let own = Cost::of_budget(&Value::Float(query.epsilon), &Value::Float(query.delta));
            cost = cost.plus(own.map_err(|error| {
                Failure::new(format!("the inventory has a wrong spend: {error}"))
            })?);
        }
        let repeats = queries.iter().filter(|query| query.is_repeat).count();
        let exact = queries
            .iter()
            .filter(|query| query.is_exact && !query.is_repeat)
            .count();
        let counts = [queries.len(), repeats, exact].map(|count| Value::Int(count as i64));
        let amounts = [cost.epsilon(), cost.delta()].map(Value::Float);
        rows.push(
            key.clone()
                .map(Value::string)
                .into_iter()
                .chain(counts)
                .chain(amounts),
        );
    }
    print_table(format, &COLUMNS, rows)
}
