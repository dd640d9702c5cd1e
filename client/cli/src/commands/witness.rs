//! `retrograph witness`: follows the ledgers of others and signs what only grows.

use std::path::Path;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use retrograph_heads::{Refusal, SignedHead, Submission, WatchedLog, Witness};
use retrograph_keys::{FileKeys, KeyName, KeyStore, Seal, VerifierKey, durable};

use crate::args::WitnessArguments;
use crate::evidence::verifier_keys;
use crate::failure::Failure;
use crate::published::PublishedLedger;
use crate::terminal;

/// `retrograph witness`
pub fn witness(arguments: &WitnessArguments) -> Result<(), Failure> {
    let keys = verifier_keys(&arguments.log_key)?;
    let ledger = PublishedLedger::new(&arguments.ledger, arguments.ca.as_deref())?;
    let first = ledger.head()?;
    let witness = open(&arguments.keep, &arguments.name, &first, keys)?;
    let mut is_first = true;
    loop {
        match sign(&witness, &ledger, &arguments.keep) {
            Ok(size) if is_first => {
                let origin = first.head().origin();
                let leaves = terminal::count(size, "leaf");
                terminal::remark(&format!("signed {leaves} of {origin}"));
            }
            Ok(_) => {}
            // A ledger that cannot be reached now may be later; one that was rewritten will not be whole again.
            Err(Trouble::Unreachable(failure)) if arguments.every.is_some() => {
                terminal::complain(&failure.to_string());
            }
            Err(Trouble::Unreachable(failure)) => return Err(failure),
            Err(Trouble::Refused(refusal)) => {
                let reason = retrograph_errors::chain(&refusal);
                return Err(Failure::new(format!("not signed: {reason}")));
            }
        }
        is_first = false;
        match arguments.every {
            Some(pause) => std::thread::sleep(pause),
            None => return Ok(()),
        }
    }
}

enum Trouble {
    Unreachable(Failure),
    Refused(Refusal),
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

/// Signs the newest head, if it goes on from the last one, and leaves it in a folder for others; gives its size.
fn sign(witness: &Witness, ledger: &PublishedLedger, folder: &Path) -> Result<u64, Trouble> {
    let head = ledger.head().map_err(Trouble::Unreachable)?;
    let size = head.head().size();
    let submission = |old_size, proof| Submission {
        old_size,
        proof,
        head: head.clone(),
    };
    let signed = match witness.cosign(submission(0, Vec::new()), now()) {
        Err(Refusal::OtherOldSize { last }) if last <= size => {
            let proof = ledger.consistency(last, size);
            let proof = proof.map_err(Trouble::Unreachable)?;
            witness.cosign(submission(last, proof), now())
        }
        signed => signed,
    };
    let line = signed.map_err(Trouble::Refused)?;
    let path = folder.join("latest.head");
    durable::replace(&path, format!("{head}{line}").as_bytes()).map_err(|error| {
        Trouble::Unreachable(Failure::new(format!(
            "cannot write {}: {error}",
            path.display()
        )))
    })?;
    Ok(size)
}

/// Seconds since 1970.
pub(super) fn now() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |since| since.as_secs())
}
