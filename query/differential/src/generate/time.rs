//! Random time clauses, queries over a range of time, and graphs whose elements have periods of valid time.

use super::{Generator, Kind};
use crate::reference::time::{Axis, contains_text, instant_text};

/// The instants at which stated periods begin and end, in microseconds since 1970: five in the years 2001 to 2014.
pub const BOUNDARIES: [i64; 5] = [
    1_000_000_000_000_000,
    1_100_000_000_000_000,
    1_200_000_000_000_000,
    1_300_000_000_000_000,
    1_400_000_000_000_000,
];

impl Generator {
    /// The transactions that make a graph in which every element has a stated period, and then correct portions of it.
    pub fn timed_graph(&mut self) -> Vec<Vec<String>> {
        let has_index_first = self.chance(1, 3);
        let mut commits = if has_index_first {
            self.indexes()
        } else {
            Vec::new()
        };
        let nodes = 3 + self.below(5);
        let firsts: Vec<usize> = (0..nodes).map(|_| self.below(3)).collect();
        for (node, first) in firsts.iter().enumerate() {
            let (labels, properties) = (self.labels(), self.properties(Some(node)));
            let from = instant_text(BOUNDARIES[*first]);
            commits.push(vec![format!(
                "CREATE ({labels} {properties}) VALID FROM {from}"
            )]);
        }
        let relationships = nodes + self.below(nodes);
        for relationship in 0..relationships {
            let (start, end) = (self.below(nodes), self.below(nodes));
            let type_name = self.pick(&["R", "R", "S", "T"]);
            let properties = self.properties(Some(100 + relationship));
            // A relationship holds only while both of its nodes do.
            let period = self.period_from(firsts[start].max(firsts[end]));
            commits.push(vec![format!(
                "MATCH (a {{i: {start}}}), (b {{i: {end}}}) CREATE (a)-[:{type_name} {properties}]->(b) VALID {period}"
            )]);
        }
        if !has_index_first && self.chance(1, 2) {
            commits.extend(self.indexes());
        }
        for _ in 0..self.below(7) {
            let (period, change) = (self.period_from(0), self.correction(nodes, relationships));
            commits.push(vec![format!("FOR VALID_TIME {period} {change}")]);
        }
        commits
    }

    /// `FROM a` or `FROM a TO b`, where `a` is no earlier than the boundary with this number.
    fn period_from(&mut self, earliest: usize) -> String {
        let first = earliest + self.below(BOUNDARIES.len() - earliest);
        let from = instant_text(BOUNDARIES[first]);
        let length = 1 + self.below(BOUNDARIES.len());
        match BOUNDARIES.get(first + length) {
            Some(to) => format!("FROM {from} TO {}", instant_text(*to)),
            None => format!("FROM {from}"),
        }
    }

    fn correction(&mut self, nodes: usize, relationships: usize) -> String {
        let found = match self.below(3) {
            0 => format!(
                "MATCH ()-[x {{i: {}}}]->()",
                100 + self.below(relationships)
            ),
            1 => format!("MATCH (x {{i: {}}})", self.below(nodes)),
            _ => format!(
                "MATCH (x:{}) WHERE x.i % 2 = {}",
                self.label(),
                self.below(2)
            ),
        };
        let key = self.pick(&["a", "b", "c", "d"]);
        match self.below(6) {
            0 => format!("{found} DETACH DELETE x"),
            1 => format!("{found} REMOVE x.{key}"),
            2 => format!("{found} SET x.{key} = x.i + 1"),
            _ => format!("{found} SET x.{key} = {}", self.property_literal(key)),
        }
    }

    /// An instant at one of some instants, or a moment before or after it.
    pub fn near(&mut self, instants: &[i64]) -> i64 {
        instants[self.below(instants.len())] + [0, 0, 1, -1, 500_000][self.below(5)]
    }

    /// A query over a range of time that contains `instant`, with bounds among `instants`.
    pub fn range_query(&mut self, axis: Axis, instants: &[i64], instant: i64) -> String {
        self.begin();
        let mut text = format!("{} ", self.range_clause(axis, instants, instant));
        for place in 0..1 + usize::from(self.chance(1, 3)) {
            self.used.clear();
            let optional = if place > 0 && self.chance(1, 2) {
                "OPTIONAL "
            } else {
                ""
            };
            text.push_str(&format!("{optional}MATCH {} ", self.path_pattern()));
            if self.chance(1, 2) {
                text.push_str(&format!("WHERE {} ", self.likely(1)));
            }
        }
        let elements = self.of_kind(|kind| matches!(kind, Kind::Node | Kind::Relationship));
        let mut items: Vec<String> = Vec::new();
        for element in &elements {
            items.push(format!(
                "{element}.{}",
                self.pick(&["i", "i", "a", "b", "c"])
            ));
        }
        if !items.is_empty() && self.chance(1, 3) {
            return format!("{text}RETURN DISTINCT {}", items.join(", "));
        }
        items.extend(elements.into_iter().filter(|_| self.chance(1, 3)));
        if items.is_empty() || self.chance(1, 3) {
            items.truncate(1);
            items.push("count(*)".to_owned());
        }
        format!(
            "{text}FILTER {} RETURN {}",
            contains_text(axis, instant),
            items.join(", ")
        )
    }

    fn range_clause(&mut self, axis: Axis, instants: &[i64], instant: i64) -> String {
        let (before, after): (Vec<i64>, Vec<i64>) =
            instants.iter().partition(|other| **other <= instant);
        let from = instant_text(*before.get(self.below(before.len() + 1)).unwrap_or(&instant));
        let range = match (self.below(4), after.get(self.below(after.len() + 1))) {
            (0, _) => "ALL".to_owned(),
            (1, to) => format!(
                "BETWEEN {from} AND {}",
                instant_text(*to.unwrap_or(&instant))
            ),
            (_, Some(to)) => format!("FROM {from} TO {}", instant_text(*to)),
            (_, None) => format!("FROM {from}"),
        };
        match axis {
            Axis::System => format!("FOR SYSTEM_TIME {range}"),
            Axis::Valid => format!("FOR VALID_TIME {range}"),
        }
    }
}
