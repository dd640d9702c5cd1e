//! The members of the cluster, by procedure.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use retrograph_engine::functions::{CallContext, Procedure};
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError, RuntimeError};
use retrograph_graph::value::Value;
use retrograph_raft::MemberId;

use crate::{Cluster, MemberState};

/// What administrators call.
pub(crate) fn procedures(cluster: &Arc<Cluster>) -> Vec<Procedure> {
    // The database holds the engine, which holds these, and the cluster holds the database.
    let members = Arc::downgrade(cluster);
    let columns = [
        ("id", Type::Integer),
        ("address", Type::String),
        ("bolt", Type::String),
        ("role", Type::String),
        ("isUp", Type::Boolean),
        ("version", Type::String),
        ("clockOffsetMs", Type::Integer),
        ("behind", Type::Map),
        ("isDrained", Type::Boolean),
        ("region", Type::String),
        ("archiveLagMs", Type::Integer),
        ("diskUsedPercent", Type::Integer),
    ];
    let members = Procedure {
        name: "cluster.members".to_owned(),
        description: "The members of the cluster as this one knows them: who leads, who is up, by how much each clock \
                      is ahead, and how many versions each lacks of which graph."
            .to_owned(),
        parameters: Vec::new(),
        required: 0,
        results: columns.map(|(name, ty)| (name.to_owned(), ty)).into(),
        needs: Needs::INSPECT,
        body: Arc::new(move |_, _, sink| {
            let cluster = found(&members)?;
            let leader = cluster.leading_member();
            let states = cluster.members().map_err(RuntimeError::argument)?;
            let latest = latest(&states);
            let rows = states.iter().map(|state| {
let region = cluster.database().region_of(state.id).map_or(Value::Null, Value::String);
let [lag, disk] = [state.archive_lag_ms, state.disk_used_percent].map(|it| it.map_or(Value::Null, count));
[row(state, leader, &latest), vec![region, lag, disk]].concat() });
            rows.into_iter().try_for_each(sink)
        }),
    };
    vec![
        members,
        removal(cluster),
        on_graph(
            cluster,
            "cluster.cancelMove",
            "Ends the move of a graph, which stays on the members that vote on it now.",
            |cluster, graph, context| cluster.cancel_move(graph, &context.caller.actor),
        ),
        on_graph(
            cluster,
            "cluster.recoverGraph",
            "Has the only remaining holder of a graph go on with its copy, after the other holders were removed from the cluster. \
             What they acknowledged without it is lost.",
            |cluster, graph, _| cluster.recover_graph(graph),
        ),
        on_member(
            cluster,
            "cluster.transferLeader",
            "Has another member lead the cluster, and the graphs that its present leader leads.",
            |cluster, member, _| cluster.transfer(member),
        ),
        on_member(
            cluster,
            "cluster.drain",
            "Has a member do without clients: another one leads, and drivers are sent to the others.",
            |cluster, member, context| cluster.drain(member, true, &context.caller.actor),
        ),
        on_member(
            cluster,
            "cluster.undrain",
            "Has a member serve clients again.",
            |cluster, member, context| cluster.drain(member, false, &context.caller.actor),
        ),
        comparison(cluster),
        moving(cluster),
        graphs(cluster),
    ]
}

/// The latest versions that any member has.
fn latest(states: &[MemberState]) -> BTreeMap<&str, u64> {
    let mut latest = BTreeMap::new();
    for (graph, copy) in states.iter().flat_map(|state| &state.graphs) {
        let known = latest.entry(graph.as_str()).or_default();
        *known = u64::max(*known, copy.version.unwrap_or_default());
    }
    latest
}

fn row(state: &MemberState, leader: Option<MemberId>, latest: &BTreeMap<&str, u64>) -> Vec<Value> {
    let text = |text: &Option<String>| text.as_deref().map_or(Value::Null, Value::from);
    let is_leader = leader == Some(state.id);
    let others = state.graphs.iter().filter(|(_, copy)| !copy.is_led);
    let behind = others.filter_map(|(graph, copy)| {
        let latest = latest.get(graph.as_str()).copied().unwrap_or_default();
        let lacking = latest - copy.version.unwrap_or_default();
        (lacking > 0).then(|| (graph.as_str(), count(lacking)))
    });
    let role = match (is_leader, state.votes) {
        (true, _) => "leader",
        (false, true) => "follower",
        (false, false) => "joining",
    };
    vec![
        count(state.id.0),
        state.address.as_str().into(),
        text(&state.bolt),
        role.into(),
        Value::Bool(state.is_up),
        text(&state.version),
        state
            .clock_offset
            .map_or(Value::Null, |offset| Value::Int(offset / 1_000)),
        Value::map(behind),
        Value::Bool(state.is_drained),
    ]
}

/// `cluster.remove`.
fn removal(cluster: &Arc<Cluster>) -> Procedure {
    let cluster = Arc::downgrade(cluster);
    Procedure {
        name: "cluster.remove".to_owned(),
        description: "Takes a member out of the cluster, whether it runs or not. It cannot come back: its data directory joins as a new \
                      member once it is empty. Without `force`, the call fails if a graph would lose its majority."
            .to_owned(),
        parameters: vec![("member".to_owned(), Type::Integer), ("force".to_owned(), Type::Boolean)],
        required: 1,
        results: Vec::new(),
        needs: Needs::ADMINISTER,
        body: Arc::new(move |context, arguments, _| {
            let is_forced = arguments.get(1) == Some(&Value::Bool(true));
            let removed = found(&cluster)?.remove(member_of(arguments)?, is_forced, &context.caller.actor);
            removed.map_err(|reason| RuntimeError::argument(reason).into())
        }),
    }
}

fn member_of(arguments: &[Value]) -> Result<MemberId, QueryError> {
    match arguments.first() {
        Some(Value::Int(id)) => Ok(MemberId(id.cast_unsigned())),
        _ => Err(RuntimeError::argument("a member has a number").into()),
    }
}

/// What is done to a graph, for somebody.
type ActOnGraph = fn(&Cluster, &str, &CallContext<'_>) -> Result<(), String>;

fn on_graph(
    cluster: &Arc<Cluster>,
    name: &'static str,
    description: &str,
    act: ActOnGraph,
) -> Procedure {
    let cluster = Arc::downgrade(cluster);
    Procedure {
        name: name.to_owned(),
        description: description.to_owned(),
        parameters: vec![("graph".to_owned(), Type::String)],
        required: 1,
        results: Vec::new(),
        needs: Needs::ADMINISTER,
        body: Arc::new(move |context, arguments, _| {
            let Some(Value::String(graph)) = arguments.first() else {
                return Err(RuntimeError::argument("a graph has a name").into());
            };
            act(&*found(&cluster)?, graph, context)
                .map_err(|reason| RuntimeError::argument(reason).into())
        }),
    }
}

/// `cluster.compare`.
fn comparison(cluster: &Arc<Cluster>) -> Procedure {
    const NAME: &str = "cluster.compare";
    let cluster = Arc::downgrade(cluster);
    let columns = [
        ("member", Type::Integer),
        ("isEqual", Type::Boolean),
        ("version", Type::Integer),
        ("elements", Type::Integer),
    ];
    Procedure {
        name: NAME.to_owned(),
        description: "Compares the copies of a graph that the members have: elements, adjacency and indexes. One that differs from \
                      those of a majority is taken out of use. Null stands for a member that did not answer."
            .to_owned(),
        parameters: vec![("graph".to_owned(), Type::String)],
        required: 1,
        results: columns.map(|(name, ty)| (name.to_owned(), ty)).into(),
        needs: Needs::ADMINISTER,
        body: Arc::new(move |_, arguments, sink| {
            let cluster = found(&cluster)?;
            let Some(Value::String(graph)) = arguments.first() else {
                return Err(RuntimeError::argument("a graph has a name").into());
            };
            let compared = cluster.compare_anywhere(graph);
            let compared = compared.map_err(RuntimeError::argument)?;
            let rows = compared.members.iter().map(|(member, is_equal)| {
                vec![
                    count(member.0),
                    is_equal.map_or(Value::Null, Value::Bool),
                    count(compared.version.0),
                    count(compared.elements),
                ]
            });
            rows.into_iter().try_for_each(sink)
        }),
    }
}

/// `cluster.moveGraph`.
fn moving(cluster: &Arc<Cluster>) -> Procedure {
    const NAME: &str = "cluster.moveGraph";
    let cluster = Arc::downgrade(cluster);
    Procedure {
        name: NAME.to_owned(),
        description: "Has some members hold a graph, and no others; an empty list stands for all. It is used meanwhile."
            .to_owned(),
        parameters: vec![
            ("graph".to_owned(), Type::String),
            ("members".to_owned(), Type::List(Box::new(Type::Integer))),
        ],
        required: 2,
        results: Vec::new(),
        needs: Needs::ADMINISTER,
        body: Arc::new(move |context, arguments, _| {
            let cluster = found(&cluster)?;
            let [Value::String(graph), Value::List(members)] = arguments else {
                return Err(RuntimeError::argument("a graph has a name, and members numbers").into());
            };
            let id = |member: &Value| match member {
                Value::Int(id) => Ok(MemberId(id.cast_unsigned())),
                _ => Err(RuntimeError::argument("a member has a number")),
            };
            let members = members.iter().map(id).collect::<Result<_, _>>()?;
            let moved = cluster.move_graph(graph, &members, &context.caller.actor);
            moved.map_err(|reason| RuntimeError::argument(reason).into())
        }),
    }
}

/// `cluster.graphs`.
fn graphs(cluster: &Arc<Cluster>) -> Procedure {
    const NAME: &str = "cluster.graphs";
    let cluster = Arc::downgrade(cluster);
    let numbers = || Type::List(Box::new(Type::Integer));
    let columns = [
        ("graph", Type::String),
        ("leader", Type::Integer),
        ("members", numbers()),
        ("copies", numbers()),
        ("needsRecovery", Type::Boolean),
    ];
    Procedure {
        name: NAME.to_owned(),
        description: "Which members are to hold each graph, which have a copy, who leads it, and whether too many of its voters have left the cluster."
            .to_owned(),
        parameters: Vec::new(),
        required: 0,
        results: columns.map(|(name, ty)| (name.to_owned(), ty)).into(),
        needs: Needs::INSPECT,
        body: Arc::new(move |_, _, sink| {
            let cluster = found(&cluster)?;
            let states = cluster.members().map_err(RuntimeError::argument)?;
            let holders = cluster.database().holders();
            let holders = holders.map_err(retrograph_server::failed)?;
            let stranded = cluster.stranded_graphs();
            for (graph, holders) in holders {
                let copies = states
                    .iter()
                    .filter_map(|state| Some((state.id, state.graphs.get(&*graph)?)));
                let leader = copies.clone().find(|(_, copy)| copy.is_led);
                let there = copies.filter(|(_, copy)| copy.version.is_some());
                sink(vec![
                    Value::String(Arc::clone(&graph)),
                    leader.map_or(Value::Null, |(id, _)| count(id.0)),
                    holders
                        .iter()
                        .map(|id| count(id.0))
                        .collect::<Vec<_>>()
                        .into(),
                    there.map(|(id, _)| count(id.0)).collect::<Vec<_>>().into(),
                    Value::Bool(stranded.contains(&graph)),
                ])?;
            }
            Ok(())
        }),
    }
}

fn count(count: u64) -> Value {
    Value::Int(i64::try_from(count).unwrap_or(i64::MAX))
}

/// What is done to a member, for somebody.
type Act = fn(&Cluster, MemberId, &CallContext<'_>) -> Result<(), String>;

fn on_member(cluster: &Arc<Cluster>, name: &'static str, description: &str, act: Act) -> Procedure {
    let cluster = Arc::downgrade(cluster);
    Procedure {
        name: name.to_owned(),
        description: description.to_owned(),
        parameters: vec![("member".to_owned(), Type::Integer)],
        required: 1,
        results: Vec::new(),
        needs: Needs::ADMINISTER,
        body: Arc::new(move |context, arguments, _| {
            let cluster = found(&cluster)?;
            let member = member_of(arguments)?;
            act(&cluster, member, context).map_err(|reason| RuntimeError::argument(reason).into())
        }),
    }
}

/// The cluster, unless this member is stopping.
fn found(cluster: &Weak<Cluster>) -> Result<Arc<Cluster>, QueryError> {
    let cluster = cluster.upgrade();
    cluster.ok_or_else(|| RuntimeError::argument("this member is stopping").into())
}
