//! The file `case.toml`, and the database that it describes. Paths in it are relative to its folder.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use clap::ValueEnum as _;
use retrograph_adapters::report::Verdict;
use retrograph_cypher::ast::StatementBody;
use retrograph_cypher::{parse, split_statements};
use retrograph_daemon::read_csv_from;
use retrograph_demo::Size;
use retrograph_engine::{Collected, Parameters, QueryError, RunOptions};
use retrograph_graph::CommitInfo;
use retrograph_graph::ids::SystemTime;
use serde::Deserialize;

use super::budgets::Simulation;
use super::proofs::Proof;
use super::receipts::SavedReceipt;
use crate::commands::adapter::contract::Checks;
use crate::demo;
use crate::evidence::read_text;
use crate::failure::{Failure, Kind};
use crate::moment::parse_instant;
use crate::policy::{Case, Sandbox, User, in_place};
use crate::session::{open, open_or_create};
use crate::{builds, scratch, settings};

/// Who is recorded with the data and the receipts of a case.
pub(super) const ACTOR: &str = "check";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    graph: String,
    /// The size of the demo, or the backup directory, that the database begins as.
    demo: Option<String>,
    backup: Option<PathBuf>,
    region: Option<String>,
    #[serde(default)]
    data: Vec<Data>,
    /// The labels, types and properties that the data lacks on purpose.
    #[serde(default)]
    absent: Vec<String>,
    #[serde(default)]
    policies: Vec<PathBuf>,
    #[serde(default)]
    users: BTreeMap<String, User>,
    #[serde(default)]
    queries: Vec<Case>,
    #[serde(default)]
    proofs: Vec<Proof>,
    #[serde(default)]
    budgets: Vec<Simulation>,
    #[serde(default)]
    receipts: Vec<SavedReceipt>,
}

/// Statements, and the system time at which they are recorded.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Data {
    at: Option<toml::Value>,
    cypher: Option<String>,
    file: Option<PathBuf>,
}

/// Sets up the case of a file, and runs its checks.
pub(super) fn check(path: &Path, records: bool, checks: &mut Checks) -> Result<(), Failure> {
    let wrong = |reason: &str| {
        Failure::of(
            Kind::Usage,
            format!("{}: {}", path.display(), reason.trim_end()),
        )
    };
    let file: File =
        toml::from_str(&read_text(path)?).map_err(|error| wrong(&error.to_string()))?;
    file.queries
        .iter()
        .try_for_each(Case::validate)
        .map_err(|reason| wrong(&reason))?;
    if file.queries.len() + file.proofs.len() + file.budgets.len() + file.receipts.len() == 0 {
        return Err(wrong(
            "there are no [[queries]], [[proofs]], [[budgets]] or [[receipts]] to check",
        ));
    }
    let mut names = BTreeSet::new();
    let mut all = file
        .queries
        .iter()
        .map(|it| &it.name)
        .chain(file.proofs.iter().map(|it| &it.name))
        .chain(file.budgets.iter().map(|it| &it.name));
    if let Some(name) = all.find(|name| !names.insert(*name)) {
        return Err(wrong(&format!("two checks have the name `{name}`")));
    }
    let sandbox = &begin(&file, path).map_err(|failure| wrong(failure.reason()))?;
    let mut last = None;
    for (number, data) in (1..).zip(&file.data) {
        let at = data
            .instant(number, last)
            .map_err(|reason| wrong(&format!("[[data]] {number}: {reason}")))?;
        let (script, name) = match (&data.cypher, &data.file) {
            (Some(script), None) => (
                script.clone(),
                format!("[[data]] {number} of {}", path.display()),
            ),
            (None, Some(file)) => (
                read_text(&path.with_file_name(file))?,
                path.with_file_name(file).display().to_string(),
            ),
            _ => {
                return Err(wrong(&format!(
                    "[[data]] {number} needs either `cypher` or `file`"
                )));
            }
        };
        load(sandbox, &script, &name, at)?;
        last = at;
    }
    builds::with_progress(|watcher| {
        retrograph_daemon::index_builds::wait(sandbox.database(), sandbox.graph(), &[], watcher)
    })?;
    sandbox.set_up_access(path, &file.policies, &file.users)?;
    for query in &file.queries {
        checks.add(&query.name, || {
            Ok(query
                .run(sandbox)?
                .map_or_else(|| Verdict::Passed(String::new()), Verdict::Failed))
        });
    }
    for receipt in &file.receipts {
        checks.add(&receipt.title(), || receipt.check(sandbox, path, records));
    }
    for simulation in &file.budgets {
        checks.add(&simulation.name, || simulation.run(sandbox));
    }
    for proof in &file.proofs {
        checks.add(&proof.name, || proof.prove(sandbox, &file.graph));
    }
    Ok(())
}

/// The database before the case's own data. Its queries can read the files of the case, and none from the network.
fn begin(file: &File, path: &Path) -> Result<Sandbox, Failure> {
    let mut sandbox = match (&file.demo, &file.backup) {
        (None, None) => Sandbox::new(&file.graph)?,
        (Some(size), None) => Sandbox::filled(&file.graph, |data| {
            let (size, database) = (
                Size::from_str(size, false)
                    .map_err(|_| Failure::new(format!("the demo has no size `{size}`")))?,
                open_or_create(data)?,
            );
            demo::load(&database, size).map(|_| database)
        })?,
        (None, Some(backup)) => Sandbox::filled(&file.graph, |data| {
            scratch::copy(&path.with_file_name(backup), data)?;
            scratch::detach(data)?.flush()?;
            open(data)
        })?,
        (Some(_), Some(_)) => {
            return Err(Failure::new(
                "a case begins as the `demo` or as a `backup`, not as both",
            ));
        }
    };
    let mut files = settings::of_files(Some(&path.with_file_name(".")))?;
    files.import_hosts = None;
    read_csv_from(sandbox.database(), &files)?;
    sandbox.absent.clone_from(&file.absent);
    if let Some(region) = &file.region {
        sandbox.database().run_in_region(region)?;
    }
    Ok(sandbox)
}

impl Data {
    /// Its time, which has to follow that of the entry before it.
    fn instant(
        &self,
        number: usize,
        last: Option<SystemTime>,
    ) -> Result<Option<SystemTime>, String> {
        let at = match &self.at {
            None => return Ok(None),
            Some(toml::Value::String(text)) => parse_instant(text)?,
            Some(toml::Value::Datetime(instant)) => parse_instant(&instant.to_string())?,
            Some(_) => return Err("`at` is an instant, such as 2026-01-10T12:00:00Z".to_owned()),
        };
        match last {
            _ if at.0
                > std::time::UNIX_EPOCH
                    .elapsed()
                    .map_or(0, |now| now.as_micros() as i64) =>
            {
                Err("`at` lies in the future".to_owned())
            }
            None if number > 1 => {
                Err("entries with `at` must come before those without".to_owned())
            }
            Some(last) if at <= last => {
                Err("`at` must be later than that of the entry before".to_owned())
            }
            _ => Ok(Some(at)),
        }
    }
}

/// Runs a script. With a time, its consecutive queries are one commit, and its last commit has exactly that time.
fn load(
    sandbox: &Sandbox,
    script: &str,
    name: &str,
    at: Option<SystemTime>,
) -> Result<(), Failure> {
    let Some(at) = at else {
        return sandbox.script(script, name, &|_| false).map(drop);
    };
    let is_query = |text: &str| {
        parse(text).is_ok_and(|statement| matches!(statement.body, StatementBody::Query(_)))
    };
    let statements = split_statements(script);
    let commits = Vec::from_iter(statements.chunk_by(|one, next| is_query(one) && is_query(next)));
    for (left, statements) in (0..i64::try_from(commits.len()).unwrap_or_default())
        .rev()
        .zip(commits)
    {
        let commit = CommitInfo {
            actor: ACTOR.into(),
            asserted_time: Some(SystemTime(at.0 - left)),
            ..CommitInfo::default()
        };
        let (engine, options) = (
            sandbox.database().engine(),
            RunOptions {
                commit,
                ..RunOptions::default()
            },
        );
        let failed = |text: &str, error: QueryError| {
            Failure::query(&error, text, name).of_statement(|| name.to_owned())
        };
        let transaction = engine
            .begin(sandbox.graph(), options.clone())
            .map_err(|error| failed("", error))?;
        for statement in statements {
            let text = &in_place(script, statement);
            engine
                .run_in(
                    &transaction,
                    text,
                    &Parameters::new(),
                    &options,
                    &mut Collected::default(),
                )
                .map_err(|error| failed(text, error))?;
        }
        transaction.commit().map_err(|error| failed("", error))?;
    }
    Ok(())
}
