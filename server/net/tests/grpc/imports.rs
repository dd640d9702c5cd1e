//! `Imports`: changes that come as the rows of a table.

use retrograph_proto::v1::import_request::Part as Sent;
use retrograph_proto::v1::import_response::Part;
use retrograph_proto::v1::imported_change::Change;
use retrograph_proto::v1::imports_client::ImportsClient;
use retrograph_proto::v1::query_client::QueryClient;
use retrograph_proto::v1::value::Kind;
use retrograph_proto::{IMPORT_SHAPE_BYTES_MAX, v1};
use tonic::Status;

use crate::grpc::call::{Line, all, line, run, with_grpc};

fn names(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

fn number(number: i64) -> v1::Value {
    let kind = Some(Kind::Integer(number));
    v1::Value { kind }
}

fn id(id: &str) -> v1::ImportId {
    let (space, id) = ("people".to_owned(), id.to_owned());
    v1::ImportId { space, id }
}

fn change(change: Change) -> v1::ImportedChange {
    v1::ImportedChange {
        change: Some(change),
        ..v1::ImportedChange::default()
    }
}

fn person(name: &str, age: i64) -> v1::ImportedChange {
    change(Change::Node(v1::ImportedNode {
        ids: vec![id(name)],
        labels: names(&["Person"]),
        properties: vec![v1::ImportedProperty {
            name: "age".to_owned(),
            value: Some(number(age)),
        }],
        ..v1::ImportedNode::default()
    }))
}

fn knows(start: &str, end: &str) -> v1::ImportedChange {
    change(Change::Relationship(v1::ImportedRelationship {
        r#type: "KNOWS".to_owned(),
        start: Some(id(start)),
        end: Some(id(end)),
        ..v1::ImportedRelationship::default()
    }))
}

/// Åse as a row, Bo, a row that she knows him, and that he knows her.
fn mixed() -> v1::ImportBatch {
    let people = v1::ImportShape {
        file: "people.csv".to_owned(),
        labels: names(&["Person"]),
        spaces: names(&["people"]),
        keys: names(&["age"]),
        ..v1::ImportShape::default()
    };
    let known = v1::ImportShape {
        r#type: Some("KNOWS".to_owned()),
        spaces: names(&["people", "people"]),
        ..v1::ImportShape::default()
    };
    let texts = ["Åse", "Åse,41", "Åse", "Bo", ""];
    v1::ImportBatch {
        changes: vec![person("Bo", 7), knows("Bo", "Åse")],
        table: Some(v1::ImportTable {
            shapes: vec![known, people],
            order: vec![2, 0, 1],
            lines: vec![5, 9],
            texts: texts.concat(),
            lengths: texts.map(|text| text.len() as u64).to_vec(),
            values: vec![number(41)],
        }),
        ..v1::ImportBatch::default()
    }
}

/// All that is told of the import of one batch as a job.
async fn import(line: &Line, job: &str, batch: v1::ImportBatch) -> Result<Vec<Part>, Status> {
    let options = v1::ImportOptions {
        graph: "g".to_owned(),
        job: job.to_owned(),
        fingerprint: batch.changes.len().to_string(),
        ..v1::ImportOptions::default()
    };
    let batch = v1::ImportBatch {
        is_last: true,
        ..batch
    };
    let sent = [Sent::Options(options), Sent::Batch(batch)];
    let sent = tokio_stream::iter(sent.map(|part| v1::ImportRequest { part: Some(part) }));
    let mut answers = ImportsClient::new(line.clone()).import(sent).await?;
    let mut told = Vec::new();
    while let Some(answer) = answers.get_mut().message().await? {
        told.extend(answer.part);
    }
    Ok(told)
}

async fn answer(line: &Line, query: &str) -> Vec<Vec<Option<Kind>>> {
    let stream = QueryClient::new(line.clone()).run(run(query)).await;
    all(stream.unwrap().into_inner()).await.unwrap().rows
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_are_loaded_in_their_turn_and_a_job_goes_on_from_them_with_changes() {
    let fixture = with_grpc(|_| {});
    let line = line(&fixture).await;
    let told = import(&line, "job", mixed()).await.unwrap();
    assert!(matches!(&told[0], Part::Begun(begun) if begun.takes_tables));
    let known = "MATCH (a:Person)-[k:KNOWS]->(b) RETURN a.age, b.age ORDER BY id(k)";
    let ages = [[41, 7], [7, 41]].map(|ages| ages.map(|age| Some(Kind::Integer(age))));
    assert_eq!(answer(&line, known).await, ages);

    let (first, second) = (person("Åse", 41), person("Bo", 7));
    let same = [first, second, knows("Åse", "Bo"), knows("Bo", "Åse")];
    let longer = v1::ImportBatch {
        changes: same.into_iter().chain([person("Cy", 1)]).collect(),
        ..v1::ImportBatch::default()
    };
    let told = import(&line, "job", longer).await.unwrap();
    let Some(Part::Complete(done)) = told.last() else {
        panic!("{told:?}");
    };
    assert_eq!((done.changes_resumed, done.nodes_created), (4, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_with_a_wrong_value_is_rejected_with_its_place_and_text() {
    let fixture = with_grpc(|_| {});
    let mut batch = mixed();
    batch.table.as_mut().unwrap().values[0].kind = None;
    let told = import(&line(&fixture).await, "job", batch).await.unwrap();
    let Part::Reject(reject) = &told[1] else {
        panic!("{told:?}");
    };
    let found = (&*reject.file, reject.line, &*reject.text);
    assert_eq!(found, ("people.csv", 5, "Åse,41"));
    assert!(reject.reason.starts_with("`age`: "), "{}", reject.reason);
    assert!(matches!(told.last(), Some(Part::Complete(done)) if done.nodes_created == 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_whose_parts_do_not_fit_is_refused_and_nothing_of_it_is_loaded() {
    type Spoil = fn(&mut v1::ImportTable);
    let cases: [(&str, Spoil); 14] = [
        ("not there", |it| it.order[0] = 3),
        ("columns", |it| it.order.push(1)),
        ("columns", |it| it.order.extend([0, 0])),
        ("columns", |it| it.lines.clear()),
        ("columns", |it| it.values.push(number(1))),
        ("columns", |it| it.lengths.push(0)),
        ("lengths", |it| it.texts.push('x')),
        ("lengths", |it| it.lengths[4] = 1),
        ("lengths", |it| it.lengths[4] = u64::MAX),
        // Within a character.
        ("lengths", |it| it.lengths[..2].copy_from_slice(&[1, 10])),
        ("two or three ids", |it| it.shapes[0].spaces.truncate(1)),
        ("no labels", |it| it.shapes[0].labels = names(&["A"])),
        ("no mode 9", |it| it.shapes[1].mode = 9),
        ("4096 bytes", |it| {
            it.shapes[1].labels = vec![String::new(); IMPORT_SHAPE_BYTES_MAX / 2];
        }),
    ];
    let fixture = with_grpc(|_| {});
    let line = line(&fixture).await;
    for (number, (expected, spoil)) in cases.into_iter().enumerate() {
        let mut batch = mixed();
        spoil(batch.table.as_mut().unwrap());
        let status = import(&line, &number.to_string(), batch).await.unwrap_err();
        assert!(status.message().contains(expected), "{number}: {status}");
    }
    assert!(answer(&line, "MATCH (n) RETURN n").await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_whose_client_keeps_sending_is_cancelled() {
    let fixture = with_grpc(|_| {});
    let line = line(&fixture).await;
    let options = v1::ImportOptions {
        graph: "g".to_owned(),
        job: "job".to_owned(),
        changes_per_commit: 1,
        ..v1::ImportOptions::default()
    };
    let batch = |number: i64| {
        Sent::Batch(v1::ImportBatch {
            changes: vec![person(&number.to_string(), number)],
            ..v1::ImportBatch::default()
        })
    };
    let sent = [Sent::Options(options)].into_iter().chain((0..).map(batch));
    let sent = tokio_stream::iter(sent.map(|part| v1::ImportRequest { part: Some(part) }));
    let mut answers = ImportsClient::new(line.clone())
        .import(sent)
        .await
        .unwrap()
        .into_inner();
    while !matches!(
        answers.message().await.unwrap().unwrap().part,
        Some(Part::Progress(_))
    ) {}
    let cancel = v1::CancelJobRequest {
        job_id: "import:g:job".to_owned(),
    };
    v1::jobs_client::JobsClient::new(line.clone())
        .cancel_job(cancel)
        .await
        .unwrap();
    let ended = loop {
        if let Err(status) = answers.message().await {
            break status;
        }
    };
    assert_eq!(ended.code(), tonic::Code::Cancelled);
}
