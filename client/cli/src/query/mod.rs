//! `retrograph query`: statements from the command line, a file or standard input. Other commands run their statements through it.

mod job;
pub mod job_file;

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use retrograph_cypher::split_statements;
use retrograph_daemon::{actor, read_csv_from};
use retrograph_graph::value::Value;
use retrograph_server::Wanted;
use retrograph_textfile::{Encoding, NAME_THE_ENCODING, decode};

use crate::conversation::{Conversation, Origin, Ran, choose};
use crate::failure::{Failure, Kind};
use crate::options::{EncodingArguments, MomentArguments, ServerArguments};
use crate::output::{Format, Printer};
use crate::remote::{Place, Remote};
use crate::session::{Session, open, open_to_look};
use crate::{evidence, shell, terminal};

/// `retrograph query`
#[derive(Debug, Default, Args)]
#[command(
    after_help = "Example: retrograph query harbor --as-of 2026-01-10T12:00:00Z --param \
    id=A-1177 'MATCH (:Account {id: $id})-[:PAID]->(b) RETURN DISTINCT b.id'"
)]
pub struct QueryArguments {
    /// Set by the commands whose statements change nothing, so that they leave a backup as it is.
    #[arg(skip)]
    pub only_looks: bool,
    /// The graph; not needed if there is just one
    #[arg(required_unless_present = "file")]
    pub graph: Option<String>,
    /// One or more statements, separated by semicolons; `-` reads them from standard input
    #[arg(conflicts_with = "file")]
    pub text: Option<String>,
    /// Read the statements from a file
    #[arg(long, value_name = "FILE")]
    pub file: Option<PathBuf>,
    #[command(flatten)]
    pub script: EncodingArguments,
    /// A parameter: JSON where the value is JSON, else a string. Can be given many times
    #[arg(long = "param", value_name = "NAME=VALUE", value_parser = crate::parameters::parse_pair)]
    pub parameters: Vec<crate::parameters::Pair>,
    /// Parameters from a file that holds a JSON object
    #[arg(long, value_name = "FILE")]
    pub params: Option<PathBuf>,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// The folder whose files LOAD CSV may read, as file:///name.csv
    #[arg(long, value_name = "DIR")]
    pub import_dir: Option<PathBuf>,
    /// Have the answer stated in the ledger, and write the receipt to a file; who asked what goes to one beside it that
    /// ends in .open
    #[arg(long, value_name = "FILE")]
    pub receipt: Option<PathBuf>,
    /// With --receipt: write the promise of the receipt, which waits for no disk
    #[arg(long, requires = "receipt")]
    pub promise: bool,
    /// Run one long query as a job of this name, which reads one version: if it is stopped, the same command goes on with it
    #[arg(long, value_name = "NAME", requires = "to", conflicts_with = "receipt")]
    pub job: Option<String>,
    /// With --job: the file for the rows, as --output json or csv says
    #[arg(long, value_name = "FILE", requires = "job")]
    pub to: Option<PathBuf>,
    /// How results are printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    /// Print CSV for a spreadsheet, with an apostrophe before texts that it would change, such as =1+1 or 007
    #[arg(long)]
    pub spreadsheet: bool,
    /// Why the query is run, such as a case number; receipts record it, and policies can read it
    #[arg(long, value_name = "TEXT")]
    pub purpose: Option<String>,
    /// Give up after a time such as 500ms, 10s or 2m
    #[arg(long, value_name = "TIME", value_parser = retrograph_config::parse_duration)]
    pub timeout: Option<Duration>,
    /// Who runs the query, as recorded with commits [default: the user of the system; at a server, who
    /// logged in]
    #[arg(long, value_name = "NAME")]
    pub actor: Option<String>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Runs the statements one after the other, up to the first that fails.
pub fn run(place: &Place, arguments: QueryArguments) -> Result<(), Failure> {
    let mut arguments = without_graph(arguments)?;
    arguments.output = arguments.output.with_spreadsheet(arguments.spreadsheet)?;
    let (script, name) = script(&arguments)?;
    let statements = split_statements(&script);
    if statements.is_empty() {
        return Err(Failure::new(format!("{name} holds no statement")));
    }
    let origin = Origin {
        script: &script,
        name: &name,
    };
    let begin = opener(place, &arguments)?;
    let prepared = || {
        let mut session = begin()?;
        prepare(&mut *session, &arguments)?;
        Ok(session)
    };
    match (&arguments.job, &arguments.to, &statements[..]) {
        (Some(name), Some(to), [statement]) => {
            job::run(&prepared, (statement, origin), arguments.output, (name, to))
        }
        (Some(_), _, _) => Err(Failure::of(
            Kind::Usage,
            "a job is one statement, and there are several",
        )),
        (None, _, _) if arguments.receipt.is_none() && shell::has_commands(&script) => {
            shell::play(prepared()?, &script, arguments.output)
        }
        (None, _, _) => converse(&mut *prepared()?, &arguments, &statements, origin),
    }
}

/// Begins conversations, in any thread.
pub type Opener<'o> = dyn Fn() -> Result<Box<dyn Conversation>, Failure> + Send + Sync + 'o;

/// Begins a conversation where the graphs are.
pub fn begin(place: &Place, arguments: &QueryArguments) -> Result<Box<dyn Conversation>, Failure> {
    opener(place, arguments)?()
}

/// Opens the data directory, if the graphs are in one, and returns what begins conversations.
pub fn opener(place: &Place, arguments: &QueryArguments) -> Result<Box<Opener<'static>>, Failure> {
    match place {
        Place::Here(data) => {
            let database = match arguments.only_looks {
                true => open_to_look(data)?,
                false => open(data)?,
            };
            read_csv_from(
                &database,
                &crate::settings::of_files(arguments.import_dir.as_deref())?,
            )?;
            let actor = actor(arguments.actor.as_deref());
            Ok(Box::new(move || {
                Ok(Box::new(Session::new(Arc::clone(&database), actor.clone())))
            }))
        }
        Place::There(server) => {
            server.refuse_local(&arguments.actor, &arguments.import_dir)?;
            let server = server.clone();
            Ok(Box::new(move || Ok(Box::new(Remote::open(&server)?))))
        }
    }
}

/// Gives a conversation its graph, moment and parameters.
fn prepare(session: &mut dyn Conversation, arguments: &QueryArguments) -> Result<(), Failure> {
    if !choose(session, arguments.graph.as_deref())? {
        let names = session.graphs()?.into_iter().map(|graph| graph.name);
        let names: Vec<String> = names.collect();
        return Err(Failure::of(
            Kind::Usage,
            match names.as_slice() {
                [] => "there is no graph yet; `retrograph graph create NAME` makes one".to_owned(),
                names => format!("name a graph before the query: {}", names.join(", ")),
            },
        ));
    }
    session.travel(arguments.moment.moment())?;
    session.set_timeout(arguments.timeout);
    session.set_purpose(arguments.purpose.as_deref());
    if let Some(path) = &arguments.params {
        *session.parameters_mut() = crate::parameters::read_file(path)?;
    }
    session
        .parameters_mut()
        .extend(arguments.parameters.clone());
    Ok(())
}

/// The same for every place where the graph can be.
fn converse(
    session: &mut dyn Conversation,
    arguments: &QueryArguments,
    statements: &[&str],
    origin: Origin<'_>,
) -> Result<(), Failure> {
    let receipt = arguments.receipt.as_deref();
    if receipt.is_some() {
        if statements.len() > 1 {
            let message = "a receipt is of one statement, and there are several";
            return Err(Failure::of(Kind::Usage, message));
        }
        session.ask_for(Wanted::of(!arguments.promise, arguments.promise));
    }
    let ran = run_all(session, statements, origin, arguments.output, receipt);
    let built = session.finish_builds();
    ran.and(built)
}

fn run_all(
    session: &dyn Conversation,
    statements: &[&str],
    origin: Origin<'_>,
    format: Format,
    receipt: Option<&Path>,
) -> Result<(), Failure> {
    for (at, statement) in statements.iter().enumerate() {
        let ran = print(session, statement, origin, format).map_err(|failure| {
            if statements.len() == 1 {
                return failure;
            }
            failure.of_statement(|| {
                let line = origin.line_of(statement).unwrap_or_default();
                let (number, count) = (at + 1, statements.len());
                format!("statement {number} of {count}, {}:{line}", origin.name)
            })
        })?;
        if let (Some(path), Some(proof)) = (receipt, &ran.proof) {
            evidence::write(path, proof)?;
        }
        if terminal::is_watched() {
            terminal::remark(&ran.describe(true));
        }
    }
    Ok(())
}

/// Where one word is given, it is the text: the graph is the only one there is. A name alone is one of a graph
/// without a text.
fn without_graph(mut arguments: QueryArguments) -> Result<QueryArguments, Failure> {
    if arguments.text.is_none() && arguments.file.is_none() {
        let given = arguments.graph.take().unwrap_or_default();
        if given != "-" && !given.trim().contains(char::is_whitespace) {
            return Err(Failure::of(
                Kind::Usage,
                format!(
                    "there is no query: `retrograph query {given} 'MATCH (n) RETURN count(n)'`"
                ),
            ));
        }
        arguments.text = Some(given);
    }
    Ok(arguments)
}

/// The text of a file of statements, which may be compressed.
pub fn read_script(path: &Path, encoding: Option<Encoding>) -> Result<String, Failure> {
    let name = path.display().to_string();
    script_text(&name, retrograph_ingest::Input::open(path, encoding))
}

fn script_text(name: &str, input: std::io::Result<impl Read>) -> Result<String, Failure> {
    let mut bytes = Vec::new();
    let read = input.and_then(|mut input| input.read_to_end(&mut bytes));
    read.map_err(|error| Failure::new(format!("cannot read {name}: {error}")))?;
    String::from_utf8(bytes).map_err(|_| {
        Failure::new(format!(
            "cannot read {name}: it is not UTF-8; {NAME_THE_ENCODING}"
        ))
    })
}

fn script(arguments: &QueryArguments) -> Result<(String, String), Failure> {
    let encoding = arguments.script.encoding;
    match (&arguments.file, arguments.text.as_deref()) {
        (Some(path), _) => Ok((read_script(path, encoding)?, path.display().to_string())),
        (None, Some("-")) => Ok((
            script_text("standard input", decode(std::io::stdin(), encoding))?,
            "input".to_owned(),
        )),
        (None, text) => Ok((text.unwrap_or_default().to_owned(), "query".to_owned())),
    }
}

/// Runs one statement and prints its result on standard output, its warnings on standard error.
pub fn print(
    session: &dyn Conversation,
    statement: &str,
    origin: Origin<'_>,
    format: Format,
) -> Result<Ran, Failure> {
    let mut out = terminal::results();
    let mut printer = Printer::new(format, &mut out, terminal::width());
    let ran = match session.run(statement, origin, &mut printer) {
        Ok(ran) => ran,
        Err(failure) => {
            // The error says more than one about the output could.
            let _ = printer.abandon();
            return Err(failure);
        }
    };
    // A plan is shown in place of rows.
    match ran.plan {
        Some(_) if ran.rows == 0 => printer.abandon()?,
        _ => printer.finish()?,
    }
    for warning in &ran.notifications {
        terminal::complain(warning.trim_end());
    }
    if let Some(plan) = &ran.plan {
        print_text(&mut out, plan)?;
    }
    Ok(ran)
}

fn print_text(out: &mut dyn std::io::Write, text: &str) -> Result<(), Failure> {
    match writeln!(out, "{}", text.trim_end()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(()),
    }
}

/// The rows of a query that returns one list a row.
pub fn rows(session: &dyn Conversation, query: &str) -> Result<Vec<Vec<Value>>, Failure> {
    let found = session.evaluate(&format!("COLLECT {{ {query} }}"))?;
    let Value::List(rows) = found else {
        return Ok(Vec::new());
    };
    let row = |row: &Value| match row {
        Value::List(values) => values.to_vec(),
        other => vec![other.clone()],
    };
    Ok(rows.iter().map(row).collect())
}
