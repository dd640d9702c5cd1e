//! Rows that follow from elements: of adjacency, labels and rules, as they are now.
//!
//! Each element is asked for the rows that it has to have, and they are looked up, many at a time and in their order; if there are
//! more than these, each row is asked for its element. So a row that was taken away is found as well as one that was put in.
//!
//! Both ends of a relationship have to be there, too, and no two elements may have one value that is to be unique.
//!
//! All rows are read by cursors that were opened between two entries, so the graph may be written meanwhile.

use std::cmp::Ordering;
use std::sync::Arc;

use roaring::RoaringTreemap;

use crate::error::GraphError;
use crate::ids::{Direction, ElementId, LabelId};
use crate::log::replica::Replica;
use crate::schema::catalog::Catalog;
use crate::schema::index::{RuleDefinition, Target};
use crate::store::encoding::record::RecordRef;
use crate::store::key_list::order;
use crate::store::kv::{Family, RowCursor};
use crate::store::rows::meta::TokenKind;
use crate::store::rows::{
    AdjacencyKey, Key, element_key, label_key, label_prefix, prefix_end, read_element_key,
    read_trailing_node,
};
use crate::valid_time::timeline::TIMELINE_KEY;

/// So many rows are looked up together. They take 64 bytes each, unless they are long.
const EXPECTED_ROWS_MAX: usize = 1 << 19;
const EXPECTED_BYTES_MAX: usize = 32 << 20;

/// Going on by so many rows takes about as long as seeking one.
const STEPS_PER_SEEK: usize = 16;

/// A row by where it lies.
type Row = (Family, Key);

/// A cursor over a whole family.
type Cursor<'s> = Box<dyn RowCursor + 's>;

/// The rows that follow from elements.
struct Derived<'s> {
    catalog: Arc<Catalog>,
    adjacency: Cursor<'s>,
    index: Cursor<'s>,
    /// Those that were checked. All come before the first relationship.
    nodes: RoaringTreemap,
    /// The rows that are still to be looked up, with their elements, and the bytes of their keys.
    expected: Vec<(Row, ElementId)>,
    expected_bytes: usize,
}

impl Replica {
    /// Checks them both ways. Returns how many there are.
    pub(super) fn verify_derived<E: From<GraphError>>(
        &self,
        go_on: &dyn Fn() -> Result<(), E>,
    ) -> Result<u64, E> {
        let (mut elements, mut derived) = self.present_rows()?;
        let (mut expected, mut found) = (0, 0);
        while elements.valid() {
            go_on()?;
            expected += derived.expect_rows_of(elements.key(), elements.value())?;
            if derived.expected.len() >= EXPECTED_ROWS_MAX
                || derived.expected_bytes >= EXPECTED_BYTES_MAX
            {
                derived.check_expected(go_on)?;
            }
            elements.next();
        }
        elements.status().map_err(GraphError::from)?;
        derived.check_expected(go_on)?;
        derived.each(&mut |_, _, _| {
            found += 1;
            go_on()
        })?;
        if found != expected {
            derived.each(&mut |catalog, family, row| {
                check_element_of(catalog, &mut elements, family, row)?;
                go_on()
            })?;
            let detail = format!("{found} where elements have {expected}");
            return Err(GraphError::corrupt("derived rows", detail).into());
        }
        for rule in owners(&derived.catalog) {
            if rule.kind.is_unique() && has_all_rows(rule) {
                check_unique(rule, &mut derived.index, &mut elements, go_on)?;
            }
        }
        Ok(found)
    }

    /// The rows of elements and those that follow from them, of one state.
    fn present_rows(&self) -> Result<(Cursor<'_>, Derived<'_>), GraphError> {
        let _between_entries = self.machine.lock();
        let all = |family| self.store.scan(family, &[], &prefix_end(&[]), false);
        let derived = Derived {
            catalog: self.catalog.load_full(),
            adjacency: all(Family::Adjacency)?,
            index: all(Family::Index)?,
            nodes: RoaringTreemap::new(),
            expected: Vec::new(),
            expected_bytes: 0,
        };
        let end = prefix_end(&[1]);
        Ok((
            self.store.scan(Family::Element, &[0], &end, false)?,
            derived,
        ))
    }
}

impl Derived<'_> {
    /// Notes the rows that the element of a row has to have. Returns how many they are.
    fn expect_rows_of(&mut self, key: &[u8], record: &[u8]) -> Result<u64, GraphError> {
        let (element, mut rows) = (read_element_key(key)?, Vec::new());
        let record = RecordRef::parse(record)?;
        derive(&self.catalog, element, &record, &mut rows)?;
        self.check_ends(element, &record)?;
        let count = rows.len() as u64;
        self.expected_bytes += rows.iter().map(|(_, row)| row.len()).sum::<usize>();
        self.expected
            .extend(rows.into_iter().map(|row| (row, element)));
        Ok(count)
    }

    /// Checks that the rows which were noted are there, and forgets them.
    fn check_expected<E: From<GraphError>>(
        &mut self,
        go_on: &dyn Fn() -> Result<(), E>,
    ) -> Result<(), E> {
        let key = |at: usize| &self.expected[at].0.1[..];
        for at in order(self.expected.len(), key) {
            go_on()?;
            let ((family, row), element) = &self.expected[at];
            let cursor = match family {
                Family::Adjacency => &mut self.adjacency,
                _ => &mut self.index,
            };
            if !has(cursor, row)? {
                let row = describe(&self.catalog, *family, row);
                let detail = format!("{element:?} lacks {row}");
                return Err(GraphError::corrupt("derived rows", detail).into());
            }
        }
        self.expected.clear();
        self.expected_bytes = 0;
        Ok(())
    }

    /// Notes a node; checks that a relationship has its nodes. One with stated times may have ended before them.
    fn check_ends(&mut self, element: ElementId, record: &RecordRef<'_>) -> Result<(), GraphError> {
        if let ElementId::Node(node) = element {
            self.nodes.insert(node.0);
        }
        let mut ends = record
            .ends()
            .into_iter()
            .flat_map(|(_, start, end)| [start, end]);
        match ends.find(|node| !self.nodes.contains(node.0)) {
            Some(node) if record.property_bytes(TIMELINE_KEY)?.is_none() => {
                let detail = format!("{element:?} has an end at {node:?}, which is not there");
                Err(GraphError::corrupt("elements", detail))
            }
            _ => Ok(()),
        }
    }

    /// Hands over the rows that there are: of adjacency, of labels, and of rules whose rows are complete.
    fn each<E: From<GraphError>>(
        &mut self,
        each: &mut impl FnMut(&Catalog, Family, &[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        let labels = self.catalog.tokens_of(TokenKind::Label);
        let labels = labels.map(|label| label_prefix(LabelId(label)));
        let rules = owners(&self.catalog).filter(|rule| has_all_rows(rule));
        let sets = labels.chain(rules.map(|rule| rule.set().prefix));
        let sets = sets.map(|prefix| (Family::Index, prefix));
        for (family, prefix) in std::iter::once((Family::Adjacency, Key::new())).chain(sets) {
            let rows = match family {
                Family::Adjacency => &mut self.adjacency,
                _ => &mut self.index,
            };
            rows.seek(&prefix);
            while rows.valid() && rows.key().starts_with(&prefix) {
                each(&self.catalog, family, rows.key())?;
                rows.next();
            }
            rows.status().map_err(GraphError::from)?;
        }
        Ok(())
    }
}

/// Whether there is a row; the cursor stands on it then.
fn has(rows: &mut Cursor<'_>, key: &[u8]) -> Result<bool, GraphError> {
    for _ in 0..STEPS_PER_SEEK {
        match rows.valid().then(|| rows.key().cmp(key)) {
            Some(Ordering::Less) => rows.next(),
            Some(Ordering::Equal) => return Ok(true),
            Some(Ordering::Greater) | None => break,
        }
    }
    if !rows.valid() || rows.key() != key {
        rows.status()?;
        rows.seek(key);
    }
    rows.status()?;
    Ok(rows.valid() && rows.key() == key)
}

/// Fails if two elements have one value of a rule. Those with stated times may have it one after the other, and are passed over.
fn check_unique<E: From<GraphError>>(
    rule: &RuleDefinition,
    rows: &mut Cursor<'_>,
    elements: &mut Cursor<'_>,
    go_on: &dyn Fn() -> Result<(), E>,
) -> Result<(), E> {
    let mut is_timed = |element| -> Result<bool, GraphError> {
        let is_there = has(elements, &element_key(element))?;
        Ok(is_there
            && RecordRef::parse(elements.value())?
                .property_bytes(TIMELINE_KEY)?
                .is_some())
    };
    let prefix = rule.set().prefix;
    // The last value, and an element that has it: one without stated times, if one came.
    let mut last: Option<(Key, ElementId)> = None;
    rows.seek(&prefix);
    while rows.valid() && rows.key().starts_with(&prefix) {
        go_on()?;
        let element = rule.element_of(rows.key()).map_err(GraphError::from)?;
        let value = &rows.key()[..rows.key().len() - size_of::<u64>()];
        match &last {
            Some((known, other)) if **known == *value && !is_timed(*other)? => {
                if !is_timed(element)? {
                    let detail = format!(
                        "{other:?} and {element:?} have one value of `{}`",
                        rule.name
                    );
                    return Err(GraphError::corrupt("elements", detail).into());
                }
            }
            _ => last = Some((Key::from(value), element)),
        }
        rows.next();
    }
    Ok(rows.status().map_err(GraphError::from)?)
}

/// Fails if a row is not one of its element.
fn check_element_of(
    catalog: &Catalog,
    elements: &mut Cursor<'_>,
    family: Family,
    row: &[u8],
) -> Result<(), GraphError> {
    let element = match family {
        Family::Adjacency => AdjacencyKey::read(row)?.relationship.into(),
        _ => {
            let mut rules = owners(catalog);
            match rules.find(|rule| row.starts_with(&rule.set().prefix)) {
                Some(rule) => rule.element_of(row)?,
                None => read_trailing_node(row)?.into(),
            }
        }
    };
    let mut rows = Vec::new();
    if has(elements, &element_key(element))? {
        let record = RecordRef::parse(elements.value())?;
        derive(catalog, element, &record, &mut rows)?;
    }
    if rows.iter().any(|(of, key)| *of == family && **key == *row) {
        return Ok(());
    }
    let row = describe(catalog, family, row);
    let detail = format!("{element:?} is not what {row} says");
    Err(GraphError::corrupt("derived rows", detail))
}

/// The rules that rows may be of. One that was dropped is to have none, unless a later one of format 1 has its rows in that place.
fn owners(catalog: &Catalog) -> impl Iterator<Item = &Arc<RuleDefinition>> {
    catalog.all_rules().filter(|rule| {
        let takes_place = |other: &Arc<RuleDefinition>| {
            other.dropped.is_none() && other.prefix() == rule.prefix()
        };
        !(rule.is_by_property && rule.dropped.is_some() && catalog.all_rules().any(takes_place))
    })
}

/// Whether a rule has the rows of all its elements.
fn has_all_rows(rule: &RuleDefinition) -> bool {
    rule.kind.has_rows() && !rule.is_populating()
}

/// The rows that an element has to have.
pub(super) fn derive(
    catalog: &Catalog,
    element: ElementId,
    record: &RecordRef<'_>,
    out: &mut Vec<Row>,
) -> Result<(), GraphError> {
    let rules = match (element, record.ends()) {
        (ElementId::Relationship(relationship), Some((type_id, start, end))) => {
            let ends = [
                (start, Direction::Outgoing, end),
                (end, Direction::Incoming, start),
            ];
            out.extend(ends.map(|(node, direction, neighbour)| {
                let key = AdjacencyKey {
                    node,
                    direction,
                    type_id,
                    neighbour,
                    relationship,
                };
                (Family::Adjacency, Key::from(&key.bytes()))
            }));
            catalog.rules_about_any(std::iter::once(Target::Type(type_id)))
        }
        (ElementId::Node(node), None) => {
            let labels = record.labels();
            out.extend(labels.map(|label| (Family::Index, label_key(label, node))));
            catalog.rules_about_any(record.labels().map(Target::Label))
        }
        _ => {
            let detail = format!("{element:?} has the record of another kind of element");
            return Err(GraphError::corrupt("elements", detail));
        }
    };
    for rule in rules.into_iter().filter(|rule| has_all_rows(rule)) {
        let rows = rule.rows_of_record(element, record)?;
        out.extend(rows.into_iter().map(|row| (Family::Index, row)));
    }
    Ok(())
}

/// A row in words.
fn describe(catalog: &Catalog, family: Family, row: &[u8]) -> String {
    if let (Family::Adjacency, Ok(key)) = (family, AdjacencyKey::read(row)) {
        let way = match key.direction {
            Direction::Outgoing => "outgoing",
            Direction::Incoming => "incoming",
        };
        return format!("the {way} row of {:?} at {:?}", key.relationship, key.node);
    }
    let mut rules = owners(catalog);
    match rules.find(|rule| row.starts_with(&rule.set().prefix)) {
        Some(rule) => format!("a row of `{}`", rule.name),
        None => "a row of a label".to_owned(),
    }
}
