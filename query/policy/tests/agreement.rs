//! What the store shows under random policies agrees with Cedar's own authorizer, which is asked about each element.

#![allow(clippy::unwrap_used)]

use cedar_policy::{
    AuthorizationError, Authorizer, Context, Decision, Effect, Entities, PolicySet,
};
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::DateTime;
use retrograph_graph::{CommitInfo, Isolation, Sequence};
use retrograph_policy::Request;
use retrograph_policy::Standing;

use crate::fixture::{NOW_MS, Properties, ana, graph_of, policies, view};

const ATOMS: [&str; 24] = [
    r#"resource.labels.contains("A")"#,
    r#"resource.labels.containsAny(["B", "R"])"#,
    r#"resource.labels.containsAll(["A", "B"])"#,
    "resource is Node",
    "resource has level",
    "resource has level && resource.level > 1",
    "resource has level && 2 <= resource.level",
    "resource has level && principal has clearance && resource.level >= principal.clearance",
    "resource has level && principal has clearance && resource.level < principal.clearance + 9223372036854775807",
    "resource has level && [0, 3].contains(resource.level)",
    r#"resource has region && resource.region != "EU""#,
    "resource has region && context has region && context.region == resource.region",
    r#"resource has region && resource.region like "*S*""#,
    "resource has sealed && resource.sealed",
    "resource has embargo && resource.embargo > context.time",
    r#"resource has embargo && resource.embargo == datetime("2026-01-01T01:00:00+0100")"#,
    r#"resource has teams && resource.teams.contains("red")"#,
    "resource has teams && resource.teams.isEmpty()",
    "resource has teams && principal has teams && principal.teams.containsAll(resource.teams)",
    "resource has teams && principal has teams && principal.teams.containsAny(resource.teams)",
    r#"principal in Role::"analyst""#,
    r#"principal.roles.contains("auditor")"#,
    r#"context has purpose && context.purpose == "audit""#,
    "principal has clearance && principal.clearance * 9223372036854775807 > 0",
];

const TEAMS: [&[&str]; 4] = [&[], &["red"], &["red", "blue"], &["blue"]];

fn condition(rng: &mut ChaCha8Rng, depth: u32) -> String {
    let kind = if depth == 0 {
        9
    } else {
        rng.random_range(0..6)
    };
    let mut part = || format!("({})", condition(rng, depth - 1));
    match kind {
        0 => format!("{} && {}", part(), part()),
        1 => format!("{} || {}", part(), part()),
        2 => format!("!{}", part()),
        3 => format!("if {} then {} else {}", part(), part(), part()),
        _ => (*ATOMS.choose(rng).unwrap()).to_owned(),
    }
}

fn statement(rng: &mut ChaCha8Rng) -> String {
    let effect = ["permit", "forbid"].choose(rng).unwrap();
    let scope = [
        "principal, action, resource)",
        r#"principal in Role::"analyst", action == Action::"traverse", resource is Relationship)"#,
        r#"principal, action == Action::"read", resource) when { context.property == "note" }"#,
        r#"principal, action == Action::"read", resource) unless { ["note", "level"].contains(context.property) }"#,
    ];
    let (scope, clause) = (
        scope.choose(rng).unwrap(),
        ["when", "unless"].choose(rng).unwrap(),
    );
    format!("{effect} ({scope} {clause} {{ {} }};\n", condition(rng, 2))
}

/// Random properties, and the same as members of a JSON object.
fn properties(rng: &mut ChaCha8Rng) -> (Properties, String) {
    let (level, region, sealed) = (
        rng.random_range(0..4),
        ["EU", "US"].choose(rng).unwrap(),
        rng.random(),
    );
    let (day, teams) = (rng.random_range(0..3), TEAMS.choose(rng).unwrap());
    let embargo = DateTime::from_epoch_millis(NOW_MS + (day - 1) * 86_400_000).unwrap();
    let date = ["2025-12-31", "2026-01-01", "2026-01-02"][day as usize];
    let all = [
        ("level", Value::Int(level), level.to_string()),
        ("region", Value::string(*region), format!("{region:?}")),
        ("sealed", Value::Bool(sealed), sealed.to_string()),
        (
            "embargo",
            Value::DateTime(embargo.into()),
            format!(r#"{{"__extn": {{"fn": "datetime", "arg": "{date}"}}}}"#),
        ),
        (
            "teams",
            Value::list(Vec::from_iter(
                teams.iter().map(|team| Value::string(*team)),
            )),
            format!("{teams:?}"),
        ),
    ];
    let (mut properties, mut json) = (
        vec![("note", Value::Int(1)), ("other", Value::Int(1))],
        String::new(),
    );
    for (name, value, text) in all.into_iter().filter(|_| rng.random_ratio(2, 3)) {
        properties.push((name, value));
        json += &format!(", {name:?}: {text}");
    }
    (properties, json)
}

/// Cedar's decision about an element, except that a `forbid` which fails denies.
fn is_allowed(set: &PolicySet, (kind, attributes): (&str, &str), key: Option<&str>) -> bool {
    let entities = format!(
        r#"[{{"uid": {{"type": "User", "id": "ana"}}, "parents": [{{"type": "Role", "id": "analyst"}}],
              "attrs": {{"name": "ana", "tenant": "main", "roles": ["analyst"], "clearance": 2, "teams": ["red"]}}}},
            {{"uid": {{"type": "{kind}", "id": "e"}}, "parents": [], "attrs": {{{attributes}}}}}]"#
    );
    let context = format!(
        r#"{{"time": {{"__extn": {{"fn": "datetime", "arg": "2026-01-01"}}}}, "purpose": "audit", "region": "EU", "property": {:?}}}"#,
        key.unwrap_or_default()
    );
    let action = if key.is_some() { "read" } else { "traverse" };
    let [principal, action, resource] = [
        r#"User::"ana""#.to_owned(),
        format!("Action::{action:?}"),
        format!(r#"{kind}::"e""#),
    ]
    .map(|text| text.parse().unwrap());
    let request = cedar_policy::Request::new(
        principal,
        action,
        resource,
        Context::from_json_str(&context, None).unwrap(),
        None,
    );
    let response = Authorizer::new().is_authorized(
        &request.unwrap(),
        set,
        &Entities::from_json_str(&entities, None).unwrap(),
    );
    let is_forbid = |AuthorizationError::PolicyEvaluationError(error): &AuthorizationError| {
        set.policy(error.policy_id()).unwrap().effect() == Effect::Forbid
    };
    response.decision() == Decision::Allow && !response.diagnostics().errors().any(is_forbid)
}

#[test]
fn the_store_shows_what_cedar_allows() {
    let (mut rng, mut counts) = (ChaCha8Rng::seed_from_u64(1), [0, 0]);
    for _ in 0..80 {
        let (mut nodes, mut described) = (Vec::new(), Vec::new());
        for _ in 0..6 {
            let labels = Vec::from_iter(["A", "B"].into_iter().filter(|_| rng.random()));
            let (properties, json) = properties(&mut rng);
            described.push(format!(r#""labels": {labels:?}{json}"#));
            nodes.push((labels, properties));
        }
        let (graph, ids) = graph_of(&nodes);
        let (transaction, mut loops) = (graph.begin(Isolation::Serializable), Vec::new());
        for node in &ids {
            let (name, (properties, json)) =
                (["R", "A"].choose(&mut rng).unwrap(), properties(&mut rng));
            let properties = properties
                .into_iter()
                .map(|(name, value)| (transaction.key_id(name).unwrap(), value));
            let id = transaction.create_relationship(
                Sequence(1),
                transaction.type_id(name).unwrap(),
                *node,
                *node,
                properties.collect(),
            );
            loops.push((id.unwrap(), format!(r#""labels": [{name:?}]{json}"#)));
        }
        transaction.commit(CommitInfo::default()).unwrap();

        let text = String::from_iter((0..rng.random_range(1..4)).map(|_| statement(&mut rng)));
        let may_read = rng.random_ratio(3, 4);
        let read = view(
            &graph,
            &policies(&text).expect(&text),
            &Request {
                reading: if may_read {
                    Standing::Granted
                } else {
                    Standing::ByPermit
                },
                ..ana()
            },
        );
        let grant = if may_read {
            "permit (principal, action, resource);"
        } else {
            ""
        };
        let set: PolicySet = format!("{text}{grant}").parse().unwrap();
        for ((node, of_node), (relationship, of_relationship)) in
            ids.iter().zip(&described).zip(&loops)
        {
            let is_node_shown = is_allowed(&set, ("Node", of_node), None);
            let is_loop_shown =
                is_node_shown && is_allowed(&set, ("Relationship", of_relationship), None);
            assert_eq!(
                read.node_exists(*node).unwrap(),
                is_node_shown,
                "{text}{of_node}"
            );
            assert_eq!(
                read.relationship_exists(*relationship).unwrap(),
                is_loop_shown,
                "{text}{of_relationship}"
            );
            counts[usize::from(is_node_shown)] += 1;
            for name in ["note", "other"] {
                let is_shown = |element| {
                    !read
                        .property(element, read.catalog().key(name).unwrap())
                        .unwrap()
                        .is_null()
                };
                assert_eq!(
                    is_shown((*node).into()),
                    is_node_shown && is_allowed(&set, ("Node", of_node), Some(name)),
                    "{name}: {text}{of_node}"
                );
                let expected = is_loop_shown
                    && is_allowed(&set, ("Relationship", of_relationship), Some(name));
                assert_eq!(
                    is_shown((*relationship).into()),
                    expected,
                    "{name}: {text}{of_relationship}"
                );
            }
        }
    }
    assert!(counts.iter().all(|count| *count > 100), "{counts:?}");
}
