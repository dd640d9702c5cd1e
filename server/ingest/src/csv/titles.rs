//! Recognising a header among the rows, as files have it that were joined or that are parts of one table.

use std::collections::BTreeSet;

use super::header::title;
use super::reader::Record;

pub(super) const REPEATED_HEADER: &str = "it repeats the header; say --ignore-data-headers to skip \
    such lines, or quote only its last field if it is a row";

pub(super) const OTHER_HEADER: &str = "this is a header whose columns are not those of the first, or \
    are in another order; give the file a --nodes or --relationships of its own";

/// The names of the columns of a header, in lower case and without their types.
pub(super) struct Titles {
    names: Vec<String>,
    sorted: Vec<String>,
    /// The header line as it was read.
    line: String,
    /// The bytes with which a field of such a header may begin; 0 stands for an empty field.
    starts: [bool; 256],
}

/// How a record resembles a header.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Likeness {
    Same,
    OtherOrder,
}

impl Titles {
    pub(super) fn of(header: &Record) -> Self {
        let (names, mut starts) = (names_of(header), [false; 256]);
        let byte_order_mark = 0xEF;
        let firsts = names.iter().map(|name| first_byte(name));
        for byte in firsts.chain([0, b':', b' ', byte_order_mark]) {
            starts[usize::from(byte)] = true;
            starts[usize::from(byte.to_ascii_uppercase())] = true;
        }
        let mut sorted = names.clone();
        sorted.sort();
        Self {
            names,
            sorted,
            line: header.source().into_owned(),
            starts,
        }
    }

    /// Whether a record is a header of these names. Nearly every row is told apart by its first byte.
    #[inline]
    pub(super) fn likeness(&self, record: &Record) -> Option<Likeness> {
        let may_start = |text: &str| self.starts[usize::from(first_byte(text))];
        // In a list of words, the name of the only column may be one of the words.
        if !record.fields().all(may_start)
            || (self.names.len() < 2 && !record.field(0).contains(':'))
        {
            return None;
        }
        let mut names = names_of(record);
        if names == self.names {
            return Some(Likeness::Same);
        }
        names.sort();
        (names == self.sorted).then_some(Likeness::OtherOrder)
    }

    /// The same for a record among the rows. Quotes around the last field alone mark it as a row.
    #[inline]
    pub(super) fn likeness_of_row(&self, record: &Record) -> Option<Likeness> {
        let likeness = self.likeness(record)?;
        let last = record.len() - 1;
        let is_marked = last > 0
            && record.is_quoted(last)
            && !record.field(0).starts_with('\u{FEFF}')
            && (0..last).all(|at| !record.is_quoted(at));
        (!is_marked || record.source() == self.line).then_some(likeness)
    }

    /// Whether a record is this header with some columns renamed: most of its fields, and at least two, are
    /// among the names; or half of them have the name of their own column, and none is a number.
    pub(super) fn is_renamed_in(&self, record: &Record) -> bool {
        let names = names_of(record);
        let is_known = |name: &&String| !name.is_empty() && self.sorted.binary_search(name).is_ok();
        let known = names.iter().filter(is_known).collect::<BTreeSet<_>>().len();
        let pairs = names.iter().zip(&self.names);
        let kept = pairs.filter(|(name, own)| is_known(name) && name == own);
        let is_half_kept = record.len() >= 2
            && 2 * kept.count() >= record.len()
            && names.iter().all(|name| name.parse::<f64>().is_err());
        self.likeness(record).is_none() && (is_half_kept || known >= 2 && 2 * known > record.len())
    }
}

fn names_of(record: &Record) -> Vec<String> {
    let mut names: Vec<_> = record.fields().map(title).collect();
    while names.last().is_some_and(String::is_empty) {
        names.pop();
    }
    names
}

fn first_byte(text: &str) -> u8 {
    text.bytes().next().unwrap_or(0)
}
