//! `copilot.check`: whether a citation held, and whether it still holds.
//!
//! A citation *held* if the caller sees its elements at its version, its receipt replays, and the path is in the replayed rows.
//! It *holds* if the elements still exist, and the query still gives the caller the rows that the path supported.

use std::collections::HashSet;

use retrograph_engine::QueryError;
use retrograph_errors::chain;
use retrograph_graph::GraphRead;
use retrograph_graph::ids::{ElementId, SystemTime};
use retrograph_graph::value::Value;
use retrograph_receipt::Statement;
use retrograph_server::{KeptOpening, ReplayError, read_parameters};

use crate::asker::Asker;
use crate::citation::{Citation, Path, Supported};
use crate::evidence::EVIDENCE;
use crate::refused;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Status {
    Holds,
    /// It held, and holds no more.
    Changed,
    /// Its elements and its receipt exist, but the query cannot be run again for the caller.
    Unverified,
    Broken,
}

impl Status {
    pub const ALL: [Self; 4] = [Self::Holds, Self::Changed, Self::Unverified, Self::Broken];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Holds => "holds",
            Self::Changed => "changed",
            Self::Unverified => "unverified",
            Self::Broken => "broken",
        }
    }
}

pub(crate) struct Finding {
    pub status: Status,
    pub reason: Option<String>,
    /// The elements that are gone today.
    pub missing: Path,
}

fn broken(reason: impl Into<String>) -> Result<Finding, QueryError> {
    Ok(Finding {
        status: Status::Broken,
        reason: Some(reason.into()),
        missing: Path::new(),
    })
}

fn unverified(reason: String, missing: Path) -> Result<Finding, QueryError> {
    Ok(Finding {
        status: Status::Unverified,
        reason: Some(reason),
        missing,
    })
}

fn missing(read: &GraphRead, path: &Path) -> Result<Path, QueryError> {
    let mut missing = Path::new();
    for &element in path {
        let exists = match element {
            ElementId::Node(id) => read.node_exists(id)?,
            ElementId::Relationship(id) => read.relationship_exists(id)?,
        };
        missing.extend((!exists).then_some(element));
    }
    Ok(missing)
}

pub(crate) fn check(asker: &Asker<'_, '_>, given: &Value) -> Result<Finding, QueryError> {
    let Some(citation) = Citation::read(given) else {
        return broken("this is not a citation as `copilot.ask` returns it");
    };
    let (graph, read, version) = (&asker.graph, asker.context.read, citation.version);
    let leaf = graph.statement(&citation.receipt.0)?;
    let Some((statement, leaf)) =
        leaf.and_then(|leaf| Some((Statement::decode(&leaf.public).ok()?, leaf)))
    else {
        return broken(format!(
            "the ledger of this graph has no receipt {}",
            citation.receipt
        ));
    };
    if statement.version != version.0 {
        return broken(format!(
            "the receipt is of version {}, and not of version {version}",
            statement.version
        ));
    }
    if version < read.horizon() {
        return unverified(
            format!("version {version} is not kept any more"),
            missing(read, &citation.path)?,
        );
    }
    let valid_at = statement.valid_time.map(SystemTime);
    let then = read.at_latest().at(version)?;
    let then = valid_at.map_or(Ok(then.clone()), |instant| then.valid_at(instant))?;
    if !missing(&then, &citation.path)?.is_empty() {
        return broken(format!(
            "an element of the path does not exist at version {version}"
        ));
    }
    let missing = missing(read, &citation.path)?;
    let kept = KeptOpening::read(graph, &statement, &leaf.private)?;
    // The answer that somebody else was given may rest on data that is hidden from the caller.
    if read.is_restricted() && kept.principal() != Some(&asker.context.caller.actor) {
        return unverified(
            "under a policy, only the answers to your own questions can be checked".to_owned(),
            missing,
        );
    }
    let replayed = kept.for_replay().and_then(|opening| {
        Ok((
            opening,
            asker
                .database
                .answer_of(graph, &statement, opening, (asker.context.ending)())?,
        ))
    });
    // A replay that was ended with this query says nothing.
    (asker.context.check)(0)?;
    let (opening, answer) = match replayed {
        Ok((opening, Some(answer))) => (opening, answer),
        Ok((_, None)) => {
            return broken(format!(
                "version {version} gives another answer than the receipt states"
            ));
        }
        // The message of a failure could quote what somebody else has asked.
        Err(ReplayError::Query(_) | ReplayError::Once) => {
            return broken("the query of the receipt does not give its answer again");
        }
        Err(error) => return unverified(chain(&error), missing),
    };
    let has_evidence = answer
        .columns
        .last()
        .is_some_and(|column| column.starts_with(EVIDENCE));
    if !has_evidence
        || !answer
            .rows
            .iter()
            .any(|row| Supported::of(row).paths.contains(&citation.path))
    {
        return broken("the path is not in the answer that the receipt covers");
    }
    let changed = |reason: &str, missing| {
        Ok(Finding {
            status: Status::Changed,
            reason: Some(reason.to_owned()),
            missing,
        })
    };
    if !missing.is_empty() {
        return changed("an element of the path no longer exists", missing);
    }
    let mut supported = answer
        .rows
        .iter()
        .map(|row| Supported::of(row))
        .filter(|row| row.paths.contains(&citation.path));
    let parameters = read_parameters(&opening.parameters)
        .ok_or_else(|| refused("the parameters of the receipt cannot be read"))?;
    let (today, _) = asker.run(&opening.text, &parameters, &asker.reading())?;
    let today = HashSet::<_>::from_iter(today.rows.iter().map(|row| Supported::of(row).values));
    match supported.all(|row| today.contains(&row.values)) {
        true => Ok(Finding {
            status: Status::Holds,
            reason: None,
            missing,
        }),
        false => changed(
            "the query no longer gives you the rows that the path supported",
            missing,
        ),
    }
}
