//! The steps of a release, and the states in which each can be taken.

use retrograph_engine::QueryError;
use retrograph_errors::chain;
use retrograph_graph::clock::{Clock as _, MachineClock};
use retrograph_graph::rule::RuleKind;
use retrograph_graph::value::Value;
use retrograph_server::Settings;
use sha2::{Digest as _, Sha256};

use crate::change::{self, Part};
use crate::in_place::Footprint;
use crate::operator::{Operator, Recorded};
use crate::record::{Release, State, Way};
use crate::scorecard::{Limits, Scorecard, Verdict};
use crate::switch::freeze;
use crate::{failed, int, refused};

/// A step that was taken, with what the operator should know about it.
pub(crate) type Taken = (Recorded, String);

impl Operator<'_, '_> {
    /// The latest release of the graph of a group, if it is in one of some states.
    fn release_in(&self, group: u64, states: &[State], step: &str) -> Result<Release, QueryError> {
        match Release::latest(&self.database.records()?, group)? {
            Some(release) if states.contains(&release.state) => Ok(release),
            Some(release) => Err(refused(format!(
                "{} is {}, so it cannot be {step}",
                release.title(),
                release.state.name()
            ))),
            None => Err(refused(
                "the graph has no release; `release start` begins one",
            )),
        }
    }

    /// Rehearses a change. A start of the same change that was interrupted is made again.
    pub(crate) fn start(
        &self,
        name: &str,
        group: u64,
        script: &str,
        flag: Option<&str>,
    ) -> Result<Taken, QueryError> {
        let target = self.target(group)?;
        if self
            .database
            .resolve(&target.name)
            .is_some_and(|found| found.is_standby)
        {
            return Err(refused(format!(
                "graph `{name}` is on standby; name the graph that is in service, or its alias"
            )));
        }
        let parts = change::parts(self.database, &target, script)?;
        match Release::latest(&self.database.records()?, group)? {
            Some(open)
                if open.state == State::Starting && open.change.as_deref() == Some(script) =>
            {
                drop(self.discard(&open, "remove an interrupted start")?)
            }
            Some(open) if open.state.is_open() => {
                return Err(refused(format!(
                    "{} is {}; promote or remove it before you start another",
                    open.title(),
                    open.state.name()
                )));
            }
            _ => {}
        }
        let fields = vec![
            ("name", name.into()),
            ("group", int(group)),
            State::Starting.field(),
            (
                "source",
                Value::string(format!("release:{:016x}", rand::random::<u64>())),
            ),
            ("change", script.into()),
            ("flag", flag.map_or(Value::Null, Value::from)),
            ("user", Value::String(self.context.caller.user.clone())),
            ("started", Value::Int(MachineClock.now().0)),
        ];
        let author = self.author(format!("start a release of `{name}`"));
        let (release, _) = self
            .database
            .change_records(&author, |records| Release::create(records, fields.clone()))?;
        match self.rehearse(&release, &parts) {
            Ok(recorded) => Ok((
                recorded,
                format!(
                    "the change{} is rehearsed on graph `{}`",
                    if parts.is_empty() {
                        ", which has no statement,"
                    } else {
                        ""
                    },
                    release.candidate_name
                ),
            )),
            Err(error) => {
                self.discard(&release, "remove after a failed rehearsal")?;
                let message = format!(
                    "{}; the release is removed, and graph `{name}` is untouched",
                    chain(&error)
                );
                Err(retrograph_server::failed_saying(message, &error))
            }
        }
    }

    fn rehearse(&self, release: &Release, parts: &[Part]) -> Result<Recorded, QueryError> {
        let fork = |parent: &str, name: &str| {
            self.database
                .fork_to_standby(parent, name, self.author(String::new()))
                .map_err(failed)?;
            self.target(self.database.group_named(name).map_err(failed)?.0)
        };
        let candidate = fork(&self.target(release.group)?.name, &release.candidate_name)?;
        let baseline = fork(&candidate.name, &release.baseline_name)?;
        let (forked_at, groups) = (baseline.graph.latest(), [baseline.group, candidate.group]);
        let fields = [
            ("baseline", int(baseline.group)),
            ("candidate", int(candidate.group)),
            ("forkedAt", int(forked_at.0)),
        ];
        self.record(
            release,
            "give the forks the settings of the graph",
            &fields,
            |records| {
                let settings = Settings::read(records, release.group, None)?;
                [&baseline, &candidate].into_iter().try_for_each(|fork| {
                    Settings::read(records, fork.group, None)?.change_to(
                        &settings,
                        records,
                        fork.group,
                        &fork.graph,
                    )
                })
            },
        )?;
        parts
            .iter()
            .try_for_each(|part| self.run(release, part, &candidate))?;
        let changed_at = candidate.graph.latest();
        let footprint = Footprint::of(release, &candidate.graph, forked_at, changed_at)?;
        if footprint
            .added
            .iter()
            .chain(&footprint.removed)
            .any(|rule| rule.kind == RuleKind::Personal)
        {
            return Err(refused(
                "declaring a property personal cannot be rolled back; do that outside of a release",
            ));
        }
        if footprint.foreign > 0 {
            return Err(refused(
                "the candidate has commits that the release could not undo; use CREATE and DROP for indexes and constraints",
            ));
        }
        let fields = [
            State::Rehearsed.field(),
            ("changedAt", int(changed_at.0)),
            ("rehearsedAt", int(self.database.system_graph().latest().0)),
        ];
        let step = format!(
            "rehearse the change with SHA-256 {}",
            hex::encode(Sha256::digest(release.script()?))
        );
        let reason = format!("this graph is a fork for {}", release.title());
        self.record(release, &step, &fields, |records| {
            groups
                .into_iter()
                .try_for_each(|group| freeze(records, group, Some(reason.clone())))
        })
    }

    /// Sends recorded requests to both forks, and records the verdict.
    pub(crate) fn check(
        &self,
        group: u64,
        limits: &Limits,
    ) -> Result<(Recorded, Scorecard), QueryError> {
        let release = self.release_in(group, &[State::Rehearsed], "checked")?;
        let tally = self.shadow(&release, limits)?;
        let named_directly = ("namedDirectly", int(tally.named_directly));
        let scorecard = Scorecard::of(tally, limits);
        let fields = [("verdict", scorecard.verdict.name().into()), named_directly];
        Ok((
            self.record(&release, &scorecard.summary(), &fields, |_| Ok(()))?,
            scorecard,
        ))
    }

    /// Gives the clients the change. `force` is the reason to do so without a passed check.
    pub(crate) fn promote(
        &self,
        group: u64,
        way: Option<Way>,
        force: Option<&str>,
    ) -> Result<Taken, QueryError> {
        let release = self.rehearsed(group, &[State::Rehearsed, State::Promoting], "promoted")?;
        let verdict = release.verdict.clone().unwrap_or_default();
        let forced = match (&*verdict, force) {
            (verdict, _) if verdict == Verdict::Pass.name() => String::new(),
            (_, Some(reason)) => format!(", by force: {reason}"),
            ("", None) => {
                return Err(refused(format!(
                    "{} has not been checked; run `release check`, or promote it by force",
                    release.title()
                )));
            }
            (verdict, None) => {
                return Err(refused(format!(
                    "the verdict on {} is `{verdict}`; check it again, or promote it by force",
                    release.title()
                )));
            }
        };
        let switched = match way {
            Some(Way::InPlace) => Err("that was asked for".to_owned()),
            _ => {
                let switch = self.switch_of(&release, true)?;
                let obstacle = self.obstacle(&self.database.records()?, &release, &switch)?;
                obstacle.map_or_else(
                    || self.switch(&release, &switch, &format!("promote by alias{forced}")),
                    |obstacle| Ok(Err(obstacle)),
                )?
            }
        };
        let forks = release.forks();
        let (recorded, remark, unused) = match switched {
            Ok(recorded) => (
                recorded,
                format!(
                    "`{}` now stands for graph `{}`",
                    release.name, release.candidate_name
                ),
                &forks[..1],
            ),
            Err(obstacle) if way == Some(Way::Alias) => {
                return Err(refused(format!("{obstacle}; promote the release in place")));
            }
            Err(obstacle) => {
                let recorded =
                    self.promote_in_place(&release, &format!("promote in place{forced}"))?;
                (
                    recorded,
                    format!("the graph was changed in place, because {obstacle}"),
                    &forks[..],
                )
            }
        };
        Ok((
            recorded,
            match unused.iter().try_for_each(|fork| self.drop_fork(fork)) {
                Ok(()) => remark,
                Err(error) => format!(
                    "{remark}; a fork of the release is left for you to drop: {}",
                    chain(&error)
                ),
            },
        ))
    }

    /// The release of a graph, after an interrupted promotion has been taken back.
    fn rehearsed(&self, group: u64, states: &[State], step: &str) -> Result<Release, QueryError> {
        let release = self.release_in(group, states, step)?;
        Ok(match (release.state, release.way) {
            (State::Promoting, Some(Way::InPlace)) => self.give_up_in_place(&release)?.0,
            (State::Promoting, _) => self.thaw(&release, release.group, State::Rehearsed)?.0,
            _ => release,
        })
    }

    /// Takes a promoted change back.
    pub(crate) fn roll_back(&self, group: u64, way: Option<Way>) -> Result<Taken, QueryError> {
        let mut release =
            self.release_in(group, &[State::Promoted, State::RollingBack], "rolled back")?;
        let is_switched = release.way == Some(Way::Alias);
        if way == Some(Way::Alias) && !is_switched {
            return Err(refused(format!(
                "{} was promoted in place, so it is rolled back in place",
                release.title()
            )));
        }
        if is_switched && release.state == State::RollingBack {
            release = self
                .thaw(&release, release.candidate()?, State::Promoted)?
                .0;
        }
        if !is_switched || way == Some(Way::InPlace) {
            return Ok((
                self.roll_back_in_place(&release)?,
                "the change is undone, and the commits of clients are kept".to_owned(),
            ));
        }
        let switch = self.switch_of(&release, false)?;
        let obstacle = self.obstacle(&self.database.records()?, &release, &switch)?;
        match obstacle.map_or_else(
            || self.switch(&release, &switch, "roll back by alias"),
            |obstacle| Ok(Err(obstacle)),
        )? {
            Ok(recorded) => Ok((
                recorded,
                format!(
                    "`{}` stands for graph `{}` again",
                    release.name,
                    self.target(release.group)?.name
                ),
            )),
            Err(obstacle) => Err(refused(format!(
                "{obstacle}; roll the release back in place, which undoes only its own commits"
            ))),
        }
    }

    /// Ends a release that is not promoted, and drops its forks.
    pub(crate) fn remove(&self, group: u64) -> Result<Taken, QueryError> {
        let release = self.rehearsed(
            group,
            &[State::Starting, State::Rehearsed, State::Promoting],
            "removed",
        )?;
        Ok((
            self.discard(&release, "remove")?,
            "the forks are dropped".to_owned(),
        ))
    }

    fn discard(&self, release: &Release, step: &str) -> Result<Recorded, QueryError> {
        release
            .forks()
            .into_iter()
            .try_for_each(|fork| self.drop_fork(fork))?;
        self.record(release, step, &[State::Removed.field()], |_| Ok(()))
    }
}
