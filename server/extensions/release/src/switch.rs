//! Moving the aliases of a graph to another graph without losing a commit.
//!
//! The graph that is left is frozen first. Its last version is then final, and is compared with the one that the other graph
//! stands for. It stays frozen after the switch, so a transaction that began on it fails at its commit with an error that
//! drivers retry, and the retry reaches the other graph.

use std::cell::RefCell;

use retrograph_engine::QueryError;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_server::Settings;
use retrograph_server::{GraphChange, Records};

use crate::operator::{Operator, Recorded, Target};
use crate::record::{Release, State, Way};
use crate::{int, not_led, refused};

/// A switch of aliases, in one direction.
pub(crate) struct Switch {
    from: Target,
    to: Target,
    /// The version and the settings that `from` must still have.
    version: Version,
    settings: Settings,
    is_forward: bool,
}

/// Whether the graph of a group takes no commits.
pub(crate) fn is_frozen(records: &Records<'_>, group: u64) -> Result<bool, QueryError> {
    let text = "MATCH (g:Graph {group: $group}) WHERE g.frozen IS NOT NULL RETURN {found: true}";
    Ok(!records.run(text, [("group", int(group))])?.is_empty())
}

/// Says why a graph takes no commits, or lets it take them again.
pub(crate) fn freeze(
    records: &Records<'_>,
    group: u64,
    reason: Option<String>,
) -> Result<(), QueryError> {
    let parameters = [
        ("group", int(group)),
        ("reason", reason.map_or(Value::Null, Value::string)),
    ];
    records
        .run(
            "MATCH (g:Graph {group: $group}) SET g.frozen = $reason",
            parameters,
        )
        .map(drop)
}

impl Operator<'_, '_> {
    /// The switch that promotes a release, or the one that rolls it back.
    pub(crate) fn switch_of(
        &self,
        release: &Release,
        is_forward: bool,
    ) -> Result<Switch, QueryError> {
        let (old, new, [before, after]) = (
            self.target(release.group)?,
            self.target(release.candidate()?)?,
            self.rehearsed_settings(release)?,
        );
        Ok(match is_forward {
            true => Switch {
                from: old,
                to: new,
                version: release.forked_at()?,
                settings: before,
                is_forward,
            },
            false => Switch {
                from: new,
                to: old,
                version: release.changed_at()?,
                settings: after,
                is_forward,
            },
        })
    }

    /// Why a switch would lose something or fail a request, if it would.
    pub(crate) fn obstacle(
        &self,
        records: &Records<'_>,
        release: &Release,
        switch: &Switch,
    ) -> Result<Option<String>, QueryError> {
        let Target { name, group, graph } = &switch.from;
        let last = graph.last_sequenced().ok_or_else(|| not_led(name))?;
        let text = "MATCH (a:Alias {group: $group, name: $alias}) RETURN a {.name}";
        let aliases = records.run(
            text,
            [("group", int(*group)), ("alias", (*release.name).into())],
        )?;
        let bound = self
            .database
            .objection(records, *group, GraphChange::Switch)?;
        let changed = Settings::read(records, *group, None)?.first_difference(&switch.settings);
        Ok(Some(match last.0.saturating_sub(switch.version.0) {
            _ if aliases.is_empty() => {
                format!("`{}` is not an alias of graph `{name}`", release.name)
            }
            1 => format!("a switch would lose 1 commit that graph `{name}` has had since"),
            lost @ 2.. => {
                format!("a switch would lose {lost} commits that graph `{name}` has had since")
            }
            _ if let Some(bound) = bound => {
                format!("graph `{name}` has {bound}, which would stay behind")
            }
            _ if self.database.default_graph().as_ref() == Some(name)
                || switch.is_forward && release.named_directly > Some(0) =>
            {
                format!(
                    "clients reach graph `{name}` by its own name, and would not follow the alias"
                )
            }
            _ => {
                return Ok(changed
                    .map(|setting| format!("the {setting} of graph `{name}` has changed since")));
            }
        }))
    }

    /// Makes a switch, or returns the obstacle to it with nothing changed.
    pub(crate) fn switch(
        &self,
        release: &Release,
        switch: &Switch,
        step: &str,
    ) -> Result<Result<Recorded, String>, QueryError> {
        let (before, during, after) = match switch.is_forward {
            true => (State::Rehearsed, State::Promoting, State::Promoted),
            false => (State::Promoted, State::RollingBack, State::RolledBack),
        };
        let (from, to) = (&switch.from, &switch.to);
        let waiting = format!(
            "{} is switching the aliases of this graph; try again",
            release.title()
        );
        let (release, _) = self.record(
            release,
            "freeze the graph",
            &[during.field(), Way::Alias.field()],
            |records| freeze(records, from.group, Some(waiting.clone())),
        )?;
        let met = RefCell::new(None);
        let fields = [
            after.field(),
            ("hasSettings", Value::Bool(switch.is_forward)),
        ];
        let switched = self.record(&release, step, &fields, |records| {
            if !is_frozen(records, from.group)? {
                return Err(refused(
                    "the switch was given up by another leader of the cluster; run the step again",
                ));
            }
            if let Some(obstacle) = self.obstacle(records, &release, switch)? {
                met.replace(Some(obstacle.clone()));
                return Err(refused(obstacle));
            }
            records.replace_graph(from.group, to.group)?;
            freeze(
                records,
                from.group,
                Some(format!(
                    "graph `{}` has taken the place of `{}`; write through the alias `{}`",
                    to.name, from.name, release.name
                )),
            )?;
            self.switch_flag(records, &release, switch.is_forward)
        });
        let Some(obstacle) = met.into_inner() else {
            return switched.map(Ok);
        };
        self.thaw(&release, from.group, before)?;
        Ok(Err(obstacle))
    }

    /// Gives up a switch that has only frozen the graph of a group.
    pub(crate) fn thaw(
        &self,
        release: &Release,
        group: u64,
        state: State,
    ) -> Result<Recorded, QueryError> {
        let way = if state == State::Rehearsed {
            ("way", Value::Null)
        } else {
            Way::Alias.field()
        };
        self.record(
            release,
            "give up the switch",
            &[state.field(), way],
            |records| freeze(records, group, None),
        )
    }
}
