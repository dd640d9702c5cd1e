//! What the first line of a file says: its format, its delimiter and its columns.

use retrograph_ingest::csv::CsvOptions;

use crate::load::support::import;

fn refusal(nodes: &[&str], relationships: &[&str], options: &CsvOptions) -> String {
    let refused = import(nodes, relationships, options).err();
    refused.unwrap_or_else(|| panic!("{nodes:?} {relationships:?} are loaded"))
}

#[test]
fn other_formats_are_refused_by_name() {
    let plain = CsvOptions::default();
    for (text, name) in [
        ("<?xml version=\"1.0\"?>\n<graphml>\n", "GraphML"),
        ("\u{FEFF}<graphml xmlns=\"x\">\n", "GraphML"),
        ("<?xml version=\"1.0\"?>\n<gexf>\n", "GEXF"),
        ("<!DOCTYPE html>\n<html>\n", "HTML"),
        ("<?xml version=\"1.0\"?>\n<rows/>\n", "XML"),
        ("{\"type\":\"node\"}\n", "import jsonl"),
        ("[\n  {\"id\": 1}\n]\n", "import jsonl"),
        ("graph [\n node [ id 1 ]\n]\n", "GML"),
        ("digraph g {\n a -> b\n}\n", "DOT"),
        ("*Vertices 2\n", "Pajek"),
        ("@prefix a: <b> .\n", "Turtle"),
        ("CREATE (:A);\n", "Cypher"),
        ("_id,_labels,name,_start,_end,_type\n", "apoc.export.csv"),
        ("~id,~label,name:String\n", "Neptune"),
    ] {
        let error = refusal(&[text], &[], &plain);
        assert!(error.contains(name), "{text}: {error}");
    }
    assert!(refusal(&["a,b\n", "<html>\n"], &[], &plain).contains("HTML"));
    for header in [
        "<TICKER>,<DATE>",
        "[id],[name]",
        "graph,name",
        "creator,title",
        "_id,name",
    ] {
        let imported = import(&[&format!("{header}\n1,2\n")], &[], &plain).unwrap();
        assert_eq!(imported.report.nodes_created, 1, "{header}");
    }
}

#[test]
fn a_delimiter_is_guessed_only_if_the_file_leaves_no_doubt() {
    let keys = "MATCH (p) UNWIND keys(p) AS key RETURN key ORDER BY key";
    for (text, delimiter, wanted) in [
        (
            "id:ID;city, country\n1;Oslo, Norway\n",
            b';',
            ["city, country", "id"],
        ),
        (
            "id:ID\tcity, country\n1\tOslo, Norway\n",
            b'\t',
            ["city, country", "id"],
        ),
        (
            "id:ID|city, country\n1|Oslo, Norway\n",
            b'|',
            ["city, country", "id"],
        ),
        ("name;price, net\nLamp;1,5\n", b';', ["name", "price, net"]),
        ("id;a, b, c\n1;x, y, z\n", b';', ["a, b, c", "id"]),
    ] {
        assert!(refusal(&[text], &[], &CsvOptions::default()).contains("--delimiter"));
        let told = CsvOptions {
            delimiter: Some(delimiter),
            ..CsvOptions::default()
        };
        assert_eq!(import(&[text], &[], &told).unwrap().rows(keys), wanted);
    }
    for (text, wanted) in [
        (
            "id:ID;city, country\n1;Oslo\n",
            &["city, country", "id"][..],
        ),
        (
            "\"name\";\"price, net, eur\"\n\"a\";1\n",
            &["name", "price, net, eur"],
        ),
        ("id:ID,a|b\n1,x\n", &["a|b", "id"]),
        ("id:ID,lat|lon,x\n1,2|3,y\n", &["id", "lat|lon", "x"]),
        ("sep=;\nid;a, b\n1;x, y\n", &["a, b", "id"]),
    ] {
        let imported = import(&[text], &[], &CsvOptions::default()).unwrap();
        assert_eq!(imported.rows(keys), wanted);
    }
}

#[test]
fn a_header_among_the_rows_is_never_loaded() {
    let plain = CsvOptions::default();
    let skipping = CsvOptions {
        ignore_data_headers: true,
        ..CsvOptions::default()
    };
    for (parts, options) in [
        (["name,city\nAnn,Oslo\n", "city,name\nBergen,Bo\n"], &plain),
        (
            ["name,city\nAnn,Oslo\n", "city,name\nBergen,Bo\n"],
            &skipping,
        ),
        (["id:ID,name\n1,Ann\n", "name,id:ID\nBo,2\n"], &plain),
        (["id,name,city\n1,A,B\n", "id,name,town\n2,C,D\n"], &plain),
        (["id:ID,name\n1,A\n", "id:ID,title\n2,B\n"], &plain),
        (["name,city\nA,B\n", "name,town\nC,D\n"], &plain),
    ] {
        assert!(refusal(&parts, &[], options).contains("P2.csv:1"));
    }
    let swapped = [":START_ID,:END_ID\n", "from,to\n", "to,from\n"];
    assert!(refusal(&[], &swapped, &skipping).contains("K3.csv:1"));
    let joined = "name,city\nAnn,Oslo\ncity,name\nBergen,Bo\n";
    assert!(refusal(&[joined], &[], &plain).contains("P1.csv:3"));

    for parts in [
        &["id:ID,name\n", "id,name\n1,Ann\n2,Bo\n"][..],
        &["name,city\nAnn,Oslo\nname,city\nBo,Bergen\n"],
        &["name,city\nAnn,Oslo\n\u{FEFF}name,city\nBo,Bergen\n"],
        &["name,city\nAnn,Oslo\n\"Name\",\"City\"\nBo,Bergen\n"],
    ] {
        for (options, rejects) in [(&plain, 1), (&skipping, 0)] {
            let imported = import(parts, &[], options).unwrap();
            let names = imported.rows("MATCH (p) RETURN p.name ORDER BY p.name");
            assert_eq!(
                (names, imported.report.rejects),
                (vec!["Ann".into(), "Bo".into()], rejects)
            );
        }
    }
    for text in [
        "word\na\nword\n",
        "name,city\nname,Oslo\na,b\n",
        "from,to\nto,\"from\"\na,b\n",
    ] {
        assert_eq!(
            import(&[text], &[], &plain).unwrap().report.nodes_created,
            2,
            "{text}"
        );
    }
}

#[test]
fn columns_can_be_named_without_editing_the_files() {
    let (people, knows) = (
        ["id,born\n1,1990-01-02\n2,\n"],
        ["from,to,since\n1,2,2020\n"],
    );
    let told = |columns: &[&str]| CsvOptions {
        columns: columns.iter().map(|&column| column.to_owned()).collect(),
        ..CsvOptions::default()
    };
    let all = [
        "id:ID",
        "born:date",
        "from:START_ID",
        "to:END_ID",
        "since:int",
        "form:int",
    ];
    let imported = import(&people, &knows, &told(&all[..5])).unwrap();
    let text = "MATCH (a)-[k]->(b) RETURN a.born.year, k.since + 1, b.id";
    assert_eq!(imported.rows(text), ["1990 2021 2"]);
    assert!(refusal(&people, &knows, &told(&[])).contains("--column from:START_ID"));
    assert!(refusal(&people, &knows, &told(&all)).contains("--column form:int"));
}

#[test]
fn a_table_may_be_very_wide() {
    let names: Vec<_> = (0..70_000).map(|at| format!("c{at}")).collect();
    let line = names.join(",");
    let row = vec!["1"; names.len()].join(",");
    let imported = import(&[&format!("{line}\n{row}\n")], &[], &CsvOptions::default()).unwrap();
    assert_eq!(imported.rows("MATCH (p) RETURN size(keys(p))"), ["70000"]);
    let error = refusal(&[&format!("{line},c0\n")], &[], &CsvOptions::default());
    assert!(error.contains("has a column already"), "{error}");
}
