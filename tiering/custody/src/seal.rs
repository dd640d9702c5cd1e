//! The procedure `graph.seal`, which seals the values from before a declaration.

use retrograph_engine::types::Type;
use retrograph_engine::{Needs, Parameters, QueryError, RunOptions};
use retrograph_graph::ids::ElementId;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitError, Isolation, RuleKind, Target};
use retrograph_identity::Rows;

use crate::elements::EachRow;
use crate::procedure::{Call, Declared, failed, int, refused};

/// How many elements one commit seals.
const BATCH: usize = 1_000;

pub(crate) fn procedures() -> Vec<Declared> {
    vec![Declared {
        name: "graph.seal",
        needs: Needs::ADMINISTER,
        description: "Seals the values of personal properties that were written before their declaration, in all periods of valid \
                      time. It commits in batches, and can be run again. Earlier versions keep their plain values until an erasure.",
        parameters: vec![("graph", Type::String)],
        required: 1,
        results: vec![("sealed", Type::Integer)],
        body: seal,
    }]
}

fn seal(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let info = call.graph()?;
    let graph = call.database.recalled_graph(&info.name).map_err(failed)?;
    let catalog = graph.read_latest().catalog();
    let quoted = |name: Option<std::sync::Arc<str>>| name.unwrap_or_default().replace('`', "``");
    let mut patterns = Vec::new();
    for rule in catalog
        .rules()
        .iter()
        .filter(|rule| rule.kind == RuleKind::Personal)
    {
        patterns.extend(rule.targets.iter().map(|target| match *target {
            Target::Label(label) => format!("(e:`{}`)", quoted(catalog.label_name(label))),
            Target::Type(name) => format!("()-[e:`{}`]->()", quoted(catalog.type_name(name))),
        }));
    }
    patterns.sort();
    patterns.dedup();
    if patterns.is_empty() {
        return Err(refused(
            "the graph has no personal property; declare one with `REQUIRE … IS PERSONAL` first",
        ));
    }
    let mut elements = Vec::<ElementId>::new();
    for pattern in patterns {
        let text = format!("FOR VALID_TIME ALL MATCH {pattern} RETURN elementId(e)");
        let options = RunOptions {
            cancel: (call.context.ending)().cancel,
            ..RunOptions::default()
        };
        let mut sink = EachRow(|element, _: &[Value]| elements.push(element));
        call.database
            .engine()
            .run(&graph, &text, &Parameters::new(), &options, &mut sink)?;
    }
    elements.sort_unstable();
    elements.dedup();
    let mut sealed = 0;
    for batch in elements.chunks(BATCH) {
        sealed += loop {
            call.check()?;
            let (transaction, mut count) = (graph.begin(Isolation::Serializable), 0);
            for element in batch {
                count += u64::from(transaction.seal_existing(*element)?);
            }
            match transaction.commit(call.by("seal personal properties".to_owned())) {
                Err(CommitError::Conflict { .. }) => {}
                committed => break committed.map(|_| count)?,
            }
        };
    }
    Ok(vec![vec![int(sealed)]])
}
