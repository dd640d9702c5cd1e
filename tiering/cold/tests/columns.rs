//! Every property arrives in a column of its own type or among the other properties, and none is lost.

use std::collections::BTreeSet;
use std::fs;

use retrograph_cold::{Content, ElementKind, ExportError, Row, Source, ViewSource, Visit, export};
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;

use sha2::{Digest as _, Sha256};

use crate::support::{Exported, number, run};

fn exported(statements: &[&str]) -> Exported {
    let graph = Graph::in_memory().unwrap();
    for text in statements {
        run(&graph, text).unwrap();
    }
    Exported::of(graph.read_latest(), Content::State)
}

/// The columns of properties that each node fills.
fn properties(exported: &Exported) -> Vec<String> {
    let nodes = exported.records("nodes").into_iter().map(|mut node| {
        node.retain(|column, _| !["id", "from_version", "labels"].contains(&column.as_str()));
        Vec::from_iter(
            node.iter()
                .map(|(column, field)| format!("{column}={field}")),
        )
        .join(" ")
    });
    nodes.collect()
}

#[test]
fn a_key_has_a_column_for_each_of_its_types() {
    let exported = exported(&[
        "UNWIND [1, 1.5, '1', true, [1, 2], [], ['a'], date('2020-02-29')] AS x CREATE ({x: x})",
    ]);
    assert_eq!(
        properties(&exported),
        [
            "x_integer=1",
            "x_float=1.5",
            "x_string=\"1\"",
            "x_boolean=true",
            "x_integers=[1, 2]",
            "x_integers=[]",
            "x_strings=[\"a\"]",
            "x_date=2020-02-29",
        ]
    );
}

#[test]
fn what_no_column_holds_exactly_is_among_the_other_properties() {
    for (value, column, other) in [
        (
            "datetime('2020-01-01T00:00:00.000001Z')",
            Some(1_577_836_800_000_001),
            None,
        ),
        (
            "datetime('2020-01-01T01:00+01:00')",
            Some(1_577_836_800_000_000),
            Some(r#"{"$datetime":"2020-01-01T01:00+01:00"}"#),
        ),
        (
            "datetime('1969-12-31T23:59:59.999999999Z')",
            Some(-1),
            Some(r#"{"$datetime":"1969-12-31T23:59:59.999999999Z"}"#),
        ),
        (
            "datetime({year: 999999})",
            None,
            Some(r#"{"$datetime":"+999999-01-01T00:00Z"}"#),
        ),
        ("duration('P1M')", None, Some(r#"{"$duration":"P1M"}"#)),
        (
            "[date('2020-01-01')]",
            None,
            Some(r#"[{"$date":"2020-01-01"}]"#),
        ),
        ("[]", None, Some("[]")),
    ] {
        let node = &exported(&[&format!("CREATE ({{x: {value}}})")]).records("nodes")[0];
        assert_eq!(number(node, "x_datetime"), column, "{value}");
        let expected = other.map(|other| format!("\"{{\"x\":{other}}}\""));
        assert_eq!(
            node.get("other_properties").map(ToString::to_string),
            expected,
            "{value}"
        );
    }
}

#[test]
fn names_of_columns_differ_beyond_case() {
    let exported = exported(&[
        "CREATE ({Name: 1, name: 2, NAME: 3, `a b`: 4, `a.b`: 5, a_b: 6, id: 7, `ıd`: 8, `größe`: 9})",
    ]);
    assert_eq!(
        properties(&exported),
        [
            "NAME_integer_2=3 Name_integer_3=1 a_b_integer=6 a_b_integer_2=4 a_b_integer_3=5 größe_integer=9 id_integer=7 \
          name_integer=2 ıd_integer_2=8"
        ]
    );
    let listed = &exported.listing.files[0].properties;
    assert!(
        listed
            .iter()
            .any(|it| it.column == "a_b_integer_3" && it.key == "a.b"),
        "{listed:?}"
    );
}

#[test]
fn the_rarest_keys_of_a_very_wide_graph_are_among_the_other_properties() {
    let exported =
        exported(&["UNWIND range(1, 1200) AS i CREATE (n {zeal: 0}) SET n['k' + i] = i"]);
    assert_eq!(exported.listing.files[0].properties.len(), 1_000);
    let nodes = properties(&exported);
    for (i, node) in (1..).zip(&nodes) {
        let forms = [
            format!("k{i}_integer={i}"),
            format!("other_properties=\"{{\"k{i}\":{i}}}\""),
        ];
        assert!(
            forms
                .iter()
                .any(|form| *node == format!("{form} zeal_integer=0")),
            "{node}"
        );
    }
    assert_eq!(nodes.len(), 1_200);
}

#[test]
fn sparse_columns_stay_with_their_rows_across_row_groups() {
    let exported = exported(&[
        "UNWIND range(0, 129999) AS i CREATE ({i: i, s: CASE WHEN i % 977 = 0 THEN [i, i] END})",
    ]);
    let nodes = exported.records("nodes");
    for node in &nodes {
        let i = number(node, "i_integer").unwrap();
        assert_eq!(
            node.get("s_integers").map(ToString::to_string),
            (i % 977 == 0).then(|| format!("[{i}, {i}]"))
        );
    }
    assert_eq!(
        BTreeSet::from_iter(nodes.iter().map(|node| number(node, "i_integer"))).len(),
        130_000
    );
    for file in &exported.listing.files {
        let bytes = fs::read(exported.folder.path().join(file.name)).unwrap();
        assert_eq!(
            (file.bytes, &file.sha256),
            (bytes.len() as u64, &hex::encode(Sha256::digest(&bytes)))
        );
    }
}

/// Has nodes, and fails for relationships.
struct Failing(ViewSource);

impl Source for Failing {
    fn content(&self) -> Content {
        self.0.content()
    }

    fn versions(&self) -> (Version, Version) {
        self.0.versions()
    }

    fn rows(&self, kind: ElementKind, visit: Visit<'_, Row>) -> Result<(), ExportError> {
        match kind {
            ElementKind::Node => self.0.rows(kind, visit),
            ElementKind::Relationship => Err(ExportError::Source("the connection was lost".into())),
        }
    }
}

#[test]
fn a_failed_export_leaves_no_file_of_its_own_or_of_an_earlier_one() {
    let (graph, earlier) = (
        Graph::in_memory().unwrap(),
        exported(&["CREATE ()-[:R]->()"]),
    );
    run(&graph, "CREATE ()").unwrap();
    let source = Failing(ViewSource::new(graph.read_latest(), Content::State));
    let error = export("g", &source, earlier.folder.path(), &mut |_, _| ()).unwrap_err();
    assert_eq!(error.to_string(), "the connection was lost");
    assert_eq!(fs::read_dir(earlier.folder.path()).unwrap().count(), 0);
}
