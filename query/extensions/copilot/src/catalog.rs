//! Where definitions are kept. They are records of `system`, so all members have them.
//!
//! ```text
//! (:Question {group, name, wordings, query})
//! ```

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use retrograph_engine::QueryError;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_server::Record;

use crate::asker::Asker;
use crate::definition::Definition;
use crate::matcher::Matcher;
use crate::refused;

/// The most questions of one graph. Each question that is asked is compared with all their wordings.
const QUESTIONS_MAX: u64 = 1_000;

/// The matchers of the graphs, by group, for one version of `system`.
#[derive(Default)]
pub(crate) struct Catalog(Mutex<(Version, HashMap<u64, Arc<Matcher>>)>);

impl Catalog {
    /// The questions of the asker's graph.
    pub fn matcher(&self, asker: &Asker<'_, '_>) -> Result<Arc<Matcher>, QueryError> {
        let version = asker.database.system_graph().latest();
        if let (known, matchers) = &*self.0.lock()
            && let Some(matcher) = matchers.get(&asker.group).filter(|_| *known == version)
        {
            return Ok(Arc::clone(matcher));
        }
        let definition = |it: &Record| {
            Definition::new(it.text("name"), &it.texts("wordings"), &it.text("query"))
                .map_err(refused)
        };
        let matcher = Arc::new(Matcher::new(
            list(asker)?
                .iter()
                .map(definition)
                .collect::<Result<_, _>>()?,
        ));
        let (known, matchers) = &mut *self.0.lock();
        if *known < version {
            (*known, *matchers) = (version, HashMap::new());
        }
        if *known == version {
            matchers.insert(asker.group, Arc::clone(&matcher));
        }
        Ok(matcher)
    }
}

fn group(asker: &Asker<'_, '_>) -> (&'static str, Value) {
    ("group", Value::Int(asker.group.cast_signed()))
}

/// The records of a graph, by name.
pub(crate) fn list(asker: &Asker<'_, '_>) -> Result<Vec<Record>, QueryError> {
    let text =
        "MATCH (q:Question {group: $group}) RETURN q {.name, .wordings, .query} ORDER BY q.name";
    asker.database.records()?.run(text, [group(asker)])
}

/// Stores a definition in place of one with the same name.
pub(crate) fn put(asker: &Asker<'_, '_>, definition: &Record) -> Result<(), QueryError> {
    let by = asker.commit(Some(format!(
        "define question `{}`",
        definition.text("name")
    )));
    let stored = asker.database.change_records(&by, |records| {
        let text = "MERGE (q:Question {group: $group, name: $fields.name}) SET q += $fields \
                    RETURN {count: COUNT { (:Question {group: $group}) }}";
        match records
            .run(text, [group(asker), ("fields", definition.fields())])?
            .first()
        {
            Some(all) if all.count("count") > QUESTIONS_MAX => Err(refused(format!(
                "a graph has at most {QUESTIONS_MAX} questions"
            ))),
            _ => Ok(()),
        }
    });
    stored.map(drop)
}

/// Deletes a definition.
pub(crate) fn remove(asker: &Asker<'_, '_>, name: &str) -> Result<(), QueryError> {
    let removed = asker.database.change_records(
        &asker.commit(Some(format!("drop question `{name:.100}`"))),
        |records| {
            let text =
                "MATCH (q:Question {group: $group, name: $name}) DELETE q RETURN {found: true}";
            match records
                .run(text, [group(asker), ("name", name.into())])?
                .is_empty()
            {
                true => Err(refused(format!(
                    "there is no question `{name:.100}`; `CALL copilot.list()` shows them"
                ))),
                false => Ok(()),
            }
        },
    );
    removed.map(drop)
}
