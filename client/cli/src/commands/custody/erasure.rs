//! `retrograph erase` and `retrograph erasure`

use std::io::Write as _;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use retrograph_custody::RECORD_TITLE;
use retrograph_graph::value::Value;
use retrograph_keys::SignedNote;

use super::files::NewFile;
use super::{Locate, Row, System, list, optional};
use crate::evidence::{read_text, verifier_keys, worthless};
use crate::failure::Failure;
use crate::options::ListingArguments;
use crate::output::Format;
use crate::parameters::{Pair, parse_pair};
use crate::terminal;

/// `retrograph erase`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph erase harbor --subject 'MATCH (p:Person {id: 7}) RETURN p' --properties name,email --record erasure.txt"
)]
pub struct EraseArguments {
    /// The graph
    pub graph: String,
    /// A query that returns the nodes and relationships whose properties are erased
    #[arg(long, value_name = "CYPHER", required_unless_present = "elements")]
    pub subject: Option<String>,
    /// An element by its id, also one that retention has removed. Can be given many times
    #[arg(long = "element", value_name = "ID")]
    pub elements: Vec<String>,
    /// The plain properties to erase beside the personal ones; all if none is named, or `*`
    #[arg(long, value_name = "NAMES", value_delimiter = ',', num_args = 0..=1, default_missing_value = "*")]
    pub properties: Vec<String>,
    /// Also erase the related elements that a dry run lists
    #[arg(long, value_name = "KINDS", value_delimiter = ',', value_parser = ["relationships", "twins", "merged", "matches"])]
    pub include: Vec<String>,
    /// The properties by which imports recognise and skip the subject [default: its unique properties that stay, or `id`]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub suppress: Vec<String>,
    /// Let imports and adapters write the subject again
    #[arg(long, conflicts_with = "suppress")]
    pub no_suppress: bool,
    /// A parameter of the query: JSON where the value is JSON, else a string. Can be given many times
    #[arg(long = "param", value_name = "NAME=VALUE", value_parser = parse_pair)]
    pub parameters: Vec<Pair>,
    /// Why, such as the number of a request. It is kept for ever, so it must not hold personal data
    #[arg(long, value_name = "TEXT")]
    pub reason: Option<String>,
    /// Refuse if the query finds more elements [default: 20]
    #[arg(long, value_name = "NUMBER")]
    pub at_most: Option<u32>,
    /// Also erase the sealed query texts of all receipts of the graph so far
    #[arg(long)]
    pub texts: bool,
    /// Show what would be erased, and change nothing
    #[arg(long, conflicts_with = "record")]
    pub dry_run: bool,
    /// Write the signed record to this file
    #[arg(long, value_name = "FILE")]
    pub record: Option<PathBuf>,
    #[command(flatten)]
    pub listing: ListingArguments,
}

/// `retrograph erasure …`
#[derive(Debug, Subcommand)]
pub enum ErasureAction {
    /// List the erasures, and what each still waits for
    #[command(after_help = "Example: retrograph erasure list")]
    List(ListingArguments),
    /// Go on with the erasures that are not final, and list all. A server does the same by itself
    #[command(after_help = "Example: retrograph erasure resume")]
    Resume(ListingArguments),
    /// Declare that the backups and cold files which an erasure waits for are destroyed
    #[command(after_help = "Example: retrograph erasure write-off 3f9a1c07b2e4")]
    WriteOff {
        /// The id of the erasure
        id: String,
        #[command(flatten)]
        listing: ListingArguments,
    },
    /// Print the signed record of an erasure as it stands
    #[command(after_help = "Example: retrograph erasure record 3f9a1c07b2e4 > erasure.txt")]
    Record {
        /// The id of the erasure
        id: String,
        #[command(flatten)]
        server: super::ServerArguments,
    },
    /// Check the signature of a record without a server, and print its content as JSON
    #[command(after_help = "Example: retrograph erasure verify erasure.txt --log-key signing.pub")]
    Verify {
        /// The record
        record: PathBuf,
        /// The file with the public keys that are trusted, one a line
        #[arg(long, value_name = "FILE")]
        log_key: PathBuf,
    },
}

/// The columns of one erasure. A table has only the first ones, and the others are said below it.
const COLUMNS: &[&str] = &[
    "id", "state", "elements", "erases", "keeps", "waitsFor", "until", "related",
];
const TABLE_COLUMNS: usize = 6;

fn print(row: &Row, format: Format) -> Result<(), Failure> {
    if format != Format::Table {
        return row.print(format);
    }
    row.first(TABLE_COLUMNS).print(format)?;
    if let Value::DateTime(until) = row.value("until") {
        terminal::remark(&format!("it is expected to become final by {until}"));
    }
    if let Value::List(related) = row.value("related") {
        for line in related.iter() {
            if let Value::String(line) = line {
                terminal::remark(&format!("not included: {line}"));
            }
        }
    }
    Ok(())
}

/// `retrograph erase`
pub fn erase(locate: Locate<'_>, arguments: &EraseArguments) -> Result<(), Failure> {
    let texts = |texts: &[String]| Value::List(texts.iter().map(|it| it.trim().into()).collect());
    let given = |list: &[String]| {
        if list.is_empty() {
            Value::Null
        } else {
            texts(list)
        }
    };
    let options = Value::map([
        ("elements", given(&arguments.elements)),
        ("properties", given(&arguments.properties)),
        ("include", given(&arguments.include)),
        (
            "suppress",
            if arguments.no_suppress {
                texts(&[])
            } else {
                given(&arguments.suppress)
            },
        ),
        (
            "parameters",
            Value::map(arguments.parameters.iter().cloned()),
        ),
        ("reason", optional(arguments.reason.as_ref())),
        (
            "atMost",
            arguments
                .at_most
                .map_or(Value::Null, |limit| Value::Int(limit.into())),
        ),
        ("texts", Value::Bool(arguments.texts)),
        ("dryRun", Value::Bool(arguments.dry_run)),
    ]);
    let parameters = [
        ("graph", arguments.graph.as_str().into()),
        ("subject", optional(arguments.subject.as_ref())),
        ("options", options),
    ];
    let file = arguments
        .record
        .as_deref()
        .map(NewFile::create)
        .transpose()?;
    let mut system = System::open(&locate(&arguments.listing.server))?;
    let row = system.call(
        "CALL erasure.request($graph, $subject, $options)",
        parameters,
        COLUMNS,
    )?;
    print(&row, arguments.listing.output)?;
    let waits_for = row.text("waitsFor");
    match &*row.text("state") {
        "deferred" => terminal::complain(&format!(
            "warning: nothing is erased yet; the erasure is carried out by itself, and waits for {waits_for}"
        )),
        "erasing" => terminal::complain(&format!(
            "warning: the values can still be read; the erasure goes on by itself, and waits for {waits_for}"
        )),
        "erased" => terminal::complain(&format!(
            "warning: the values can no longer be read, but the erasure is not final; it waits for {waits_for}"
        )),
        _ => {}
    }
    if let Some(file) = file {
        file.write(record(&mut system, &row.text("id"))?.as_bytes())?;
    }
    match &*row.text("state") {
        "partial" => Err(Failure::new(format!(
            "the values are erased, but the erasure is partial: {waits_for}"
        ))),
        _ => Ok(()),
    }
}

fn record(system: &mut System, id: &str) -> Result<String, Failure> {
    Ok(system
        .call("CALL erasure.record($id)", [("id", id.into())], &["record"])?
        .text("record"))
}

/// `retrograph erasure …`
pub fn run(locate: Locate<'_>, action: &ErasureAction) -> Result<(), Failure> {
    let text = match action {
        ErasureAction::List(listing) => {
            return list(
                &locate(&listing.server),
                "CALL erasure.list()",
                listing.output,
            );
        }
        ErasureAction::Resume(listing) => {
            let system = System::open(&locate(&listing.server))?;
            return system.print("CALL erasure.resume()", listing.output);
        }
        ErasureAction::WriteOff { id, listing } => {
            let mut system = System::open(&locate(&listing.server))?;
            let row = system.call(
                "CALL erasure.writeOff($id)",
                [("id", id.as_str().into())],
                COLUMNS,
            )?;
            return print(&row, listing.output);
        }
        ErasureAction::Record { id, server } => record(&mut System::open(&locate(server))?, id)?,
        ErasureAction::Verify { record, log_key } => verified(record, log_key)?,
    };
    Ok(terminal::results().write_all(text.as_bytes())?)
}

/// The JSON of a record that one of the keys in a file has signed.
fn verified(path: &Path, keys: &Path) -> Result<String, Failure> {
    let text = format!("{}\n", read_text(path)?.trim_end());
    let note = SignedNote::parse(text.as_bytes()).map_err(worthless(path))?;
    note.verify(&verifier_keys(keys)?)
        .map_err(worthless(path))?;
    let content = note
        .text()
        .strip_prefix(RECORD_TITLE)
        .and_then(|rest| rest.strip_prefix('\n'));
    Ok(content
        .ok_or("it is not the record of an erasure")
        .map_err(worthless(path))?
        .to_owned())
}
