//! `retrograph witness`: follows the ledgers of others and signs what only grows.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use retrograph_heads::{Refusal, SignedHead, Submission, WatchedLog, Witness};
use retrograph_keys::{FileKeys, KeyName, KeyStore, Seal, VerifierKey, durable};

use crate::evidence::verifier_keys;
use crate::failure::Failure;
use crate::published::{PublishedLedger, notes_of, now, vouched};
use crate::terminal;

/// `retrograph witness`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph witness http://db1:7689/ledger/ID --log-key signing.pub --keep witness --every 10s\n\n\
    The witness belongs on a machine that the operator of the server cannot change. It keeps the newest tree head with its \
    signature in latest.head of a folder, and ends with an error once the ledger does not go on from there."
)]
pub struct WitnessArguments {
    /// Where the ledger is published; the server lists its ledgers at /ledger/, and /ledger/system records them all
    pub ledger: String,
    /// The file with the public keys that sign it, one a line; keys for which these vouch are trusted, too
    #[arg(long, value_name = "FILE", required_unless_present = "root")]
    pub log_key: Option<PathBuf>,
    /// The file with the public key of a root; the keys that it has certified are trusted
    #[arg(long, value_name = "FILE")]
    pub root: Option<PathBuf>,
    /// The folder of the witness: its keys, and what it signed
    #[arg(long, value_name = "DIR")]
    pub keep: PathBuf,
    /// The name of the witness, best a URL without its scheme
    #[arg(long, default_value = "witness")]
    pub name: KeyName,
    /// Go on, and look again after such a time, such as 10s
    #[arg(long, value_name = "TIME", value_parser = retrograph_config::parse_duration)]
    pub every: Option<Duration>,
    /// The certificate authorities of the address [default: those of the system]
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
}

/// `retrograph witness`
pub fn witness(arguments: &WitnessArguments) -> Result<(), Failure> {
    let keys_in = |file: &Option<PathBuf>| file.as_deref().map_or(Ok(Vec::new()), verifier_keys);
    let mut watch = Watch {
        arguments,
        given: keys_in(&arguments.log_key)?,
        roots: keys_in(&arguments.root)?,
        ledger: PublishedLedger::new(&arguments.ledger, arguments.ca.as_deref())?,
        origin: None,
        open: None,
    };
    // What was said last, so that it is not said in every round.
    let mut said = None;
    loop {
        match (watch.round(), arguments.every) {
            (Ok(head), _) => {
                if said.replace(String::new()) != Some(String::new()) {
                    let (size, origin) = (head.head().size(), head.head().origin());
                    let leaves = if size == 1 { "leaf" } else { "leaves" };
                    terminal::remark(&format!(
                        "signed {} {leaves} of {origin}",
                        terminal::number(size)
                    ));
                }
            }
            (Err(Trouble::Passing(failure)), Some(_)) => {
                let text = failure.to_string();
                if said.replace(text.clone()).as_ref() != Some(&text) {
                    terminal::complain(&text);
                }
            }
            (Err(Trouble::Passing(failure) | Trouble::Final(failure)), _) => return Err(failure),
        }
        match arguments.every {
            Some(pause) => std::thread::sleep(pause),
            None => return Ok(()),
        }
    }
}

/// Why a head was not signed.
enum Trouble {
    /// The next one may be: a ledger that cannot be reached or is behind may recover.
    Passing(Failure),
    /// A ledger that was rewritten will not be whole again.
    Final(Failure),
}

/// A ledger that is followed.
struct Watch<'a> {
    arguments: &'a WitnessArguments,
    given: Vec<VerifierKey>,
    roots: Vec<VerifierKey>,
    ledger: PublishedLedger,
    /// The name that the ledger had at first.
    origin: Option<String>,
    /// The witness, and the keys of the ledger that it trusts.
    open: Option<(Witness, Vec<VerifierKey>)>,
}

impl Watch<'_> {
    /// Signs the newest head.
    fn round(&mut self) -> Result<SignedHead, Trouble> {
        let head = self.ledger.head().map_err(Trouble::Passing)?;
        let origin = head.head().origin();
        if self.origin.get_or_insert_with(|| origin.to_owned()) != origin {
            return Err(Trouble::Final(Failure::new(format!(
                "not signed: the ledger is called {origin} now, as after a restore or a recovery; start the witness \
                 again to follow it"
            ))));
        }
        // The witness holds a lock on its folder, so it is closed before it is opened with other keys.
        let known = self
            .open
            .take()
            .filter(|(_, keys)| head.verify(keys).is_ok());
        let (witness, keys) = match known {
            Some(known) => known,
            None => {
                let keys = self.keys_for(&head).map_err(Trouble::Passing)?;
                let WitnessArguments { keep, name, .. } = self.arguments;
                (
                    open(keep, name, &head, keys.clone()).map_err(Trouble::Final)?,
                    keys,
                )
            }
        };
        let (witness, _) = self.open.insert((witness, keys));
        sign(witness, &self.ledger, &head, &self.arguments.keep)?;
        Ok(head)
    }

    /// Trusted keys of which one has signed a head. The note about a new key is recorded a moment after its first use.
    fn keys_for(&self, head: &SignedHead) -> Result<Vec<VerifierKey>, Failure> {
        if head.verify(&self.given).is_ok() {
            return Ok(self.given.clone());
        }
        for pause in [0, 1, 2].map(Duration::from_secs) {
            std::thread::sleep(pause);
            let records = self.ledger.system().records("keys")?;
            let keys = vouched(&notes_of(&records), &self.roots, &self.given);
            if head.verify(&keys).is_ok() {
                return Ok(keys);
            }
        }
        Err(Failure::new(
            "not signed: no known key vouches for the key of the tree head. After `receipts rotate-key --lost`, give \
             --root, or the new key with --log-key",
        ))
    }
}

/// The witness whose keys and heads are in a folder, which is made if there is none.
fn open(
    folder: &Path,
    name: &KeyName,
    first: &SignedHead,
    keys: Vec<VerifierKey>,
) -> Result<Witness, Failure> {
    let failed = |error: &dyn std::error::Error| Failure::new(retrograph_errors::chain(error));
    std::fs::create_dir_all(folder).map_err(|error| failed(&error))?;
    let seal = Seal::MachineKey(folder.join("machine.key"));
    let store = FileKeys::open(&folder.join("witness.keys"), seal);
    let store = store.map_err(|error| failed(&error))?;
    if store.find(name).map_err(|error| failed(&error))?.is_none() {
        store.create(name, now()).map_err(|error| failed(&error))?;
    }
    let log = WatchedLog {
        origin: first.head().origin().to_owned(),
        keys,
    };
    let heads = folder.join("heads");
    let witness = Witness::open(&heads, Arc::new(store), name.clone(), vec![log]);
    let witness = witness.map_err(|error| failed(&error))?;
    let key = witness.key().map_err(|error| failed(&error))?;
    std::fs::write(folder.join("witness.pub"), format!("{key}\n"))
        .map_err(|error| failed(&error))?;
    Ok(witness)
}

/// Signs a head, if it goes on from the last one, and leaves it in a folder for others.
fn sign(
    witness: &Witness,
    ledger: &PublishedLedger,
    head: &SignedHead,
    folder: &Path,
) -> Result<(), Trouble> {
    let size = head.head().size();
    let submission = |old_size, proof| Submission {
        old_size,
        proof,
        head: head.clone(),
    };
    let signed = match witness.cosign(submission(0, Vec::new()), now()) {
        Err(Refusal::OtherOldSize { last }) if last <= size => {
            let proof = ledger.consistency(last, size);
            let proof = proof.map_err(Trouble::Passing)?;
            witness.cosign(submission(last, proof), now())
        }
        Err(Refusal::OtherOldSize { last }) => {
            return Err(Trouble::Passing(Failure::new(format!(
                "not signed: the ledger is behind: it has {size} leaves, and {last} were signed here. A member that \
                 lags catches up; an old copy that was put back shows as a fork once it has as many"
            ))));
        }
        signed => signed,
    };
    let line = signed.map_err(|refusal| {
        Trouble::Final(Failure::new(format!(
            "not signed: {}",
            retrograph_errors::chain(&refusal)
        )))
    })?;
    let path = folder.join("latest.head");
    durable::publish(&path, format!("{head}{line}").as_bytes()).map_err(|error| {
        Trouble::Passing(Failure::new(format!(
            "cannot write {}: {error}",
            path.display()
        )))
    })
}
