//! The script of a release: its parts, and running them on a graph.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use retrograph_cypher::ast::{
    AdministrationCommand as Command, Clause, Identifier, NameOrParameter, Query, Statement,
    StatementBody,
};
use retrograph_cypher::{parse, split_statements};
use retrograph_engine::{
    Collected, Control, Effect, Parameters, QueryError, Refusal, RowSink, RunOptions, Views,
};
use retrograph_errors::{ErrorCode, chain};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, Isolation};
use retrograph_server::Database;

use crate::operator::{Confined, Operator, Target};
use crate::record::Release;
use crate::{failed, refused};

/// The longest script. It is kept in `system`.
const SCRIPT_BYTES_MAX: usize = 1 << 20;

/// How often a transaction is tried that conflicts with those of clients.
const ATTEMPTS_MAX: u32 = 30;

/// A statement of the script.
pub(crate) struct Line {
    /// The number of the line on which it begins.
    number: usize,
    text: String,
    tree: Statement,
}

/// Consecutive statements that are run together.
pub(crate) enum Part {
    /// Queries, in one transaction.
    Data(Vec<Line>),
    /// A change of the schema, or a query that commits by itself.
    Alone(Box<Line>),
    /// Changes of grants, policies, views and questions. A script has at most one such part.
    Settings(Vec<Line>),
}

/// Reads a script that is to change `target`, or a fork of it. Whatever reaches beyond that graph is refused.
pub(crate) fn parts(
    database: &Database,
    target: &Target,
    script: &str,
) -> Result<Vec<Part>, QueryError> {
    if script.len() > SCRIPT_BYTES_MAX {
        return Err(refused(format!(
            "a change has at most {SCRIPT_BYTES_MAX} bytes; load larger data with LOAD CSV"
        )));
    }
    let (mut parts, mut number, mut counted) = (Vec::new(), 1, 0);
    for text in split_statements(script) {
        let start = text.trim_start().as_ptr().addr() - script.as_ptr().addr();
        number += script[counted..start].matches('\n').count();
        counted = start;
        let wrong = |reason: &str| refused(format!("line {number} of the change: {reason}"));
        let mut tree = parse(text).map_err(|error| wrong(error.render(text).trim_end()))?;
        check_scope(&mut tree, |name| database.graph_name(name) == target.name).map_err(wrong)?;
        let line = Line {
            number,
            text: text.to_owned(),
            tree,
        };
        let has_settings = parts.iter().any(|part| matches!(part, Part::Settings(_)));
        match (line.part(database, &target.graph), parts.last_mut()) {
            (Part::Data(next), Some(Part::Data(lines)))
            | (Part::Settings(next), Some(Part::Settings(lines))) => lines.extend(next),
            (Part::Settings(_), _) if has_settings => {
                return Err(wrong(
                    "grants, policies, views and questions are changed in one commit, so their statements must stand together",
                ));
            }
            (part, _) => parts.push(part),
        }
    }
    Ok(parts)
}

/// The graphs that a statement about access names, where none stands for all; or `None` for other administration.
fn graphs_of(command: &mut Command) -> Option<&mut [NameOrParameter]> {
    match command {
        Command::Grant(grant) | Command::Revoke(grant) | Command::RevokeGrant(grant) => {
            Some(&mut grant.graphs)
        }
        Command::ElementPrivilege(privilege) => Some(&mut privilege.graphs),
        Command::Policy(policy) => Some(policy.graph.as_mut_slice()),
        _ => None,
    }
}

fn check_scope(tree: &mut Statement, is_own: impl Fn(&str) -> bool) -> Result<(), &'static str> {
    if tree.graph.is_some() || tree.mode.is_some() || tree.private.is_some() {
        return Err("a change cannot have USE, EXPLAIN, PROFILE or PRIVATE");
    }
    let StatementBody::Administration(statement) = &mut tree.body else {
        return Ok(());
    };
    if matches!(
        statement.command,
        Command::CreateView { .. } | Command::DropView { .. }
    ) {
        return Ok(());
    }
    let graphs = graphs_of(&mut statement.command).ok_or(
        "a release changes one graph; create or change users, roles and other graphs before it",
    )?;
    let is_own = |graph: &NameOrParameter| matches!(graph, NameOrParameter::Name(name) if is_own(name.as_str()));
    match !graphs.is_empty() && graphs.iter().all(is_own) {
        true => Ok(()),
        false => {
            Err("a release changes one graph, so `ON GRAPH` must name that graph and no other")
        }
    }
}

/// Whether a query has `IN TRANSACTIONS` or calls `apoc.periodic.*`, which cannot run in a transaction.
fn commits_by_itself(query: &Query) -> bool {
    let parts = [&query.first]
        .into_iter()
        .chain(query.unions.iter().map(|union| &union.query));
    let commits = |clause: &Clause| match clause {
        Clause::Call(call) => call.name.to_string().starts_with("apoc.periodic."),
        Clause::Subquery(call) => call.transactions.is_some(),
        _ => false,
    };
    parts.flat_map(|part| &part.clauses).any(commits)
        || query.next.as_deref().is_some_and(commits_by_itself)
}

impl Line {
    fn part(self, database: &Database, graph: &Arc<Graph>) -> Part {
        match &self.tree.body {
            StatementBody::Administration(_) => Part::Settings(vec![self]),
            StatementBody::Schema(_) => Part::Alone(Box::new(self)),
            _ if effect_of(database, graph, &self.text) == Some(Effect::Administration) => {
                Part::Settings(vec![self])
            }
            StatementBody::Query(query) if commits_by_itself(query) => Part::Alone(Box::new(self)),
            _ => Part::Data(vec![self]),
        }
    }

    /// The text of a statement about access, with `target` as its graph.
    fn about(&self, target: &Target) -> Option<String> {
        let mut tree = self.tree.clone();
        let StatementBody::Administration(statement) = &mut tree.body else {
            return None;
        };
        graphs_of(&mut statement.command)?.fill(NameOrParameter::Name(Identifier::new(
            &*target.name,
            statement.span,
        )));
        Some(tree.to_string())
    }

    fn has_failed(&self, error: QueryError) -> QueryError {
        match error {
            QueryError::Cancelled => error,
            // The caller administers, so the refusal is that of `Confined`.
            QueryError::Refused(Refusal::Forbidden(reason))
                if reason.contains("the built-in role `admin`") =>
            {
                refused(format!(
                    "line {} of the change: a release changes one graph, so it cannot call procedures that administer the server",
                    self.number
                ))
            }
            _ => refused(format!(
                "line {} of the change has failed: {}",
                self.number,
                chain(&error)
            )),
        }
    }
}

/// The most that a statement could change, if it compiles.
pub(crate) fn effect_of(database: &Database, graph: &Arc<Graph>, text: &str) -> Option<Effect> {
    let (text, options) = (format!("EXPLAIN {text}"), RunOptions::default());
    let explained = database.engine().run(
        graph,
        &text,
        &Parameters::new(),
        &options,
        &mut Collected::default(),
    );
    explained.ok().map(|summary| summary.effect)
}

/// Does something again while it conflicts with other transactions.
pub(crate) fn with_retries(attempt: impl Fn() -> Result<(), QueryError>) -> Result<(), QueryError> {
    for count in 1..ATTEMPTS_MAX {
        match attempt() {
            Err(error) if error.code() == ErrorCode::Conflict => thread::sleep(
                Duration::from_millis(rand::random_range(0..10 * u64::from(count))),
            ),
            ended => return ended,
        }
    }
    attempt()
}

/// Takes rows and forgets them.
pub(crate) struct Discard;

impl RowSink for Discard {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, _: &[Value], _: &Views) -> Result<Control, QueryError> {
        Ok(Control::Continue)
    }
}

impl Operator<'_, '_> {
    /// Runs one part of a release's change on a graph.
    pub(crate) fn run(
        &self,
        release: &Release,
        part: &Part,
        target: &Target,
    ) -> Result<(), QueryError> {
        let principal = self.principal()?;
        let user = || self.authorizer(principal.as_ref(), target, None);
        let options = RunOptions {
            authorizer: Some(Arc::new(Confined(user()))),
            // A migration reads whole labels, so it could never be serialised with the writes of a busy graph.
            isolation: Isolation::Snapshot,
            commit: CommitInfo {
                source: Some(Arc::clone(&release.source)),
                ..self.author(release.title())
            },
            ..self.options(target)
        };
        let (engine, none) = (self.database.engine(), &Parameters::new());
        let alone = |line: &Line, text: &str, options: &RunOptions| {
            let ran = engine.run(&target.graph, text, none, options, &mut Discard);
            ran.map(drop).map_err(|error| line.has_failed(error))
        };
        match part {
            Part::Data(lines) => with_retries(|| {
                let transaction = engine.begin(&target.graph, options.clone())?;
                for line in lines {
                    match engine.run_in(&transaction, &line.text, none, &options, &mut Discard) {
                        Err(error) if error.code() == ErrorCode::Conflict => return Err(error),
                        ran => ran.map_err(|error| line.has_failed(error))?,
                    };
                }
                transaction.commit().map(drop)
            }),
            Part::Alone(line) => {
                let failed_before = Vec::from_iter(
                    target
                        .graph
                        .index_builds()
                        .into_iter()
                        .filter(|it| it.failure.is_some())
                        .map(|it| it.id),
                );
                alone(line, &line.text, &options)?;
                while !target
                    .graph
                    .await_index(None, Duration::from_millis(100))
                    .map_err(failed)?
                {
                    self.check_running()?;
                }
                let mut builds = target
                    .graph
                    .index_builds()
                    .into_iter()
                    .filter(|it| !failed_before.contains(&it.id));
                builds.find_map(|it| it.failure).map_or(Ok(()), |failure| {
                    Err(line.has_failed(refused(failure.to_string())))
                })
            }
            Part::Settings(lines) => lines.iter().try_for_each(|line| match line.about(target) {
                Some(text) => alone(
                    line,
                    &text,
                    &RunOptions {
                        authorizer: user().map(|user| Arc::new(user) as _),
                        ..options.clone()
                    },
                ),
                None => alone(line, &line.text, &options),
            }),
        }
    }
}
