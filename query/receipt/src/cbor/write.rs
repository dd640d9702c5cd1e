//! Writing values one after the other.
//!
//! Lists and maps are begun and ended; how many items they have is counted meanwhile, and the
//! entries of a map are put in order when it ends, in whatever order they came. So a caller who
//! walks a value cannot write anything but its one encoding.

use std::fmt::{self, Write as _};
use std::ops::Range;

use super::{
    ARRAY, BYTES, DOUBLE, FALSE, HALF, MAP, NEGATIVE, NULL, SINGLE, TAG, TEXT, TRUE, UNSIGNED,
};

/// Writes deterministic CBOR into a buffer that is kept for the next value.
#[derive(Default)]
pub struct Writer {
    bytes: Vec<u8>,
    open: Vec<Open>,
    /// Where the entries of the open maps and sets begin, those of the innermost last.
    entries: Vec<usize>,
    /// Whether the value that comes next has its tag already.
    is_tagged: bool,
    /// Kept for putting entries in order.
    ranges: Vec<Range<usize>>,
    sorted: Vec<u8>,
}

/// A list, map or set that is not complete yet.
struct Open {
    kind: Kind,
    /// Where its head is.
    head: usize,
    items: u64,
    /// Which of [`Writer::entries`] is its first.
    first_entry: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    List,
    /// A list whose items are put in order, for what has none.
    Set,
    Map,
}

impl Writer {
    /// A writer that wrote nothing yet.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// A writer with room for this many bytes; it takes more, too.
    #[must_use]
    pub fn with_capacity(bytes: usize) -> Self {
        Self {
            bytes: Vec::with_capacity(bytes),
            entries: Vec::with_capacity(32),
            ..Self::default()
        }
    }

    /// What was written.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// What was written, as bytes of their own.
    #[must_use]
    pub fn into_bytes(self) -> Vec<u8> {
        self.bytes
    }

    /// The memory that the writer holds, in bytes.
    #[must_use]
    pub fn held_bytes(&self) -> usize {
        self.bytes.capacity() + self.sorted.capacity()
    }

    /// Forgets what was written.
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.open.clear();
        self.entries.clear();
        self.is_tagged = false;
    }

    /// Writes null.
    pub fn null(&mut self) {
        self.item();
        self.bytes.push(NULL);
    }

    /// Writes a boolean.
    pub fn bool(&mut self, value: bool) {
        self.item();
        self.bytes.push(if value { TRUE } else { FALSE });
    }

    /// Writes an integer.
    pub fn int(&mut self, value: i64) {
        self.item();
        if value < 0 {
            self.head(NEGATIVE, !value.cast_unsigned());
        } else {
            self.head(UNSIGNED, value.cast_unsigned());
        }
    }

    /// Writes an integer that is not negative.
    pub fn unsigned(&mut self, value: u64) {
        self.item();
        self.head(UNSIGNED, value);
    }

    /// Writes a floating-point number, which never has the encoding of an integer. Every NaN is
    /// written as the same one.
    pub fn float(&mut self, value: f64) {
        self.item();
        if value.is_nan() {
            self.bytes.extend_from_slice(&[HALF, 0x7e, 0x00]);
            return;
        }
        let single = value as f32;
        if f64::from(single).to_bits() != value.to_bits() {
            self.bytes.push(DOUBLE);
            self.bytes.extend_from_slice(&value.to_be_bytes());
        } else if let Some(half) = half(single) {
            self.bytes.push(HALF);
            self.bytes.extend_from_slice(&half.to_be_bytes());
        } else {
            self.bytes.push(SINGLE);
            self.bytes.extend_from_slice(&single.to_be_bytes());
        }
    }

    /// Writes a string.
    pub fn text(&mut self, value: &str) {
        self.item();
        self.head(TEXT, value.len() as u64);
        self.bytes.extend_from_slice(value.as_bytes());
    }

    /// Writes the string as which a value is shown.
    pub fn text_of(&mut self, value: impl fmt::Display) {
        self.item();
        let head = self.begin_head();
        // A buffer in memory takes everything.
        let _ = write!(Text(&mut self.bytes), "{value}");
        let length = self.bytes.len() - head - 1;
        self.end_head(head, TEXT, length as u64);
    }

    /// Writes a byte string.
    pub fn bytes(&mut self, value: &[u8]) {
        self.item();
        self.head(BYTES, value.len() as u64);
        self.bytes.extend_from_slice(value);
    }

    /// Writes a value that was encoded before.
    pub fn item_bytes(&mut self, encoded: &[u8]) {
        self.item();
        self.bytes.extend_from_slice(encoded);
    }

    /// Writes a byte string that comes in pieces of a fixed size.
    pub(crate) fn byte_chunks<const N: usize>(
        &mut self,
        chunks: impl ExactSizeIterator<Item = [u8; N]>,
    ) {
        self.item();
        self.head(BYTES, (chunks.len() * N) as u64);
        chunks.for_each(|chunk| self.bytes.extend_from_slice(&chunk));
    }

    /// Begins a list; its items follow, and [`end`](Self::end).
    pub fn begin_list(&mut self) {
        self.begin(Kind::List);
    }

    /// Begins a list of what has no order: the items are put in the order of their bytes.
    pub fn begin_set(&mut self) {
        self.begin(Kind::Set);
    }

    /// Begins a map; for each entry follow [`key`](Self::key) or [`field`](Self::field) and a
    /// value, in any order, and then [`end`](Self::end).
    pub fn begin_map(&mut self) {
        self.begin(Kind::Map);
    }

    /// Writes the name of a map's entry; no two have the same.
    pub fn key(&mut self, name: &str) -> &mut Self {
        self.entry();
        self.head(TEXT, name.len() as u64);
        self.bytes.extend_from_slice(name.as_bytes());
        self
    }

    /// Writes the number of a map's entry; no two have the same.
    pub fn field(&mut self, number: u8) -> &mut Self {
        self.entry();
        self.head(UNSIGNED, number.into());
        self
    }

    /// Ends the list, map or set that was begun last.
    pub fn end(&mut self) {
        let Some(open) = self.open.pop() else { return };
        if open.kind != Kind::List {
            self.sort(open.first_entry);
            self.entries.truncate(open.first_entry);
        }
        let major = if open.kind == Kind::Map { MAP } else { ARRAY };
        self.end_head(open.head, major, open.items);
    }

    /// Ends everything that was begun.
    pub fn end_all(&mut self) {
        while !self.open.is_empty() {
            self.end();
        }
    }

    /// Writes the tag of the value that follows.
    pub(crate) fn tag(&mut self, tag: u64) -> &mut Self {
        self.item();
        self.head(TAG, tag);
        self.is_tagged = true;
        self
    }

    fn begin(&mut self, kind: Kind) {
        self.item();
        let head = self.begin_head();
        self.open.push(Open {
            kind,
            head,
            items: 0,
            first_entry: self.entries.len(),
        });
    }

    /// Counts an item, unless its tag or the key before it did.
    fn item(&mut self) {
        if std::mem::take(&mut self.is_tagged) {
            return;
        }
        if let Some(open) = self.open.last_mut() {
            match open.kind {
                Kind::List => open.items += 1,
                Kind::Set => self.entry(),
                Kind::Map => {}
            }
        }
    }

    fn entry(&mut self) {
        self.entries.push(self.bytes.len());
        if let Some(open) = self.open.last_mut() {
            open.items += 1;
        }
    }

    /// Leaves room for the head of what has an unknown length: one byte, as most heads have.
    fn begin_head(&mut self) -> usize {
        self.bytes.push(0);
        self.bytes.len() - 1
    }

    fn end_head(&mut self, at: usize, major: u8, length: u64) {
        if length < 24 {
            self.bytes[at] = major | length as u8;
            return;
        }
        let end = self.bytes.len();
        self.head(major, length);
        // The head goes from behind what it belongs to before it, in place of the byte left.
        let head_bytes = self.bytes.len() - end;
        self.bytes[at..].rotate_right(head_bytes);
        self.bytes.remove(at + head_bytes);
    }

    fn head(&mut self, major: u8, number: u64) {
        match number {
            0..24 => self.bytes.push(major | number as u8),
            24..0x100 => self.bytes.extend_from_slice(&[major | 24, number as u8]),
            0x100..0x1_0000 => {
                self.bytes.push(major | 25);
                self.bytes.extend_from_slice(&(number as u16).to_be_bytes());
            }
            0x1_0000..0x1_0000_0000 => {
                self.bytes.push(major | 26);
                self.bytes.extend_from_slice(&(number as u32).to_be_bytes());
            }
            _ => {
                self.bytes.push(major | 27);
                self.bytes.extend_from_slice(&number.to_be_bytes());
            }
        }
    }

    /// Puts the entries from `first` on, which reach to the end, in the order of their bytes. Keys
    /// come first in an entry and none begins with another, so this is the order of the keys.
    fn sort(&mut self, first: usize) {
        let (bytes, starts) = (&self.bytes, &self.entries[first..]);
        let entry = |i: usize| starts[i]..starts.get(i + 1).copied().unwrap_or(bytes.len());
        if (1..starts.len()).all(|i| bytes[entry(i - 1)] <= bytes[entry(i)]) {
            return;
        }
        self.ranges.clear();
        self.ranges.extend((0..starts.len()).map(entry));
        self.ranges
            .sort_unstable_by(|a, b| bytes[a.clone()].cmp(&bytes[b.clone()]));
        self.sorted.clear();
        for range in &self.ranges {
            self.sorted.extend_from_slice(&bytes[range.clone()]);
        }
        let start = starts[0];
        self.bytes[start..].copy_from_slice(&self.sorted);
    }
}

/// Appends text to bytes.
struct Text<'a>(&'a mut Vec<u8>);

impl fmt::Write for Text<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.extend_from_slice(text.as_bytes());
        Ok(())
    }
}

/// The bits of the half-precision number that equals `single`, if there is one.
fn half(single: f32) -> Option<u16> {
    let bits = single.to_bits();
    let sign = (bits >> 16) as u16 & 0x8000;
    // Halves have ten bits of mantissa, and count subnormally in steps of 2^-24.
    let scaled = single.abs() * 16_777_216.0;
    let magnitude = if single.is_infinite() {
        0x7c00
    } else if scaled < 1024.0 {
        if scaled.fract() != 0.0 {
            return None;
        }
        scaled as u16
    } else {
        let exponent = (bits >> 23 & 0xff).checked_sub(127 - 15)?;
        if exponent > 30 || bits & 0x1fff != 0 {
            return None;
        }
        (exponent << 10) as u16 | (bits >> 13 & 0x3ff) as u16
    };
    Some(sign | magnitude)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(write: impl FnOnce(&mut Writer)) -> String {
        let mut writer = Writer::new();
        write(&mut writer);
        writer
            .as_bytes()
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect()
    }

    /// RFC 8949, appendix A.
    #[test]
    fn floats_of_the_standard() {
        for (value, expected) in [
            (0.0, "f90000"),
            (-0.0, "f98000"),
            (1.0, "f93c00"),
            (1.1, "fb3ff199999999999a"),
            (1.5, "f93e00"),
            (65504.0, "f97bff"),
            (100_000.0, "fa47c35000"),
            (3.402_823_466_385_288_6e38, "fa7f7fffff"),
            (1.0e300, "fb7e37e43c8800759c"),
            (5.960_464_477_539_063e-8, "f90001"),
            (0.000_061_035_156_25, "f90400"),
            (-4.0, "f9c400"),
            (-4.1, "fbc010666666666666"),
            (f64::INFINITY, "f97c00"),
            (f64::NEG_INFINITY, "f9fc00"),
            (-f64::NAN, "f97e00"),
        ] {
            assert_eq!(written(|w| w.float(value)), expected, "{value}");
        }
    }

    #[test]
    fn integers_of_the_standard() {
        for (value, expected) in [
            (0, "00"),
            (23, "17"),
            (24, "1818"),
            (1000, "1903e8"),
            (1_000_000, "1a000f4240"),
            (1_000_000_000_000, "1b000000e8d4a51000"),
            (-1, "20"),
            (-1000, "3903e7"),
            (i64::MIN, "3b7fffffffffffffff"),
        ] {
            assert_eq!(written(|w| w.int(value)), expected, "{value}");
        }
    }

    #[test]
    fn entries_of_maps_and_sets_are_put_in_order() {
        let expected = "a2616101626263810a";
        assert_eq!(
            written(|w| {
                w.begin_map();
                w.key("bc").begin_list();
                w.int(10);
                w.end();
                w.key("a").int(1);
                w.end();
            }),
            expected
        );
        assert_eq!(
            written(|w| {
                w.begin_set();
                w.text("b");
                w.text("a");
                w.end();
            }),
            "8261616162"
        );
    }

    #[test]
    fn long_lists_and_texts_get_longer_heads() {
        for items in [23, 24, 255, 256, 70_000] {
            let list = written(|w| {
                w.begin_list();
                (0..items).for_each(|_| w.null());
                w.end();
            });
            let head = match items {
                23 => "97",
                24 => "9818",
                255 => "98ff",
                256 => "990100",
                _ => "9a00011170",
            };
            assert_eq!(list, head.to_owned() + &"f6".repeat(items));
            let text = "x".repeat(items);
            assert_eq!(written(|w| w.text_of(&text)), written(|w| w.text(&text)));
        }
    }
}
