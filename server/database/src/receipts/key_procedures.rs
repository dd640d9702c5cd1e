//! The key that signs, by procedure: which it is, exchanging it, and who vouches for it.

use std::sync::Arc;

use retrograph_engine::functions::Procedure;
use retrograph_engine::types::Type;
use retrograph_engine::{Effect, Needs, Right};
use retrograph_errors::chain;
use retrograph_graph::value::Value;
use retrograph_keys::{KeyStatement, SignedNote};

use super::procedures::listing;
use crate::database::{Database, DatabaseError};
use crate::procedures::{is_true, procedure, text};

pub(super) fn procedures(database: &Arc<Database>) -> [Procedure; 5] {
    let key = listing(
        database,
        (
            "graph.receiptKey",
            Needs::new(Right::Receipts, Effect::None),
        ),
        "The public key that signs receipts here. Who checks them should have it on another way, too.",
        &[],
        0,
        &[("key", Type::String)],
        Box::new(|database, _, _, sink| {
            let key = database.signing_key();
            let key = key.map_err(|error| error.of_query(None))?;
            sink(vec![Value::string(key.key.to_string())])
        }),
    );
    let keys = listing(
        database,
        (
            "graph.receiptKeys",
            Needs::new(Right::Receipts, Effect::None),
        ),
        "The public keys of all members, former ones included. A receipt is signed by the member that answered.",
        &[],
        0,
        &[("key", Type::String)],
        Box::new(|database, _, _, sink| {
            let mut keys = super::recorded_signing_keys(database.system_graph())?;
            let own = database
                .signing_key()
                .map_err(|error| error.of_query(None))?
                .key;
            keys.retain(|key| *key != own);
            keys.push(own);
            keys.iter()
                .try_for_each(|key| sink(vec![Value::string(key.to_string())]))
        }),
    );
    let notes = listing(
        database,
        ("graph.receiptKeyNotes", Needs::READ),
        "The signed notes that introduce the key that signs receipts here and those before it, the oldest first.",
        &[],
        0,
        &[("note", Type::String)],
        Box::new(|database, _, _, sink| {
            let key = database.signing_key();
            let notes = key.map_err(|error| error.of_query(None))?.statements;
            let mut notes = notes.iter();
            notes.try_for_each(|note| sink(vec![Value::string(note.to_string())]))
        }),
    );
    let rotate = procedure(
        database,
        "graph.rotateReceiptKey",
        "Makes another key that signs receipts on this server. The old one vouches for it, unless it is `lost`, and its \
         receipts stay good.",
        &[("lost", Type::Boolean)],
        0,
        |database, _, arguments| {
            let made = database.exchange_signing_key(is_true(arguments, 0));
            // Witnesses look for the note as soon as they see the new key. If it cannot be recorded now, it is soon.
            if let Some(note) = made.as_ref().ok().and_then(|made| made.statements.last()) {
                let _ = database.record_key(note);
            }
            made.map(drop).map_err(|error| failed(&error))
        },
    );
    let record = procedure(
        database,
        "graph.recordKey",
        "Records a signed `note` that introduces a key in the ledger of `system`: the certificate of a root for the key of a \
         server, or the announcement of a new root.",
        &[("note", Type::String)],
        1,
        |database, _, arguments| {
            let note = SignedNote::parse(text(arguments, 0).as_bytes());
            let note = note.map_err(|error| failed(&error))?;
            KeyStatement::read(&note).map_err(|error| failed(&error))?;
            database.record_key(&note).map_err(|error| failed(&error))
        },
    );
    [key, keys, notes, rotate, record]
}

fn failed(error: &dyn std::error::Error) -> DatabaseError {
    DatabaseError::Key(chain(error))
}
