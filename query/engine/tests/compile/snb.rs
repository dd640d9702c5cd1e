//! The plans of the queries of LDBC SNB Interactive, for the counts of the network that `make peers WITH=snb` draws.
//!
//! Who changes one of `tests/scripts/snb.plans` runs that benchmark before and after, and gives the planner an edition.

use std::cell::RefCell;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::sync::Arc;

use retrograph_engine::functions::Procedures;
use retrograph_engine::plan::{IndexInfo, NameKind, RowsInfo, Schema, explain};
use retrograph_graph::Target;
use retrograph_graph::ids::{IndexId, KeyId, LabelId, TypeId};

/// The kinds of nodes: their own label, the one that they share with others, and how many there are.
const NODES: &[(&str, &str, u64)] = &[
    ("Continent", "Place", 6),
    ("Country", "Place", 110),
    ("City", "Place", 1_340),
    ("Company", "Organisation", 1_580),
    ("University", "Organisation", 6_380),
    ("TagClass", "TagClass", 70),
    ("Tag", "Tag", 16_000),
    ("Person", "Person", 10_000),
    ("Forum", "Forum", 21_831),
    ("Post", "Message", 388_334),
    ("Comment", "Message", 566_480),
];

/// Types, the kinds of their starts and ends, and how many there are between these.
const RELATIONSHIPS: &[(&str, [&str; 2], u64)] = &[
    ("CONTAINER_OF", ["Forum", "Post"], 388_334),
    ("HAS_CREATOR", ["Comment", "Person"], 566_480),
    ("HAS_CREATOR", ["Post", "Person"], 388_334),
    ("HAS_INTEREST", ["Person", "Tag"], 197_798),
    ("HAS_MEMBER", ["Forum", "Person"], 767_915),
    ("HAS_MODERATOR", ["Forum", "Person"], 21_831),
    ("HAS_TAG", ["Comment", "Tag"], 283_552),
    ("HAS_TAG", ["Forum", "Tag"], 57_388),
    ("HAS_TAG", ["Post", "Tag"], 528_520),
    ("HAS_TYPE", ["Tag", "TagClass"], 16_000),
    ("IS_LOCATED_IN", ["Comment", "Country"], 566_480),
    ("IS_LOCATED_IN", ["Company", "Country"], 1_580),
    ("IS_LOCATED_IN", ["Person", "City"], 10_000),
    ("IS_LOCATED_IN", ["Post", "Country"], 388_334),
    ("IS_LOCATED_IN", ["University", "City"], 6_380),
    ("IS_PART_OF", ["City", "Country"], 1_340),
    ("IS_PART_OF", ["Country", "Continent"], 110),
    ("IS_SUBCLASS_OF", ["TagClass", "TagClass"], 69),
    ("KNOWS", ["Person", "Person"], 197_713),
    ("LIKES", ["Person", "Comment"], 1_297_050),
    ("LIKES", ["Person", "Post"], 812_258),
    ("REPLY_OF", ["Comment", "Comment"], 169_396),
    ("REPLY_OF", ["Comment", "Post"], 397_084),
    ("STUDY_AT", ["Person", "University"], 8_016),
    ("WORK_AT", ["Person", "Company"], 17_421),
];

/// Label, key, and how many different values there are. Those of `id` are unique.
const INDEXES: &[(&str, &str, u64)] = &[
    ("Person", "id", 10_000),
    ("Message", "id", 954_814),
    ("Forum", "id", 21_831),
    ("Tag", "id", 16_000),
    ("Place", "id", 1_456),
    ("Organisation", "id", 7_960),
    ("Person", "firstName", 500),
    ("Country", "name", 110),
    ("Tag", "name", 16_000),
    ("TagClass", "name", 70),
];

/// The network. Every name exists, and has the number of its place among those that were asked for.
#[derive(Default)]
struct Network(RefCell<Vec<String>>);

impl Network {
    fn number(&self, name: &str) -> Option<u32> {
        let mut names = self.0.borrow_mut();
        let place = names.iter().position(|known| known == name);
        let place = place.unwrap_or_else(|| {
            names.push(name.to_owned());
            names.len() - 1
        });
        u32::try_from(place).ok()
    }

    fn is(&self, number: u32, name: &str) -> bool {
        self.number(name) == Some(number)
    }

    fn has(&self, kind: &str, label: LabelId) -> bool {
        let mut kinds = NODES.iter().filter(|(own, ..)| *own == kind);
        kinds.any(|(own, shared, _)| self.is(label.0, own) || self.is(label.0, shared))
    }

    /// The kinds at one end of the relationships of a type, and how many are there.
    fn ends(&self, type_id: TypeId, is_start: bool) -> impl Iterator<Item = (&'static str, u64)> {
        let all = RELATIONSHIPS.iter();
        all.filter(move |(name, ..)| self.is(type_id.0, name))
            .map(move |(_, ends, count)| (ends[usize::from(!is_start)], *count))
    }
}

impl Schema for Network {
    fn label(&self, name: &str) -> Option<LabelId> {
        self.number(name).map(LabelId)
    }

    fn relationship_type(&self, name: &str) -> Option<TypeId> {
        self.number(name).map(TypeId)
    }

    fn key(&self, name: &str) -> Option<KeyId> {
        self.number(name).map(KeyId)
    }

    fn names(&self, _: NameKind) -> Vec<Arc<str>> {
        Vec::new()
    }

    fn index(&self, label: LabelId, key: KeyId) -> Option<IndexInfo> {
        let mut indexes = (0..).zip(INDEXES);
        let (id, (_, name, distinct_values)) =
            indexes.find(|(_, (of, name, _))| self.is(label.0, of) && self.is(key.0, name))?;
        Some(IndexInfo {
            id: IndexId(id),
            is_unique: *name == "id",
            distinct_values: *distinct_values,
        })
    }

    fn rows(&self, _: Target) -> Vec<RowsInfo> {
        Vec::new()
    }

    fn nodes(&self, label: Option<LabelId>) -> u64 {
        let kinds = NODES.iter();
        let kinds = kinds.filter(|(kind, ..)| label.is_none_or(|label| self.has(kind, label)));
        kinds.map(|(.., count)| count).sum()
    }

    fn relationships(&self, type_id: Option<TypeId>) -> u64 {
        let all = RELATIONSHIPS.iter();
        let of_type = all.filter(|(name, ..)| type_id.is_none_or(|id| self.is(id.0, name)));
        of_type.map(|(.., count)| count).sum()
    }

    fn end_share(&self, type_id: TypeId, label: LabelId, is_start: bool) -> Option<f64> {
        let ends = self.ends(type_id, is_start);
        let with_label = ends.filter(|(kind, _)| self.has(kind, label));
        let with_label: u64 = with_label.map(|(_, count)| count).sum();
        Some(with_label as f64 / self.relationships(Some(type_id)) as f64)
    }

    fn end_nodes(&self, type_id: TypeId, is_start: bool) -> Option<u64> {
        let labels = NODES.iter().flat_map(|(own, shared, _)| [own, shared]);
        let labels = labels.filter_map(|label| self.label(label));
        let of_all = labels.filter(|label| self.end_share(type_id, *label, is_start) >= Some(0.95));
        of_all.map(|label| self.nodes(Some(label))).min()
    }
}

#[test]
fn the_reads_keep_their_plans() {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    let complex = (1..=14).map(|number| format!("IC{number}"));
    let mut plans = String::new();
    for name in complex.chain((1..=7).map(|number| format!("IS{number}"))) {
        let path = here.join(format!("../../benches/peers/snb/{name}.cypher"));
        let text = fs::read_to_string(path).expect("the query is there");
        let statement = retrograph_cypher::parse(&text).expect("it is Cypher");
        let (network, procedures) = (Network::default(), Procedures::default());
        let compiled = retrograph_engine::compile(&statement, &text, &network, &procedures);
        let plan = explain::render(&compiled.expect("it has a plan").plan, None);
        writeln!(plans, "# {name}\n{plan}").expect("there is memory");
    }
    let path = here.join("tests/scripts/snb.plans");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(&path, &plans).expect("the plans are writable");
    }
    let expected = fs::read_to_string(path).expect("the plans are there");
    for (plan, expected) in plans.split("\n# ").zip(expected.split("\n# ")) {
        assert!(plan == expected, "{plan}\nwas\n{expected}");
    }
    assert_eq!(plans.len(), expected.len());
}
