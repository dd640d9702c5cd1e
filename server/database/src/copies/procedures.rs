//! The procedures about copies.

use std::sync::Arc;

use retrograph_engine::Needs;
use retrograph_engine::functions::Procedure;
use retrograph_engine::types::Type;
use retrograph_graph::value::Value;

use crate::database::Database;
use crate::procedures::{open, procedure, text};

pub(crate) fn all(database: &Arc<Database>) -> [Procedure; 3] {
    let fork = procedure(
        database,
        "graph.fork",
        "Makes a graph that begins as another one is, or was at a `moment`, with its whole past, and goes on by itself.",
        &[
            ("name", Type::String),
            ("newName", Type::String),
            ("moment", Type::Any),
        ],
        2,
        |database, by, arguments| {
            let moment = arguments.get(2).filter(|moment| !moment.is_null());
            let (name, to) = (text(arguments, 0), text(arguments, 1));
            database.fork_graph_by(&name, &to, moment, by).map(drop)
        },
    );
    let detach = procedure(
        database,
        "graph.detach",
        "Detaches a fork or a restored graph from its source. Later denials of the source do not cover the copy, and the present ones \
         can be revoked on it.",
        &[("name", Type::String)],
        1,
        |database, by, arguments| database.detach(&text(arguments, 0), by),
    );
    [fork, detach, record_kinds(database)]
}

fn record_kinds(database: &Arc<Database>) -> Procedure {
    let database = Arc::downgrade(database);
    Procedure {
        name: "graph.recordKinds".to_owned(),
        description: "The labels of the records that features keep in `system`, and what becomes of each when a graph is copied or dropped."
            .to_owned(),
        parameters: Vec::new(),
        required: 0,
        results: ["label", "fate"].map(|name| (name.to_owned(), Type::String)).into(),
        needs: Needs::INSPECT,
        body: Arc::new(move |_, _, sink| {
            let mut all = open(&database)?.fates.all().into_iter();
            all.try_for_each(|(label, fate)| sink(vec![Value::string(label), fate.name().into()]))
        }),
    }
}
