//! Making a change in the graph that clients use, and undoing it there.
//!
//! The commits of a change are found in the graph's history by their `source`. Undoing them goes by the present state, so it
//! can be repeated after an interruption.

use std::sync::Arc;

use retrograph_engine::{Parameters, QueryError, RunOptions};
use retrograph_errors::{ErrorCode, chain};
use retrograph_graph::ids::Version;
use retrograph_graph::rule::RuleDefinition;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, Isolation};
use retrograph_server::Settings;

use crate::change::{self, Discard, Part, with_retries};
use crate::operator::{Operator, Recorded, Target};
use crate::record::{Release, State, Way};
use crate::{int, refused};

type Rules = Vec<Arc<RuleDefinition>>;

/// What the commits of a change have done to a graph.
#[derive(Default)]
pub(crate) struct Footprint {
    /// The commits of data, oldest first.
    data: Vec<Version>,
    /// The indexes and constraints that were created, and those that were dropped.
    pub added: Rules,
    pub removed: Rules,
    /// How many commits in between are not the change's.
    pub foreign: u64,
}

impl Footprint {
    /// That of the commits after `from`, up to `to`.
    pub(crate) fn of(
        release: &Release,
        graph: &Arc<Graph>,
        from: Version,
        to: Version,
    ) -> Result<Self, QueryError> {
        let mut footprint = Self::default();
        for version in (from.0 + 1..=to.0).map(Version) {
            if graph
                .commit_header(version)?
                .is_none_or(|header| header.source.as_ref() != Some(&release.source))
            {
                footprint.foreign += 1;
                continue;
            }
            let rules = |version| graph.read_at(version).map(|read| read.catalog().rules());
            let (before, after) = (rules(Version(version.0 - 1))?, rules(version)?);
            let (added, removed) = (missing(&after, &before), missing(&before, &after));
            if added.is_empty() && removed.is_empty() {
                footprint.data.push(version);
            }
            footprint
                .removed
                .extend(missing(&removed, &footprint.added));
            footprint.added = missing(&footprint.added, &removed);
            footprint.added.extend(added);
        }
        Ok(footprint)
    }
}

/// The rules that are not among others.
fn missing(rules: &[Arc<RuleDefinition>], others: &[Arc<RuleDefinition>]) -> Rules {
    rules
        .iter()
        .filter(|rule| others.iter().all(|other| other.id != rule.id))
        .cloned()
        .collect()
}

impl Operator<'_, '_> {
    /// Makes the change in the graph itself. If a part fails, those before it are undone.
    pub(crate) fn promote_in_place(
        &self,
        release: &Release,
        step: &str,
    ) -> Result<Recorded, QueryError> {
        let target = self.target(release.group)?;
        let parts = change::parts(self.database, &target, release.script()?)?;
        let fields = [
            State::Promoting.field(),
            Way::InPlace.field(),
            ("from", int(target.graph.latest().0)),
        ];
        let (mut release, _) = self.record(
            release,
            "begin to change the graph in place",
            &fields,
            |_| Ok(()),
        )?;
        let changed = parts.iter().try_for_each(|part| match part {
            Part::Settings(_) => self
                .apply_settings(&release, &target, true)
                .map(|recorded| release = recorded),
            _ => self.run(&release, part, &target),
        });
        if let Err(error) = changed {
            return Err(match self.give_up_in_place(&release) {
                Ok(_) => refused(format!("{}; the graph is as it was", chain(&error))),
                Err(second) => refused(format!(
                    "{}; what was done before that could not be undone: {}; `release remove` tries again",
                    chain(&error),
                    chain(&second)
                )),
            });
        }
        let fields = [
            State::Promoted.field(),
            ("to", int(target.graph.latest().0)),
        ];
        self.record(&release, step, &fields, |records| {
            self.switch_flag(records, &release, true)
        })
    }

    /// Undoes a promotion in place that has not come to its end.
    pub(crate) fn give_up_in_place(&self, release: &Release) -> Result<Recorded, QueryError> {
        let target = self.target(release.group)?;
        let release = self.undo(release, &target, release.from()?, target.graph.latest())?;
        self.record(
            &release,
            "undo an unfinished promotion",
            &[State::Rehearsed.field(), ("way", Value::Null)],
            |_| Ok(()),
        )
    }

    /// Undoes a promoted change in the graph that has it. The commits of clients stay.
    pub(crate) fn roll_back_in_place(&self, release: &Release) -> Result<Recorded, QueryError> {
        let target = self.target(release.serving_group()?)?;
        let (from, to) = match release.way {
            Some(Way::Alias) => (release.forked_at()?, release.changed_at()?),
            _ => (release.from()?, release.to()?),
        };
        let was_promoted = release.state == State::Promoted;
        let (release, _) = self.record(
            release,
            "begin to undo the change in place",
            &[State::RollingBack.field()],
            |_| Ok(()),
        )?;
        match self.undo(&release, &target, from, to) {
            Ok(undone) => self.record(
                &undone,
                "roll back in place",
                &[State::RolledBack.field()],
                |records| self.switch_flag(records, &release, false),
            ),
            // A refusal comes before anything is undone.
            Err(error) if was_promoted && self.is_untouched(&release, &target, to)? => {
                self.record(
                    &release,
                    "the rollback is refused",
                    &[State::Promoted.field()],
                    |_| Ok(()),
                )?;
                Err(refused(format!(
                    "the rollback is refused, and nothing was changed: {}",
                    chain(&error)
                )))
            }
            Err(error) => Err(error),
        }
    }

    /// Whether nothing of a change has been undone, apart from what was put back.
    fn is_untouched(
        &self,
        release: &Release,
        target: &Target,
        after: Version,
    ) -> Result<bool, QueryError> {
        let undoing = Release {
            source: undo_source(release),
            ..release.clone()
        };
        let undone = Footprint::of(&undoing, &target.graph, after, target.graph.latest())?;
        let stored = Release::latest(&self.database.records()?, target.group)?;
        Ok(undone.data.is_empty()
            && undone.added.len() == undone.removed.len()
            && stored.is_some_and(|it| it.has_settings() == release.has_settings()))
    }

    /// Gives a graph the settings that the change made, or takes them back.
    fn apply_settings(
        &self,
        release: &Release,
        target: &Target,
        is_forward: bool,
    ) -> Result<Release, QueryError> {
        let [baseline, candidate] = self.rehearsed_settings(release)?;
        let (before, after, step) = match is_forward {
            true => (baseline, candidate, "change the settings"),
            false => (candidate, baseline, "change the settings back"),
        };
        let fields = [("hasSettings", Value::Bool(is_forward))];
        Ok(self
            .record(release, step, &fields, |records| {
                before.change_to(&after, records, target.group, &target.graph)
            })?
            .0)
    }

    /// Undoes the commits of a change and its settings, in the opposite order. If the commits cannot be undone, the settings stay.
    fn undo(
        &self,
        release: &Release,
        target: &Target,
        from: Version,
        to: Version,
    ) -> Result<Release, QueryError> {
        let footprint = Footprint::of(release, &target.graph, from, to)?;
        if !release.has_settings() {
            return self
                .undo_commits(release, target, &footprint)
                .map(|()| release.clone());
        }
        // A conflict of the settings is found before any data is changed.
        let [baseline, candidate] = self.rehearsed_settings(release)?;
        candidate.check_change_to(
            &baseline,
            &Settings::read(&self.database.records()?, target.group, None)?,
        )?;
        // A denial that came before the data has to outlast the data.
        let parts = release
            .script()
            .and_then(|it| change::parts(self.database, target, it));
        if parts.is_ok_and(|parts| !matches!(parts.last(), Some(Part::Settings(_)))) {
            self.undo_commits(release, target, &footprint)?;
            return self.apply_settings(release, target, false);
        }
        let undone = self.apply_settings(release, target, false)?;
        match self.undo_commits(release, target, &footprint) {
            Ok(()) => Ok(undone),
            Err(error) => self.apply_settings(&undone, target, true).and(Err(error)),
        }
    }

    fn undo_commits(
        &self,
        release: &Release,
        target: &Target,
        footprint: &Footprint,
    ) -> Result<(), QueryError> {
        let author = CommitInfo {
            source: Some(undo_source(release)),
            ..self.author(format!("undo {}", release.title()))
        };
        let graph = &target.graph;
        match self.revert(graph, &footprint.data, &author) {
            // The old data does not fit a constraint of the change.
            Err(error) if error.code() == ErrorCode::ConstraintViolated => {
                let constraints = Vec::from_iter(
                    footprint
                        .added
                        .iter()
                        .filter(|rule| rule.kind.is_constraint())
                        .cloned(),
                );
                drop_rules(graph, &constraints, &author)?;
                if let Err(error) = self.revert(graph, &footprint.data, &author) {
                    return create_rules(graph, &constraints, &author).and(Err(error));
                }
            }
            reverted => reverted?,
        }
        drop_rules(graph, &footprint.added, &author)?;
        create_rules(graph, &footprint.removed, &author)
    }

    /// Reverts commits in one transaction, or one by one if they are too large for that. A client's cancellation does not end it.
    fn revert(
        &self,
        graph: &Arc<Graph>,
        commits: &[Version],
        author: &CommitInfo,
    ) -> Result<(), QueryError> {
        let (engine, options) = (
            self.database.engine(),
            RunOptions {
                commit: author.clone(),
                ..RunOptions::default()
            },
        );
        let together = |commits: &[Version]| {
            with_retries(|| {
                let transaction = engine.begin(graph, options.clone())?;
                for version in commits.iter().rev() {
                    let parameters = Parameters::from([("version".to_owned(), int(version.0))]);
                    engine.run_in(
                        &transaction,
                        "CALL graph.revert($version)",
                        &parameters,
                        &options,
                        &mut Discard,
                    )?;
                }
                transaction.commit().map(drop)
            })
        };
        match together(commits) {
            Err(error) if error.code() == ErrorCode::OutOfMemory && commits.len() > 1 => {
                commits.chunks(1).rev().try_for_each(together)
            }
            reverted => reverted,
        }
    }
}

fn undo_source(release: &Release) -> Arc<str> {
    format!("{}:undo", release.source).into()
}

/// Drops those of some rules that the graph has. A rule that was put back after a refused rollback has a new id.
fn drop_rules(
    graph: &Arc<Graph>,
    rules: &[Arc<RuleDefinition>],
    author: &CommitInfo,
) -> Result<(), QueryError> {
    with_retries(|| {
        let (present, transaction) = (
            graph.read_latest().catalog().rules(),
            graph.begin(Isolation::Serializable),
        );
        for rule in rules
            .iter()
            .filter(|rule| present.iter().any(|it| is_same(it, rule)))
        {
            match rule.kind.is_constraint() {
                true => transaction.drop_constraint(&rule.name)?,
                false => transaction.drop_index(&rule.name)?,
            }
        }
        Ok(transaction.commit(author.clone()).map(drop)?)
    })
}

/// Creates those of some rules that the graph lacks.
fn create_rules(
    graph: &Arc<Graph>,
    rules: &[Arc<RuleDefinition>],
    author: &CommitInfo,
) -> Result<(), QueryError> {
    with_retries(|| {
        let (present, transaction) = (
            graph.read_latest().catalog().rules(),
            graph.begin(Isolation::Serializable),
        );
        transaction.spare_past();
        for rule in rules
            .iter()
            .filter(|rule| !present.iter().any(|it| is_same(it, rule)))
        {
            transaction.create_rule(
                &rule.name,
                rule.targets.clone(),
                rule.keys.clone(),
                rule.kind,
            )?;
        }
        Ok(transaction.commit(author.clone()).map(drop)?)
    })
}

fn is_same(one: &RuleDefinition, other: &RuleDefinition) -> bool {
    (&one.name, &one.targets, &one.keys, one.kind)
        == (&other.name, &other.targets, &other.keys, other.kind)
}
