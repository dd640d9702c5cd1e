//! `retrograph policy`: validating and testing policies in files, and explaining what they hide.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use retrograph_engine::{Output, Parameters};
use retrograph_graph::value::Value;

use crate::failure::{Failure, Kind};
use crate::options::ServerArguments;
use crate::output::{Format, Printer};
use crate::policy::{Sandbox, Suite};
use crate::query::QueryArguments;
use crate::remote::Place;
use crate::{query, terminal};

/// `retrograph policy …`
#[derive(Debug, Subcommand)]
pub enum PolicyAction {
    /// Check that a server would accept policies, without a server
    #[command(
        after_help = "Example: retrograph policy validate policies/*.cedar policies/harbor.cypher"
    )]
    Validate {
        /// Policies in Cedar (.cedar), or scripts of GRANT, DENY and CREATE POLICY (.cypher)
        #[arg(required = true)]
        files: Vec<PathBuf>,
        /// How to print the result
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
    },
    /// Run the queries of test files as their users, on sample data and without a server
    #[command(after_help = "Example: retrograph policy test policies/harbor.toml")]
    Test {
        /// Test files (.toml), which name policies, sample data, users and cases
        #[arg(required = true)]
        files: Vec<PathBuf>,
        /// How to print the result
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
    },
    /// Tell which rule hides an element from whom
    #[command(
        after_help = "Example: retrograph policy why harbor --query 'MATCH (a:Account {id: \"A-1177\"}) RETURN a' --for ana"
    )]
    Why(Box<WhyArguments>),
}

/// `retrograph policy why`
#[derive(Debug, Args)]
pub struct WhyArguments {
    /// A graph of a server, or a test file (.toml)
    #[arg(value_name = "GRAPH|FILE")]
    pub subject: String,
    /// A query that returns the nodes or relationships to explain, in one column
    #[arg(long)]
    pub query: String,
    /// The user to explain them for [default: every user]
    #[arg(long = "for", value_name = "USER")]
    pub for_user: Option<String>,
    /// The purpose that the user would claim
    #[arg(long)]
    pub purpose: Option<String>,
    /// How to print the result
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Runs the action; `place` tells where a server is.
pub fn run(place: &dyn Fn(&ServerArguments) -> Place, action: PolicyAction) -> Result<(), Failure> {
    match action {
        PolicyAction::Validate { files, output } => validate(&files, output),
        PolicyAction::Test { files, output } => test(&files, output),
        PolicyAction::Why(arguments) => why(place, *arguments),
    }
}

fn print(format: Format, columns: &[&str], rows: &[Vec<Output>]) -> Result<(), Failure> {
    let mut out = terminal::results();
    let mut printer = Printer::new(format, &mut out, terminal::width());
    printer.head(columns);
    rows.iter().for_each(|row| printer.print(row));
    Ok(printer.finish()?)
}

fn cells<const N: usize>(file: &Path, values: [Value; N]) -> Vec<Output> {
    let file = Value::string(file.display().to_string());
    [file]
        .into_iter()
        .chain(values)
        .map(Output::Value)
        .collect()
}

fn validate(files: &[PathBuf], format: Format) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for file in files {
        match Sandbox::new("policies")?.apply(file, &|_| true) {
            Ok(statements) => rows.push(cells(
                file,
                [Value::Int(i64::try_from(statements).unwrap_or(i64::MAX))],
            )),
            Err(failure) => terminal::complain(&failure.to_string()),
        }
    }
    match files.len() - rows.len() {
        0 => print(format, &["valid", "statements"], &rows),
        wrong => Err(Failure::new(format!(
            "{} of {} refused",
            wrong,
            terminal::count(files.len() as u64, "file")
        ))),
    }
}

fn test(files: &[PathBuf], format: Format) -> Result<(), Failure> {
    let (mut rows, mut failed) = (Vec::new(), 0);
    for file in files {
        let suite = Suite::load(file)?;
        if suite.cases.is_empty() {
            return Err(Failure::of(
                Kind::Usage,
                format!("{} has no [[cases]]", file.display()),
            ));
        }
        for case in &suite.cases {
            let problem = case.run(&suite.sandbox)?;
            failed += u64::from(problem.is_some());
            let passed = Value::Bool(problem.is_none());
            rows.push(cells(
                file,
                [
                    Value::string(&*case.name),
                    passed,
                    problem.map_or(Value::Null, Value::string),
                ],
            ));
        }
    }
    print(format, &["file", "case", "passed", "problem"], &rows)?;
    match failed {
        0 => Ok(()),
        _ => Err(Failure::new(format!(
            "{failed} of {} failed",
            terminal::count(rows.len() as u64, "case")
        ))),
    }
}

fn why(place: &dyn Fn(&ServerArguments) -> Place, arguments: WhyArguments) -> Result<(), Failure> {
    let text = format!(
        "UNWIND COLLECT {{\n{}\n}} AS found WITH elementId(found) AS element \
         CALL policy.why(element, $user, $purpose) YIELD user, property, visible, reason, rules \
         RETURN element, user, property, visible, reason, rules",
        arguments.query.trim_end().trim_end_matches(';')
    );
    let parameters = [("user", arguments.for_user), ("purpose", arguments.purpose)]
        .map(|(name, value)| (name.to_owned(), value.map_or(Value::Null, Value::string)));
    if arguments.subject.ends_with(".toml") {
        let suite = Suite::load(Path::new(&arguments.subject))?;
        let answer = suite.sandbox.run(&text, &Parameters::from(parameters));
        let answer = answer.map_err(|error| Failure::query(&error, &text, "query"))?;
        return print(
            arguments.output,
            &Vec::from_iter(answer.columns.iter().map(|name| &**name)),
            &answer.rows,
        );
    }
    let place = place(&arguments.server);
    if matches!(place, Place::Here(_)) {
        let message = "policies belong to a server whose users log in: name one with --server, or name a test file (.toml)";
        return Err(Failure::of(Kind::Usage, message));
    }
    let query = QueryArguments {
        graph: Some(arguments.subject),
        text: Some(text),
        parameters: parameters.into(),
        output: arguments.output,
        ..QueryArguments::default()
    };
    query::run(&place, query)
}
