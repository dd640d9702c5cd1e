//! Lines without quotes, as most are. Many of them are searched for quotes and checked as UTF-8 at once.

use std::ops::Range;

/// So many bytes are looked at together, and the rest of their last line.
pub(super) const TOGETHER_BYTES: usize = 4 << 10;

/// A copy of the text that an input goes on with, as far as that has no quotes and is sound.
#[derive(Default)]
pub(super) struct PlainLines {
    text: String,
    /// How much of it is read.
    at: usize,
}

impl PlainLines {
    /// Copies what it can of the bytes that come next.
    pub fn refill(&mut self, bytes: &[u8], quote: Option<u8>) {
        let before_quote = |bytes: &[u8]| memchr::memchr(quote?, bytes);
        let near = bytes.len().min(TOGETHER_BYTES);
        let end = before_quote(&bytes[..near]).unwrap_or_else(|| {
            let line_end = memchr::memchr2(b'\n', b'\r', &bytes[near..]);
            // The byte behind a CR tells whether the line ends with it.
            let far = line_end.map_or(near, |end| bytes.len().min(near + end + 2));
            before_quote(&bytes[near..far]).map_or(far, |end| near + end)
        });
        let sound = str::from_utf8(&bytes[..end])
            .or_else(|error| str::from_utf8(&bytes[..error.valid_up_to()]));
        sound.unwrap_or_default().clone_into(&mut self.text);
        self.at = 0;
    }

    /// Forgets its text, as the input is read by other means.
    pub fn clear(&mut self) {
        self.at = self.text.len();
    }

    /// The next line, and its bytes with its end; `None` if it is not here whole. The places of its fields are told first.
    #[inline]
    pub fn next(
        &mut self,
        delimiter: u8,
        mut field: impl FnMut(Range<usize>),
    ) -> Option<(&str, usize)> {
        let rest = &self.text[self.at..];
        let (bytes, mut start) = (rest.as_bytes(), 0);
        loop {
            let is_end = |byte: &u8| *byte == delimiter || matches!(byte, b'\n' | b'\r');
            let end = start + bytes[start..].iter().position(is_end)?;
            field(start..end);
            start = end + 1;
            let length = match bytes[end..] {
                [b'\r', b'\n', ..] => end + 2,
                [b'\n', ..] | [b'\r', _, ..] => end + 1,
                [b'\r'] => return None,
                _ => continue,
            };
            self.at += length;
            return Some((&rest[..end], length));
        }
    }
}
