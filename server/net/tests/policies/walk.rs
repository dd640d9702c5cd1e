//! Every procedure and every gRPC method, called by somebody under a policy. None may tell a hidden value or name.

use std::collections::BTreeSet;

use bytes::{Buf, BufMut};
use prost::Message;
use prost_types::FileDescriptorSet;
use retrograph_proto::v1;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::{Request, Status};

use super::{DENIALS, PASSWORD, User, server};
use crate::fixture::Fixture;
use crate::grpc::call::{Line, basic, line_of, on, run, version};

/// A server at which `ana` may do everything on the graph, and `boss` administers; both are under the policy. The last
/// commit changes only hidden data.
fn restricted() -> (Fixture, User) {
    let (fixture, mut root) = server();
    root.does(&[
        "CREATE FULLTEXT INDEX names FOR (n:Person) ON EACH [n.name, n.passport]",
        "CREATE CONSTRAINT canary_rule FOR (n:Informant) REQUIRE n.handler IS UNIQUE",
        "CALL db.awaitIndexes()",
        "MATCH (i:Informant) SET i.handler = 'canary 6'",
        "CREATE USER boss SET PASSWORD 'correct horse' CHANGE NOT REQUIRED",
        "GRANT ROLES admin, analyst TO boss",
        "GRANT ROLES architect, auditor TO ana",
        "FORK GRAPH g AS OF 1 AS h",
    ]);
    root.does(&DENIALS);
    User::of(&fixture, "root")
        .with("receipt", true)
        .sees("MATCH (n {name: 'canary 2'}) RETURN n");
    (fixture, root)
}

/// Whether an answer has a hidden value, or a name that only hidden elements have.
fn tells(answer: &str) -> bool {
    ["canary", "Informant", "handler", "TIPS_OFF"]
        .iter()
        .any(|secret| answer.contains(secret))
}

/// Calls of a procedure whose arguments point at hidden data in different ways.
fn calls(name: &str, signature: &str, hidden_id: &str, receipt: &str) -> BTreeSet<String> {
    let parameters = signature
        .split_once('(')
        .unwrap()
        .1
        .split_once(") :: ")
        .map_or("", |(parameters, _)| parameters);
    let types = Vec::from_iter(parameters.split('[').next().unwrap().split(":: ").skip(1));
    let every = "MATCH (n) OPTIONAL MATCH (n)-[r]-() RETURN n, r";
    let texts = [
        [hidden_id, "handler"],
        [receipt, "query"],
        ["names", "*"],
        ["g", "h"],
        ["Person", "passport"],
        [every, every],
        ["", ""],
    ];
    let call = |texts: [&str; 2]| {
        let mut texts = texts.into_iter().cycle();
        let arguments = (0..).zip(&types).map(|(place, ty)| match ty {
            _ if ty.starts_with("STRING") => format!("'{}'", texts.next().unwrap()),
            _ if ty.starts_with("LIST<NODE") => "[n]".to_owned(),
            _ if ty.starts_with("LIST") => "[]".to_owned(),
            _ if ty.starts_with("MAP") => "{}".to_owned(),
            _ if ty.starts_with("BOOLEAN") => "true".to_owned(),
            _ if ty.starts_with("NODE") => "n".to_owned(),
            _ if ty.starts_with("RELATIONSHIP") => "r".to_owned(),
            _ if ty.starts_with("ANY") && name.starts_with("apoc") => "n".to_owned(),
            _ if ty.starts_with("ANY") && name.contains("history") => format!("'{hidden_id}'"),
            _ => place.to_string(),
        });
        let arguments = Vec::from_iter(arguments).join(", ");
        let results = signature
            .rsplit_once(") :: (")
            .map_or("", |(_, results)| results);
        let columns = Vec::from_iter(
            results
                .split(", ")
                .filter_map(|result| Some(result.split_once(" :: ")?.0)),
        );
        let columns = Vec::from_iter(
            columns
                .iter()
                .map(|column| format!("`{column}` AS `out {column}`")),
        );
        let yields = if columns.is_empty() {
            String::new()
        } else {
            format!("YIELD {}", columns.join(", "))
        };
        format!(
            "MATCH (n {{name: 'Bo'}})-[r]->({{name: 'A-1'}}) CALL {name}({arguments}) {yields} RETURN *"
        )
    };
    texts.into_iter().map(call).collect()
}

#[test]
fn no_procedure_tells_of_hidden_data() {
    let (fixture, mut root) = restricted();
    let (hidden_id, receipt) = (
        root.sees("MATCH (i:Informant) RETURN elementId(i)"),
        root.sees("SHOW RECEIPTS YIELD id"),
    );
    let listed = root.sees("SHOW PROCEDURES YIELD name, mode, admin, signature RETURN name + '|' + mode + '|' + toString(admin) + '|' + signature");
    let (mut ana, mut boss) = (User::of(&fixture, "ana"), User::of(&fixture, "boss"));
    let (mut telling, mut answering) = (BTreeSet::new(), BTreeSet::new());
    for procedure in listed.split("; ") {
        let [name, mode, admin, signature] = Vec::from_iter(procedure.split('|'))[..] else {
            panic!("{procedure}")
        };
        // An administrator reads the texts of policies, so as to be able to repair them.
        let is_for_administrators =
            mode != "WRITE" && !name.starts_with("policy.") && name != "access.export";
        for call in calls(name, signature, &hidden_id, &receipt) {
            let ask = |user: &mut User| {
                user.client.begin(user.extra.clone());
                let extra = std::mem::take(&mut user.extra);
                let answer = user.tries(&call);
                user.client.reset();
                user.extra = extra;
                answer
            };
            let restricted = [Some(&mut ana), is_for_administrators.then_some(&mut boss)];
            for answer in restricted.into_iter().flatten().map(ask) {
                answering.extend(answer.is_ok().then_some(name));
                let said = format!("{answer:?}").replace("'handler'", "");
                assert!(
                    !tells(&said)
                        || call.contains("'handler'") && !tells(&said.replace("handler", "")),
                    "{call}: {said}"
                );
            }
            if (is_for_administrators || admin == "false" && name.starts_with("apoc"))
                && ask(&mut root).is_ok_and(|it| tells(&it))
            {
                telling.insert(name);
            }
        }
    }
    // The same calls do reach the hidden data if no policy stands in the way.
    for name in [
        "graph.history",
        "graph.diff",
        "graph.changes",
        "graph.compare",
        "graph.receipts",
        "db.labels",
        "apoc.cypher.run",
    ] {
        assert!(telling.contains(name), "{name} is not among {telling:?}");
    }
    assert!(answering.len() > 80, "{answering:?}");
}

/// Sends and receives messages as they are.
#[derive(Clone, Copy)]
struct Raw;

impl Codec for Raw {
    type Encode = Vec<u8>;
    type Decode = Vec<u8>;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, item: Vec<u8>, out: &mut EncodeBuf<'_>) -> Result<(), Status> {
        out.put_slice(&item);
        Ok(())
    }
}

impl Decoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn decode(&mut self, bytes: &mut DecodeBuf<'_>) -> Result<Option<Vec<u8>>, Status> {
        Ok(Some(bytes.copy_to_bytes(bytes.remaining()).to_vec()))
    }
}

/// The messages with which a method answers, and its failure.
async fn answer(line: &Line, method: &str, message: Vec<u8>) -> (Vec<Vec<u8>>, String) {
    let (mut client, mut messages) = (tonic::client::Grpc::new(line.clone()), Vec::new());
    client.ready().await.unwrap();
    let path = format!("/retrograph.v1.{method}").parse().unwrap();
    let all = async {
        let mut stream = client
            .server_streaming(Request::new(message), path, Raw)
            .await?
            .into_inner();
        while let Some(message) = stream.message().await? {
            messages.push(message);
        }
        Ok::<_, Status>(())
    };
    let failure = all.await.err().map(|status| status.message().to_owned());
    (messages, failure.unwrap_or_default())
}

/// A request that points a method at hidden data. Methods of administration are about no element, and are sent nothing.
async fn request(line: &Line, method: &str, hidden_id: &str) -> Vec<u8> {
    let (graph, every) = ("g".to_owned(), "MATCH (n) RETURN n");
    let begin = v1::BeginRequest {
        options: Some(on("g")),
        idle_timeout: None,
    }
    .encode_to_vec();
    match method.split_once('/').unwrap() {
        ("Query", "Run") => v1::RunRequest {
            options: Some(on("g")),
            ..run(every)
        }
        .encode_to_vec(),
        ("Transactions", "Begin") => begin,
        ("Transactions", "Run") => {
            let begun = answer(line, "Transactions/Begin", begin).await.0;
            let transaction_id = v1::BeginResponse::decode(&begun[0][..])
                .unwrap()
                .transaction_id;
            v1::TransactionRunRequest {
                transaction_id,
                query: every.to_owned(),
                ..Default::default()
            }
            .encode_to_vec()
        }
        ("Time", "Diff") => v1::DiffRequest {
            graph,
            from: version(0),
            to: None,
        }
        .encode_to_vec(),
        ("Time", "History") => v1::HistoryRequest {
            graph,
            element_id: hidden_id.to_owned(),
            until: None,
        }
        .encode_to_vec(),
        ("Time", "Changes") => {
            let start = Some(v1::changes_request::Start::AfterVersion(0));
            v1::ChangesRequest {
                graph,
                start,
                ..Default::default()
            }
            .encode_to_vec()
        }
        ("Imports", "Import") => {
            let options = v1::ImportOptions {
                graph,
                job: "job".to_owned(),
                ..Default::default()
            };
            v1::ImportRequest {
                part: Some(v1::import_request::Part::Options(options)),
            }
            .encode_to_vec()
        }
        // The first field of each of these is the graph.
        ("Schema", _) | ("Time", "ListVersions" | "Resolve") | ("Jobs", "ListJobs") => {
            v1::ResolveRequest { graph, time: None }.encode_to_vec()
        }
        // An asker chooses no query. The tests in `psi::access` cover the policies of an offer.
        ("Psi", "Intersect") => Vec::new(),
        ("Admin" | "Tenants" | "Jobs", _)
        | ("Query", "Cancel")
        | ("Transactions", "Commit" | "Rollback") => Vec::new(),
        _ => panic!("say how {method} could reach hidden data"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_grpc_method_tells_of_hidden_data() {
    let (fixture, mut root) = restricted();
    let hidden_id = root.sees("MATCH (i:Informant) RETURN elementId(i)");
    let files = FileDescriptorSet::decode(retrograph_proto::DESCRIPTORS)
        .unwrap()
        .file;
    let services = files.iter().flat_map(|file| &file.service);
    let methods = services.flat_map(|service| {
        service
            .method
            .iter()
            .map(|method| format!("{}/{}", service.name(), method.name()))
    });
    let mut telling = Vec::new();
    for method in methods {
        for user in ["boss", "ana", "root"] {
            let line = line_of(&fixture, &basic(user, PASSWORD)).await;
            let (messages, failure) =
                answer(&line, &method, request(&line, &method, &hidden_id).await).await;
            let said = String::from_utf8_lossy(&messages.concat()).into_owned() + &failure;
            assert!(
                user == "root" || !tells(&said),
                "{user} at {method}: {said}"
            );
            assert!(
                user == "root" || method != "Imports/Import" || said.contains("policy"),
                "{said}"
            );
            telling.extend(tells(&said).then(|| method.clone()));
        }
    }
    telling.sort();
    assert_eq!(
        telling.join(" "),
        "Query/Run Schema/ListConstraints Schema/ListIndexes Schema/ListLabels Schema/ListPropertyKeys Schema/ListRelationshipTypes \
         Time/Changes Time/Diff Time/History Transactions/Run"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_feed_rests_behind_hidden_commits_and_goes_on_with_visible_ones() {
    let (fixture, mut root) = restricted();
    let hidden = fixture.database.graph("g").unwrap().latest().0;
    let start = Some(v1::changes_request::Start::AfterVersion(hidden - 1));
    let request = v1::ChangesRequest {
        graph: "g".to_owned(),
        start,
        follow: true,
        ..Default::default()
    };
    let line = line_of(&fixture, &basic("ana", PASSWORD)).await;
    let statements = || fixture.database.engine().plan_statistics().lookups;
    let before = statements();
    let mut feed = v1::time_client::TimeClient::new(line)
        .changes(request)
        .await
        .unwrap()
        .into_inner();
    // A feed that asked again and again would run thousands of statements meanwhile.
    tokio::time::sleep(std::time::Duration::from_millis(500)).await;
    root.does(&["CREATE (:Informant)", "CREATE (:Person)"]);
    assert_eq!(
        feed.message()
            .await
            .unwrap()
            .unwrap()
            .commit
            .unwrap()
            .version,
        hidden + 2
    );
    assert!(statements() - before < 30, "{}", statements() - before);
}
