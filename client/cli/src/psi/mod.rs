//! `retrograph psi run`: the asker's side of a private set intersection.
//!
//! The selectors stay in this process. They are printed as a part of the result, and never appear in a message or a file.

mod elements;
mod exchange;
mod file;
mod journal;
mod key;
mod own_graph;

use std::io::Write;
use std::path::PathBuf;

use clap::{ArgGroup, Args};
use retrograph_engine::Output;
use retrograph_graph::value::Value;
use retrograph_psi::{Asker, CHUNK_POINTS, Match, Mode, PsiError, Question, Rule, Selector};

use self::elements::Elements;
use self::exchange::{Exchange, Outcome};
use self::journal::{Begun, Journal};
use self::own_graph::OwnGraph;
use crate::evidence::verifier_keys;
use crate::failure::{Failure, Kind};
use crate::options::{EncodingArguments, MomentArguments, PeerArguments, ServerArguments};
use crate::output::{Format, Printer};
use crate::progress::Progress;
use crate::remote::{Connection, Place, Server};
use crate::terminal;

pub use self::key::OwnKey;

pub const RUNS_DEFAULT: &str = "psi-runs";

/// `retrograph psi run`
#[derive(Debug, Default, Args)]
#[command(group(ArgGroup::new("source").required(true).args(["set", "file"])))]
pub struct PsiRunArguments {
    /// The graph of --set [default: the only one]
    #[arg(conflicts_with = "file")]
    pub graph: Option<String>,
    /// A query whose first column is your set
    #[arg(long, value_name = "QUERY")]
    pub set: Option<String>,
    /// A file with one element of your set on each line
    #[arg(long, value_name = "FILE", conflicts_with_all = ["as_of", "as_of_version", "server"])]
    pub file: Option<PathBuf>,
    #[command(flatten)]
    pub text: EncodingArguments,
    /// Read the file as CSV with a header, and take this column
    #[arg(long, value_name = "NAME", requires = "file", conflicts_with = "set")]
    pub column: Option<String>,
    /// The partner's offer [default: the only one]
    #[arg(long, value_name = "NAME")]
    pub offer: Option<String>,
    /// Learn only how many elements match
    #[arg(long)]
    pub count: bool,
    #[command(flatten)]
    pub peer: PeerArguments,
    /// The name of the run's files; an interrupted run with this name is resumed [default: the id of the run]
    #[arg(long, value_name = "NAME")]
    pub job: Option<String>,
    /// The folder for receipts and for the state of unfinished runs
    #[arg(long, value_name = "DIR", default_value = RUNS_DEFAULT)]
    pub runs: PathBuf,
    /// How the result is printed
    #[arg(long, value_enum, default_value_t)]
    pub output: Format,
    #[command(flatten)]
    pub moment: MomentArguments,
    #[command(flatten)]
    pub server: ServerArguments,
}

impl From<PsiError> for Failure {
    fn from(error: PsiError) -> Self {
        Self::new(error.to_string())
    }
}

/// Runs or resumes an intersection, prints its result, and returns a summary for people.
pub fn run(
    locate: &dyn Fn() -> Place,
    arguments: &PsiRunArguments,
    out: &mut dyn Write,
) -> Result<String, Failure> {
    let trusted = arguments
        .peer
        .peer_key
        .as_deref()
        .map(verifier_keys)
        .transpose()?;
    let id = hex::encode(rand::random::<[u8; 16]>());
    let mut journal = Journal::open(&arguments.runs, arguments.job.as_deref().unwrap_or(&id))?;
    let peer = Connection::open(&Server::of_peer(&arguments.peer)).map_err(of_peer)?;
    let (offer, rule) = choose_offer(&peer, arguments.offer.as_deref())?;

    let mut elements = Elements::new(rule);
    let mut graph = arguments
        .set
        .as_ref()
        .map(|_| OwnGraph::open(locate(), arguments))
        .transpose()?;
    let earlier = journal.begun().cloned();
    let version = match (&mut graph, &arguments.set, &arguments.file) {
        (Some(graph), Some(query), _) => graph.read(
            query,
            earlier.as_ref().and_then(|begun| begun.version),
            &mut elements,
        )?,
        (_, _, Some(path)) => file::read(
            path,
            arguments.text.encoding,
            arguments.column.as_deref(),
            &mut elements,
        )
        .map(|()| None)?,
        _ => None,
    };
    let (selectors, spellings, skipped) = elements.finish()?;

    let seed = earlier
        .as_ref()
        .map_or_else(rand::random, |begun| begun.seed);
    let asker = blind(&selectors, seed, arguments.count)?;
    let question = Question {
        run: earlier.map_or(id, |begun| begun.question.run),
        offer,
        mode: if arguments.count {
            Mode::Count
        } else {
            Mode::Lookup
        },
        normalize: rule,
        elements: selectors.len() as u64,
        root: Some(asker.root()),
    };
    journal.begin(Begun {
        question: question.clone(),
        seed,
        version,
    })?;
    let server = graph.as_mut().filter(|graph| graph.is_served());
    let commitment = match server {
        Some(server) => server.begin(&arguments.peer.url, &question)?,
        None => OwnKey::open(&arguments.runs)?.sign(&question)?,
    };

    let exchange = Exchange {
        peer: &peer,
        asker: &asker,
        question: &question,
        commitment: &commitment,
        trusted: trusted.as_deref(),
    };
    let finish = |journal: &mut Journal| {
        let outcome = exchange.run(journal)?;
        let matches = outcome.count.unwrap_or(journal.matches().len() as u64);
        journal.keep(
            "commitments.txt",
            format!("{commitment}\n{}", outcome.commitment).as_bytes(),
        )?;
        let mut receipts = vec![journal.keep("responder.cose", &outcome.receipt)?];
        if let Some(server) = graph.as_mut().filter(|graph| graph.is_served()) {
            receipts.push(journal.keep(
                "asker.cose",
                &server.finish(&question.run, &outcome, matches)?,
            )?);
        }
        print(&outcome, journal.matches(), &spellings, arguments, out)?;
        Ok((matches, receipts.join(" and ")))
    };
    let (matches, receipts) =
        { finish }(&mut journal).map_err(|failure| journal.explain(failure))?;
    journal.finish()?;
    let skipped = if skipped > 0 {
        format!("; {} skipped", terminal::count(skipped, "empty value"))
    } else {
        String::new()
    };
    let asked = terminal::count(question.elements, "element");
    Ok(format!(
        "{} of {asked} matched in the offer `{}`{skipped}; receipts: {receipts}",
        terminal::number(matches),
        question.offer
    ))
}

/// Tells a failure at the partner apart from one at the user's own server.
fn of_peer(failure: Failure) -> Failure {
    // The rest of such a message names the options for the user's own server.
    let reason = failure
        .reason()
        .split("; credentials are taken from")
        .next()
        .unwrap_or_default();
    failure.reworded(format!("the partner: {reason}"))
}

/// The offer of a name, or else the only one, with its rule.
fn choose_offer(peer: &Connection, name: Option<&str>) -> Result<(String, Rule), Failure> {
    let listing = peer
        .client()
        .graph("system")
        .query("CALL psi.offers() YIELD name, normalize")
        .read_only();
    let mut offers: Vec<(String, String)> = peer
        .wait(listing.fetch())
        .map_err(|stopped| of_peer(stopped.into()))?;
    let names = Vec::from_iter(
        offers
            .iter()
            .map(|(name, _)| format!("`{}`", name.escape_debug())),
    )
    .join(", ");
    offers.retain(|(offered, _)| name.is_none_or(|name| offered == name));
    match &offers[..] {
        [(name, rule)] => {
            let rule = Rule::from_name(rule).ok_or_else(|| {
                Failure::new("the offer has a rule of normalisation that this release lacks")
            })?;
            Ok((name.clone(), rule))
        }
        _ if names.is_empty() => Err(Failure::new(
            "the partner has no offer for you; its administrator makes one with `psi.offer`",
        )),
        _ => Err(Failure::of(
            Kind::Usage,
            match name {
                Some(name) => format!("the partner has no offer `{name}` for you; it has {names}"),
                None => format!("choose one of the partner's offers with --offer: {names}"),
            },
        )),
    }
}

fn blind(selectors: &[Selector], seed: [u8; 32], is_count: bool) -> Result<Asker, Failure> {
    let mut asker = if is_count {
        Asker::for_count(seed)?
    } else {
        Asker::for_lookup(seed)
    };
    let (chunks, mut progress) = (selectors.chunks(CHUNK_POINTS), Progress::new("blinding"));
    let total = chunks.len() as u64;
    for (done, chunk) in (1..).zip(chunks) {
        asker.push(chunk)?;
        progress.set(done, total, String::new);
    }
    progress.finish();
    Ok(asker)
}

/// Prints a row for each spelling of a matching element and each of its rows of metadata.
fn print(
    outcome: &Outcome,
    matches: &[Match],
    spellings: &[Vec<String>],
    arguments: &PsiRunArguments,
    out: &mut dyn Write,
) -> Result<(), Failure> {
    let mut printer = Printer::new(arguments.output, out, terminal::width());
    if let Some(count) = outcome.count {
        printer.head(&["matches"]);
        printer.print(&[Output::Value(Value::Int(count.cast_signed()))]);
        return Ok(printer.finish()?);
    }
    printer.head(&Vec::from_iter(
        ["selector"]
            .into_iter()
            .chain(outcome.metadata.iter().map(String::as_str)),
    ));
    let none = [Vec::new()];
    for Match { index, rows } in matches {
        for spelling in spellings.get(*index).into_iter().flatten() {
            for row in if rows.is_empty() { &none[..] } else { rows } {
                let cells = [spelling.as_str().into()]
                    .into_iter()
                    .chain(row.iter().map(value));
                printer.print(&Vec::from_iter(cells.map(Output::Value)));
            }
        }
    }
    Ok(printer.finish()?)
}

fn value(json: &serde_json::Value) -> Value {
    retrograph_ingest::json::read(json).unwrap_or_else(|_| Value::string(json.to_string()))
}
