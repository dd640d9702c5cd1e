//! `retrograph import neo4j`: copies a running Neo4j, then compares what is on both sides.

mod address;
mod connection;
mod counts;
mod source;

use std::path::Path;

use retrograph_engine::Output;
use retrograph_graph::value::Value;

use self::address::Address;
use self::connection::Server;
use self::counts::Count;
use self::source::Neo4jSource;
use super::arguments::Neo4jArguments;
use super::{Destination, import};
use crate::failure::{Failure, Kind, chain};
use crate::output::{Format, Printer};
use crate::remote::Place;
use crate::terminal;

/// The variables that Neo4j's own tools read.
const USER_VARIABLE: &str = "NEO4J_USERNAME";
const PASSWORD_VARIABLE: &str = "NEO4J_PASSWORD";

/// The user that every Neo4j begins with.
const USER_DEFAULT: &str = "neo4j";

/// Copies, then compares.
pub fn run(place: &Place, mut arguments: Neo4jArguments) -> Result<(), Failure> {
    let address =
        Address::parse(&arguments.address).map_err(|message| Failure::of(Kind::Usage, message))?;
    let server = Server {
        address,
        login: login(arguments.login.as_deref())?,
        authority: arguments.authority.take(),
        database: arguments.database.take(),
    };
    let name = server.to_string();
    let import_arguments = &mut arguments.import;
    import_arguments.job.get_or_insert_with(|| name.clone());
    let open = || Neo4jSource::open(server.connect()?, &name);
    let destination = import(place, &open, import_arguments, Path::new(&name))?;

    let mut connection = server
        .connect()
        .map_err(|error| Failure::new(chain(&error)))?;
    let counts = counts::compare(&mut connection, &destination, &arguments.import.graph)?;
    print(&counts)?;
    if counts.iter().any(|count| count.original != count.copy) {
        return Err(Failure::new(format!(
            "{name} and the copy differ in number: it was written to meanwhile, or the graph held something \
             before. Copy it once more with --restart while nobody writes"
        )));
    }
    Ok(())
}

/// The user and the password: of the file, `user:password`, else of the environment.
fn login(file: Option<&Path>) -> Result<Option<(String, String)>, Failure> {
    if let Some(path) = file {
        let unusable =
            |reason: String| Failure::of(Kind::Usage, format!("{}: {reason}", path.display()));
        let text = retrograph_textfile::read_to_string(path)
            .map_err(|error| unusable(error.to_string()))?;
        let (user, password) = text
            .trim_end_matches(['\r', '\n'])
            .split_once(':')
            .ok_or_else(|| unusable("it does not hold user:password".to_owned()))?;
        return Ok(Some((user.to_owned(), password.to_owned())));
    }
    let variable = |name| std::env::var(name).ok().filter(|text| !text.is_empty());
    let user = variable(USER_VARIABLE);
    Ok(variable(PASSWORD_VARIABLE)
        .map(|password| (user.unwrap_or_else(|| USER_DEFAULT.to_owned()), password)))
}

fn print(counts: &[Count]) -> Result<(), Failure> {
    let mut out = terminal::results();
    let mut printer = Printer::new(Format::Table, &mut out, terminal::width());
    printer.head(&["compared", "in Neo4j", "copied"]);
    let number = |count: u64| Value::Int(i64::try_from(count).unwrap_or(i64::MAX));
    for count in counts {
        let cells = [
            Value::from(count.what.as_str()),
            number(count.original),
            number(count.copy),
        ];
        printer.print(&cells.map(Output::Value));
    }
    Ok(printer.finish()?)
}
