//! The graphs that a name has stood for, with the receipts that each kept at each time, from the history of `system`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::value::Value;

use super::Period;
use crate::database::{Database, SYSTEM};
use crate::registry::SYSTEM_GROUP;
use crate::system_records::Record;

/// Which receipts a graph has kept during a period.
pub(super) struct Keeping {
    pub period: Period,
    /// The tenant that owned the graph.
    pub tenant: Arc<str>,
    /// The share of all answers. There is none if not even the answers to some roles were kept.
    pub share: Option<f64>,
    pub is_required: bool,
}

impl Keeping {
    fn of(record: &Record) -> Result<Self, QueryError> {
        Ok(Self {
            period: Period::of_version(record)?,
            tenant: record.text("tenant"),
            share: match record.value("share") {
                Value::Float(share) => Some(share),
                _ => None,
            },
            is_required: record.value("required") == Value::Bool(true),
        })
    }
}

/// A graph, which may have been dropped.
pub(super) struct AuditedGraph {
    pub group: u64,
    /// Its last name.
    pub name: Arc<str>,
    /// These periods follow each other, and make up its whole life.
    pub keeping: Vec<Keeping>,
    /// Whether it was restored, and so has receipts from before its life.
    pub is_restored: bool,
}

impl AuditedGraph {
    pub fn life(&self) -> Period {
        Period {
            from: self
                .keeping
                .first()
                .map_or(i64::MIN, |first| first.period.from),
            to: self.keeping.last().map_or(i64::MAX, |last| last.period.to),
        }
    }

    pub fn is_dropped(&self) -> bool {
        self.life().to < i64::MAX
    }
}

/// The fields that [`Keeping::of`] reads of a node `g`.
const KEEPING: &str =
    "share: g.receipts, required: g.receiptsRequired, from: system_from(g), to: system_to(g)";

impl Database {
    /// The graphs that had a name or an alias during a period, those that are still there first. The graph that has it now is among them
    /// if no other had it, or if it was restored.
    pub(super) fn audited_graphs(
        &self,
        name: &str,
        period: Period,
    ) -> Result<Vec<AuditedGraph>, QueryError> {
        if name == SYSTEM {
            return Ok(vec![self.audited_system()?]);
        }
        let query = format!(
            "MATCH (g:Graph) RETURN {{group: g.group, name: g.name, tenant: coalesce(g.tenant, 'main'), \
             isRestored: g.ownSince < g.incarnation, {KEEPING}}} ORDER BY system_from(g)"
        );
        let versions = self.record_history(&query)?;
        let aliases = self.record_history("MATCH (a:Alias) RETURN {group: a.group, name: a.name, from: system_from(a), to: system_to(a)}")?;
        let (mut groups, mut latest) = (BTreeSet::new(), None);
        for naming in versions
            .iter()
            .chain(&aliases)
            .filter(|it| *it.text("name") == *name)
        {
            let named = Period::of_version(naming)?;
            groups.extend(named.overlap(period).map(|_| naming.count("group")));
            latest = latest.max(Some((named.to, naming.count("group"))));
        }
        let mut graphs = BTreeMap::<u64, AuditedGraph>::new();
        for version in &versions {
            let group = version.count("group");
            let mut keeping = graphs
                .remove(&group)
                .map(|graph| graph.keeping)
                .unwrap_or_default();
            keeping.push(Keeping::of(version)?);
            let is_restored = version.value("isRestored") == Value::Bool(true);
            graphs.insert(
                group,
                AuditedGraph {
                    group,
                    name: version.text("name"),
                    keeping,
                    is_restored,
                },
            );
        }
        let is_wanted = |graph: &AuditedGraph| {
            let is_latest = latest.is_some_and(|(_, group)| group == graph.group);
            groups.contains(&graph.group) || is_latest && (groups.is_empty() || graph.is_restored)
        };
        let mut found = Vec::from_iter(graphs.into_values().filter(is_wanted));
        found.sort_by_key(AuditedGraph::is_dropped);
        Ok(found)
    }

    fn audited_system(&self) -> Result<AuditedGraph, QueryError> {
        let versions = self.record_history(&format!(
            "MATCH (g:SystemReceipts) RETURN {{{KEEPING}}} ORDER BY system_from(g)"
        ))?;
        let mut keeping = versions
            .iter()
            .map(Keeping::of)
            .collect::<Result<Vec<_>, _>>()?;
        let period = Period {
            from: self.system.graph().oldest_time()?.0,
            to: keeping.first().map_or(i64::MAX, |first| first.period.from),
        };
        keeping.insert(
            0,
            Keeping {
                period,
                tenant: Arc::default(),
                share: None,
                is_required: false,
            },
        );
        Ok(AuditedGraph {
            group: SYSTEM_GROUP.0,
            name: SYSTEM.into(),
            keeping,
            is_restored: false,
        })
    }
}
