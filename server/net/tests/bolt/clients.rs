//! What Neo4j's drivers and tools look for in a server.

use retrograph_bolt::client::anonymous;
use retrograph_bolt::message::request::{
    AuthToken, Extra, Mode, NotificationFilter, Portion, Request, Route, Run,
};
use retrograph_bolt::value::{Map, map};
use retrograph_bolt::{Value, Version};

use crate::fixture::{Client, Fixture, run};

/// The form that the drivers of all languages read: `Neo4j/`, numbers with points, then letters, digits, points and
/// hyphens.
#[test]
fn the_server_goes_by_a_name_that_drivers_of_neo4j_accept_with_its_own_behind_it() {
    let own_version = env!("CARGO_PKG_VERSION");
    let text = "CALL dbms.components() YIELD name, versions RETURN name, versions[0] AS version";
    let fixture = Fixture::with(|_| ());
    let mut client = Client::connect(fixture.address, Version::new(5, 0));
    let nobody = AuthToken {
        scheme: "none".to_owned(),
        ..AuthToken::default()
    };
    client.greet(NotificationFilter::default(), &nobody);
    let agent = format!("Neo4j/5.26.0-retrograph-{own_version}");
    assert_eq!(client.success()["server"], agent.as_str().into());
    let is_readable = |c: char| c.is_ascii_alphanumeric() || "-.".contains(c);
    assert!(own_version.chars().all(is_readable));
    let (rows, _) = client.query(text);
    assert_eq!(rows[0], ["Neo4j Kernel", "5.26.0"].map(Value::from));
}

/// A driver that has the hint guesses its database, so it has to be told which one it got.
#[test]
fn drivers_are_spared_a_routing_table_for_each_session_where_they_are_told_their_database() {
    let fixture = Fixture::new();
    for (version, is_told) in [((4, 4), false), ((5, 7), false), ((5, 8), true)] {
        let version = Version::new(version.0, version.1);
        let mut client = Client::connect(fixture.address, version);
        client.greet(NotificationFilter::default(), &anonymous());
        let hints = Map::from_iter(is_told.then(|| ("ssr.enabled".to_owned(), true.into())));
        assert_eq!(client.success()["hints"], hints.into(), "{version}");

        let mut client = fixture.client_of(version);
        let database = is_told.then(|| Value::from("g"));
        client.send(&[Request::Begin(Extra::default()), Request::Rollback]);
        assert_eq!(client.success().get("db"), database.as_ref(), "{version}");
        client.success();
        client.send(&[run("RETURN 1")]);
        assert_eq!(client.success().get("db"), database.as_ref(), "{version}");
    }
}

/// Bolt 4.3 asks with the bare name of a database, and older versions by a procedure on the graph `system`.
#[test]
fn older_drivers_find_the_server_in_their_own_way() {
    let fixture = Fixture::new();
    let mut client = fixture.client_of(Version::new(4, 3));
    client.send(&[Request::Route(Route {
        context: map([("address", "localhost:1234")]),
        database: Some("g".to_owned()),
        ..Route::default()
    })]);
    let answer = client.success();
    let Value::Map(table) = &answer["rt"] else {
        panic!("{answer:?}");
    };
    let keys: Vec<&String> = table.keys().collect();
    assert_eq!(keys, ["servers", "ttl"]);

    for version in [Version::new(4, 0), Version::new(4, 2)] {
        let mut client = fixture.client_of(version);
        let context = map([("address", "localhost:1234")]);
        client.send(&[
            Request::Run(Run {
                query: "CALL dbms.routing.getRoutingTable($context, $database)".to_owned(),
                parameters: map([("context", Value::from(context)), ("database", Value::Null)]),
                extra: Extra {
                    database: Some("system".to_owned()),
                    mode: Mode::Read,
                    ..Extra::default()
                },
            }),
            Request::Pull(Portion::ALL),
        ]);
        assert_eq!(
            client.success()["fields"],
            vec!["ttl".into(), "servers".into()].into()
        );
        let (rows, _) = client.rows();
        assert_eq!(
            Value::from(rows[0].clone()),
            vec![table["ttl"].clone(), table["servers"].clone()].into()
        );
    }
}

#[test]
fn a_summary_says_what_kind_of_statement_it_was() {
    let fixture = Fixture::new();
    let mut client = fixture.client();
    for (text, kind) in [
        ("RETURN 1", "r"),
        ("CREATE (:N {x: 1})", "w"),
        ("CREATE (n:N) RETURN n", "rw"),
        ("CREATE INDEX FOR (n:N) ON (n.x)", "s"),
        ("SHOW DATABASES", "s"),
        ("SHOW INDEXES YIELD name", "r"),
        ("CALL dbms.components()", "s"),
        ("CALL dbms.components() YIELD name RETURN name", "s"),
        ("CALL db.createLabel('A')", "w"),
        ("CALL db.labels()", "r"),
    ] {
        let (_, summary) = client.query(text);
        assert_eq!(summary["type"], kind.into(), "{text}");
    }
}

#[test]
fn plans_are_trees_and_remarks_have_a_place() {
    let fixture = Fixture::new();
    let mut client = fixture.client();
    client.query("UNWIND range(1, 9) AS x CREATE (:N {x: x})");
    let text = "MATCH (n:N) WHERE n.x > 3 RETURN n.x AS x";
    for (mode, key) in [("EXPLAIN", "plan"), ("PROFILE", "profile")] {
        let (_, summary) = client.query(&format!("{mode} {text}"));
        let Value::Map(root) = &summary[key] else {
            panic!("{summary:?}");
        };
        assert_eq!(root["operatorType"], "ProduceResults".into());
        assert_eq!(root["identifiers"], vec!["x".into()].into());
        let mut operator = root;
        let mut hits = 0;
        loop {
            assert_eq!(operator.contains_key("dbHits"), mode == "PROFILE");
            if let Some(Value::Int(count)) = operator.get("dbHits") {
                hits += count;
            }
            let Value::List(children) = &operator["children"] else {
                panic!("{operator:?}");
            };
            match children.as_slice() {
                [Value::Map(child)] => operator = child,
                [] => break,
                other => panic!("{other:?}"),
            }
        }
        assert_ne!(operator["operatorType"], root["operatorType"]);
        assert_eq!(hits > 0, mode == "PROFILE", "{summary:?}");
    }
    let (_, summary) = client.query("RETURN 1 AS x\nUNION MATCH (n:Never) RETURN n.x AS x");
    let Value::List(statuses) = &summary["statuses"] else {
        panic!("{summary:?}");
    };
    let Some(Value::Map(remark)) = statuses.last() else {
        panic!("{statuses:?}");
    };
    assert_eq!(remark["gql_status"], "01N50".into());
    let Value::Map(record) = &remark["diagnostic_record"] else {
        panic!("{remark:?}");
    };
    let place =
        map([("line", 2), ("column", 16), ("offset", 29)].map(|(key, n)| (key, Value::Int(n))));
    assert_eq!(record["_position"], place.into());
}

#[test]
fn the_name_that_tools_use_unless_told_another_means_the_graph_of_clients_that_name_none() {
    let fixture = Fixture::new();
    let mut client = fixture.client();
    let usual = Extra {
        database: Some("neo4j".to_owned()),
        ..Extra::default()
    };
    let (_, summary) = client.query_with("CREATE (:N)", usual.clone());
    assert_eq!(summary["db"], "g".into());
    client.send(&[Request::Route(Route {
        database: usual.database.clone(),
        ..Route::default()
    })]);
    let Value::Map(table) = &client.success()["rt"] else {
        panic!("there is no table");
    };
    assert_eq!(table["db"], "neo4j".into());
    // A graph that has the name is the one meant, as soon as it is there.
    fixture.database.create_graph("neo4j").unwrap();
    let (_, summary) = client.query_with("RETURN 1", usual);
    assert_eq!(summary["db"], "neo4j".into());
}

#[test]
fn what_changes_users_has_an_update_of_the_system_in_its_summary() {
    let fixture = Fixture::new();
    let mut client = fixture.client();
    let system = Extra {
        database: Some("system".to_owned()),
        ..Extra::default()
    };
    let (_, summary) = client.query_with("CREATE DATABASE other", system);
    assert_eq!(summary["type"], "s".into());
    let updates = map([
        ("contains-system-updates", Value::Bool(true)),
        ("system-updates", 1.into()),
    ]);
    assert_eq!(summary["stats"], updates.into());
}

#[test]
fn clients_that_name_no_database_follow_their_graph_to_its_new_name() {
    let fixture = Fixture::with(|options| options.default_graph = Some("g".to_owned()));
    let mut client = fixture.client();
    assert_eq!(client.query("RETURN 1").1["db"], "g".into());
    fixture.database.create_graph("other").unwrap();
    fixture.database.rename_graph("g", "h").unwrap();
    assert_eq!(client.query("RETURN 1").1["db"], "h".into());
    assert_eq!(fixture.client().query("RETURN 1").1["db"], "h".into());
}
