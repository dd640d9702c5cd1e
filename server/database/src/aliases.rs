//! Aliases: other names of graphs, each switched in one commit of `system`.
//!
//! An alias is resolved when a transaction begins, so the transaction ends on the graph where it began. Grants, policies
//! and everything else belong to the graph and not to the alias.

use std::sync::Arc;

use retrograph_engine::functions::Procedure;
use retrograph_engine::types::Type;
use retrograph_graph::CommitInfo;
use retrograph_graph::rows::meta::ALIAS_FORMAT;

use crate::database::{Database, DatabaseError};
use crate::graphs::check_name;
use crate::procedures::{is_true, procedure, text};
use crate::registry::{self, GraphInfo, doing};

/// The graph that a name or an alias stands for.
#[derive(Clone, Debug)]
pub struct Resolved {
    /// The graph.
    pub info: GraphInfo,
    /// Whether the graph is kept for a release and is not in service. Only administrators may name such a graph, and it is
    /// never the default.
    pub is_standby: bool,
}

impl Database {
    /// The graph that has a name or an alias, if there is one. `system` is not found.
    #[must_use]
    pub fn resolve(&self, name: &str) -> Option<Resolved> {
        let list = self.list().ok()?;
        list.find(name).map(|info| Resolved {
            info: info.clone(),
            is_standby: list.is_standby(info),
        })
    }

    /// The name of the graph that an alias stands for. Any other name is returned as it is.
    #[must_use]
    pub fn graph_name(&self, name: &str) -> Arc<str> {
        self.resolve(name)
            .map_or_else(|| name.into(), |found| found.info.name)
    }

    /// The aliases of a graph, by name.
    ///
    /// # Errors
    /// There is no such graph.
    pub fn aliases_of(&self, name: &str) -> Result<Vec<Arc<str>>, DatabaseError> {
        let list = self.list()?;
        Ok(list.aliases_of(list.named(name)?))
    }

    /// The graphs that are not on standby, each with the name that clients should use: its first alias, or else its own.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn names_in_service(&self) -> Result<Vec<[Arc<str>; 2]>, DatabaseError> {
        let list = self.list()?;
        let names = |info: &GraphInfo| {
            [
                &info.name,
                list.aliases_of(info).first().unwrap_or(&info.name),
            ]
            .map(Arc::clone)
        };
        Ok(list.in_service().map(names).collect())
    }

    /// Points an alias to a graph, if `is_wanted` agrees; it is told whether the alias exists. The graph is in service from
    /// then on.
    fn set_alias(
        &self,
        [name, target]: [&str; 2],
        by: CommitInfo,
        is_wanted: impl FnOnce(bool) -> Result<bool, DatabaseError>,
    ) -> Result<(), DatabaseError> {
        check_name(name)?;
        let opening = self.opening.lock();
        let list = self.list()?;
        if !is_wanted(list.is_alias(name))? {
            return Ok(());
        }
        if !list.is_alias(name) {
            self.check_free(name)?;
        }
        let info = self.known_by_own_name(target)?;
        self.require_system_format(ALIAS_FORMAT)?;
        let by = doing(by, format!("point alias `{name}` to graph `{target}`"));
        self.point_alias(name, &info, &by)?;
        drop(opening);
        self.spread_rules();
        Ok(())
    }

    fn drop_alias(&self, name: &str, if_exists: bool, by: CommitInfo) -> Result<(), DatabaseError> {
        let opening = self.opening.lock();
        if !self.list()?.is_alias(name) {
            return missing(name, if_exists).map(drop);
        }
        let (text, by) = (
            "MATCH (a:Alias {name: $name}) DELETE a",
            doing(by, format!("drop alias `{name}`")),
        );
        registry::change(
            &self.engine,
            self.system.graph(),
            by,
            text,
            [("name", name.into())],
        )?;
        drop(opening);
        self.spread_rules();
        Ok(())
    }
}

/// What comes of changing an alias that does not exist: nothing, or an error.
fn missing(name: &str, if_exists: bool) -> Result<bool, DatabaseError> {
    if_exists
        .then_some(false)
        .ok_or_else(|| DatabaseError::NoSuchAlias(name.into()))
}

/// The procedures `alias.*`, which the statements about aliases call.
pub(crate) fn procedures(database: &Arc<Database>) -> [Procedure; 3] {
    let [name, target, existing] = ["name", "target", "existing"].map(|name| (name, Type::String));
    let if_exists = ("ifExists", Type::Boolean);
    [
        procedure(
            database,
            "alias.create",
            "Gives a graph another name. `existing` says what happens to an alias of that name: 'fail', 'keep' or 'replace'.",
            &[name.clone(), target.clone(), existing],
            2,
            |database, by, arguments| {
                let [name, target, existing] = [0, 1, 2].map(|at| text(arguments, at));
                database.set_alias([&name, &target], by, |exists| match (exists, &*existing) {
                    (false, _) | (true, "replace") => Ok(true),
                    (true, "keep") => Ok(false),
                    (true, _) => Err(DatabaseError::AliasExists(Arc::clone(&name))),
                })
            },
        ),
        procedure(
            database,
            "alias.alter",
            "Points an alias to another graph, in one commit. Open transactions end on the graph where they began.",
            &[name.clone(), target, if_exists.clone()],
            2,
            |database, by, arguments| {
                let [name, target] = [0, 1].map(|at| text(arguments, at));
                database.set_alias([&name, &target], by, |exists| {
                    if exists {
                        Ok(true)
                    } else {
                        missing(&name, is_true(arguments, 2))
                    }
                })
            },
        ),
        procedure(
            database,
            "alias.drop",
            "Removes an alias. Its graph stays.",
            &[name, if_exists],
            1,
            |database, by, arguments| {
                database.drop_alias(&text(arguments, 0), is_true(arguments, 1), by)
            },
        ),
    ]
}
