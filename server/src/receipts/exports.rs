//! The steps of exports, in the ledger of their graph: how much of a version somebody has written to a file.
//!
//! The server vouches for who said it and when; the bytes and their hash are the word of that client. The id of a step is
//! `f3 ‖ hash of the job's name(5) ‖ step(4) ‖ hash of the leaf(6)`.

use std::sync::Arc;

use retrograph_engine::RuntimeError;
use retrograph_engine::functions::Procedure;
use retrograph_engine::types::Type;
use retrograph_errors::chain;
use retrograph_graph::entry::Stated;
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphError};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::procedures::listing;
use super::records::{EXPORT, id_of, records};
use crate::database::Database;
use crate::procedures::{is_true, text};

/// The longest name of a job, of a form and of a hash.
const TEXT_BYTES_MAX: usize = 200;

/// How far an export has come. Its leaf is this as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ExportStep {
    /// The name of the job.
    pub export: String,
    /// Which step it is, from 1 on.
    pub step: u32,
    /// When it was stated, in microseconds since 1970.
    pub time: i64,
    /// Who exports.
    pub actor: String,
    /// The version that is written.
    pub version: u64,
    /// What of it: `state`, `history` or `times`.
    pub form: String,
    /// How many bytes are written so far.
    pub bytes: u64,
    /// Their SHA-256, in hexadecimal digits.
    pub sha256: String,
    /// Whether that is all.
    pub complete: bool,
}

impl ExportStep {
    /// Reads the data of a leaf; `None` if they are no step of an export.
    #[must_use]
    pub fn decode(leaf: &[u8]) -> Option<Self> {
        serde_json::from_slice(leaf).ok()
    }

    /// Why it cannot come behind another, if it cannot.
    fn misfit(&self, last: Option<&Self>) -> Option<&'static str> {
        let texts = [&self.export, &self.form, &self.sha256];
        match last {
            _ if texts.iter().any(|text| text.len() > TEXT_BYTES_MAX) => {
                Some("has a name of more than 200 bytes")
            }
            None => (self.step != 1).then_some("has not begun"),
            Some(last) if last.actor != self.actor => Some("is that of somebody else"),
            Some(last) if last.complete => Some("is complete; give another one another name"),
            Some(last) if (last.version, &last.form) != (self.version, &self.form) => {
                Some("is of another version, or in another form")
            }
            Some(last)
                if last.step.checked_add(1) != Some(self.step) || last.bytes > self.bytes =>
            {
                Some("has gone on meanwhile")
            }
            Some(_) => None,
        }
    }
}

/// What the ids of the steps of a job begin with, from one step on.
fn start_of(job: &str, step: u32) -> Vec<u8> {
    [&[EXPORT], &Sha256::digest(job)[..5], &step.to_be_bytes()].concat()
}

/// The steps of a job from one on, in their order: the number of the leaf, its data, and what they say.
pub(super) fn steps(
    graph: &Graph,
    job: &str,
    first: u32,
) -> Result<Vec<(u64, Vec<u8>, ExportStep)>, GraphError> {
    let bounds = [
        id_of(&start_of(job, first), 0),
        id_of(&start_of(job, u32::MAX), 0xff),
    ];
    let found = records(graph, bounds, usize::MAX)?.into_iter();
    let steps = found.filter_map(|(leaf, data)| {
        let step = ExportStep::decode(&data).filter(|step| step.export == job)?;
        Some((leaf, data, step))
    });
    Ok(steps.collect())
}

pub(super) fn record(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        "graph.recordExport",
        "States in the ledger that the caller has written so many `bytes` of a `version` of this graph, as the next `step` of \
         a `job`. `retrograph export --job` calls it.",
        &[
            ("job", Type::String),
            ("step", Type::Integer),
            ("version", Type::Integer),
            ("form", Type::String),
            ("bytes", Type::Integer),
            ("sha256", Type::String),
            ("complete", Type::Boolean),
        ],
        7,
        &[("step", Type::Integer)],
        Box::new(|database, context, arguments, sink| {
            let graph = context.read.graph();
            let number = |at: usize, most: u64| match arguments.get(at) {
                Some(Value::Int(number @ 0..)) if number.cast_unsigned() <= most => {
                    Ok(number.cast_unsigned())
                }
                _ => Err(RuntimeError::argument(
                    "a step, a version or a size is none",
                )),
            };
            let step = ExportStep {
                export: text(arguments, 0).to_string(),
                step: number(1, u32::MAX.into())? as u32,
                time: graph.now().0,
                actor: context.caller.actor.to_string(),
                version: number(2, graph.latest().0)?,
                form: text(arguments, 3).to_string(),
                bytes: number(4, u64::MAX)?,
                sha256: text(arguments, 5).to_string(),
                complete: is_true(arguments, 6),
            };
            let _one_at_a_time = database.receipts.exporting.lock();
            let before = steps(graph, &step.export, step.step.saturating_sub(1))?;
            if let Some(reason) = step.misfit(before.last().map(|(_, _, last)| last)) {
                let message = format!("the export `{}` {reason}", step.export);
                return Err(RuntimeError::argument(message).into());
            }
            let public = serde_json::to_vec(&step);
            let public = public.map_err(|error| RuntimeError::argument(chain(&error)))?;
            let start = start_of(&step.export, step.step);
            graph.state(vec![Stated {
                id: id_of(&[&start, &Sha256::digest(&public)[..6]].concat(), 0),
                public: &public,
                private: &[],
            }])?;
            sink(vec![Value::Int(step.step.into())])
        }),
    )
}
