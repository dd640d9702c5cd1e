//! The `system` graph: which graphs there are. An ordinary graph of its own group, changed by ordinary
//! transactions, so that it has versions and commits like any other.
//!
//! ```text
//! (:Graph {name, group, incarnation, created, founders, members, residency, retention, receipts, receiptsRequired, parent, forkedAt})
//!                                                name is unique; microseconds since 1970; with which members the group
//!                                                began, in a cluster, until somebody chose those that are to hold it;
//!                                                for how many microseconds history is kept, if not for ever; what share of answers is stated, and whether a query fails
//!                                                without; from which group it was forked, and the last version of that
//! (:Graph {standby, frozen})                    whether only administrators may name it, and why it takes no commits
//! (:Graph {source})                             see the module `copies::lineage`
//! (:InternalGraph {name, group, …})               a graph of the program's own, which earlier programs do not see
//! (:Alias {name, group})                         another name of the graph of a group
//! (:DroppedGraph {name, group})                  one that was, whose files may still be there, or is not whole yet
//! (:LastGroup {group})                           the highest group ever given: none is used again
//! (:Member {id, address, region, drained})       a member of the cluster, where the others reach it, and whether it is
//!                                                to do without clients
//! (:Role {receiptsOf})                           the groups of which all answers to its users are stated
//! (:Policy {…}), (:FormerPolicy {…})             see the module `policies`
//! (:LastMember {id})                             the highest id ever given
//! ```

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use retrograph_engine::{Collected, Engine, Parameters, QueryError, RunOptions, RuntimeError};
use retrograph_errors::{ErrorCode, chain};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::commit::CommitInfo;
use retrograph_graph::ids::{ElementId, KeyId, NodeId, SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitError, Graph, GraphError, GraphRead, Isolation, ScanCursor};
use retrograph_raft::{GroupId, MemberId};

pub use self::relatives::Relative;

mod holders;
mod incarnations;
mod latest;
pub(crate) mod list;
pub(crate) mod policies;
mod receipts;
mod relatives;
pub(crate) mod retention;

pub(crate) use holders::{Holders, choose_holders, set_region, set_residency};
pub(crate) use incarnations::{OwnSince, own_since, sharing_parents};
pub(crate) use latest::Latest;
pub(crate) use list::GraphList;
pub(crate) use receipts::{Stating, has_role, set_stating, statings};

/// The group of the system graph.
pub(crate) const SYSTEM_GROUP: GroupId = GroupId(0);

const LABEL: &str = "Graph";
const INTERNAL: &str = "InternalGraph";
const DROPPED: &str = "DroppedGraph";
const NAME: &str = "name";
const GROUP: &str = "group";
const INCARNATION: &str = "incarnation";
const CREATED: &str = "created";
const LAST: &str = "LastGroup";
const FOUNDERS: &str = "founders";
const MEMBERS: &str = "members";
const PARENT: &str = "parent";
const FORKED_AT: &str = "forkedAt";
const MEMBER: &str = "Member";
const LAST_MEMBER: &str = "LastMember";
const ID: &str = "id";
const ADDRESS: &str = "address";
const DRAINED: &str = "drained";
const NAME_CONSTRAINT: &str = "graph_name";
const ACTOR: &str = "system";

/// What the system graph says about a graph.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GraphInfo {
    /// Its name.
    pub name: Arc<str>,
    /// The group whose log it has.
    pub group: u64,
    /// The incarnation with which it was made: greater than 1 for a fork or a restored graph.
    pub incarnation: u64,
    /// When it was made.
    pub created: SystemTime,
}

/// The members with which the group of a graph is to begin, if it was made in a cluster.
pub(crate) fn founders(system: &Arc<Graph>, group: GroupId) -> Result<Members, RegistryError> {
    let read = system.read_latest();
    let keys = [GROUP, FOUNDERS].map(|name| key(&read, name));
    let mut members = Members::default();
    for node in graph_nodes(&read)? {
        let element = ElementId::Node(node);
        if property(&read, element, keys[0])? != Value::Int(group.0.cast_signed()) {
            continue;
        }
        if let Value::List(founders) = property(&read, element, keys[1])? {
            for founder in founders.iter() {
                let Value::String(text) = founder else {
                    return Err(RegistryError::Malformed(node));
                };
                let (id, address) = text.split_once(' ').unwrap_or((text, ""));
                let id = id.parse().map_err(|_| RegistryError::Malformed(node))?;
                members.insert(MemberId(id), address.to_owned());
            }
        }
    }
    Ok(members)
}

/// Members, and where they are reached.
pub(crate) type Members = BTreeMap<MemberId, String>;

/// The members of the cluster; none if there is no cluster.
pub(crate) fn members(system: &Arc<Graph>) -> Result<Members, RegistryError> {
    let read = system.read_latest();
    let keys = [ID, ADDRESS].map(|name| key(&read, name));
    let members = nodes(&read, MEMBER)?.into_iter().map(|node| {
        let [id, address] = keys.map(|key| property(&read, node.into(), key));
        match (id?, address?) {
            (Value::Int(id), Value::String(address)) => {
                Ok((MemberId(id.cast_unsigned()), address.to_string()))
            }
            _ => Err(RegistryError::Malformed(node)),
        }
    });
    members.collect()
}

/// The members that are to do without clients.
pub(crate) fn drained(system: &Arc<Graph>) -> Result<BTreeSet<MemberId>, RegistryError> {
    let read = system.read_latest();
    let keys = [ID, DRAINED].map(|name| key(&read, name));
    let mut drained = BTreeSet::new();
    for node in nodes(&read, MEMBER)? {
        if let [Value::Int(id), Value::Bool(true)] = [
            property(&read, node.into(), keys[0])?,
            property(&read, node.into(), keys[1])?,
        ] {
            drained.insert(MemberId(id.cast_unsigned()));
        }
    }
    Ok(drained)
}

/// Says whether a member is to do without clients.
pub(crate) fn drain_member(
    engine: &Engine,
    system: &Arc<Graph>,
    member: MemberId,
    is_drained: bool,
    by: CommitInfo,
) -> Result<(), RegistryError> {
    let text = "MATCH (m:Member {id: $id}) SET m.drained = $drained";
    let id = Value::Int(member.0.cast_signed());
    let parameters = [("id", id), ("drained", Value::Bool(is_drained))];
    let by = doing(by, format!("drain member {member}: {is_drained}"));
    change(engine, system, by, text, parameters)
}

/// Adds a member that is reached at an address. Its id is one that none had before.
pub(crate) fn add_member(
    engine: &Engine,
    system: &Arc<Graph>,
    address: &str,
) -> Result<MemberId, RegistryError> {
    let read = system.read_latest();
    let key = key(&read, ID);
    let mut last = 0;
    for label in [MEMBER, LAST_MEMBER] {
        for node in nodes(&read, label)? {
            if let Value::Int(id) = property(&read, node.into(), key)? {
                last = last.max(id);
            }
        }
    }
    let id = last + 1;
    let text =
        "CREATE (:Member {id: $id, address: $address}) MERGE (last:LastMember) SET last.id = $id";
    let parameters = [("id", Value::Int(id)), ("address", address.into())];
    let by = doing(own(), format!("add member {id}"));
    change(engine, system, by, text, parameters)?;
    Ok(MemberId(id.cast_unsigned()))
}

/// Notes where a member is reached from now on.
pub(crate) fn move_member(
    engine: &Engine,
    system: &Arc<Graph>,
    member: MemberId,
    address: &str,
) -> Result<(), RegistryError> {
    let text = "MATCH (m:Member {id: $id}) SET m.address = $address";
    let id = Value::Int(member.0.cast_signed());
    let parameters = [("id", id), ("address", address.into())];
    let by = doing(own(), format!("member {member} has moved"));
    change(engine, system, by, text, parameters)
}

/// Takes a member off the list.
pub(crate) fn remove_member(
    engine: &Engine,
    system: &Arc<Graph>,
    member: MemberId,
    by: CommitInfo,
) -> Result<(), RegistryError> {
    let parameters = [("id", Value::Int(member.0.cast_signed()))];
    let by = doing(by, format!("remove member {member}"));
    change(
        engine,
        system,
        by,
        "MATCH (m:Member {id: $id}) DETACH DELETE m",
        parameters,
    )
}

/// Somebody doing something.
pub(crate) fn doing(by: CommitInfo, activity: String) -> CommitInfo {
    CommitInfo {
        activity: Some(activity.into()),
        ..by
    }
}

/// The system graph cannot be read or changed.
#[derive(Debug, thiserror::Error)]
pub enum RegistryError {
    /// It cannot be read.
    #[error("the system graph cannot be read")]
    Read(#[from] GraphError),
    /// A change of it was not committed.
    #[error("the system graph cannot be changed")]
    Commit(#[from] CommitError),
    /// The same of a change that is a statement.
    #[error("the system graph cannot be changed")]
    Change(#[from] Box<QueryError>),
    /// A row of it is not what this program writes.
    #[error("the system graph describes graph {0:?} in a way this program does not understand")]
    Malformed(NodeId),
}

impl RegistryError {
    /// Whether the change may have taken place nevertheless.
    pub(crate) fn may_be_done(&self) -> bool {
        let is_unknown = |error: &CommitError| matches!(error, CommitError::OutcomeUnknown { .. });
        match self {
            Self::Commit(error) => is_unknown(error),
            Self::Change(error) => {
                matches!(&**error, QueryError::Commit(error) if is_unknown(error))
            }
            Self::Read(_) | Self::Malformed(_) => false,
        }
    }
}

impl From<RegistryError> for QueryError {
    fn from(error: RegistryError) -> Self {
        match error {
            RegistryError::Read(error) => error.into(),
            RegistryError::Commit(error) => Self::Commit(error),
            RegistryError::Change(error) => *error,
            error @ RegistryError::Malformed(_) => RuntimeError::argument(chain(&error))
                .with_code(ErrorCode::Internal)
                .into(),
        }
    }
}

/// Every graph but `system`, by name, with the internal ones.
pub(crate) fn list(system: &Arc<Graph>) -> Result<Vec<GraphInfo>, RegistryError> {
    list_in(system, &system.read_latest())
}

impl GraphInfo {
    /// Whether it is [internal](crate::Database::internal_graph). No other name begins with an underscore.
    #[must_use]
    pub fn is_internal(&self) -> bool {
        self.name.starts_with('_')
    }

    /// The graphs that there were at a version of `system`, by name, with the internal ones.
    ///
    /// # Errors
    /// The system graph cannot be read at that version.
    pub fn all_at(system: &Arc<Graph>, version: Version) -> Result<Vec<Self>, RegistryError> {
        list_in(system, &system.read_at(version)?)
    }
}

fn graph_nodes(read: &GraphRead) -> Result<Vec<NodeId>, RegistryError> {
    Ok([nodes(read, LABEL)?, nodes(read, INTERNAL)?].concat())
}

fn list_in(system: &Arc<Graph>, read: &GraphRead) -> Result<Vec<GraphInfo>, RegistryError> {
    let keys = [NAME, GROUP, INCARNATION, CREATED].map(|name| key(read, name));
    let mut graphs = Vec::new();
    for node in graph_nodes(read)? {
        graphs.push(info(system, read, node, keys)?);
    }
    graphs.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(graphs)
}

/// The groups of the graphs that were dropped, with the names that these had.
pub(crate) fn dropped(system: &Arc<Graph>) -> Result<Vec<(GroupId, Arc<str>)>, RegistryError> {
    let read = system.read_latest();
    let (name, group) = (key(&read, NAME), key(&read, GROUP));
    let dropped = nodes(&read, DROPPED)?.into_iter().map(|node| {
        let element = ElementId::Node(node);
        match (
            property(&read, element, name)?,
            property(&read, element, group)?,
        ) {
            (Value::String(name), Value::Int(group)) => Ok((GroupId(group.cast_unsigned()), name)),
            _ => Err(RegistryError::Malformed(node)),
        }
    });
    dropped.collect()
}

/// The names of the users there are, by their ids. Who writes them is the directory of users.
pub(crate) fn users(system: &Arc<Graph>) -> Result<HashMap<Arc<str>, Arc<str>>, RegistryError> {
    let read = system.read_latest();
    let (id, name) = (key(&read, "id"), key(&read, NAME));
    let mut users = HashMap::new();
    for node in nodes(&read, "User")? {
        let element = ElementId::Node(node);
        let values = (
            property(&read, element, id)?,
            property(&read, element, name)?,
        );
        if let (Value::String(id), Value::String(found)) = values {
            users.insert(id, found);
        }
    }
    Ok(users)
}

/// The number of a property, if anything has it.
pub(crate) fn key(read: &GraphRead, name: &str) -> Option<KeyId> {
    read.catalog().key(name)
}

pub(crate) fn property(
    read: &GraphRead,
    element: ElementId,
    key: Option<KeyId>,
) -> Result<Value, GraphError> {
    key.map_or(Ok(Value::Null), |key| read.property(element, key))
}

/// The nodes of a label.
pub(crate) fn nodes(read: &GraphRead, label: &str) -> Result<Vec<NodeId>, RegistryError> {
    let mut nodes = Vec::new();
    if let Some(label) = read.catalog().label(label) {
        let mut cursor = ScanCursor::default();
        while !cursor.is_done() {
            read.scan_label(label, &mut cursor, 256, &mut nodes)?;
        }
    }
    Ok(nodes)
}

fn info(
    system: &Arc<Graph>,
    read: &GraphRead,
    node: NodeId,
    [name, group, incarnation, created]: [Option<KeyId>; 4],
) -> Result<GraphInfo, RegistryError> {
    let element = ElementId::Node(node);
    let values = (
        property(read, element, name)?,
        property(read, element, group)?,
        property(read, element, incarnation)?,
    );
    let (Value::String(name), Value::Int(group), Value::Int(incarnation)) = values else {
        return Err(RegistryError::Malformed(node));
    };
    let created = match property(read, element, created)? {
        Value::Int(created) => SystemTime(created),
        // Older programs did not say it; see [`complete`].
        _ => first_seen(system, read, element)?,
    };
    Ok(GraphInfo {
        name,
        group: group.cast_unsigned(),
        incarnation: incarnation.cast_unsigned(),
        created,
    })
}

/// When an element came to be, as its versions tell.
fn first_seen(
    system: &Arc<Graph>,
    read: &GraphRead,
    element: ElementId,
) -> Result<SystemTime, GraphError> {
    let first = read.next_change(element, Version(0))?;
    system.version_time(first.unwrap_or_default())
}

/// Adds what older programs left to the history of the graph, which may be pruned: when each graph was made,
/// and which group was given last.
pub(crate) fn complete(engine: &Engine, system: &Arc<Graph>) -> Result<(), RegistryError> {
    let read = system.read_latest();
    let keys = [CREATED, GROUP].map(|name| key(&read, name));
    let graphs = nodes(&read, LABEL)?;
    let mut is_complete = graphs.is_empty() || !nodes(&read, LAST)?.is_empty();
    for node in &graphs {
        is_complete &= !matches!(property(&read, (*node).into(), keys[0])?, Value::Null);
    }
    if is_complete {
        return Ok(());
    }
    let made = list(system)?.into_iter().map(|graph| {
        let fields = [Value::String(graph.name), Value::Int(graph.created.0)];
        Value::List(Vec::from(fields).into())
    });
    let parameters = [
        ("made", Value::List(made.collect())),
        ("group", Value::Int(last_group(system)?.cast_signed())),
    ];
    let text = "UNWIND $made AS made MATCH (g:Graph {name: made[0]}) SET g.created = made[1] \
                WITH count(*) AS graphs MERGE (last:LastGroup) SET last.group = $group";
    let by = CommitInfo {
        activity: Some("complete the list of graphs".into()),
        ..own()
    };
    change(engine, system, by, text, parameters)
}

/// The highest group ever given.
fn last_group(system: &Arc<Graph>) -> Result<u64, RegistryError> {
    let read = system.read_latest();
    let group = key(&read, GROUP);
    let mut last = SYSTEM_GROUP.0;
    for label in [LABEL, DROPPED, LAST] {
        for node in nodes(&read, label)? {
            if let Value::Int(given) = property(&read, node.into(), group)? {
                last = last.max(given.cast_unsigned());
            }
        }
    }
    Ok(last)
}

/// Adds a graph in a group of its own.
pub(crate) fn add(
    engine: &Engine,
    system: &Arc<Graph>,
    name: &str,
    founders: &Members,
    by: CommitInfo,
) -> Result<GraphInfo, RegistryError> {
    ensure_schema(system)?;
    let group = 1 + last_group(system)?;
    let created = MachineClock.now();
    let founders = founders
        .iter()
        .map(|(member, address)| format!("{member} {address}").as_str().into());
    let founders = match founders.len() {
        0 => Value::Null,
        _ => Value::List(founders.collect()),
    };
    let info = GraphInfo {
        name: name.into(),
        group,
        incarnation: 1,
        created,
    };
    let label = if info.is_internal() { INTERNAL } else { LABEL };
    let text = format!(
        "CREATE (:{label} {{name: $name, group: $group, incarnation: 1, created: $created, founders: $founders}}) \
                MERGE (last:LastGroup) SET last.group = $group"
    );
    let parameters = [
        ("name", name.into()),
        ("group", Value::Int(group.cast_signed())),
        ("created", Value::Int(created.0)),
        ("founders", founders),
    ];
    change(engine, system, by, &text, parameters)?;
    Ok(info)
}

/// Gives a group to a graph that is being made from another. It counts as dropped until the copy is listed.
pub(crate) fn reserve(
    engine: &Engine,
    system: &Arc<Graph>,
    name: &str,
    by: CommitInfo,
) -> Result<GraphInfo, RegistryError> {
    ensure_schema(system)?;
    let group = 1 + last_group(system)?;
    let text = "CREATE (:DroppedGraph {name: $name, group: $group, source: $group}) \
                MERGE (last:LastGroup) SET last.group = $group";
    let parameters = [
        ("name", name.into()),
        ("group", Value::Int(group.cast_signed())),
    ];
    change(engine, system, by, text, parameters)?;
    Ok(GraphInfo {
        name: name.into(),
        group,
        incarnation: 1,
        created: MachineClock.now(),
    })
}

/// The last version that the graphs of two groups have in common, if one was forked from the other, or both from a third.
pub(crate) fn common_version(
    system: &Arc<Graph>,
    [one, other]: [GroupId; 2],
) -> Result<Option<Version>, RegistryError> {
    let read = system.read_latest();
    let keys = [GROUP, PARENT, FORKED_AT].map(|name| key(&read, name));
    let mut parents = HashMap::new();
    for node in nodes(&read, LABEL)? {
        let [group, parent, version] = keys.map(|key| property(&read, node.into(), key));
        if let (Value::Int(group), Value::Int(parent), Value::Int(version)) =
            (group?, parent?, version?)
        {
            let id = |group: i64| GroupId(group.cast_unsigned());
            parents.insert(id(group), (id(parent), Version(version.cast_unsigned())));
        }
    }
    Ok(common_among(&parents, [one, other]))
}

/// The same, given the parent of each fork and the last version that the fork has of it.
fn common_among(
    parents: &HashMap<GroupId, (GroupId, Version)>,
    [one, other]: [GroupId; 2],
) -> Option<Version> {
    // A group and those it comes from, each with the last version that it has of them.
    let line = |group| {
        std::iter::successors(Some((group, Version::MAX)), |(group, last)| {
            let (parent, version) = parents.get(group)?;
            Some((*parent, (*version).min(*last)))
        })
    };
    line(one).find_map(|(group, last)| {
        let mut others = line(other);
        let (_, of_other) = others.find(|(known, _)| *known == group)?;
        Some(last.min(of_other))
    })
}

/// Takes an internal graph off the list.
pub(crate) fn remove_internal(
    engine: &Engine,
    system: &Arc<Graph>,
    info: &GraphInfo,
) -> Result<(), RegistryError> {
    let text = "MATCH (g:InternalGraph {group: $group}) CREATE (:DroppedGraph {name: g.name, group: $group, source: $group}) DELETE g";
    let by = doing(own(), "drop an internal graph".to_owned());
    change(
        engine,
        system,
        by,
        text,
        [("group", Value::Int(info.group.cast_signed()))],
    )
}

pub(crate) fn change<'p>(
    engine: &Engine,
    system: &Arc<Graph>,
    by: CommitInfo,
    text: &str,
    parameters: impl IntoIterator<Item = (&'p str, Value)>,
) -> Result<(), RegistryError> {
    let parameters = parameters
        .into_iter()
        .map(|(name, value)| (name.to_owned(), value));
    let options = RunOptions {
        commit: by,
        ..RunOptions::default()
    };
    let mut found = Collected::default();
    engine
        .run(
            system,
            text,
            &Parameters::from_iter(parameters),
            &options,
            &mut found,
        )
        .map(drop)
        .map_err(|error| Box::new(error).into())
}

/// What the program itself does.
pub(crate) fn own() -> CommitInfo {
    CommitInfo {
        actor: ACTOR.into(),
        ..CommitInfo::default()
    }
}

fn ensure_schema(system: &Arc<Graph>) -> Result<(), RegistryError> {
    let catalog = system.read_latest().catalog();
    if catalog
        .rules()
        .iter()
        .any(|index| &*index.name == NAME_CONSTRAINT)
    {
        return Ok(());
    }
    let transaction = system.begin(Isolation::Serializable);
    let (label, key) = (transaction.label_id(LABEL)?, transaction.key_id(NAME)?);
    transaction.create_unique_constraint(NAME_CONSTRAINT, label, key)?;
    transaction.commit(CommitInfo {
        activity: Some("create schema".into()),
        ..own()
    })?;
    Ok(())
}
