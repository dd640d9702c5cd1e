//! Plans: what identifies them, which differences are drift, and applying them.

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::encoding::canonical::canonical;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_identity::{Author, Directory, EVERY_GRAPH};
use retrograph_server::Database;
use sha2::{Digest as _, Sha256};

use crate::file::File;
use crate::history::{History, Step, of_rule};
use crate::rule::{Change, Kind, Rule, Rules, changes};
use crate::setting::instant;
use crate::write::{Writer, format_of};
use crate::{failed, live, refused};

/// How many commits back the authors and the reverts of rules are looked for.
const STEPS_MAX: usize = 200;

/// A text that changes with the live rules and with the wanted ones.
pub(crate) fn id(live: &Rules, wanted: &Rules) -> String {
    let (mut hash, mut bytes) = (Sha256::new(), Vec::new());
    for rules in [live, wanted] {
        hash.update((rules.len() as u64).to_be_bytes());
        for (rule, value) in rules {
            bytes.clear();
            canonical(
                &Value::list([Value::string(rule.to_string()), value.clone()]),
                &mut bytes,
            );
            hash.update(&bytes);
        }
    }
    hex::encode(&hash.finalize()[..12])
}

/// The users and policies as they would be under a file.
pub(crate) fn preview(directory: &Directory, file: &File) -> Result<Arc<Directory>, QueryError> {
    let database = directory.database();
    let records = &database.draft_records()?;
    let live = live::read(database, records, None)?;
    Writer {
        database,
        records,
        user: "",
    }
    .write(file, &live, &file.over(&live))?;
    Ok(directory.preview(records)?)
}

/// Makes the live rules those of a file, in one commit. With the id of a plan it refuses if that is not the plan any more.
pub(crate) fn apply(
    directory: &Directory,
    (author, user): (&Author, &str),
    file: &File,
    plan: Option<&str>,
) -> Result<(Vec<Change>, Version), QueryError> {
    let database = directory.database();
    let live = live::read(database, &database.records()?, None)?;
    if let Some(format) = format_of(&changes(&live, &file.over(&live))) {
        database.require_system_format(format).map_err(failed)?;
    }
    let applied = directory.change_users(author, "apply an access file", |records| {
        let live = live::read(database, records, None)?;
        let wanted = file.over(&live);
        if plan.is_some_and(|plan| plan != id(&live, &wanted)) {
            return Err(refused("the live state or the file has changed since the plan; nothing was applied, so make a new plan"));
        }
        let sections = Value::List(file.sections.iter().copied().map(Value::from).collect());
        records.run("UNWIND $sections AS section MERGE (a:AccessApplied {section: section}) SET a.count = coalesce(a.count, 0) + 1", [("sections", sections)])?;
        Writer { database, records, user }.write(file, &live, &wanted)
    })?;
    database.spread_rules();
    Ok(applied)
}

/// Applies what an access file says about one graph to a scratch database that has only this graph. Budgets are left out.
///
/// # Errors
/// The file is wrong.
pub fn apply_for_graph(directory: &Directory, text: &str, graph: &str) -> Result<(), QueryError> {
    let mut file = File::read(directory.database(), text)?;
    file.rules.retain(|rule, value| {
        !matches!(rule.kind, Kind::TenantBudget | Kind::AnalystBudget)
            && rule
                .graph(value)
                .is_none_or(|own| own == graph || own == EVERY_GRAPH)
    });
    apply(directory, (&"sandbox".into(), "sandbox"), &file, None).map(drop)
}

/// What the past of `system` says about rules.
pub(crate) struct Past {
    pub steps: Vec<Step>,
    /// For each section, the version at which a file was last applied to it, and the rules then.
    applied: Vec<(Arc<str>, Version, Arc<Rules>)>,
}

impl Past {
    pub(crate) fn read(database: &Database) -> Result<Self, QueryError> {
        let (records, mut applied) = (database.records()?, Vec::<(_, _, Arc<Rules>)>::new());
        for mark in records.run(
            "MATCH (a:AccessApplied) RETURN a {.section, time: system_from(a)}",
            [],
        )? {
            let Some(version) = instant(&mark.value("time"))
                .map(|time| database.system_graph().reached_at(time))
                .transpose()?
                .flatten()
            else {
                continue;
            };
            let known = applied
                .iter()
                .find(|(_, at, _)| *at == version)
                .map(|(.., rules)| Arc::clone(rules));
            applied.push((
                mark.text("section"),
                version,
                known.map_or_else(
                    || live::read(database, &records, Some(version)).map(Arc::new),
                    Ok,
                )?,
            ));
        }
        Ok(Self {
            steps: History::after(database, Version(0))?
                .take(STEPS_MAX)
                .collect::<Result<_, _>>()?,
            applied,
        })
    }

    /// Whether the live value of a rule was set after a file was last applied. If not, the file is ahead of the live state.
    pub(crate) fn has_drifted(&self, rule: &Rule, live: Option<&Value>) -> bool {
        let applied = self
            .applied
            .iter()
            .find(|(section, ..)| **section == *rule.section());
        applied.is_none_or(|(_, version, rules)| {
            rules.get(rule) != live
                || of_rule(&self.steps, rule)
                    .0
                    .is_some_and(|step| step.version > *version)
        })
    }
}
