//! What a planner was told of a graph. Told the same, it makes the same plan again.
//!
//! Plans follow the counts of a graph and the indexes that there are, which change. Where the answer of a query follows
//! its plan, whoever is to repeat it needs to know what they were.
//!
//! ```text
//! answers := format(1) nodes relationships shares indexes rows ends versions alternative? edition(1)   the lists a count and then:
//! nodes, relationships, versions := 1 + label or type, 0 for all; how many
//! shares  := type label is start(1) known(1) share(8)
//! indexes := label key; 1 + index, 0 for none; different values
//! rows    := kind(1) label or type; count: index, entries, count of different values and these
//! ends    := type is start(1); 1 + nodes, 0 if that is not known
//! alternative := pattern, first move, second move
//! ```
//!
//! Format 1 has no ends, 2 no versions, 3 no edition. All three are of the first edition. Format 5 is written where there is an
//! alternative, and 4 where there is none. Format 6 is written only if rules of the planner were switched off. It is the
//! byte 6, the length and the text of their names, and then format 4 or 5.

use std::collections::BTreeMap;

use retrograph_graph::Target;
use retrograph_graph::encoding::DecodeError;
use retrograph_graph::encoding::varint::{Reader, put_u64};
use retrograph_graph::ids::{IndexId, KeyId, LabelId, TypeId};

use crate::rules::{Edition, RuleSet};

/// The numbers of the format without and with an alternative.
const FORMAT: u8 = 4;
const FORMAT_WITH_ALTERNATIVE: u8 = 5;

/// The number of the format that begins with the rules that were switched off.
const FORMAT_WITH_DISABLED_RULES: u8 = 6;

/// The first two moves of the order of a pattern, each by its place among those that are possible then.
pub type Opening = [u32; 2];

/// A plan that looks for one pattern in another order than the planner would choose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Alternative {
    /// The number of the pattern among those of the statement that have several orders.
    pub(crate) pattern: u32,
    pub(crate) opening: Opening,
}

/// An index with how many different values it had.
type Index = (IndexId, u64);

/// The rows of an index or constraint: how many there were, and how many different values.
type Rows = (IndexId, u64, Vec<u64>);

/// See the module.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Answers {
    pub(crate) nodes: BTreeMap<Option<LabelId>, u64>,
    pub(crate) relationships: BTreeMap<Option<TypeId>, u64>,
    pub(crate) shares: BTreeMap<(TypeId, LabelId, bool), Option<f64>>,
    pub(crate) indexes: BTreeMap<(LabelId, KeyId), Option<Index>>,
    pub(crate) rows: BTreeMap<Target, Vec<Rows>>,
    pub(crate) ends: BTreeMap<(TypeId, bool), Option<u64>>,
    pub(crate) versions: BTreeMap<Option<LabelId>, u64>,
    pub(crate) alternative: Option<Alternative>,
    pub(crate) edition: Edition,
    /// The rules of the planner that were switched off.
    pub(crate) disabled: RuleSet,
    /// Whether the answer gets a receipt, and so must not depend on the plan. This is not encoded.
    pub(crate) is_stated: bool,
}

impl Answers {
    /// Their bytes.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        if !self.disabled.is_empty() {
            let names = self.disabled.to_string();
            out.push(FORMAT_WITH_DISABLED_RULES);
            put_u64(names.len() as u64, &mut out);
            out.extend(names.as_bytes());
        }
        out.push(self.alternative.map_or(FORMAT, |_| FORMAT_WITH_ALTERNATIVE));
        put_counts(
            self.nodes.iter().map(|(of, n)| (of.map(|of| of.0), *n)),
            &mut out,
        );
        let relationships = self.relationships.iter();
        put_counts(
            relationships.map(|(of, n)| (of.map(|of| of.0), *n)),
            &mut out,
        );
        put_u64(self.shares.len() as u64, &mut out);
        for ((type_id, label, is_start), share) in &self.shares {
            put_u64(type_id.0.into(), &mut out);
            put_u64(label.0.into(), &mut out);
            out.extend([u8::from(*is_start), u8::from(share.is_some())]);
            out.extend(share.unwrap_or_default().to_be_bytes());
        }
        put_u64(self.indexes.len() as u64, &mut out);
        for ((label, key), index) in &self.indexes {
            put_u64(label.0.into(), &mut out);
            put_u64(key.0.into(), &mut out);
            put_u64(index.map_or(0, |(id, _)| 1 + u64::from(id.0)), &mut out);
            put_u64(index.map_or(0, |(_, distinct)| distinct), &mut out);
        }
        put_u64(self.rows.len() as u64, &mut out);
        for (target, rows) in &self.rows {
            let (kind, id) = match target {
                Target::Label(label) => (0, label.0),
                Target::Type(type_id) => (1, type_id.0),
            };
            out.push(kind);
            put_u64(id.into(), &mut out);
            put_u64(rows.len() as u64, &mut out);
            for (id, entries, distinct) in rows {
                put_u64(id.0.into(), &mut out);
                put_u64(*entries, &mut out);
                put_u64(distinct.len() as u64, &mut out);
                distinct.iter().for_each(|count| put_u64(*count, &mut out));
            }
        }
        put_u64(self.ends.len() as u64, &mut out);
        for ((type_id, is_start), nodes) in &self.ends {
            put_u64(type_id.0.into(), &mut out);
            out.push(u8::from(*is_start));
            put_u64(nodes.map_or(0, |nodes| nodes.saturating_add(1)), &mut out);
        }
        let versions = self.versions.iter();
        put_counts(versions.map(|(of, n)| (of.map(|of| of.0), *n)), &mut out);
        if let Some(Alternative { pattern, opening }) = self.alternative {
            for number in [pattern, opening[0], opening[1]] {
                put_u64(number.into(), &mut out);
            }
        }
        out.push(self.edition as u8);
        out
    }

    /// Reads what [`Self::encode`] wrote.
    ///
    /// # Errors
    /// It is something else.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        Self::read(&mut Reader::new(bytes))
    }

    /// The same where more may follow.
    ///
    /// # Errors
    /// It is something else.
    pub fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (mut found, mut disabled) = (reader.u8("format of answers")?, RuleSet::default());
        if found == FORMAT_WITH_DISABLED_RULES {
            disabled = read_rules(reader)?;
            found = reader.u8("format of answers")?;
        }
        if !(1..=FORMAT_WITH_ALTERNATIVE).contains(&found) {
            return Err(DecodeError::Unknown {
                what: "format of answers",
                found,
                offset: 0,
            });
        }
        let mut answers = Self::default();
        for (of, count) in read_counts(reader)? {
            answers.nodes.insert(of.map(LabelId), count);
        }
        for (of, count) in read_counts(reader)? {
            answers.relationships.insert(of.map(TypeId), count);
        }
        for _ in 0..reader.count(12, "shares")? {
            let type_id = TypeId(reader.varint_u32("type")?);
            let label = LabelId(reader.varint_u32("label")?);
            let is_start = reader.u8("end")? == 1;
            let is_known = reader.u8("known")? == 1;
            let share = f64::from_be_bytes(reader.array("share")?);
            let share = is_known.then_some(share);
            answers.shares.insert((type_id, label, is_start), share);
        }
        for _ in 0..reader.count(4, "indexes")? {
            let label = LabelId(reader.varint_u32("label")?);
            let key = KeyId(reader.varint_u32("key")?);
            let id = reader.varint_u32("index")?.checked_sub(1);
            let distinct = reader.varint("different values")?;
            let index = id.map(|id| (IndexId(id), distinct));
            answers.indexes.insert((label, key), index);
        }
        for _ in 0..reader.count(3, "sets of rows")? {
            let kind = reader.u8("kind")?;
            let id = reader.varint_u32("label or type")?;
            let target = match kind {
                0 => Target::Label(LabelId(id)),
                _ => Target::Type(TypeId(id)),
            };
            let mut rows = Vec::new();
            for _ in 0..reader.count(3, "rows")? {
                let id = IndexId(reader.varint_u32("index")?);
                let entries = reader.varint("entries")?;
                let count = reader.count(1, "different values")?;
                let distinct = (0..count).map(|_| reader.varint("different values"));
                rows.push((id, entries, distinct.collect::<Result<_, _>>()?));
            }
            answers.rows.insert(target, rows);
        }
        if found >= 2 {
            for _ in 0..reader.count(3, "ends")? {
                let type_id = TypeId(reader.varint_u32("type")?);
                let is_start = reader.u8("end")? == 1;
                let nodes = reader.varint("nodes")?.checked_sub(1);
                answers.ends.insert((type_id, is_start), nodes);
            }
        }
        if found >= 3 {
            for (of, count) in read_counts(reader)? {
                answers.versions.insert(of.map(LabelId), count);
            }
        }
        if found == FORMAT_WITH_ALTERNATIVE {
            answers.alternative = Some(Alternative {
                pattern: reader.varint_u32("pattern")?,
                opening: [reader.varint_u32("move")?, reader.varint_u32("move")?],
            });
        }
        answers.disabled = disabled;
        answers.edition = match found {
            ..4 => Edition::Pushdown,
            _ => read_edition(reader)?,
        };
        Ok(answers)
    }
}

/// Reads the names of rules. A later release may have written one that is unknown here, and then the plan cannot be made.
fn read_rules(reader: &mut Reader<'_>) -> Result<RuleSet, DecodeError> {
    let what = "disabled rules";
    let length = reader.count(1, what)?;
    let names = (0..length).map(|_| reader.u8(what).map(char::from));
    let names: String = names.collect::<Result<_, _>>()?;
    names.parse().map_err(|_| DecodeError::Unknown {
        what,
        found: FORMAT_WITH_DISABLED_RULES,
        offset: 0,
    })
}

fn read_edition(reader: &mut Reader<'_>) -> Result<Edition, DecodeError> {
    let what = "edition of the planner";
    match reader.u8(what)? {
        // No release has written an edition below 13.
        ..=13 => Ok(Edition::Pushdown),
        14 => Ok(Edition::Clauses),
        found => Err(DecodeError::Unknown {
            what,
            found,
            offset: 0,
        }),
    }
}

fn put_counts(counts: impl ExactSizeIterator<Item = (Option<u32>, u64)>, out: &mut Vec<u8>) {
    put_u64(counts.len() as u64, out);
    for (of, count) in counts {
        put_u64(of.map_or(0, |of| 1 + u64::from(of)), out);
        put_u64(count, out);
    }
}

fn read_counts(reader: &mut Reader<'_>) -> Result<Vec<(Option<u32>, u64)>, DecodeError> {
    let count = reader.count(2, "counts")?;
    let counts = (0..count).map(|_| {
        let of = reader.varint_u32("label or type")?.checked_sub(1);
        Ok((of, reader.varint("count")?))
    });
    counts.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_keep_their_bytes() {
        let answers = Answers {
            is_stated: false,
            nodes: [(None, 300), (Some(LabelId(0)), 7)].into(),
            relationships: [(Some(TypeId(4)), 9)].into(),
            shares: [
                ((TypeId(4), LabelId(0), true), Some(0.25)),
                ((TypeId(4), LabelId(0), false), None),
            ]
            .into(),
            indexes: [
                ((LabelId(0), KeyId(1)), Some((IndexId(0), 7))),
                ((LabelId(0), KeyId(2)), None),
            ]
            .into(),
            rows: [(Target::Type(TypeId(4)), vec![(IndexId(3), 9, vec![2, 5])])].into(),
            ends: [((TypeId(4), true), Some(6)), ((TypeId(4), false), None)].into(),
            versions: [(Some(LabelId(0)), 90)].into(),
            alternative: None,
            edition: Edition::Clauses,
            disabled: RuleSet::default(),
        };
        let bytes = answers.encode();
        assert_eq!(bytes[..6], [4, 2, 0, 0xac, 2, 1]);
        assert_eq!(
            bytes[bytes.len() - 11..],
            [2, 4, 0, 0, 4, 1, 7, 1, 1, 90, 14]
        );
        assert_eq!(Answers::decode(&bytes).expect("answers"), answers);
        for end in 0..bytes.len() {
            assert!(Answers::decode(&bytes[..end]).is_err());
        }
        let of_a_later_planner =
            [&bytes[..bytes.len() - 1], &[Edition::default() as u8 + 1]].concat();
        assert!(Answers::decode(&of_a_later_planner).is_err());

        let alternative = Some(Alternative {
            pattern: 2,
            opening: [300, 0],
        });
        let other = Answers {
            alternative,
            ..answers.clone()
        };
        let longer = [&[5], &bytes[1..bytes.len() - 1], &[2, 0xac, 2, 0, 14]].concat();
        assert_eq!(other.encode(), longer);
        assert_eq!(Answers::decode(&longer).expect("answers"), other);

        let without_rules = Answers {
            disabled: "top_n".parse().expect("a rule"),
            ..answers.clone()
        };
        let named = [b"\x06\x05top_n", &bytes[..]].concat();
        assert_eq!(without_rules.encode(), named);
        assert_eq!(Answers::decode(&named).expect("answers"), without_rules);
        assert!(Answers::decode(&[b"\x06\x05top_m", &bytes[..]].concat()).is_err());

        // As they were before.
        let older = |format: u8, less: usize| {
            Answers::decode(&[&[format], &bytes[1..bytes.len() - less]].concat()).expect("answers")
        };
        let mut answers = Answers {
            edition: Edition::Pushdown,
            ..answers
        };
        assert_eq!(older(3, 1), answers);
        answers.versions.clear();
        assert_eq!(older(2, 4), answers);
        answers.ends.clear();
        assert_eq!(older(1, 11), answers);
    }
}
