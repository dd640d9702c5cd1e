//! What the graphs must hold, now and at earlier versions.
//!
//! | Elements | Purpose |
//! | --- | --- |
//! | `(:Item {key, v})`, joined by `[:NEXT {id}]` | Plain data, which is written, imported and merged |
//! | `(:Term {key, fee})` | Data with valid time |
//! | `(:Person {id, name})` or `(:Person {id, email})` | The subjects of erasures. The value is a canary, and `email` is personal. |
//! | `(:Note {id, name})`, reached from `(:Root {stamp})` by `[:HAS]` | What policies hide. The name is a canary. |
//! | `(:Tick {by, n})` | The commits of [tickers](super::ticker) |

use std::collections::{BTreeMap, BTreeSet};

use super::ticker::Ticker;

/// The first and the last year of each period in which a fee can differ. Two have ended, and two have not begun.
pub(super) const PERIODS: [(i64, i64); 4] =
    [(2020, 2022), (2022, 2024), (2100, 2102), (2102, 2104)];

/// The place of the first period that retention cannot cut off.
pub(super) const FUTURE: usize = 2;

pub(super) const TERMS: i64 = 3;

pub(super) const DAY: i64 = 86_400_000_000;

/// A word that only one value has.
pub(super) fn canary(id: i64) -> String {
    format!("canary{id}x")
}

/// The property in which a person has its canary.
pub(super) const fn property_of(person: i64) -> &'static str {
    if person % 2 == 0 { "name" } else { "email" }
}

/// One state of a graph, but for its ticks.
#[derive(Clone, Debug, Default)]
pub(super) struct Content {
    /// The value of each item, by its key.
    pub items: BTreeMap<i64, i64>,
    /// The keys of the ends of each relationship, by its id.
    pub links: BTreeMap<i64, [i64; 2]>,
    /// The fees that were set, by the key of the term and the place of the period. The others are 0.
    pub fees: BTreeMap<(i64, usize), i64>,
    pub people: BTreeSet<i64>,
    pub notes: BTreeSet<i64>,
    /// What the last release has written to the root.
    pub stamp: i64,
}

/// How far the erasure of a person is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    /// It waits for a hold.
    Deferred,
    /// The value may or may not be gone.
    Erasing,
    Erased,
    Final,
}

/// The fates of the people who were to be erased.
pub(super) type Fates = BTreeMap<i64, Fate>;

impl Content {
    /// A query for all that [`Self::lines`] has, and for the number of ticks. It reads the items by their index, and the notes
    /// by their view, where these exist. Without a keyring, it must not read `email`.
    pub(super) fn query(has_keyring: bool) -> String {
        let email = if has_keyring { "p.email, " } else { "" };
        [
            "MATCH (i:Item) WHERE i.v >= 0 RETURN 'item ' + i.key + ' ' + i.v AS line",
            "MATCH (a:Item)-[r:NEXT]->(b) RETURN 'link ' + r.id + ' ' + a.key + ' ' + b.key AS line",
            "MATCH (i:Item) RETURN 'into ' + i.key + ' ' + COUNT { (i)<-[:NEXT]-() } AS line",
            &format!("MATCH (p:Person) RETURN 'person ' + p.id + ' ' + coalesce(p.name, {email}'-') AS line"),
            "MATCH (r:Root)-[:HAS]->(n:Note) RETURN 'note ' + n.name AS line",
            "MATCH (r:Root) RETURN 'stamp ' + r.stamp AS line",
            "MATCH (t:Tick) WITH count(*) AS ticks RETURN 'ticks ' + ticks AS line",
        ]
        .join(" UNION ALL ")
    }

    /// The lines that must be there, and those of which either may be.
    fn lines(&self, fates: &Fates, has_keyring: bool) -> (Vec<String>, Vec<[String; 2]>) {
        let (mut lines, mut either) = (vec![format!("stamp {}", self.stamp)], Vec::new());
        for (key, value) in &self.items {
            let into = self.links.values().filter(|[_, end]| end == key).count();
            lines.extend([format!("item {key} {value}"), format!("into {key} {into}")]);
        }
        lines.extend(
            self.links
                .iter()
                .map(|(id, [start, end])| format!("link {id} {start} {end}")),
        );
        lines.extend(self.notes.iter().map(|id| format!("note {}", canary(*id))));
        for id in &self.people {
            let [kept, erased] = [&*canary(*id), "-"].map(|value| format!("person {id} {value}"));
            match fates.get(id) {
                _ if !has_keyring && property_of(*id) == "email" => lines.push(erased),
                None | Some(Fate::Deferred) => lines.push(kept),
                Some(Fate::Erasing) => either.push([kept, erased]),
                Some(Fate::Erased | Fate::Final) => lines.push(erased),
            }
        }
        (lines, either)
    }

    /// Compares it with the answer to [`Self::query`]. Returns the number of ticks, or what differs.
    pub(super) fn compare(
        &self,
        mut found: Vec<String>,
        fates: &Fates,
        has_keyring: bool,
    ) -> Result<String, String> {
        let ticks = found
            .extract_if(.., |line| line.starts_with("ticks "))
            .collect();
        let (mut missing, either) = self.lines(fates, has_keyring);
        missing.extend(
            either
                .into_iter()
                .map(|[kept, erased]| if found.contains(&kept) { kept } else { erased }),
        );
        found.retain(|line| {
            missing
                .iter()
                .position(|it| it == line)
                .map(|at| missing.remove(at))
                .is_none()
        });
        match (missing.is_empty(), found.is_empty()) {
            (true, true) => Ok(ticks),
            _ => Err(format!("lacks {missing:?}, and has {found:?} instead")),
        }
    }

    /// The fees in a period, as [`fee_query`] gives them.
    pub(super) fn fees_in(&self, period: usize) -> Vec<String> {
        (0..TERMS)
            .map(|key| self.fees.get(&(key, period)).unwrap_or(&0).to_string())
            .collect()
    }
}

/// A query for the fees in a period. `as_of` is a clause of system time, or empty.
pub(super) fn fee_query(period: usize, as_of: &str) -> String {
    format!(
        "FOR VALID_TIME AS OF date('{}-06-01') {as_of} MATCH (t:Term) RETURN t.fee ORDER BY t.key",
        PERIODS[period].0
    )
}

/// A version that was once read.
#[derive(Clone, Debug)]
pub(super) struct Snapshot {
    pub version: i64,
    /// An instant at which it was still the latest version.
    pub time: i64,
    pub content: Content,
    pub ticks: String,
}

/// A legal hold that is in force.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hold {
    pub person: i64,
    /// The oldest version that it keeps.
    pub from: i64,
}

/// A graph as its clients know it.
pub(super) struct Graph {
    /// The name that clients use, which may be an alias, and the name of the graph behind it.
    pub name: String,
    pub own_name: String,
    pub content: Content,
    pub past: Vec<Snapshot>,
    /// The shortest period after which it was ever to delete history.
    pub retention: Option<i64>,
    pub has_store: bool,
    pub hold: Option<Hold>,
    pub ticker: Ticker,
}

impl Graph {
    /// Whether retention cannot have removed a version by an instant.
    pub(super) fn must_have(&self, snapshot: &Snapshot, now: i64) -> bool {
        self.retention
            .is_none_or(|period| snapshot.time > now - period + DAY / 24)
            || self.hold.is_some_and(|hold| snapshot.version >= hold.from)
    }

    /// The places of the periods of valid time that retention cannot have cut off.
    pub(super) const fn periods(&self) -> std::ops::Range<usize> {
        (if self.retention.is_some() { FUTURE } else { 0 })..PERIODS.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_doubled_or_unerased_line_is_noticed() {
        let content = Content {
            items: [(1, 5)].into(),
            people: [2, 4].into(),
            ..Content::default()
        };
        let fates = Fates::from([(2, Fate::Erased), (4, Fate::Erasing)]);
        let compare = |lines: &[&str]| {
            content.compare(
                lines.iter().map(ToString::to_string).collect(),
                &fates,
                true,
            )
        };
        let right = [
            "stamp 0",
            "item 1 5",
            "into 1 0",
            "ticks 3",
            "person 4 canary4x",
            "person 2 -",
        ];
        assert_eq!(compare(&right), Ok("ticks 3".to_owned()));
        assert!(compare(&[&right[..4], &["person 4 -", "person 2 -"]].concat()).is_ok());
        assert!(compare(&right[1..]).is_err());
        assert!(compare(&[&right[..], &["item 1 5"]].concat()).is_err());
        assert!(compare(&[&right[..5], &["person 2 canary2x"]].concat()).is_err());
    }
}
