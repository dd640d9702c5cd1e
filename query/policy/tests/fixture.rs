//! Declarations, a caller, and a graph that is read under policies.

#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use retrograph_graph::ids::{NodeId, SystemTime};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, GraphRead, Isolation, Sequence};
use retrograph_policy::{Decision, Policy, PolicyError, Request, Standing};

pub type Properties = Vec<(&'static str, Value)>;

/// The time of all requests: 2026-01-01.
pub const NOW_MS: i64 = 1_767_225_600_000;

/// The declarations stand last, on a statement without effect, so that positions in the text stay as they are.
pub fn policies(text: &str) -> Result<Policy, PolicyError> {
    let declarations = r#"
        @properties("level: Long, region: String, sealed: Bool, embargo: datetime, teams: Set<String>")
        @attributes("clearance: Long, teams: Set<String>")
        forbid (principal, action, resource) when { false };"#;
    Policy::parse("test", &format!("{text}{declarations}"))
}

pub fn ana() -> Request {
    Request {
        name: "ana".into(),
        tenant: "main".into(),
        roles: vec!["analyst".into()],
        attributes: [
            ("clearance".to_owned(), Value::Int(2)),
            ("teams".to_owned(), Value::list(vec![Value::string("red")])),
        ]
        .into(),
        reading: Standing::Granted,
        writing: Standing::Granted,
        time: SystemTime(NOW_MS * 1_000),
        purpose: Some("audit".into()),
        region: Some("EU".into()),
    }
}

pub fn graph_of(nodes: &[(Vec<&str>, Properties)]) -> (Arc<Graph>, Vec<NodeId>) {
    let graph = Graph::in_memory().unwrap();
    let transaction = graph.begin(Isolation::Serializable);
    let ids = Vec::from_iter(nodes.iter().map(|(labels, properties)| {
        let labels = Vec::from_iter(
            labels
                .iter()
                .map(|name| transaction.label_id(name).unwrap()),
        );
        let properties = properties
            .iter()
            .map(|(name, value)| (transaction.key_id(name).unwrap(), value.clone()));
        transaction
            .create_node(Sequence(1), &labels, properties.collect())
            .unwrap()
    }));
    transaction.commit(CommitInfo::default()).unwrap();
    (graph, ids)
}

pub fn view(graph: &Arc<Graph>, policy: &Policy, request: &Request) -> GraphRead {
    let visibility = Decision::new(request, [policy]).unwrap().visibility();
    graph
        .read_latest()
        .restricted(&visibility, graph.latest())
        .unwrap()
}
