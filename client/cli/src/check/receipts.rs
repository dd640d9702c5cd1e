//! `[[receipts]]`: signed answers that the case's database must still give.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_adapters::report::Verdict;
use retrograph_cypher::ast::StatementBody;
use retrograph_engine::{Collected, Parameters, RunOptions};
use retrograph_graph::CommitInfo;
use retrograph_server::Scope;
use serde::Deserialize;

use super::case::ACTOR;
use crate::conversation::Proof;
use crate::evidence::{self, opening_of, worthless};
use crate::failure::{Failure, chain};
use crate::policy::Sandbox;

/// A receipt in a file, with its opening beside it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SavedReceipt {
    file: PathBuf,
    /// The public key of its signer; by default the file of its name that ends with `.pub`.
    key: Option<PathBuf>,
    /// The query whose receipt `--record` writes.
    query: Option<String>,
    /// Whether later commits of the case are meant to change the answer.
    #[serde(default)]
    outdated: bool,
}

impl SavedReceipt {
    pub(super) fn title(&self) -> String {
        format!("the receipt {} replays", self.file.display())
    }

    /// Verifies the receipt and replays it. `case` is the path of the case's file.
    pub(super) fn check(
        &self,
        sandbox: &Sandbox,
        case: &Path,
        records: bool,
    ) -> Result<Verdict, Failure> {
        let file = &case.with_file_name(&self.file);
        let key = &self.key.as_ref().map_or_else(
            || file.with_extension("pub"),
            |key| case.with_file_name(key),
        );
        if let Some(query) = self.query.as_ref().filter(|_| records) {
            record(sandbox, query, file, key)?;
        }
        if self.query.is_some() && !file.exists() {
            return Ok(Verdict::Failed(
                "the receipt is missing; `check --record` writes it".to_owned(),
            ));
        }
        let checked = evidence::receipt(file, key)?;
        let opening = checked
            .check_opening(&evidence::read(&opening_of(file))?)
            .map_err(worthless(file))?;
        if self
            .query
            .as_ref()
            .is_some_and(|query| **query != *opening.text)
        {
            return Ok(Verdict::Failed(
                "the receipt is of another query; `check --record` writes it again".to_owned(),
            ));
        }
        let (graph, version) = (sandbox.graph(), checked.statement.version);
        let is_compared =
            !self.outdated && version < graph.latest().0 && !names_moment(&opening.text);
        let replay = sandbox.database().replay(
            graph,
            &checked.statement,
            &opening,
            is_compared.then(|| graph.latest()),
        );
        let replay = replay.map_err(|error| Failure::new(chain(&error)))?;
        let added = replay.differences.iter().filter(|row| row.is_added).count();
        Ok(match replay.verdict {
            retrograph_server::Verdict::Identical if !replay.differences.is_empty() => {
                Verdict::Failed(format!(
                    "the answer has changed since version {version} (rows removed: {}, added: {added}); if that is meant, run \
                 `check --record`, or set `outdated = true`",
                    replay.differences.len() - added
                ))
            }
            retrograph_server::Verdict::Identical if is_compared => {
                Verdict::Passed(format!("identical at version {version}, and now"))
            }
            retrograph_server::Verdict::Identical => {
                Verdict::Passed(format!("identical at version {version}"))
            }
            retrograph_server::Verdict::Differs => Verdict::Failed(format!(
                "version {version} gives other rows than the receipt states"
            )),
            retrograph_server::Verdict::NotReplayable => {
                Verdict::Failed("its query does not repeat".to_owned())
            }
        })
    }
}

/// Whether a query begins with the moment or the range that it reads, so that later commits do not concern it.
fn names_moment(text: &str) -> bool {
    let body = retrograph_cypher::parse(text).map(|statement| statement.body);
    matches!(body, Ok(StatementBody::Query(query)) if query.time.is_some())
}

fn record(sandbox: &Sandbox, query: &str, file: &Path, key: &Path) -> Result<(), Failure> {
    let (database, commit) = (
        sandbox.database(),
        CommitInfo {
            actor: Arc::from(ACTOR),
            ..CommitInfo::default()
        },
    );
    let options = RunOptions {
        commit,
        is_read_only: true,
        ..RunOptions::default()
    };
    let ran = database.run(
        Scope::Alone(sandbox.graph()),
        query,
        &Parameters::new(),
        &options,
        true,
        &mut Collected::default(),
    );
    let stated = ran
        .map_err(|error| Failure::query(&error, query, "query"))?
        .1
        .ok_or_else(|| Failure::new("the answer has no receipt"))?;
    // If the folder cannot be made, writing the file says why.
    let _ = file.parent().map(std::fs::create_dir_all);
    evidence::write(
        file,
        &Proof {
            receipt: stated.receipt,
            opening: stated.opening,
        },
    )?;
    evidence::write_file(key, &evidence::read(&database.path().join("signing.pub"))?)
}
