//! `retrograph key`: a root that is kept offline, its certificates for the keys of servers, and which keys follow from it.

use std::io::Write as _;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_keys::{FileKeys, KeyName, KeyStatement, KeyStore, Seal, SignedNote, VerifierKey};

use crate::evidence::{verifier_keys, write_file};
use crate::failure::{Failure, chain};
use crate::moment::format_instant;
use crate::options::ServerArguments;
use crate::published::{PublishedLedger, Record, notes_of, now, vouched};
use crate::query::{QueryArguments, rows};
use crate::remote::Place;
use crate::{evidence, query, terminal};

/// The files in the folder of a root: its sealed key, the public one, and the note that introduces it.
const KEYS: &str = "root.keys";
const PUBLIC: &str = "root.pub";
const NOTE: &str = "root.note";

/// `retrograph key …`
#[derive(Debug, Subcommand)]
pub enum KeyAction {
    /// Make a root, on a machine that is not connected: root.pub is what those who check receipts are given
    #[command(
        after_help = "Example: retrograph key root /media/stick/root --passphrase-file phrase"
    )]
    Root {
        /// A new folder for it
        folder: PathBuf,
        /// The file with the passphrase that seals it
        #[arg(long, value_name = "FILE")]
        passphrase_file: PathBuf,
        /// Its name, best a URL without its scheme
        #[arg(long, default_value = "root")]
        name: KeyName,
        /// root.pub of a root that is lost; root.note is then to be recorded at a server
        #[arg(long, value_name = "FILE")]
        replaces: Option<PathBuf>,
    },
    /// Print the note that introduces the key of a server, for a root to certify
    #[command(after_help = "Example: retrograph key note > db1.note")]
    Note {
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Print a note with the signature of a root added
    #[command(
        after_help = "Example: retrograph key certify db1.note --root /media/stick/root --passphrase-file phrase > db1.cert"
    )]
    Certify {
        /// The note
        note: PathBuf,
        /// The folder of the root
        #[arg(long, value_name = "DIR")]
        root: PathBuf,
        /// The file with its passphrase
        #[arg(long, value_name = "FILE")]
        passphrase_file: PathBuf,
    },
    /// Record a certified note, or the note of a new root, in the ledger of the graph `system`
    #[command(after_help = "Example: retrograph key record db1.cert")]
    Record {
        /// The note
        note: PathBuf,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Print the keys of all members that a root vouches for, as `--log-key` takes them
    #[command(
        after_help = "Example: retrograph key trusted http://db1:7474/ledger/system --root root.pub > signing.pub"
    )]
    Trusted(TrustedArguments),
}

/// `retrograph key trusted`
#[derive(Debug, Args)]
pub struct TrustedArguments {
    /// Where the ledger of the graph `system` is published
    pub ledger: String,
    /// The public key of the root
    #[arg(long, value_name = "FILE")]
    pub root: PathBuf,
    /// A tree head of that ledger from a witness: a new root counts if it was announced before
    #[arg(long, value_name = "FILE", requires = "witness_key")]
    pub head: Option<PathBuf>,
    /// The public keys of witnesses that must all have signed that head, one a line
    #[arg(long, value_name = "FILE", requires = "head")]
    pub witness_key: Option<PathBuf>,
    /// The certificate authorities of the address [default: those of the system]
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
}

/// Runs the action; `place` tells where a server is.
pub fn run(place: &dyn Fn(&ServerArguments) -> Place, action: KeyAction) -> Result<(), Failure> {
    match action {
        KeyAction::Root {
            folder,
            passphrase_file,
            name,
            replaces,
        } => make_root(&folder, &passphrase_file, &name, replaces.as_deref()),
        KeyAction::Note { server } => {
            let mut session = query::begin(&place(&server), &QueryArguments::default())?;
            session.use_graph("system")?;
            let notes = rows(
                &*session,
                "CALL graph.receiptKeyNotes() YIELD note RETURN note",
            )?;
            match notes.last().and_then(|row| row.first()) {
                Some(Value::String(note)) => Ok(write!(terminal::results(), "{note}")?),
                _ => Err(Failure::new("the server tells of no key")),
            }
        }
        KeyAction::Certify {
            note,
            root,
            passphrase_file,
        } => certify(&note, &root, &passphrase_file),
        KeyAction::Record { note, server } => {
            let (note, _) = read_note(&note)?;
            let query = QueryArguments {
                graph: Some("system".to_owned()),
                text: Some("CALL graph.recordKey($note)".to_owned()),
                parameters: vec![("note".to_owned(), Value::string(note.to_string()))],
                ..QueryArguments::default()
            };
            query::run(&place(&server), query)
        }
        KeyAction::Trusted(arguments) => trusted(&arguments),
    }
}

fn failed(error: impl std::error::Error) -> Failure {
    Failure::new(chain(&error))
}

fn open_root(folder: &Path, passphrase: &Path) -> Result<FileKeys, Failure> {
    let seal = Seal::Passphrase(retrograph_daemon::read_passphrase(passphrase)?);
    FileKeys::open(&folder.join(KEYS), seal).map_err(failed)
}

fn make_root(
    folder: &Path,
    passphrase: &Path,
    name: &KeyName,
    replaces: Option<&Path>,
) -> Result<(), Failure> {
    let replaces = replaces.map(verifier_keys).transpose()?;
    if folder.join(KEYS).exists() {
        return Err(Failure::new(format!(
            "{} has a root already",
            folder.display()
        )));
    }
    std::fs::create_dir_all(folder)?;
    let (keys, since) = (open_root(folder, passphrase)?, now());
    let key = keys.create(name, since).map_err(failed)?.key;
    let statement = KeyStatement {
        key: key.clone(),
        since,
        replaces: replaces.and_then(|keys| keys.into_iter().next()),
    };
    let mut note = SignedNote::new(statement.to_string()).map_err(failed)?;
    note.sign(&keys, &key).map_err(failed)?;
    write_file(&folder.join(NOTE), note.to_string().as_bytes())?;
    write_file(&folder.join(PUBLIC), format!("{key}\n").as_bytes())
}

fn read_note(path: &Path) -> Result<(SignedNote, KeyStatement), Failure> {
    let no_note = |error: &dyn std::error::Error| {
        Failure::new(format!(
            "{} introduces no key: {}",
            path.display(),
            chain(error)
        ))
    };
    let note = SignedNote::parse(evidence::read_text(path)?.as_bytes());
    let note = note.map_err(|error| no_note(&error))?;
    let statement = KeyStatement::read(&note).map_err(|error| no_note(&error))?;
    Ok((note, statement))
}

fn certify(note: &Path, root: &Path, passphrase: &Path) -> Result<(), Failure> {
    let (mut note, statement) = read_note(note)?;
    let public = verifier_keys(&root.join(PUBLIC))?;
    let keys = open_root(root, passphrase)?;
    note.sign(&keys, &public[0]).map_err(failed)?;
    terminal::remark(&format!("certified {}", statement.key));
    Ok(write!(terminal::results(), "{note}")?)
}

fn trusted(arguments: &TrustedArguments) -> Result<(), Failure> {
    let ledger = PublishedLedger::new(&arguments.ledger, arguments.ca.as_deref())?.system();
    let records = ledger.records("keys")?;
    let notes = notes_of(&records);
    let mut roots = verifier_keys(&arguments.root)?;
    for (record, statement, _) in &notes {
        let is_of_root = statement
            .replaces
            .as_ref()
            .is_some_and(|old| roots.contains(old));
        if is_of_root && !roots.contains(&statement.key) {
            roots.extend(new_root(arguments, &ledger, record, statement)?);
        }
    }
    let mut keys = vouched(&notes, &roots, &[]);
    if keys.is_empty() {
        return Err(Failure::new(
            "the ledger records no key that this root vouches for",
        ));
    }
    // The note of a trusted key names the key before it, whose receipts stay good.
    let mut at = 0;
    while let Some(key) = keys.get(at).cloned() {
        let own = notes.iter().filter(|(_, of, note)| {
            of.key == key && note.verify(std::slice::from_ref(&key)).is_ok()
        });
        for old in own.filter_map(|(_, of, _)| of.replaces.as_ref()) {
            if !keys.contains(old) && !roots.contains(old) {
                keys.push(old.clone());
            }
        }
        at += 1;
    }
    let mut out = terminal::results();
    for key in keys {
        writeln!(out, "{key}")?;
    }
    Ok(())
}

/// The root that a record announces, if witnesses have seen that.
fn new_root(
    arguments: &TrustedArguments,
    ledger: &PublishedLedger,
    record: &Record,
    statement: &KeyStatement,
) -> Result<Option<VerifierKey>, Failure> {
    let micros = i64::try_from(statement.since)
        .unwrap_or(i64::MAX)
        .saturating_mul(1_000_000);
    let (key, since) = (&statement.key, format_instant(SystemTime(micros)));
    let Some(path) = &arguments.head else {
        terminal::complain(&format!(
            "warning: {key} claims to replace the root since {since}; it counts with --head and --witness-key"
        ));
        return Ok(None);
    };
    let head = evidence::witnessed_head(path, arguments.witness_key.as_deref())?;
    ledger.check_record(record, &evidence::tree(head.head()))?;
    terminal::complain(&format!(
        "warning: {key} replaces the root since {since}. Witnesses have seen the announcement, which whoever runs the server \
         can make: ask the holder of the old root whether it is true"
    ));
    Ok(Some(key.clone()))
}
