//! A chapter of the tour: one question, asked by two people, with two answers.

use std::io::Write;

use retrograph_demo::NAME;
use retrograph_server::Database;

use super::tour::{show, write_statement, write_table};
use crate::failure::Failure;
use crate::policy::Sandbox;

const POLICY: &str = "GRANT MATCH {*} ON GRAPH harbor TO investigator, analyst;\n\
    DENY TRAVERSE ON GRAPH harbor FOR (o:Organisation) WHERE o.name = 'Heron Holdings SA' TO analyst;\n\
    DENY READ {born} ON GRAPH harbor NODES Person TO analyst;";

const QUERY: &str = "MATCH path = (p:Person)-[:OWNS*1..3]->(:Account {id: 'A-1177'})\n\
    RETURN p.name AS person, p.born AS born, [n IN nodes(path)[1..-1] | n.name] AS through\n\
    ORDER BY person";

/// Applies a policy to a copy of the case, so that the data directory gets no users, and asks as two of them.
pub fn compare(database: &Database, number: usize) -> Result<(), Failure> {
    let sandbox = Sandbox::copy_of(database, NAME)?;
    sandbox.script(POLICY, "tour", &|_| true)?;
    let mut text = Vec::new();
    writeln!(
        text,
        "{number:>2} ▸ One question, two people, two answers: who is behind A-1177?\n\
         \x20    A policy hides the holding company from analysts, and with it every path through it. No query\n\
         \x20    gets around that, now or in the past. The tour applies it to a copy of the case.\n"
    )?;
    write_statement(POLICY, &mut text)?;
    write_statement(QUERY, &mut text)?;
    for role in ["investigator", "analyst"] {
        let user = format!("an_{role}");
        sandbox.add_user(&user, &[role.to_owned()])?;
        let answer = sandbox
            .ask(&user, None, QUERY)?
            .map_err(|error| Failure::query(&error, QUERY, "tour"))?;
        writeln!(text, "     An {role} sees:")?;
        write_table(&answer, &mut text)?;
    }
    show(&text)
}
