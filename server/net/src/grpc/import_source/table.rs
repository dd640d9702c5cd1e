//! The changes that a client sends as the rows of a table.

use std::sync::Arc;
use std::vec::IntoIter;

use prost::Message as _;
use retrograph_graph::value::Value;
use retrograph_ingest::{Event, Events, Place, Reject, Shape};
use retrograph_proto::{IMPORT_SHAPE_BYTES_MAX, v1};

use super::{mode, value};

/// What is left of a table whose columns fit together.
#[derive(Default)]
pub(super) struct Table {
    shapes: Vec<Shape>,
    order: IntoIter<u32>,
    lines: IntoIter<u64>,
    texts: String,
    /// Where each of the texts begins, and the last one ends.
    starts: Vec<usize>,
    /// The first text of the next row.
    next_text: usize,
    values: IntoIter<v1::Value>,
    /// The values of one row.
    row: Vec<Value>,
}

impl Table {
    /// The table of a batch that has so many other changes, or what is wrong with it.
    pub fn new(sent: v1::ImportTable, changes: usize) -> Result<Self, String> {
        let shapes = sent.shapes.into_iter().map(shape);
        let shapes = shapes.collect::<Result<Vec<_>, _>>()?;
        let (mut rows, mut texts, mut values) = (0, 0, 0);
        for number in sent.order.iter().filter_map(|number| number.checked_sub(1)) {
            let shape = shapes.get(number as usize);
            let shape = shape.ok_or("a row has a shape that is not there")?;
            rows += 1;
            texts += shape.spaces.len() + 1;
            values += shape.keys.len();
        }
        let found = (sent.lines.len(), sent.lengths.len(), sent.values.len());
        if found != (rows, texts, values) || sent.order.len() - rows > changes {
            return Err("its columns do not fit its rows".to_owned());
        }
        let starts = starts(&sent.texts, &sent.lengths);
        Ok(Self {
            shapes,
            order: sent.order.into_iter(),
            lines: sent.lines.into_iter(),
            starts: starts.ok_or("its lengths do not fit its texts")?,
            texts: sent.texts,
            next_text: 0,
            values: sent.values.into_iter(),
            row: Vec::new(),
        })
    }

    /// Appends the next change of the batch, if that is a row.
    pub fn append_next(&mut self, events: &mut Events) -> bool {
        let Some(number) = self.order.next().and_then(|number| number.checked_sub(1)) else {
            return false;
        };
        let shape = &self.shapes[number as usize];
        let ids = self.next_text..self.next_text + shape.spaces.len();
        self.next_text = ids.end + 1;
        let text_at = |at: usize| &self.texts[self.starts[at]..self.starts[at + 1]];
        let (line, text) = (self.lines.next().unwrap_or_default(), text_at(ids.end));
        let mut problem = None;
        self.row.clear();
        for (key, sent) in shape.keys.iter().zip(&mut self.values) {
            match value(key, sent) {
                Ok(value) => self.row.push(value),
                Err(reason) => _ = problem.get_or_insert(reason),
            }
        }
        match problem {
            None => events.push_row(shape, ids.map(text_at), self.row.drain(..), (line, text)),
            Some(reason) => events.push(Event::Reject(Reject {
                place: Place {
                    file: Arc::clone(&shape.file),
                    line,
                    column: 0,
                },
                reason,
                text: text.to_owned(),
            })),
        }
        true
    }
}

fn shape(sent: v1::ImportShape) -> Result<Shape, String> {
    if sent.encoded_len() > IMPORT_SHAPE_BYTES_MAX {
        return Err(format!(
            "a shape has more than {IMPORT_SHAPE_BYTES_MAX} bytes"
        ));
    }
    if sent.r#type.is_some() && !(sent.labels.is_empty() && matches!(sent.spaces.len(), 2 | 3)) {
        return Err("relationships have two or three ids, and no labels".to_owned());
    }
    let names = |names: Vec<String>| Vec::from_iter(names.into_iter().map(Arc::from));
    Ok(Shape {
        mode: mode(sent.mode)?,
        file: sent.file.into(),
        type_name: sent.r#type.map(Arc::from),
        labels: names(sent.labels),
        spaces: names(sent.spaces),
        keys: names(sent.keys),
    })
}

/// Where pieces of some lengths begin and the last one ends, if they are texts and make up the whole.
fn starts(whole: &str, lengths: &[u64]) -> Option<Vec<usize>> {
    let (mut starts, mut end) = (Vec::with_capacity(lengths.len() + 1), 0_usize);
    starts.push(end);
    for length in lengths {
        let next = end.checked_add(usize::try_from(*length).ok()?);
        end = next.filter(|next| whole.is_char_boundary(*next))?;
        starts.push(end);
    }
    (end == whole.len()).then_some(starts)
}
