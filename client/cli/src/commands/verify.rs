//! `retrograph verify`: receipts, promises, manifests and proofs of properties, checked without a server.

mod store;

use std::path::{Path, PathBuf};

use clap::Args;
use retrograph_engine::Output;
use retrograph_graph::commit::CommitHeader;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_heads::SignedHead;
use retrograph_receipt::cbor::diagnostic;
use retrograph_receipt::{Opening, Plan, RowOrder, Statement};
use retrograph_server::{is_time_observed, is_uncommitted};
use retrograph_verify::{
    Element, Refusal, TreeHead, check_commit, check_promise, check_property, is_commit, is_promise,
    read_property,
};

use self::store::verify_store;
use crate::evidence::{opening_of, read, tree, verifier_keys, worthless};
use crate::failure::{Failure, Kind};
use crate::manifest::Manifest;
use crate::moment::format_instant;
use crate::output::{Format, Printer};
use crate::published::PublishedLedger;
use crate::{answer, evidence, terminal};

/// What was found to hold.
type Facts = Vec<(&'static str, String)>;

/// `retrograph verify`
#[derive(Debug, Default, Args)]
#[command(
    after_help = "Example: retrograph verify r.cose --log-key signing.pub\n\n\
    The key is signing.pub of the data directory that made the receipt; have it from somebody you trust. With --store \
    the rows of the data directory are derived anew from its commits, while no server has it open."
)]
pub struct VerifyArguments {
    /// The receipt, or its promise
    #[arg(conflicts_with = "store")]
    pub receipt: Option<PathBuf>,
    /// The file with the public keys that are trusted, one a line
    #[arg(long, value_name = "FILE")]
    pub log_key: Option<PathBuf>,
    /// The opening, which tells who asked what [default: beside the receipt, if it is there]
    #[arg(long, value_name = "FILE")]
    pub open: Option<PathBuf>,
    /// A row of the answer, as `retrograph disclose` wrote it
    #[arg(long, value_name = "FILE", conflicts_with = "store")]
    pub row: Option<PathBuf>,
    /// A table as `--output json` printed it, which has to be the whole answer; needs the opening
    #[arg(long, value_name = "FILE", requires = "receipt")]
    pub rows: Option<PathBuf>,
    /// The promise that the receipt is to keep
    #[arg(long, value_name = "FILE", requires = "receipt")]
    pub promise: Option<PathBuf>,
    /// Where the ledger is published, such as http://db1:7689/ledger/ID: it must still go on from the receipt or manifest
    #[arg(long, value_name = "URL", conflicts_with = "store")]
    pub ledger: Option<String>,
    /// The certificate authorities of that address [default: those of the system]
    #[arg(long, value_name = "FILE", requires = "ledger")]
    pub ca: Option<PathBuf>,
    /// Check the manifest of a job
    #[arg(long, value_name = "FILE", conflicts_with_all = ["receipt", "store", "head"])]
    pub manifest: Option<PathBuf>,
    /// With --manifest: the file that the export or query is to have written
    #[arg(long, value_name = "FILE", requires = "manifest")]
    pub file: Option<PathBuf>,
    /// With --manifest: accept a job that has not ended, and check its steps so far
    #[arg(long, requires = "manifest")]
    pub unfinished: bool,
    /// Check the proof of a property, as `retrograph disclose` wrote it
    #[arg(long, value_name = "FILE", conflicts_with_all = ["receipt", "store", "manifest", "head"])]
    pub property: Option<PathBuf>,
    /// Check what the data directory holds
    #[arg(long)]
    pub store: bool,
    /// A tree head from elsewhere: the ledger of the receipt must lead to it. With --store a tree head or a receipt, which
    /// the ledger must still go on from
    #[arg(long, value_name = "FILE")]
    pub head: Option<PathBuf>,
    /// The public keys of witnesses that must all have signed that tree head, one a line
    #[arg(long, value_name = "FILE", requires = "head")]
    pub witness_key: Option<PathBuf>,
    /// With --store and --head: build the graph anew from its commits, in a temporary folder, and run the queries of its
    /// receipts there
    #[arg(long, requires_all = ["store", "head"])]
    pub replay: bool,
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
}

/// `retrograph verify`
pub fn verify(data: &Path, arguments: &VerifyArguments) -> Result<(), Failure> {
    if arguments.store {
        return verify_store(data, arguments);
    }
    let files = [&arguments.receipt, &arguments.manifest, &arguments.property];
    let Some(file) = files.into_iter().flatten().next() else {
        let message = "name a receipt to check, or say --manifest, --property or --store";
        return Err(Failure::of(Kind::Usage, message));
    };
    let Some(key) = &arguments.log_key else {
        let message = "say with --log-key which public key is trusted: signing.pub of the server's data directory";
        return Err(Failure::of(Kind::Usage, message));
    };
    if arguments.manifest.is_some() {
        let manifest = Manifest::check(&evidence::read_text(file)?, &verifier_keys(key)?)?;
        if let Some(written) = &arguments.file {
            manifest.check_file(written)?;
        }
        let mut today = Vec::new();
        for signed in manifest.heads() {
            let head = signed.head();
            today = of_ledger((head.origin(), &tree(head)), key, arguments)?;
        }
        if arguments.file.is_some() && !manifest.is_complete() && !arguments.unfinished {
            return Err(Failure::new(format!(
                "{}; the file begins with these bytes, but nothing proves the rest; --unfinished accepts that",
                manifest.summary()
            )));
        }
        if !manifest.is_finished() && !arguments.unfinished {
            return Err(Failure::new(format!(
                "{}; the steps so far hold, but later ones may be missing; --unfinished accepts that",
                manifest.summary()
            )));
        }
        terminal::remark(&manifest.summary());
        for (what, value) in today {
            terminal::remark(&format!("{what}: {value}"));
        }
        return Ok(());
    }
    let facts = if arguments.property.is_some() {
        of_property(file, key)?
    } else if is_promise(&read(file)?) {
        of_promise(file, key, arguments)?
    } else if is_commit(&read(file)?) {
        of_commit(file, key, arguments)?
    } else {
        of_receipt(file, key, arguments)?
    };
    let mut out = terminal::results();
    let mut printer = Printer::new(arguments.output, &mut out, terminal::width());
    printer.head(&["what", "value"]);
    for (what, value) in facts {
        let cell = |text: &str| Output::Value(Value::string(text));
        printer.print(&[cell(what), cell(&value)]);
    }
    Ok(printer.finish()?)
}

fn instant(micros: i64) -> String {
    format_instant(SystemTime(micros))
}

/// Encoded values in the notation of CBOR for people.
fn shown(bytes: &[u8]) -> String {
    diagnostic(bytes).unwrap_or_default()
}

/// How the time of a version is called. Unless it is shown to be of the database's clock, an import may have asserted it.
const fn time_label(is_observed: bool) -> &'static str {
    if is_observed { "of" } else { "said to be of" }
}

fn of_statement(statement: &Statement, opening: Option<&Opening>) -> Facts {
    let repeats = match statement.plan {
        Plan::Deterministic => "yes",
        Plan::Pinned => "with the same plan and clock",
        Plan::NotReplayable => "no",
    };
    let mut facts = vec![
        ("id", statement.id.to_string()),
        ("ledger", statement.ledger.to_string()),
        ("version", statement.version.to_string()),
        (
            time_label(opening.is_some_and(is_time_observed)),
            instant(statement.system_time),
        ),
        ("answered", instant(statement.answered_at)),
        ("answer", statement.answer.to_string()),
        ("repeats", repeats.to_owned()),
    ];
    facts.extend(
        statement
            .valid_time
            .map(|valid| ("valid at", instant(valid))),
    );
    if !statement.is_complete {
        facts.push((
            "rows",
            "not all: the query failed, or the client wanted no more".to_owned(),
        ));
    }
    let writes = match opening.and_then(is_uncommitted) {
        Some(true) => {
            Some("of a transaction that was still open: this does not prove that it was committed")
        }
        None if statement.plan == Plan::NotReplayable => {
            Some("if it wrote, this does not prove that it was committed")
        }
        _ => None,
    };
    facts.extend(writes.map(|writes| ("writes", writes.to_owned())));
    facts
}

/// What an opening says, and whether the table of `--rows` is its answer.
fn of_opening(
    statement: &Statement,
    opening: Option<&Opening>,
    table: Option<&Path>,
) -> Result<Facts, Failure> {
    let Some(opening) = opening else {
        let message = "--rows needs the opening: say with --open where it is";
        return table.map_or(Ok(Vec::new()), |_| Err(Failure::of(Kind::Usage, message)));
    };
    let mut facts = vec![("principal", opening.principal.to_string())];
    facts.extend(
        opening
            .purpose
            .as_ref()
            .map(|purpose| ("purpose", purpose.to_string())),
    );
    let policies = retrograph_server::policies_in_force(opening);
    facts.extend((!policies.is_empty()).then(|| ("policies", policies.join(", "))));
    facts.push(("rows", opening.rows.to_string()));
    facts.push(("query", opening.text.to_string()));
    facts.push(("parameters", shown(&opening.parameters)));
    if let Some(table) = table {
        answer::check(table, statement, opening)?;
        let part = if statement.is_complete {
            ""
        } else {
            ", as far as it was sent"
        };
        facts.push(("table", format!("is the answer{part}")));
    }
    Ok(facts)
}

/// The opening that is named, or that lies beside a file.
fn read_opening(
    file: &Path,
    given: Option<&Path>,
    check: impl Fn(&[u8]) -> Result<Opening, Refusal>,
) -> Result<Option<Opening>, Failure> {
    let beside = opening_of(file);
    let Some(path) = given.or_else(|| Some(&*beside).filter(|path| path.exists())) else {
        return Ok(None);
    };
    let opening = check(&read(path)?).map_err(|refusal| {
        Failure::new(format!("{} is not its opening: {refusal}", path.display()))
    })?;
    Ok(Some(opening))
}

fn of_promise(file: &Path, key: &Path, arguments: &VerifyArguments) -> Result<Facts, Failure> {
    let of_receipts = [&arguments.row, &arguments.head, &arguments.promise];
    if arguments.ledger.is_some() || of_receipts.into_iter().any(Option::is_some) {
        let message = format!(
            "{} is a promise, and that needs a receipt: `retrograph receipts redeem` fetches it",
            file.display()
        );
        return Err(Failure::of(Kind::Usage, message));
    }
    let promised = check_promise(&read(file)?, &evidence::keys(key)?).map_err(worthless(file))?;
    let opening = read_opening(file, arguments.open.as_deref(), |it| {
        promised.check_opening(it)
    })?;
    let mut facts = of_statement(&promised.statement, opening.as_ref());
    let deadline = promised.deadline.saturating_mul(1_000_000);
    facts.insert(2, ("promised by", instant(deadline)));
    facts.extend(of_opening(
        &promised.statement,
        opening.as_ref(),
        arguments.rows.as_deref(),
    )?);
    Ok(facts)
}

fn of_receipt(file: &Path, key: &Path, arguments: &VerifyArguments) -> Result<Facts, Failure> {
    let checked = evidence::receipt(file, key)?;
    let opening = read_opening(file, arguments.open.as_deref(), |it| {
        checked.check_opening(it)
    })?;
    let mut facts = of_statement(&checked.statement, opening.as_ref());
    facts.insert(
        2,
        (
            "leaf",
            format!("{} of {}", checked.index, checked.head.size),
        ),
    );
    facts.extend(of_opening(
        &checked.statement,
        opening.as_ref(),
        arguments.rows.as_deref(),
    )?);
    if let Some(path) = &arguments.promise {
        let promised = check_promise(&read(path)?, &evidence::keys(key)?);
        let kept = promised.and_then(|promised| promised.check_kept(&checked));
        kept.map_err(worthless(path))?;
        facts.push(("promise", "kept".to_owned()));
    }
    let proven = (&*checked.statement.ledger, &checked.head);
    facts.extend(of_ledger(proven, key, arguments)?);
    if let Some(path) = &arguments.row {
        let row = checked.check_row(&read(path)?).map_err(|refusal| {
            let path = path.display();
            Failure::new(format!("{path} is no row of the answer: {refusal}"))
        })?;
        facts.push(("columns", shown(&row.columns.bytes)));
        facts.push(("row", shown(&row.row.bytes)));
        if checked.statement.order == RowOrder::Total {
            facts.push(("place", format!("{} of {}", row.index, row.rows)));
        }
    }
    Ok(facts)
}

fn of_commit(file: &Path, key: &Path, arguments: &VerifyArguments) -> Result<Facts, Failure> {
    let of_answers = [
        &arguments.row,
        &arguments.rows,
        &arguments.open,
        &arguments.promise,
    ];
    if of_answers.into_iter().any(Option::is_some) {
        let message = format!(
            "{} is of a commit, and that needs the receipt of an answer",
            file.display()
        );
        return Err(Failure::of(Kind::Usage, message));
    }
    let keys = evidence::keys(key)?;
    let checked = check_commit(&read(file)?, &keys, &keys).map_err(worthless(file))?;
    let today = of_ledger((&checked.ledger, &checked.head), key, arguments)?;
    let header = checked.header;
    let when = time_label(!header.is_asserted);
    let mut facts = vec![
        ("ledger", checked.ledger),
        (
            "leaf",
            format!("{} of {}", checked.index, checked.head.size),
        ),
        ("version", header.version.to_string()),
        (when, instant(header.time)),
        ("actor", header.actor),
    ];
    let texts = [
        ("on behalf of", header.on_behalf_of),
        ("source", header.source),
        ("activity", header.activity),
        ("purpose", header.purpose),
    ];
    facts.extend(
        texts
            .into_iter()
            .filter_map(|(what, text)| Some((what, text?))),
    );
    facts.push(("changes", header.effects.to_string()));
    facts.extend(today);
    Ok(facts)
}

/// The name of a ledger, and the tree head of it that a proof has led to.
type Proven<'a> = (&'a str, &'a TreeHead);

/// What follows for a proof from the ledger as it is published, and from a tree head of others.
fn of_ledger(
    proven: Proven<'_>,
    key: &Path,
    arguments: &VerifyArguments,
) -> Result<Facts, Failure> {
    let mut facts = Vec::new();
    let ledger = arguments.ledger.as_ref();
    let ledger = ledger.map(|url| PublishedLedger::new(url, arguments.ca.as_deref()));
    let ledger = ledger.transpose()?;
    if let Some(ledger) = &ledger {
        let head = ledger.head()?;
        let of_others =
            |error| Failure::new(format!("the ledger has a tree head of others: {error}"));
        head.verify(&verifier_keys(key)?).map_err(of_others)?;
        let (name, origin) = (proven.0, head.head().origin());
        // A restored graph goes on from the receipts that it has kept, under another name.
        let led = leads_to(proven.1, &tree(head.head()), Some(ledger));
        led.map_err(|failure| other_ledger(name, origin).unwrap_or(failure))?;
        facts.push((
            "ledger today",
            format!("goes on, {} leaves", head.head().size()),
        ));
    }
    if let Some(path) = &arguments.head {
        let head = evidence::head(path, key, arguments.witness_key.as_deref())?;
        facts.push(("tree head", under_head(proven, &head, ledger.as_ref())?));
    }
    Ok(facts)
}

/// The id of the graph, with which the name of a ledger ends.
fn graph_of(ledger: &str) -> &str {
    ledger.rsplit('/').next().unwrap_or(ledger)
}

/// Why a proof of the ledger `name` is not in the ledger `origin`, if they are not the same one.
fn other_ledger(name: &str, origin: &str) -> Option<Failure> {
    let id = graph_of(name);
    (name != origin).then(|| {
        Failure::new(match id == graph_of(origin) {
            true => format!(
                "the proof is of {name}, and belongs to a part of the history that {origin} lost in a restore or a recovery"
            ),
            false => format!("that is the ledger {origin}, and the proof is of {name}: give --ledger …/ledger/{id}"),
        })
    })
}

fn needs_ledger() -> Failure {
    let message = "the way from the receipt to that tree head needs the hashes of the ledger: say with --ledger where it is";
    Failure::of(Kind::Usage, message)
}

/// Checks that the ledger of a receipt is the beginning of that with a head.
fn leads_to(
    proven: &TreeHead,
    head: &TreeHead,
    ledger: Option<&PublishedLedger>,
) -> Result<(), Failure> {
    let proof = match proven.size < head.size {
        true => ledger
            .ok_or_else(needs_ledger)?
            .consistency(proven.size, head.size)?,
        false => Vec::new(),
    };
    proven
        .check_start_of(head, &proof)
        .map_err(|refusal| match refusal {
            Refusal::StaleHead { .. } => Failure::new(refusal.to_string()),
            _ => Failure::new(format!(
                "the ledger was rewritten since the receipt: {refusal}"
            )),
        })
}

/// Checks that a tree head vouches for a receipt: it is of its ledger, or of one that records a head of that. Says how.
fn under_head(
    (name, proven): Proven<'_>,
    head: &SignedHead,
    ledger: Option<&PublishedLedger>,
) -> Result<String, Failure> {
    let (origin, head) = (head.head().origin(), tree(head.head()));
    if graph_of(origin) == graph_of(name) {
        leads_to(proven, &head, ledger)?;
        return Ok(format!("holds it, {} leaves", head.size));
    }
    let ledger = ledger.ok_or_else(needs_ledger)?;
    let record = ledger.recorded_head(proven.size)?;
    let recorded = String::from_utf8_lossy(&record.data).parse::<retrograph_heads::TreeHead>();
    let recorded = recorded
        .ok()
        .filter(|recorded| graph_of(recorded.origin()) == graph_of(name));
    let recorded =
        recorded.ok_or_else(|| Failure::new("the record is no tree head of this ledger"))?;
    leads_to(proven, &tree(&recorded), Some(ledger))?;
    ledger.system().check_record(&record, &head)?;
    Ok(format!(
        "of {origin}, records {} leaves of this ledger",
        recorded.size()
    ))
}

fn of_property(file: &Path, key: &Path) -> Result<Facts, Failure> {
    let proof = read_property(&read(file)?).map_err(worthless(file))?;
    let head = SignedHead::parse(proof.head.as_bytes()).map_err(worthless(file))?;
    head.verify(&verifier_keys(key)?).map_err(worthless(file))?;
    let written = check_property(&proof, &tree(head.head())).map_err(worthless(file))?;
    let header = CommitHeader::decode(&proof.write.header).map_err(worthless(file))?;
    let element = match written.element {
        Element::Node(id) => format!("n:{id}"),
        Element::Relationship(id) => format!("r:{id}"),
    };
    let unnamed = || format!("number {}; the commit that named it is not kept", proof.key);
    Ok(vec![
        ("ledger", head.head().origin().to_owned()),
        ("version", written.version.to_string()),
        (time_label(!header.asserted), instant(written.time)),
        ("actor", written.actor),
        ("element", element),
        ("property", written.name.unwrap_or_else(unnamed)),
        ("value", shown(&proof.value)),
    ])
}
