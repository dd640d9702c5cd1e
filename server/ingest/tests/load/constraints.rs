//! Rows that break what a graph demands: rejected one by one, in small batches and in those that are taken over as files.

use std::fmt::Write as _;

use retrograph_graph::Graph;
use retrograph_ingest::LoadOptions;
use retrograph_ingest::csv::CsvSource;

use crate::load::support::{Watch, csv, one, run, write};

const ROWS: usize = 21_000;

#[test]
fn a_row_that_breaks_a_rule_is_rejected_alone_whatever_the_size_of_its_batch() {
    let folder = tempfile::tempdir().unwrap();
    let mut people = ":ID,number:int,name\n".to_owned();
    let mut knows = ":START_ID,:END_ID,note:int\n".to_owned();
    for row in 0..ROWS {
        let (number, name) = match row {
            // As one that was there, as one of its batch, as one of the batch before.
            5 => ("-1".to_owned(), "n".to_owned()),
            7 | 15_000 => ("6".to_owned(), "n".to_owned()),
            8 => (String::new(), "n".to_owned()),
            9 => ("9".to_owned(), "n".repeat(9_000)),
            _ => (row.to_string(), "n".to_owned()),
        };
        writeln!(people, "{row},{number},{name}").unwrap();
    }
    knows += "0,1,1\n1,2,1\n7,1,2\n2,3,2\n";
    let people = write(folder.path(), "p.csv", people.as_bytes());
    let knows = write(folder.path(), "k.csv", knows.as_bytes());
    for batch_events in [3_000, 10_600] {
        let graph = Graph::in_memory().unwrap();
        run(
            &graph,
            "CREATE CONSTRAINT FOR (p:P) REQUIRE p.number IS KEY",
        );
        run(
            &graph,
            "CREATE CONSTRAINT FOR ()-[k:K]-() REQUIRE k.note IS UNIQUE",
        );
        run(&graph, "CREATE INDEX FOR (p:P) ON (p.name)");
        run(&graph, "CREATE (:P {number: -1})");
        let mut source = CsvSource::open(csv(&[("P", &people)], &[("K", &knows)])).unwrap();
        let options = LoadOptions {
            rejects_max: None,
            batch_events,
            ..LoadOptions::new("j", "t")
        };
        let mut watch = Watch::default();
        let report = watch.load(&graph, &mut source, &options).unwrap();
        let mut lines: Vec<u64> = watch.rejects.iter().map(|it| it.place.line).collect();
        // The relationship that lacks its node comes last, as it waits for it.
        assert_eq!(lines.split_off(5), [3, 4], "{:?}", watch.rejects);
        assert_eq!(lines, [7, 9, 10, 11, 15_002]);
        assert_eq!(
            (report.nodes_created, report.relationships_created),
            (ROWS as u64 - 5, 2)
        );
        for count in [
            "MATCH (p:P) RETURN count(*)",
            "MATCH (p:P) RETURN count(p.number)",
        ] {
            assert_eq!(one(&graph, count), (ROWS - 4).to_string());
        }
        graph.verify().unwrap();
    }
}
