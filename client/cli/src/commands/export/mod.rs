//! `retrograph export`: a graph, now or as it was, in a form that `import` reads or as Parquet.

#[cfg(feature = "cold")]
mod parquet;

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::{Args, ValueEnum};
use retrograph_daemon::actor;
use retrograph_engine::Output;
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_ingest::export::{
    ExportError, ExportReport, Formulas, Line, export_csv, export_history, export_jsonl,
    export_times,
};
use retrograph_ingest::schema;
use retrograph_server::job_kinds;

use crate::conversation::Conversation;
use crate::failure::{Failure, Kind, chain};
use crate::moment::Moment;
use crate::options::{MomentArguments, ServerArguments};
use crate::output::warn_of_formulas;
use crate::query::job_file::{JobFile, Order};
use crate::remote::{Connection, Place, Remote, Server};
use crate::session::{Session, open, open_to_look};
use crate::{remote, terminal};

/// How many bytes of lines are fetched from a server before they are written.
const FETCHED_BYTES: usize = 256 << 10;

const NODES_QUERY: &str = "MATCH (n) RETURN n";
const RELATIONSHIPS_QUERY: &str = "MATCH ()-[r]->() RETURN r";

/// `retrograph export`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph export harbor --as-of 2026-01-10T12:00:00Z \
    --format jsonl > harbor.jsonl"
)]
pub struct ExportArguments {
    /// The graph
    pub graph: String,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// JSON Lines, two CSV files with typed headers, or Parquet files
    #[arg(long, value_enum, default_value_t = ExportFormat::Jsonl)]
    pub format: ExportFormat,
    /// With --format csv: put an apostrophe before texts that a spreadsheet would change, such as
    /// =1+1 or 007; `import csv` takes it off again
    #[arg(long)]
    pub spreadsheet: bool,
    /// Write every version with its time, and with the periods that it states
    #[arg(long)]
    pub history: bool,
    /// Write when in the world each element held, and with which properties (`VALID FROM`), as far as is known
    #[arg(long)]
    pub times: bool,
    /// Export a graph that has personal properties. The files have their values in plain, out of reach of erasures
    #[arg(long)]
    pub unseal: bool,
    /// The file for JSON Lines [default: standard output], or the directory for CSV or Parquet
    #[arg(long, value_name = "PATH", required_if_eq_any([("format", "csv"), ("format", "parquet")]))]
    pub to: Option<PathBuf>,
    /// State in the ledger under this name how far the file is written, so that it has a manifest; run again, it goes on
    /// where it was stopped
    #[arg(long, value_name = "NAME", requires = "to")]
    pub job: Option<String>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// The forms of an export.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ExportFormat {
    /// One JSON object a line
    Jsonl,
    /// `nodes.csv` and `relationships.csv`
    Csv,
    /// `nodes.parquet` and `relationships.parquet`, for DuckDB and Spark
    Parquet,
}

/// Runs the command.
pub fn run(place: &Place, arguments: &ExportArguments) -> Result<(), Failure> {
    if arguments.job.is_some() && arguments.format == ExportFormat::Csv {
        return Err(Failure::new(
            "CSV cannot be exported as a job; use --format jsonl or --format parquet",
        ));
    }
    if arguments.spreadsheet && arguments.format != ExportFormat::Csv {
        return Err(Failure::of(Kind::Usage, "--spreadsheet needs --format csv"));
    }
    let data = match place {
        Place::Here(data) => data,
        Place::There(server) => return from_server(server, arguments),
    };
    let database = match arguments.job {
        Some(_) => open(data)?,
        None => open_to_look(data)?,
    };
    let graph = database.graph(&arguments.graph)?;
    check_unsealing(arguments, graph.has_personal_properties())?;
    let read = match arguments.moment.moment() {
        Moment::Now => graph.read_latest(),
        Moment::Version(version) => Graph::read_at(&graph, version)?,
        // What was stated to end between the last commit and the instant is gone then.
        Moment::Instant(instant) => match Graph::read_at(&graph, graph.resolve(instant)?)? {
            read if read.valid_instant().is_some() => read.valid_at(instant)?,
            read => read,
        },
    };
    if read.valid_instant().is_some() && !arguments.times && !arguments.history {
        terminal::complain(
            "warning: times were stated in this graph (VALID FROM), and the export has what holds at its moment; --times \
             exports all periods, and --history both time axes",
        );
    }
    if let (ExportFormat::Csv, Some(directory)) = (arguments.format, &arguments.to) {
        if arguments.history || arguments.times {
            return Err(Failure::new(
                "CSV cannot hold a history or times; export them to JSON Lines (--format jsonl)",
            ));
        }
        let formulas = match arguments.spreadsheet {
            true => Formulas::Marked,
            false => Formulas::Counted,
        };
        let report = export_csv(&read, directory, formulas);
        warn_of_formulas(report.as_ref().map_or(0, |report| report.formulas));
        let left_out = report.as_ref().map_or(0, |report| report.schema);
        say(report)?;
        if left_out > 0 {
            terminal::complain(&format!(
                "warning: CSV has no place for constraints and indexes, so {left_out} of them are left out; \
                 JSON Lines hold them"
            ));
        }
        return Ok(());
    }
    let session = || Ok(Box::new(Session::new(Arc::clone(&database), actor(None))) as _);
    let mut job = begin(arguments, read.version(), session)?;
    // A job that is resumed keeps the version with which it began.
    let read = match &job {
        Some(job) if job.version() != read.version() => graph.read_at(job.version())?,
        _ => read,
    };
    if let Some(directory) = parquet_directory(arguments) {
        let job = job.as_mut().map(|job| job as &mut dyn Write);
        with_feature!("cold", parquet::write_view(arguments, read, directory, job))?;
    } else {
        let export = match (arguments.history, arguments.times) {
            (true, _) => export_history,
            (false, true) => export_times,
            (false, false) => export_jsonl,
        };
        match &mut job {
            Some(job) => say(export(&read, job))?,
            None => write_whole(arguments, |out| say(export(&read, out)))?,
        }
    }
    job.map_or(Ok(()), JobFile::finish)
}

fn check_unsealing(
    arguments: &ExportArguments,
    has_personal_properties: bool,
) -> Result<(), Failure> {
    match has_personal_properties && !arguments.unseal {
        true => Err(Failure::new(format!(
            "graph `{}` has personal properties, and an export holds their values in plain, where no erasure reaches them; ask for that with --unseal",
            arguments.graph
        ))),
        false => Ok(()),
    }
}

fn parquet_directory(arguments: &ExportArguments) -> Option<&Path> {
    arguments
        .to
        .as_deref()
        .filter(|_| arguments.format == ExportFormat::Parquet)
}

/// Prepares the directory of a Parquet export, and opens the job if one is named. The file of a Parquet job is its listing,
/// which has the hashes of the other files.
fn begin(
    arguments: &ExportArguments,
    version: Version,
    session: impl FnOnce() -> Result<Box<dyn Conversation>, Failure>,
) -> Result<Option<JobFile>, Failure> {
    let listing: Option<PathBuf> = match parquet_directory(arguments) {
        Some(directory) => Some(with_feature!("cold", parquet::prepare(directory))?),
        None => None,
    };
    let Some((name, to)) = arguments.job.as_deref().zip(arguments.to.as_deref()) else {
        return Ok(None);
    };
    let content = match (arguments.history, arguments.times) {
        (true, _) => "history",
        (false, true) => "times",
        (false, false) => "state",
    };
    let (subject, path) = match listing {
        Some(listing) => (format!("{content} as parquet"), listing),
        None => (content.to_owned(), to.to_owned()),
    };
    let mut session = session()?;
    session.use_graph(&arguments.graph)?;
    let order = Order {
        kind: job_kinds::EXPORT,
        name,
        subject: &subject,
        version,
        is_named: arguments.moment.moment() != Moment::Now,
        path: &path,
    };
    JobFile::open(session, order).map(Some)
}

/// A graph of a server, read by queries of one version.
fn from_server(server: &Server, arguments: &ExportArguments) -> Result<(), Failure> {
    if arguments.format == ExportFormat::Csv {
        return Err(Failure::new(
            "CSV is not exported from a server; use --format jsonl or --format parquet",
        ));
    }
    if arguments.history || arguments.times {
        return Err(Failure::new(
            "a history and times are exported from a data directory: name one with --data that no server has open, such as \
             a backup",
        ));
    }
    let connection = Connection::open(server)?;
    let graph = connection.client().graph(&arguments.graph);
    check_unsealing(arguments, connection.has_personal_properties(&graph)?)?;
    let moment = match arguments.moment.moment() {
        Moment::Now => connection.wait(graph.latest_version())?.version.into(),
        moment => remote::instant(moment),
    };
    let directory = parquet_directory(arguments);
    if arguments.job.is_none() && directory.is_none() {
        return write_whole(arguments, |out| fetch(&connection, &graph, moment, out));
    }
    let ran = connection.wait(graph.query("RETURN 1").read_only().at(moment).run())?;
    let version = Version(
        ran.version
            .ok_or_else(|| Failure::new("the server tells no version"))?,
    );
    let mut job = begin(arguments, version, || Ok(Box::new(Remote::open(server)?)))?;
    let (moment, version) = match &job {
        Some(job) if job.version() != version => (job.version().0.into(), job.version()),
        _ => (moment, version),
    };
    if let Some(directory) = directory {
        with_feature!("cold", {
            let source = parquet::ServerSource {
                connection: &connection,
                graph: &graph,
                moment,
                version,
            };
            let job = job.as_mut().map(|job| job as _);
            parquet::write(&arguments.graph, &source, directory, job)
        })?;
    } else if let Some(job) = &mut job {
        fetch(&connection, &graph, moment, job)?;
    }
    job.map_or(Ok(()), JobFile::finish)
}

/// Writes the lines of a state of a graph at a server.
fn fetch(
    connection: &Connection,
    graph: &retrograph_client::Graph,
    moment: retrograph_client::Moment,
    out: &mut dyn Write,
) -> Result<(), Failure> {
    let mut report = ExportReport::default();
    let queries = [NODES_QUERY, RELATIONSHIPS_QUERY];
    for text in queries.into_iter().chain(schema::QUERIES) {
        let mut rows = connection.wait(graph.query(text).read_only().at(moment).stream())?;
        loop {
            let lines = connection.wait(async {
                let mut lines = Vec::new();
                while lines.len() < FETCHED_BYTES
                    && let Some(row) = rows.next().await?
                {
                    for value in row.into_values() {
                        lines.extend(line(remote::shown(value)?, &mut report).unwrap_or_default());
                    }
                }
                Ok(lines)
            })?;
            if let Err(error) = out.write_all(&lines) {
                return say(Err(error.into()));
            }
            if lines.len() < FETCHED_BYTES {
                break;
            }
        }
    }
    let flushed = out.flush();
    say(flushed.map(|()| report).map_err(ExportError::from))
}

/// The line of what one of the queries returns.
fn line(output: Output, report: &mut ExportReport) -> Option<Vec<u8>> {
    let line = match output {
        Output::Node(node) => {
            report.nodes += 1;
            Line::node(node.id, &node.labels, node.properties.iter())
        }
        Output::Relationship(of) => {
            report.relationships += 1;
            Line::relationship(&of.type_name, [of.start, of.end], of.properties.iter())
        }
        Output::Value(Value::String(statement)) => {
            report.schema += 1;
            Line::schema(&statement)
        }
        _ => return None,
    };
    Some(line.into_bytes())
}

/// Writes to standard output, or to the file of `--to`. That gets its name only when it is whole, so that an export which fails
/// neither looks complete nor destroys the one before it.
fn write_whole(
    arguments: &ExportArguments,
    write: impl FnOnce(&mut dyn Write) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let Some(path) = &arguments.to else {
        return write(&mut BufWriter::new(std::io::stdout().lock()));
    };
    let failed = |error| Failure::new(format!("cannot write {}: {error}", path.display()));
    let before = path.symlink_metadata().ok();
    // A device, a pipe or a link is written in place.
    if before.as_ref().is_some_and(|it| !it.is_file()) {
        return write(&mut BufWriter::new(File::create(path).map_err(failed)?));
    }
    let partial =
        tempfile::TempPath::try_from_path(path.with_added_extension("partial")).map_err(failed)?;
    let mut out = BufWriter::new(File::create(&partial).map_err(failed)?);
    before
        .map_or(Ok(()), |it| out.get_ref().set_permissions(it.permissions()))
        .map_err(failed)?;
    write(&mut out)?;
    out.flush()
        .and_then(|()| out.get_ref().sync_all())
        .map_err(failed)?;
    partial.persist(path).map_err(|error| failed(error.error))
}

fn say(report: Result<ExportReport, ExportError>) -> Result<(), Failure> {
    let report = report.map_err(|error| Failure::new(chain(&error)))?;
    if terminal::is_watched() {
        terminal::remark(&format!(
            "{}, {}, {} constraints and indexes",
            terminal::count(report.nodes, "node"),
            terminal::count(report.relationships, "relationship"),
            terminal::number(report.schema)
        ));
    }
    Ok(())
}
