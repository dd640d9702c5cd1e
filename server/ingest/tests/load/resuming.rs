//! Jobs that go on: with a mended file, with one that changed, after a removal, from earlier releases.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use retrograph_graph::commit::{CommitInfo, JobStep};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::replicate::Loopback;
use retrograph_graph::{CommitError, Graph, GraphOptions, Isolation, Sequence};
use retrograph_ingest::csv::CsvSource;
use retrograph_ingest::jsonl::JsonLinesSource;
use retrograph_ingest::{
    JobName, LoadError, LoadOptions, LoadReport, Observer, Progress, Reject, Source, checksum_of,
    load, origin_of,
};

use crate::load::support::{Watch, csv, one, query, run, write};

/// Writes people and who knows whom, as one of the formats has it.
fn input(folder: &Path, format: &str, people: &[&str], knows: &[(&str, &str)]) -> Box<dyn Source> {
    if format == "csv" {
        let rows: String = people.iter().map(|id| format!("{id},{id}\n")).collect();
        let people = write(folder, "n.csv", format!("id:ID,name\n{rows}").as_bytes());
        let rows: String = knows.iter().map(|(a, b)| format!("{a},{b}\n")).collect();
        let knows = write(
            folder,
            "r.csv",
            format!(":START_ID,:END_ID\n{rows}").as_bytes(),
        );
        return Box::new(CsvSource::open(csv(&[("P", &people)], &[("K", &knows)])).unwrap());
    }
    let people = people.iter().map(|id| {
        format!(r#"{{"type":"node","id":"{id}","labels":["P"],"properties":{{"id":"{id}"}}}}"#)
    });
    let knows = knows.iter().map(|(start, end)| {
        format!(
            r#"{{"type":"relationship","label":"K","start":{{"id":"{start}"}},"end":{{"id":"{end}"}}}}"#
        )
    });
    let lines: Vec<String> = people.chain(knows).collect();
    let path = write(folder, "g.jsonl", lines.join("\n").as_bytes());
    Box::new(JsonLinesSource::open(&path, None).unwrap())
}

fn options(batch_events: usize) -> LoadOptions {
    LoadOptions {
        batch_events,
        ..LoadOptions::new("j", "t")
    }
}

fn known(graph: &Arc<Graph>) -> Vec<Vec<String>> {
    query(
        graph,
        "MATCH (a)-[:K]->(b) RETURN a.id, b.id ORDER BY a.id",
        None,
    )
}

#[test]
fn a_mended_input_goes_on_and_a_changed_one_is_refused() {
    for format in ["csv", "jsonl"] {
        let folder = tempfile::tempdir().unwrap();
        let graph = Graph::in_memory().unwrap();
        let people = ["a", "b", "c", "d"];
        let load = |people: &[&str], knows: &[(&str, &str)]| {
            let mut source = input(folder.path(), format, people, knows);
            Watch::default().load(&graph, &mut *source, &options(4))
        };
        let error = load(&people, &[("a", "b"), ("x", "d")]).unwrap_err();
        assert!(
            matches!(error, LoadError::TooManyRejects { .. }),
            "{format}: {error}"
        );
        assert_eq!(one(&graph, "MATCH (n:P) RETURN count(n)"), "4", "{format}");

        // Of the same size, but in another order: ids would name other nodes.
        let error = load(&["d", "c", "b", "a"], &[("a", "b"), ("c", "d")]).unwrap_err();
        let said = error.to_string();
        assert!(
            matches!(error, LoadError::SourceChanged { .. }),
            "{format}: {said}"
        );
        for part in [
            "4 nodes",
            "--restart",
            "--job",
            if format == "csv" { "n.csv:2" } else { ":1 and" },
        ] {
            assert!(said.contains(part), "{format}: no {part} in {said}");
        }
        let error = load(&["a", "b"], &[]).unwrap_err();
        assert!(
            matches!(error, LoadError::SourceChanged { .. }),
            "{format}: {error}"
        );

        let report = load(&people, &[("a", "b"), ("c", "d"), ("d", "a")]).unwrap();
        assert!(report.is_complete);
        assert_eq!(
            known(&graph),
            [["a", "b"], ["c", "d"], ["d", "a"]],
            "{format}"
        );
        assert_eq!(one(&graph, "MATCH (n:P) RETURN count(n)"), "4", "{format}");
    }
}

#[test]
fn a_restart_removes_what_the_job_loaded_and_nothing_else() {
    let folder = tempfile::tempdir().unwrap();
    let graph = Graph::in_memory().unwrap();
    run(&graph, "CREATE (:Own {id: 'o'})");
    let mut source = input(folder.path(), "csv", &["a", "b"], &[("a", "b")]);
    Watch::default()
        .load(&graph, &mut *source, &options(1))
        .unwrap();
    run(
        &graph,
        "MATCH (o:Own), (a:P {id: 'a'}) CREATE (o)-[:SEES]->(a)",
    );
    let mut source = input(folder.path(), "csv", &["c"], &[("c", "c")]);
    let again = Watch::default()
        .load(&graph, &mut *source, &options(1))
        .unwrap_err();
    assert!(again.to_string().contains("--restart"), "{again}");

    let mut source = input(folder.path(), "csv", &["c"], &[("c", "c")]);
    let restart = LoadOptions {
        restart: true,
        ..options(1)
    };
    let report = Watch::default()
        .load(&graph, &mut *source, &restart)
        .unwrap();
    assert_eq!((report.nodes_removed, report.relationships_removed), (2, 2));
    assert_eq!(known(&graph), [["c", "c"]]);
    assert_eq!(one(&graph, "MATCH (n) RETURN count(n)"), "2");
    // The job is complete again, and what it loaded before is not counted as its own.
    let mut source = input(folder.path(), "csv", &["c"], &[("c", "c")]);
    let again = Watch::default()
        .load(&graph, &mut *source, &options(1))
        .unwrap_err();
    assert!(again.to_string().contains("2 rows and 1 node "), "{again}");
}

#[test]
fn a_complete_job_takes_in_what_its_input_gained() {
    let folder = tempfile::tempdir().unwrap();
    let graph = Graph::in_memory().unwrap();
    let load = |people: &[&str], knows: &[(&str, &str)]| {
        let mut source = input(folder.path(), "csv", people, knows);
        Watch::default().load(&graph, &mut *source, &options(10))
    };
    assert!(load(&["a", "b"], &[("a", "b")]).unwrap().is_complete);
    let report = load(&["a", "b"], &[("a", "b"), ("b", "a")]).unwrap();
    assert_eq!(
        (report.events_resumed, report.relationships_created),
        (3, 1)
    );
    let again = load(&["a", "b"], &[("a", "b"), ("b", "a")]).unwrap_err();
    assert!(matches!(again, LoadError::JobComplete { .. }), "{again}");
    let changed = load(&["a", "c"], &[("a", "c"), ("c", "a"), ("c", "c")]).unwrap_err();
    assert!(
        matches!(changed, LoadError::SourceChanged { .. }),
        "{changed}"
    );
    assert_eq!(known(&graph), [["a", "b"], ["b", "a"]]);
}

#[test]
fn jobs_of_files_with_one_name_are_told_apart_by_their_folders() {
    let folder = tempfile::tempdir().unwrap();
    let graph = Graph::in_memory().unwrap();
    let load = |day: &str, id: &str| {
        let place = folder.path().join(day);
        std::fs::create_dir_all(&place).unwrap();
        let path = write(&place, "p.csv", format!("id:ID\n{id}\n").as_bytes());
        let open = || CsvSource::open(csv(&[("P", &path)], &[]));
        let mut source = open()?;
        let mut again = || checksum_of(&mut open()?);
        let job = JobName::of_file(&graph, &origin_of(&path), &source.fingerprint(), &mut again)?;
        let options = LoadOptions {
            origin: Some(job.origin),
            ..LoadOptions::new(job.name.clone(), "t")
        };
        Watch::default().load(&graph, &mut source, &options)?;
        Ok::<_, LoadError>(job.name.to_string())
    };
    assert_eq!(load("monday", "1").unwrap(), "p");
    assert_eq!(load("tuesday", "2").unwrap(), "tuesday/p");
    let again = load("monday", "1").unwrap_err();
    assert!(matches!(again, LoadError::JobComplete { .. }), "{again}");
    let copied = load("wednesday", "1").unwrap_err();
    assert!(matches!(copied, LoadError::SameContent { .. }), "{copied}");
    assert_eq!(one(&graph, "MATCH (n:P) RETURN count(n)"), "2");
}

/// Earlier releases recorded names and sizes of the files, and no checksum.
#[test]
fn a_job_of_an_earlier_release_goes_on_or_stays_complete() {
    let folder = tempfile::tempdir().unwrap();
    for is_end in [false, true] {
        let graph = Graph::in_memory().unwrap();
        let mut source = input(folder.path(), "csv", &["a", "b"], &[("b", "a")]);
        let transaction = graph.begin(Isolation::Snapshot);
        let (label, key) = (
            transaction.label_id("P").unwrap(),
            transaction.key_id("id").unwrap(),
        );
        let make = |id: &str| {
            let properties = vec![(key, id.into())];
            transaction
                .create_node(Sequence::default(), &[label], properties)
                .unwrap()
        };
        let (first, second) = (make("a"), make("b"));
        assert_eq!(first.0 + 1, second.0);
        let fingerprint = source.fingerprint();
        let mut watermark = vec![
            1,
            u8::from(is_end),
            2,
            0,
            u8::try_from(fingerprint.len()).unwrap(),
        ];
        watermark.extend_from_slice(fingerprint.as_bytes());
        let mut shifted = first.0 + 1;
        while shifted >= 0x80 {
            watermark.push((shifted & 0x7F) as u8 | 0x80);
            shifted >>= 7;
        }
        watermark.extend([shifted as u8, 2]);
        let job = Some(JobStep {
            id: "j".into(),
            sequence: 1,
            watermark: watermark.into(),
        });
        let info = CommitInfo {
            job,
            ..CommitInfo::default()
        };
        transaction.commit(info).unwrap();
        let result = Watch::default().load(&graph, &mut *source, &options(10));
        if is_end {
            assert!(matches!(result, Err(LoadError::JobComplete { .. })));
            continue;
        }
        assert_eq!(result.unwrap().events_resumed, 2);
        assert_eq!(known(&graph), [["b", "a"]]);
    }
}

/// Stopped anywhere, in either pass, the graph ends the same.
#[test]
fn relationships_may_stand_before_their_nodes() {
    let folder = tempfile::tempdir().unwrap();
    let node = |id: u32| {
        format!(r#"{{"type":"node","id":"{id}","labels":["P"],"properties":{{"id":"{id}"}}}}"#)
    };
    let link = |start: u32, end: u32| {
        format!(
            r#"{{"type":"relationship","label":"K","start":{{"id":"{start}"}},"end":{{"id":"{end}"}}}}"#
        )
    };
    let lines: Vec<String> = (0..10)
        .flat_map(|id| [link(id, (id + 3) % 12), node(id)])
        .collect();
    let path = write(folder.path(), "g.jsonl", lines.join("\n").as_bytes());
    for (create_ends, wanted) in [(None, "8"), (Some("End".into()), "10")] {
        for stop_after in [1, 3, 100] {
            let graph = Graph::in_memory().unwrap();
            let options = LoadOptions {
                rejects_max: None,
                create_ends: create_ends.clone(),
                ..options(3)
            };
            let report = loop {
                let mut watch = Watch {
                    stop_after: Some(stop_after),
                    ..Watch::default()
                };
                let mut source = JsonLinesSource::open(&path, None).unwrap();
                let report = watch.load(&graph, &mut source, &options).unwrap();
                if report.is_complete {
                    break report;
                }
            };
            assert_eq!(report.rejects, if create_ends.is_some() { 0 } else { 2 });
            assert_eq!(one(&graph, "MATCH (:P)-[k:K]->() RETURN count(k)"), wanted);
            let wrong = "MATCH (a:P)-[:K]->(b) WHERE (toInteger(a.id) + 3) % 12 <> toInteger(b.id) RETURN count(*)";
            assert_eq!(one(&graph, wrong), "0");
        }
    }
}

#[test]
fn rows_refer_to_nodes_of_the_graph_by_a_property() {
    let folder = tempfile::tempdir().unwrap();
    let path = write(folder.path(), "r.csv", b":START_ID,:END_ID\nAna,Bo\n");
    for (existing, made) in [
        (None, false),
        (Some("P.name"), true),
        (Some("P=P.name"), true),
        (Some("=P.name"), true),
    ] {
        let graph = Graph::in_memory().unwrap();
        run(&graph, "CREATE (:P {name: 'Ana'}), (:P {name: 'Bo'})");
        let options = LoadOptions {
            existing: existing
                .iter()
                .map(|text| retrograph_ingest::ExistingSpace::parse(text).unwrap())
                .collect(),
            ..options(10)
        };
        let mut source = CsvSource::open(csv(&[], &[("K", &path)])).unwrap();
        match Watch::default().load(&graph, &mut source, &options) {
            Ok(report) => assert!(made && report.relationships_created == 1, "{existing:?}"),
            Err(error) => assert!(!made && error.to_string().contains("--existing"), "{error}"),
        }
    }
}

#[test]
fn a_relationship_to_rows_without_ids_says_what_the_header_lacks() {
    let folder = tempfile::tempdir().unwrap();
    let people = write(folder.path(), "n.csv", b"id,name\n1,Ana\n2,Bo\n");
    let knows = write(folder.path(), "r.csv", b":START_ID,:END_ID\n1,2\n");
    let graph = Graph::in_memory().unwrap();
    let mut source = CsvSource::open(csv(&[("P", &people)], &[("K", &knows)])).unwrap();
    let error = Watch::default()
        .load(&graph, &mut source, &options(10))
        .unwrap_err();
    assert!(error.to_string().contains("`id:ID`"), "{error}");
}

/// Does something after so many commits of a load; 0 is when it has read the steps of its job.
struct After<F>(u64, F);

impl<F: FnMut()> Observer for After<F> {
    fn begins(&mut self, report: &LoadReport) {
        self.progress(report, Progress::default());
    }

    fn progress(&mut self, report: &LoadReport, _: Progress) {
        if report.commits == self.0 {
            (self.1)();
        }
    }

    fn reject(&mut self, reject: &Reject) -> std::io::Result<()> {
        panic!("{reject:?}")
    }
}

#[test]
fn no_batch_is_loaded_twice_whenever_another_leader_has_gone_on_with_the_job() {
    for (commits, leads_at_first) in [(0, false), (0, true), (1, true), (2, true)] {
        let folder = tempfile::tempdir().unwrap();
        let graph = Graph::open(Arc::new(MemoryStore::new()), GraphOptions::default());
        let (graph, log) = (Arc::new(graph.unwrap()), Loopback::new());
        log.attach(&graph).unwrap();
        let source = || input(folder.path(), "csv", &["a", "b", "c", "d"], &[]);
        let is_cancelled = |is: bool| AtomicBool::new(is);
        let lead = || graph.lead(Arc::new(log.clone())).unwrap();
        if !leads_at_first {
            graph.resign();
        }
        let mut overtaken = After(commits, || {
            lead();
            let one_batch = &is_cancelled(true);
            load(
                &graph,
                &mut *source(),
                &options(1),
                &mut After(0, || ()),
                one_batch,
            )
            .unwrap();
        });
        let first = load(
            &graph,
            &mut *source(),
            &options(1),
            &mut overtaken,
            &is_cancelled(false),
        );
        assert!(
            matches!(first, Err(LoadError::Commit(CommitError::NotLeading))),
            "{first:?}"
        );
        lead();
        Watch::default()
            .load(&graph, &mut *source(), &options(1))
            .unwrap();
        assert_eq!(one(&graph, "MATCH (p:P) RETURN count(*)"), "4");
    }
}
