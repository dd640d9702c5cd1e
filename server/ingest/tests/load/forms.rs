//! CSV as databases, spreadsheets and people write it.

use std::sync::Arc;

use retrograph_ingest::LoadOptions;
use retrograph_ingest::csv::{CsvOptions, CsvSource, DecimalMark, FileGroup, Pattern};

use crate::load::support::{Watch, csv, load_text, one, query, write};

/// Each file gives these values of `x`, in the order of the ids.
#[test]
fn ordinary_files_are_read_as_they_are_meant() {
    let plain = CsvOptions::default();
    for (text, expression, wanted) in [
        (
            &b"id:ID,x:string[]\n1,a;;b\n2,;a\n3,a;\n4,;\n5,\"\"\n6,\n"[..],
            "p.x",
            &[
                "['a', '', 'b']",
                "['', 'a']",
                "['a', '']",
                "['', '']",
                "[]",
                "null",
            ][..],
        ),
        (
            b"id:ID,x:int\n1,\"\"\n2,42.0\n3,1e3\n4,\\N\n",
            "p.x",
            &["null", "42", "1000", "null"],
        ),
        (
            b"id:ID,x:date\n1,2024-1-5\n2,2024/01/05\n3,2024-01-05T00:00:00\n4,\"\"\n",
            "toString(p.x)",
            &["2024-01-05", "2024-01-05", "2024-01-05", "null"],
        ),
        (
            b"id:ID,x:datetime{timezone:+02:00}\n1,2024-01-05 12:30:00\n2,2024-01-05T10:30Z\n",
            "p.x.epochSeconds = datetime('2024-01-05T12:30+02:00').epochSeconds",
            &["true", "true"],
        ),
        (b"id:ID,x\r1,a\r2,b\r", "p.x", &["a", "b"]),
        (b"sep=;\r\nid:ID;x\r\n1;a,b\r\n", "p.x", &["a,b"]),
        (b"id:ID;x:int\n1;5\n", "p.x", &["5"]),
        (b"id:ID\tx\n1\t5\" pipe\n", "p.x", &["5\" pipe"]),
        (b"id:ID,x,\n1,a,\n,,\n   \n2,b,\n,,,,\n", "p.x", &["a", "b"]),
        (b",id:ID,x\n0,1,a\n1,2,b\n", "p.x", &["a", "b"]),
        (
            b"id:ID,x,:LABEL\n1,a,:Q:R\n2,b,Q;R\n",
            "toString(p:Q AND p:R)",
            &["true", "true"],
        ),
        (
            b"\xFF\xFEi\0d\0:\0I\0D\0,\0x\0\n\x001\0,\0\xE4\0",
            "p.x",
            &["\u{e4}"],
        ),
        (b"id:ID, x\n1, a\n2, \" b\"\n", "p.x", &["a", " b"]),
        (
            b"\"id:ID\",\"x:int[]\"\n\"1\",\"\"\n\"2\",\"5\"\n",
            "p.x",
            &["null", "[5]"],
        ),
        (
            b"id:ID,x:vector{coordinateType:float}\n1,0.1;2\n",
            "toString(p.x = vector([0.1, 2], 2, FLOAT32))",
            &["true"],
        ),
    ] {
        let (graph, rejects) = load_text(text, &plain);
        let shown = String::from_utf8_lossy(text);
        assert!(rejects.is_empty(), "{shown}: {rejects:?}");
        let rows = query(
            &graph,
            &format!("MATCH (p:P) RETURN {expression} ORDER BY p.id"),
            None,
        );
        assert_eq!(rows.concat(), wanted, "{shown}");
    }
}

#[test]
fn what_could_mean_two_things_is_refused_with_the_option_that_settles_it() {
    let text = b"id:ID,x:double,d:date\n1,\"1,5\",2024-01-05\n2,NA,2024-01-05\n3,1.5,05/01/2024\n";
    let (_, rejects) = load_text(text, &CsvOptions::default());
    let options = ["--decimal", "--null 'NA'", "--date-format"];
    assert_eq!(rejects.len(), options.len());
    for (reject, option) in rejects.iter().zip(options) {
        assert!(reject.reason.contains(option), "{reject:?}");
    }
    // A reject can be mended and loaded: it is the row as it was.
    assert_eq!(rejects[0].text, "1,\"1,5\",2024-01-05");

    let settled = CsvOptions {
        decimal: Some(DecimalMark::Comma),
        nulls: vec!["NA".into()],
        date_format: Some(Arc::new(Pattern::parse("dd/MM/yyyy").unwrap())),
        ..CsvOptions::default()
    };
    let text = String::from_utf8_lossy(text).replace(",1.5,", ",\"1,5\",");
    let (graph, rejects) = load_text(text.as_bytes(), &settled);
    assert!(rejects.is_empty(), "{rejects:?}");
    let rows = query(
        &graph,
        "MATCH (p:P) RETURN p.x, toString(p.d) ORDER BY p.id",
        None,
    );
    assert_eq!(
        rows,
        [
            ["1.5", "2024-01-05"],
            ["null", "2024-01-05"],
            ["1.5", "2024-01-05"]
        ]
    );
}

#[test]
fn an_item_that_is_missing_in_a_list_of_numbers_is_a_reject_that_names_it() {
    for text in [
        &b"id:ID,x:int[]\n1,1;;3\n"[..],
        b"id:ID,x:date[]\n1,2024-01-05;\n",
    ] {
        let (_, rejects) = load_text(text, &CsvOptions::default());
        assert!(rejects[0].reason.starts_with("item 2"), "{rejects:?}");
    }
}

#[test]
fn a_node_can_have_several_ids() {
    let folder = tempfile::tempdir().unwrap();
    let nodes = write(folder.path(), "n.csv", b"a:ID(A),b:ID(B)\n1,x\n2,y\n");
    let parts = write(folder.path(), "m.csv", b":ID(C),:ID(C),name\naa,11,z\n");
    let links = write(folder.path(), "r.csv", b":START_ID(A),:END_ID(B)\n1,y\n");
    let composite = write(
        folder.path(),
        "s.csv",
        b":START_ID(C),:START_ID(C),:END_ID(A)\naa,11,2\n",
    );
    let graph = retrograph_graph::Graph::in_memory().unwrap();
    let files = csv(
        &[("P", &nodes), ("P", &parts)],
        &[("K", &links), ("L", &composite)],
    );
    let mut source = CsvSource::open(files).unwrap();
    let options = LoadOptions::new("j", "t");
    Watch::default()
        .load(&graph, &mut source, &options)
        .unwrap();
    assert_eq!(
        query(&graph, "MATCH (s)-[:K]->(t) RETURN s.a, t.a", None),
        [["1", "2"]]
    );
    assert_eq!(
        query(&graph, "MATCH (s)-[:L]->(t) RETURN s.name, t.a", None),
        [["z", "2"]]
    );
}

#[test]
fn the_parts_of_a_table_are_found_by_a_pattern_and_may_repeat_its_header() {
    let folder = tempfile::tempdir().unwrap();
    write(folder.path(), "part-1.csv", b"id:ID\n1\n2\n");
    write(folder.path(), "part-2.csv", b"id:ID\n3\n");
    let pattern = format!("P={}", folder.path().join("part-*.csv").display());
    let options = CsvOptions {
        nodes: vec![FileGroup::parse(&pattern).unwrap()],
        ..CsvOptions::default()
    };
    let graph = retrograph_graph::Graph::in_memory().unwrap();
    let mut source = CsvSource::open(options).unwrap();
    Watch::default()
        .load(&graph, &mut source, &LoadOptions::new("j", "t"))
        .unwrap();
    assert_eq!(
        one(&graph, "MATCH (p:P) RETURN collect(p.id)"),
        "['1', '2', '3']"
    );
}
