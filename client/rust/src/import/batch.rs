//! The changes of one message of an import: rows of a table where the server takes them, else one by one.

use prost::Message as _;
use retrograph_proto::v1::imported_change::Change as Kind;
use retrograph_proto::{IMPORT_SHAPE_BYTES_MAX, v1};

use super::{ImportId, ImportMode, ImportSource, Imported, ImportedChange};
use crate::value::Value;
use crate::wire;

/// How much is sent at once.
const CHANGES_MAX: usize = 1_000;
const BYTES_MAX: usize = 256 << 10;

/// A row looks for its shape among so many of the latest; else it gets a new one.
const SHAPES_COMPARED: usize = 16;

/// An id space and an id.
type Id<'r> = (&'r str, &'r str);

/// A change of a node or a relationship that borrows its texts. It means what an [`ImportedChange`] with the same does.
#[derive(Clone, Debug, PartialEq)]
pub struct ImportRow<'r> {
    /// What to do.
    pub mode: ImportMode,
    /// With what.
    pub element: ImportElement<'r>,
    /// The properties. Names do not repeat.
    pub properties: Vec<(&'r str, Value)>,
    /// The file and the line, counted from 1.
    pub place: (&'r str, u64),
    /// The text that it was read from, which comes back if it is rejected.
    pub text: &'r str,
}

/// What a row changes. An id is its space and itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImportElement<'r> {
    /// A node.
    Node {
        /// Its id, if others refer to it, and those that it has in other id spaces.
        ids: Vec<Id<'r>>,
        /// Its labels.
        labels: Vec<&'r str>,
    },
    /// A relationship.
    Relationship {
        /// Its id, if later changes refer to it.
        id: Option<Id<'r>>,
        /// Its type.
        type_name: &'r str,
        /// Where it starts, and where it ends.
        ends: [Id<'r>; 2],
    },
}

impl<'r> ImportElement<'r> {
    fn ids(&self) -> impl Iterator<Item = Id<'r>> {
        let (first, last) = match self {
            Self::Node { ids, .. } => (&ids[..], &[][..]),
            Self::Relationship { id, ends, .. } => (id.as_slice(), &ends[..]),
        };
        first.iter().chain(last).copied()
    }

    fn type_and_labels(&self) -> (Option<&'r str>, &[&'r str]) {
        match self {
            Self::Node { labels, .. } => (None, labels),
            Self::Relationship { type_name, .. } => (Some(type_name), &[]),
        }
    }
}

impl ImportRow<'_> {
    fn shape(&self) -> v1::ImportShape {
        let (type_name, labels) = self.element.type_and_labels();
        v1::ImportShape {
            mode: mode_of(self.mode).into(),
            file: self.place.0.to_owned(),
            r#type: type_name.map(str::to_owned),
            labels: labels.iter().map(|label| (*label).to_owned()).collect(),
            spaces: self.element.ids().map(|id| id.0.to_owned()).collect(),
            keys: self.properties.iter().map(|it| it.0.to_owned()).collect(),
        }
    }

    fn has(&self, shape: &v1::ImportShape) -> bool {
        let (type_name, labels) = self.element.type_and_labels();
        shape.mode == i32::from(mode_of(self.mode))
            && are_same(&shape.keys, self.properties.iter().map(|it| it.0))
            && are_same(shape.r#type.as_slice(), type_name)
            && are_same(&shape.labels, labels.iter().copied())
            && are_same(&shape.spaces, self.element.ids().map(|id| id.0))
            && is_same(&shape.file, self.place.0)
    }

    fn into_change(self) -> ImportedChange {
        let owned = |(space, id): Id<'_>| ImportId {
            space: space.to_owned(),
            id: id.to_owned(),
        };
        let (mode, properties) = (self.mode, self.properties.into_iter());
        let properties = Vec::from_iter(properties.map(|(name, value)| (name.to_owned(), value)));
        let change = match self.element {
            ImportElement::Node { ids, labels } => Imported::Node {
                mode,
                ids: ids.into_iter().map(owned).collect(),
                labels: labels.into_iter().map(str::to_owned).collect(),
                properties,
            },
            ImportElement::Relationship {
                id,
                type_name,
                ends: [start, end],
            } => Imported::Relationship {
                mode,
                id: id.map(owned),
                type_name: type_name.to_owned(),
                start: owned(start),
                end: owned(end),
                properties,
            },
        };
        ImportedChange {
            change,
            time: None,
            place: (self.place.0.to_owned(), self.place.1, 0),
            text: Some(self.text.to_owned()),
        }
    }
}

fn are_same<'n>(known: &[String], names: impl IntoIterator<Item = &'n str>) -> bool {
    let mut names = names.into_iter();
    let is_next = |known: &String| names.next().is_some_and(|name| is_same(known, name));
    known.iter().all(is_next) && names.next().is_none()
}

/// An empty text points nowhere, and glibc for AVX-512 takes long to compare nothing there.
fn is_same(known: &str, name: &str) -> bool {
    known.len() == name.len() && (known.is_empty() || known == name)
}

/// The changes that are sent next.
#[derive(Debug, Default)]
pub struct ImportBatch {
    changes: Vec<v1::ImportedChange>,
    /// The file of the last of them.
    file: String,
    /// None unless the server takes one.
    table: Option<v1::ImportTable>,
    /// About those of the message.
    bytes: usize,
}

impl ImportBatch {
    /// The next changes of a source.
    pub(super) fn read<S: ImportSource>(
        source: &mut S,
        pass: u32,
        takes_tables: bool,
    ) -> Result<v1::ImportBatch, S::Error> {
        let mut batch = Self {
            table: takes_tables.then(v1::ImportTable::default),
            ..Self::default()
        };
        let (mut count, mut is_last) = (0, false);
        while !is_last && count < CHANGES_MAX && batch.bytes < BYTES_MAX {
            is_last = !source.append_next(&mut batch)?;
            count += 1;
        }
        let (done, total) = source.progress();
        Ok(v1::ImportBatch {
            pass,
            changes: batch.changes,
            is_last,
            done,
            total,
            table: batch.table.filter(|table| !table.lines.is_empty()),
        })
    }

    /// Appends a change.
    pub fn push(&mut self, change: ImportedChange) {
        let mut change = change_of(change);
        if change.file == self.file {
            change.file.clear();
        } else {
            self.file.clone_from(&change.file);
        }
        self.bytes += change.encoded_len();
        self.changes.push(change);
        if let Some(table) = &mut self.table {
            table.order.push(0);
        }
    }

    /// Appends a node or relationship that is to hold with exactly these labels and properties in its stated period, whether it
    /// did or not. It is made if its id is new. The mode of the change does not count.
    pub fn push_put(&mut self, change: ImportedChange) {
        self.push(change);
        if let Some(
            Kind::Node(v1::ImportedNode { mode, .. })
            | Kind::Relationship(v1::ImportedRelationship { mode, .. }),
        ) = self
            .changes
            .last_mut()
            .and_then(|last| last.change.as_mut())
        {
            *mode = v1::ImportMode::Put.into();
        }
    }

    /// Appends a change in less time: the names that rows have in common are sent once.
    pub fn push_row(&mut self, row: ImportRow<'_>) {
        let (Some(shape), Some(table)) = (self.shape_of(&row), &mut self.table) else {
            return self.push(row.into_change());
        };
        table.order.push(shape);
        table.lines.push(row.place.1);
        for text in row.element.ids().map(|id| id.1).chain([row.text]) {
            table.texts.push_str(text);
            table.lengths.push(text.len() as u64);
            self.bytes += text.len();
        }
        for (_, value) in row.properties {
            let value = wire::to_value(value);
            self.bytes += value.encoded_len();
            table.values.push(value);
        }
    }

    /// The number of the shape of a row; none without a table, or if it would be too large.
    fn shape_of(&mut self, row: &ImportRow<'_>) -> Option<u32> {
        let shapes = &mut self.table.as_mut()?.shapes;
        let mut latest = shapes.iter().rev().take(SHAPES_COMPARED);
        let behind = latest.position(|shape| row.has(shape));
        if behind.is_none() {
            let shape = row.shape();
            self.bytes += Some(shape.encoded_len()).filter(|it| *it <= IMPORT_SHAPE_BYTES_MAX)?;
            shapes.push(shape);
        }
        u32::try_from(shapes.len() - behind.unwrap_or(0)).ok()
    }
}

fn change_of(change: ImportedChange) -> v1::ImportedChange {
    let (valid_from, valid_to, source) = match &change.change {
        Imported::Stated {
            valid_from,
            valid_to,
            source,
            ..
        } => (*valid_from, *valid_to, source.clone()),
        _ => (None, None, None),
    };
    let (file, line, column) = change.place;
    v1::ImportedChange {
        change: Some(kind_of(change.change)),
        time: change.time.map(wire::to_timestamp),
        file,
        line,
        column,
        text: change.text,
        valid_from: valid_from.map(wire::to_timestamp),
        valid_to: valid_to.map(wire::to_timestamp),
        source: source.unwrap_or_default(),
    }
}

fn kind_of(change: Imported) -> Kind {
    match change {
        Imported::Node {
            mode,
            ids,
            labels,
            properties,
        } => Kind::Node(v1::ImportedNode {
            mode: mode_of(mode).into(),
            ids: ids.into_iter().map(id_of).collect(),
            labels,
            properties: properties_of(properties),
        }),
        Imported::Relationship {
            mode,
            id,
            type_name,
            start,
            end,
            properties,
        } => Kind::Relationship(v1::ImportedRelationship {
            mode: mode_of(mode).into(),
            id: id.map(id_of),
            r#type: type_name,
            start: Some(id_of(start)),
            end: Some(id_of(end)),
            properties: properties_of(properties),
        }),
        Imported::Schema(statement) => Kind::Schema(statement),
        Imported::Reject(reason) => Kind::Reject(reason),
        Imported::Stated { change, .. } => kind_of(*change),
    }
}

const fn mode_of(mode: ImportMode) -> v1::ImportMode {
    match mode {
        ImportMode::Create => v1::ImportMode::Create,
        ImportMode::Merge => v1::ImportMode::Merge,
        ImportMode::Update => v1::ImportMode::Update,
        ImportMode::Replace => v1::ImportMode::Replace,
        ImportMode::Delete => v1::ImportMode::Delete,
    }
}

fn id_of(id: ImportId) -> v1::ImportId {
    v1::ImportId {
        space: id.space,
        id: id.id,
    }
}

fn properties_of(properties: Vec<(String, Value)>) -> Vec<v1::ImportedProperty> {
    let properties = properties.into_iter();
    properties
        .map(|(name, value)| v1::ImportedProperty {
            name,
            value: Some(wire::to_value(value)),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::Error;

    /// Rows that differ from the first in one thing each, or in their ids and values alone.
    fn rows(long: &str) -> Vec<ImportRow<'_>> {
        let node = |ids, labels| ImportElement::Node { ids, labels };
        let relationship = |id, type_name| ImportElement::Relationship {
            id,
            type_name,
            ends: [("", "1"), ("s", "2")],
        };
        let first = ImportRow {
            mode: ImportMode::Create,
            element: node(vec![("", "1"), ("s", "2")], vec![]),
            properties: vec![("a", Value::Int(1))],
            place: ("file", 3),
            text: "1,2,1",
        };
        let elements = [
            node(vec![("", "é"), ("s", "")], vec![]),
            node(vec![("", "1")], vec![]),
            node(vec![("s", "1"), ("", "2")], vec![]),
            node(vec![("", "1"), ("s", "2")], vec![""]),
            node(vec![], vec![long]),
            relationship(None, ""),
            relationship(None, "T"),
            relationship(Some(("", "9")), "T"),
        ];
        let mut rows = vec![first; elements.len() + 5];
        for (row, element) in rows[5..].iter_mut().zip(elements) {
            row.element = element;
        }
        rows[1].mode = ImportMode::Merge;
        rows[2].place.0 = "else";
        rows[3].properties[0].0 = "b";
        rows[4].properties.push(("b", Value::Null));
        rows
    }

    struct Rows<'r>(std::vec::IntoIter<ImportRow<'r>>);

    impl ImportSource for Rows<'_> {
        type Error = Error;

        fn next(&mut self) -> Result<Option<ImportedChange>, Error> {
            unreachable!("rows are appended")
        }

        fn append_next(&mut self, batch: &mut ImportBatch) -> Result<bool, Error> {
            Ok(self.0.next().map(|row| batch.push_row(row)).is_some())
        }

        fn restart(&mut self) -> Result<(), Error> {
            unreachable!("it is read once")
        }
    }

    fn read(rows: Vec<ImportRow<'_>>, takes_tables: bool) -> v1::ImportBatch {
        ImportBatch::read(&mut Rows(rows.into_iter()), 0, takes_tables).unwrap()
    }

    #[test]
    fn rows_share_a_shape_if_all_their_names_are_the_same_and_few() {
        let long = "L".repeat(IMPORT_SHAPE_BYTES_MAX);
        let twice = [rows(&long), rows(&long)].concat();
        let batch = read(twice.clone(), true);
        let (table, order) = (
            batch.table.unwrap(),
            [1, 2, 3, 4, 5, 1, 6, 7, 8, 0, 9, 10, 11],
        );
        assert_eq!(table.order, [order, order].concat());
        assert_eq!(batch.changes.len(), 2);
        for (row, number) in twice.iter().zip(table.order).filter(|it| it.1 > 0) {
            assert_eq!(table.shapes[number as usize - 1], row.shape());
        }
    }

    #[test]
    fn a_server_that_takes_no_tables_gets_each_row_as_a_change() {
        let batch = read(rows("L"), false);
        assert!(batch.is_last && batch.table.is_none());
        assert_eq!(batch.changes.len(), rows("L").len());
    }

    #[test]
    fn a_message_ends_when_its_texts_or_values_are_long() {
        let long = "x".repeat(BYTES_MAX / 4);
        let mut rows = rows("L");
        rows[0].text = &long;
        rows[1].properties[0].1 = Value::String(long.clone());
        let batch = read(
            Vec::from_iter(rows[..2].iter().cycle().take(9).cloned()),
            true,
        );
        assert!(!batch.is_last);
        assert_eq!(batch.table.unwrap().order.len(), 4);
    }
}
