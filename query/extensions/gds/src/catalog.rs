//! The projections of all users on this member.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use retrograph_engine::functions::CallContext;
use retrograph_engine::plan::Access;
use retrograph_engine::{QueryError, RequiredPrivileges, Reservation, ViewRequest};
use retrograph_graph::GraphRead;
use retrograph_graph::ids::{ElementId, Version};
use retrograph_graph::redaction::PastId;
use retrograph_graph::visibility::Visibility;

use crate::call::Call;
use crate::projection::{Name, Projection};
use crate::refused;

/// The most projections of one user on one graph.
const PROJECTIONS_MAX: usize = 1_000;

/// Whose projections a call sees.
#[derive(Clone)]
pub(crate) struct Owner {
    /// The user, and the past of the graph. A projection from before an erasure may hold an erased value, and is not found again.
    key: (Arc<str>, Option<PastId>),
    graph_name: Arc<str>,
    visibility: Option<Arc<Visibility>>,
}

impl Owner {
    pub fn of(context: &CallContext<'_>) -> Result<Self, QueryError> {
        let caller = context.caller;
        let restriction = caller
            .authorizer
            .as_ref()
            .map(|it| it.view(&ViewRequest::READING))
            .transpose()?;
        Ok(Self {
            key: (
                caller
                    .on_behalf_of
                    .clone()
                    .unwrap_or_else(|| caller.actor.clone()),
                context.read.past_id(),
            ),
            graph_name: caller.origin.database().into(),
            visibility: restriction.and_then(|it| it.visibility),
        })
    }
}

struct Entry {
    projection: Arc<Projection>,
    bytes: usize,
    /// Whether it was made from a past state.
    is_dated: bool,
    /// The version up to which no commit has hidden anything from the owner.
    checked: Version,
    /// Holds the bytes against the memory limits of the user, the tenant and the server.
    reservation: Reservation,
}

/// The projections of one user on one graph.
struct Shelf {
    owner: Owner,
    entries: BTreeMap<Name, Entry>,
}

#[derive(Default)]
pub(crate) struct Catalog(Mutex<Vec<Shelf>>);

fn missing(name: &str) -> QueryError {
    refused(format!(
        "Graph with name `{name}` does not exist. A projection belongs to one user on one member, and ends with a restart, with an erasure, or when that user may see less of the graph. In a cluster, use it outside of read transactions, which stay on the member that they begin at"
    ))
}

/// Whether a commit after one version and up to another has hidden an element or a property that was visible. A policy tests
/// the data, so it can hide more without being changed.
fn has_hidden(
    call: &Call<'_, '_>,
    visibility: &Visibility,
    [before, now]: [Version; 2],
) -> Result<bool, QueryError> {
    let graph = call
        .database
        .graph_behind(call.context.read)
        .ok_or_else(|| refused("the graph is not on this member any more"))?;
    if before < graph.horizon() {
        return Ok(true);
    }
    let whole = graph.read_at(now)?;
    let (saw, sees) = (
        graph.read_at(before)?.restricted(visibility, before)?,
        whole.clone().restricted(visibility, now)?,
    );
    let keys = |read: &GraphRead, element| {
        let properties = match element {
            ElementId::Node(id) => read.node(id)?.map(|node| node.properties()).transpose()?,
            ElementId::Relationship(id) => read
                .relationship(id)?
                .map(|it| it.properties())
                .transpose()?,
        };
        Ok::<_, QueryError>(
            properties.map(|all| BTreeSet::from_iter(all.into_iter().map(|(key, _)| key))),
        )
    };
    for commit in graph
        .commits(before.next())
        .take((now.0 - before.0) as usize)
    {
        for element in commit?.touched {
            (call.context.check)(0)?;
            if let (Some(saw), Some(all)) = (keys(&saw, element)?, keys(&whole, element)?)
                && keys(&sees, element)?
                    .is_none_or(|sees| saw.intersection(&all).any(|key| !sees.contains(key)))
            {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

impl Catalog {
    fn with<T>(&self, owner: &Owner, work: impl FnOnce(&mut BTreeMap<Name, Entry>) -> T) -> T {
        let mut shelves = self.0.lock();
        // What was projected under another policy may hold what is hidden now.
        shelves.retain(|shelf| {
            !shelf.entries.is_empty()
                && (shelf.owner.key != owner.key || shelf.owner.visibility == owner.visibility)
        });
        let at = shelves
            .iter()
            .position(|shelf| shelf.owner.key == owner.key)
            .unwrap_or_else(|| {
                shelves.push(Shelf {
                    owner: owner.clone(),
                    entries: BTreeMap::new(),
                });
                shelves.len() - 1
            });
        shelves[at].owner.graph_name = owner.graph_name.clone();
        work(&mut shelves[at].entries)
    }

    /// A projection, unless it may hold what the caller may not read any more.
    pub fn get(&self, call: &Call<'_, '_>, name: &str) -> Result<Arc<Projection>, QueryError> {
        let (owner, latest) = (call.owner()?, call.context.read.latest());
        let found = self.with(&owner, |entries| {
            entries
                .get(name)
                .map(|entry| (Arc::clone(&entry.projection), entry.is_dated, entry.checked))
        });
        let (projection, is_dated, checked) = found.ok_or_else(|| missing(name))?;
        if let Some(authorizer) = call.context.caller.authorizer.as_ref().filter(|_| is_dated) {
            authorizer.authorize(&RequiredPrivileges {
                reads_past: true,
                ..RequiredPrivileges::only(Access::Read)
            })?;
        }
        if let Some(visibility) = owner.visibility.as_ref().filter(|_| checked < latest) {
            if has_hidden(call, visibility, [checked, latest])? {
                self.with(&owner, |entries| entries.remove(name));
                return Err(missing(name));
            }
            self.with(&owner, |entries| {
                entries
                    .get_mut(name)
                    .map(|entry| entry.checked = entry.checked.max(latest))
            });
        }
        Ok(projection)
    }

    /// The names, the projections and their bytes.
    pub fn list(&self, owner: &Owner) -> Vec<(Name, Arc<Projection>, usize)> {
        self.with(owner, |entries| {
            entries
                .iter()
                .map(|(name, entry)| (name.clone(), Arc::clone(&entry.projection), entry.bytes))
                .collect()
        })
    }

    /// Removes some projections; none of them if one that must be there is not.
    pub fn remove(
        &self,
        owner: &Owner,
        names: &[Name],
        must_exist: bool,
    ) -> Result<Vec<(Name, Arc<Projection>, usize)>, QueryError> {
        self.with(owner, |entries| {
            match names
                .iter()
                .find(|name| must_exist && !entries.contains_key(*name))
            {
                Some(name) => Err(missing(name)),
                None => Ok(names
                    .iter()
                    .filter_map(|name| entries.remove_entry(name))
                    .map(|(name, entry)| (name, entry.projection, entry.bytes))
                    .collect()),
            }
        })
    }

    /// Stores a new projection under the name that a call has as its first argument, or a mutation in place of `before`.
    pub fn put(
        &self,
        call: &Call<'_, '_>,
        mut projection: Projection,
        before: Option<&Arc<Projection>>,
    ) -> Result<(), QueryError> {
        let (name, bytes, now) = (
            call.text(0, "the name of a projection")?,
            projection.bytes(),
            (call.context.now_us)(),
        );
        projection.times = [before.map_or(now, |it| it.times[0]), now];
        let is_open = |owner: &Owner| {
            call.database
                .graph(&owner.graph_name)
                .is_ok_and(|graph| graph.read_latest().past_id() == owner.key.1)
        };
        // Nobody can drop the projections of a graph that is gone.
        self.0.lock().retain(|shelf| {
            is_open(&shelf.owner) || call.owner().is_ok_and(|own| own.key == shelf.owner.key)
        });
        self.with(&call.owner()?, |entries| {
            let others = entries
                .iter()
                .filter(|(own, _)| **own != name)
                .map(|(_, entry)| entry.bytes);
            let memory = &call.context.memory;
            if bytes + others.sum::<usize>() > memory.bytes_max {
                return Err(QueryError::OutOfMemory {
                    operator: "The projections of a user",
                    limit_bytes: memory.bytes_max,
                });
            }
            let is_full = entries.len() >= PROJECTIONS_MAX;
            match (entries.get_mut(&name), before) {
                (Some(entry), Some(before)) if Arc::ptr_eq(&entry.projection, before) => {
                    entry.reservation.cover_beside("A projection", bytes, 0)?;
                    entry.reservation.settle(bytes);
                    (entry.projection, entry.bytes) = (Arc::new(projection), bytes);
                }
                (_, Some(_)) => {
                    return Err(refused(format!(
                        "the projection `{name}` was changed meanwhile; try again"
                    )));
                }
                (Some(_), None) => {
                    return Err(refused(format!(
                        "A graph with name '{name}' already exists; `gds.graph.drop` removes it"
                    )));
                }
                (None, None) if is_full => {
                    return Err(refused(format!(
                        "a user has at most {PROJECTIONS_MAX} projections of a graph"
                    )));
                }
                (None, None) => {
                    let reservation = (memory.reserve)();
                    reservation.cover_beside("A projection", bytes, 0)?;
                    entries.insert(
                        name,
                        Entry {
                            projection: Arc::new(projection),
                            bytes,
                            is_dated: call.context.read.is_dated(),
                            checked: call.context.read.latest(),
                            reservation,
                        },
                    );
                }
            }
            Ok(())
        })
    }
}
