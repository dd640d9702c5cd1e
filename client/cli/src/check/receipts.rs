//! `[[receipts]]`: signed answers that the case's database must still give.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_adapters::report::Verdict;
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
        let replay = sandbox
            .database()
            .replay(sandbox.graph(), &checked.statement, &opening, None);
        Ok(
            match replay.map_err(|error| Failure::new(chain(&error)))?.verdict {
                retrograph_server::Verdict::Identical => Verdict::Passed(format!(
                    "identical at version {}",
                    checked.statement.version
                )),
                retrograph_server::Verdict::Differs => Verdict::Failed(format!(
                    "version {} gives other rows than the receipt states",
                    checked.statement.version
                )),
                retrograph_server::Verdict::NotReplayable => {
                    Verdict::Failed("its query does not repeat".to_owned())
                }
            },
        )
    }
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
