//! The changes of `system` that list a copy, or that detach, replace, rename or drop a graph.

use std::sync::Arc;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph};

use super::origin::Origin;
use super::{Fate, Policies, int};
use crate::database::{Database, DatabaseError};
use crate::graphs::Removal;
use crate::registry::policies::StoredPolicy;
use crate::registry::{self, GraphInfo, RegistryError, doing};
use crate::system_records::Records;

/// A copy that is whole, and is about to be listed.
pub(super) struct NewCopy<'c> {
    pub info: &'c GraphInfo,
    pub graph: &'c Graph,
    /// The group of the graph that it was made from.
    pub original: u64,
    /// The last version that it has in common with that graph, if the graph is here and has that version.
    pub forked_at: Option<Version>,
    /// Its receipts are those of this incarnation and later ones.
    pub own_since: u64,
    pub is_standby: bool,
}

impl Records<'_> {
    /// Stores policies under a label for the graph of a group.
    fn give_policies<'p>(
        &self,
        label: &str,
        group: u64,
        policies: impl IntoIterator<Item = &'p StoredPolicy>,
    ) -> Result<(), QueryError> {
        let text =
            format!("UNWIND $policies AS given CREATE (p:{label}) SET p = given, p.group = $group");
        let policies = Value::List(policies.into_iter().map(StoredPolicy::to_value).collect());
        self.run(&text, [("policies", policies), ("group", int(group))])
            .map(drop)
    }

    /// Puts a restored graph in the place of its dropped original. A graph that has the original's name also becomes the source of the
    /// trials, which were restored from that original earlier under other names, and keeps their denials.
    fn succeed_dropped(&self, original: u64, restored: &GraphInfo) -> Result<(), QueryError> {
        let group = restored.group;
        self.hand_over(original, group)?;
        let text = "MATCH (:DroppedGraph {group: $original, name: $name}), (trial:Graph {restoredFrom: $original}) RETURN trial {.group}";
        let name = Value::String(Arc::clone(&restored.name));
        let trials = self.run(text, [("original", int(original)), ("name", name)])?;
        let is_trial = |source: &u64| trials.iter().any(|trial| trial.count("group") == *source);
        let policies = Policies::read(&self.state())?;
        let sources = Vec::from_iter(policies.lineage.sources_of(group));
        // Each restore became a copy of the one before it, so the first trial is the most distant source.
        let Some(first) = sources.iter().rposition(is_trial) else {
            return Ok(());
        };
        let (passed, remaining) = sources.split_at(first + 1);
        let inherited = policies.inherited_in_service(group);
        let ending = inherited.iter().filter(|it| passed.contains(&it.source));
        self.give_policies("Policy", group, ending.map(|it| &it.policy))?;
        self.set_source(group, remaining.first().copied().unwrap_or(group))?;
        self.set_source(sources[first], group)
    }

    /// Puts the graph of one group in the place of another: the aliases move, and the graph that is left goes on standby, as a copy
    /// of its successor.
    ///
    /// # Errors
    /// `system` cannot be changed.
    pub fn replace_graph(&self, group: u64, successor: u64) -> Result<(), QueryError> {
        let text = "MATCH (old:Graph {group: $from}), (new:Graph {group: $to}) SET old.standby = true REMOVE new.standby, new.frozen \
                    WITH new MATCH (a:Alias {group: $from}) SET a.group = new.group";
        self.run(text, [("from", int(group)), ("to", int(successor))])?;
        self.hand_over(group, successor)
    }
}

impl Database {
    pub(super) fn change_graphs<T>(
        &self,
        by: &CommitInfo,
        work: impl Fn(&Records<'_>) -> Result<T, QueryError>,
    ) -> Result<T, RegistryError> {
        Ok(self.commit_records(by, work).map_err(Box::new)?.0)
    }

    /// Lists a copy in the place of its reservation, with all that it gets from its origin.
    pub(super) fn list_copy(
        &self,
        copy: &NewCopy<'_>,
        origin: Origin<'_>,
        by: &CommitInfo,
    ) -> Result<(), RegistryError> {
        let (info, group) = (copy.info, copy.info.group);
        let text = "MATCH (reserved:DroppedGraph {group: $group}) DELETE reserved \
                    WITH count(*) AS reserved CREATE (g:Graph {name: $name, group: $group}) SET g += $fields";
        let source = match origin {
            Origin::Listed => copy.original,
            Origin::Dropped(_) | Origin::Foreign(_) => group,
        };
        let fields = [
            ("incarnation", Some(int(info.incarnation))),
            ("ownSince", Some(int(copy.own_since))),
            ("standby", copy.is_standby.then_some(Value::Bool(true))),
            ("created", Some(Value::Int(info.created.0))),
            ("parent", copy.forked_at.map(|_| int(copy.original))),
            ("forkedAt", copy.forked_at.map(|version| int(version.0))),
            ("source", Some(int(source))),
            (
                "restoredFrom",
                matches!(origin, Origin::Dropped(_)).then(|| int(copy.original)),
            ),
        ];
        let fields = Value::map(
            fields
                .into_iter()
                .filter_map(|(key, value)| Some((key, value?))),
        );
        self.change_graphs(by, |records| {
            let name = Value::String(Arc::clone(&info.name));
            records.run(text, [("name", name), ("group", int(group)), ("fields", fields.clone())])?;
            let text = "MATCH (:Graph {group: $group}) RETURN {}";
            if matches!(origin, Origin::Listed) && records.run(text, [("group", int(copy.original))])?.is_empty() {
                return Err(RuntimeError::argument("the graph was dropped while it was being copied").into());
            }
            let bequest = origin.bequest(records, copy.original)?;
            bequest.settings.give(records, group, copy.graph)?;
            records.give_policies("Policy", group, &bequest.policies)?;
            records.give_policies("FormerPolicy", group, &bequest.former_policies)?;
            let text = "MATCH (g:Graph {group: $group}) WHERE g.tenant IS NOT NULL MERGE (:Tenant {name: g.tenant})";
            records.run(text, [("group", int(group))])?;
            match origin {
                Origin::Dropped(_) => records.succeed_dropped(copy.original, info),
                Origin::Listed | Origin::Foreign(_) => Ok(()),
            }
        })
    }

    /// Takes a graph off the list, with its aliases, grants and settings, so that another graph of that name begins with nothing. Its
    /// copies keep its denials. Returns false, with nothing changed, if the graph is under a hold and is not lost.
    pub(crate) fn unlist(
        &self,
        info: &GraphInfo,
        removal: Removal,
        by: &CommitInfo,
    ) -> Result<bool, RegistryError> {
        let graph = || {
            [
                ("name", Value::String(Arc::clone(&info.name))),
                ("group", int(info.group)),
            ]
        };
        self.change_graphs(by, |records| {
            let text = "MATCH (:Hold {group: $group, state: 'active'}) RETURN {}";
            if removal != Removal::Lost && !records.run(text, graph())?.is_empty() {
                return Ok(false);
            }
            let policies = Policies::read(&records.state())?;
            for copy in policies.copies_of(info.group) {
                let inherited = policies.inherited_in_service(copy);
                let ending = inherited.iter().filter(|it| it.source == info.group);
                records.give_policies("Policy", copy, ending.map(|it| &it.policy))?;
            }
            for (label, fate) in self.fates.all() {
                if let Fate::Copied { .. } = fate {
                    records.run(&format!("MATCH (o:{label} {{group: $group}}) DELETE o"), graph())?;
                }
            }
            let text = "MATCH (g:Graph {group: $group}) \
                        CALL () { MATCH (p:Policy {group: $group}) REMOVE p:Policy SET p:FormerPolicy } \
                        CALL () { MATCH (a:Alias {group: $group}) DELETE a } \
                        CALL () { MATCH (grant:Grant {graph: $name}) DETACH DELETE grant } \
                        CREATE (:DroppedGraph {name: $name, group: $group, source: coalesce(g.source, $group)}) \
                        DETACH DELETE g";
            records.run(text, graph()).map(|_| true)
        })
    }

    /// Gives a graph another name, in what was granted on it too.
    pub(crate) fn list_as(
        &self,
        info: &GraphInfo,
        to: &str,
        by: CommitInfo,
    ) -> Result<(), RegistryError> {
        let text = "MATCH (g:Graph {name: $name}) SET g.name = $to \
                    WITH count(*) AS renamed \
                    MATCH (grant:Grant {graph: $name}) SET grant.graph = $to";
        let parameters = [
            ("name", Value::String(Arc::clone(&info.name))),
            ("to", to.into()),
        ];
        registry::change(&self.engine, self.system.graph(), by, text, parameters)
    }

    /// Points an alias to a graph, which is in service from then on. That is refused if it would lift a denial for the alias's clients.
    pub(crate) fn point_alias(
        &self,
        alias: &str,
        to: &GraphInfo,
        by: &CommitInfo,
    ) -> Result<(), DatabaseError> {
        let parameters = || [("name", alias.into()), ("group", int(to.group))];
        self.change_graphs(by, |records| {
            let text = "MATCH (a:Alias {name: $name}), (g:Graph {group: a.group}) RETURN g {.name, .group}";
            if let Some(from) = records.run(text, parameters())?.first()
                && let Some(policy) = Policies::read(&records.state())?.lifted_between(from.count("group"), to.group)
            {
                return Ok(Err(DatabaseError::AliasLiftsDenial {
                    alias: alias.into(),
                    policy,
                    from: from.text("name"),
                    to: Arc::clone(&to.name),
                }));
            }
            let text = "MATCH (g:Graph {group: $group}) REMOVE g.standby, g.frozen MERGE (a:Alias {name: $name}) SET a.group = $group";
            records.run(text, parameters()).map(|_| Ok(()))
        })?
    }

    /// Ends the link between a copy and its source. The denials that the copy has inherited become its own, and can be revoked there.
    pub(super) fn detach(&self, name: &str, by: CommitInfo) -> Result<(), DatabaseError> {
        let info = self.known(name)?;
        let by = doing(by, format!("detach graph `{}` from its source", info.name));
        self.change_graphs(&by, |records| {
            let policies = Policies::read(&records.state())?;
            if !policies.lineage.copies.contains_key(&info.group) {
                return Ok(Err(DatabaseError::NotAttached(Arc::clone(&info.name))));
            }
            let inherited = policies.inherited_in_service(info.group);
            records.give_policies("Policy", info.group, inherited.iter().map(|it| &it.policy))?;
            records.set_source(info.group, info.group).map(Ok)
        })??;
        self.spread_rules();
        Ok(())
    }
}
