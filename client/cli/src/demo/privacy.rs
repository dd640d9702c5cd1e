//! A chapter of the tour: an analyst counts people without seeing them.

use std::io::Write;

use retrograph_demo::NAME;
use retrograph_engine::{Collected, Output, Parameters, RunOptions};
use retrograph_graph::value::Value;
use retrograph_server::Database;

use super::tour::{show, write_statement, write_table};
use crate::failure::Failure;
use crate::policy::Sandbox;

const ANALYST: &str = "an_analyst";

const DECLARATION: &str = "CALL privacy.declare('harbor', {unit: 'Person', keys: {`Person.city`: ['Bergen', 'Riga', 'Varna']}});\n\
    CALL privacy.release('harbor', 'january');\n\
    CALL privacy.setBudget('harbor', 'tenant', 'main', {epsilon: 1, period: 'month'});\n\
    GRANT PRIVATE ON GRAPH harbor TO analyst;";

/// What the analyst tries, each with its introduction.
const ATTEMPTS: [(&str, &str); 3] = [
    (
        "The counts have random noise, so they differ in each tour:",
        "PRIVATE EPSILON 0.6 MATCH (p:Person) RETURN p.city AS city, count(*) AS people",
    ),
    (
        "Each answer spends some of the budget, which limits what all answers together reveal:",
        "PRIVATE EPSILON 0.6 MATCH (p:Person) WHERE p.name = 'Viktor Marlow' RETURN p.city, count(*)",
    ),
    (
        "The analyst cannot read the people themselves:",
        "MATCH (p:Person) RETURN p.name",
    ),
];

/// Runs private queries on a copy of the people, so that the data directory gets no budgets.
pub fn count(database: &Database, number: usize) -> Result<(), Failure> {
    let sandbox = copy_of_people(database)?;
    sandbox.add_user(ANALYST, &["analyst".to_owned()])?;
    sandbox.script(DECLARATION, "tour", &|_| true)?;
    let mut text = Vec::new();
    writeln!(
        text,
        "{number:>2} ▸ How many people live in each city, without seeing any of them?\n\
         \x20    The owner declares whom to protect and sets a privacy budget. The tour does this on a copy of the people.\n"
    )?;
    write_statement(DECLARATION, &mut text)?;
    for (introduction, query) in ATTEMPTS {
        writeln!(text, "     {introduction}\n")?;
        write_statement(query, &mut text)?;
        match sandbox.ask(ANALYST, None, query)? {
            Ok(answer) => write_table(&answer, &mut text)?,
            Err(refusal) => writeln!(text, "     Refused: {refusal}\n")?,
        }
    }
    show(&text)
}

/// A sandbox with the names and cities of the people.
pub fn copy_of_people(database: &Database) -> Result<Sandbox, Failure> {
    const READ: &str = "MATCH (p:Person) RETURN p.name, p.city";
    const WRITE: &str =
        "UNWIND $people AS person CREATE (:Person {name: person[0], city: person[1]})";
    let (graph, mut found) = (database.graph(NAME)?, Collected::default());
    database
        .engine()
        .run(
            &graph,
            READ,
            &Parameters::new(),
            &RunOptions::default(),
            &mut found,
        )
        .map_err(|error| Failure::query(&error, READ, "tour"))?;
    let value = |cell: &Output| match cell {
        Output::Value(value) => value.clone(),
        _ => Value::Null,
    };
    let sandbox = Sandbox::new(NAME)?;
    for batch in found.rows.chunks(10_000) {
        let people = batch
            .iter()
            .map(|row| Value::list(Vec::from_iter(row.iter().map(value))));
        let parameters =
            Parameters::from([("people".to_owned(), Value::list(Vec::from_iter(people)))]);
        sandbox
            .run(WRITE, &parameters)
            .map_err(|error| Failure::query(&error, WRITE, "tour"))?;
    }
    Ok(sandbox)
}
