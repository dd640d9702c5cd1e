//! Lines of a file, of which one that is too long is not taken in.
//!
//! What a reader takes in before it can judge it has to have a bound: a quote that is never closed, or a
//! file that has no line ends, would else be held in memory as a whole.
//!
//! A line ends with LF, with CR LF, or with CR alone, as old spreadsheets write it.

use std::borrow::Cow;
use std::io::{self, BufRead, ErrorKind};

/// The most bytes of one record or line: as many as one transaction can write.
pub const RECORD_BYTES_MAX: usize = 64 << 20;

/// A line that was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Line {
    /// Its bytes with its end; none at the end of the input.
    pub(crate) count: u64,
    /// Whether it was longer than allowed, so that its rest was passed over.
    pub(crate) is_cut: bool,
}

/// Appends a line with its end to `buffer`, but no more than `bytes_max` bytes of it.
pub(crate) fn read_line(
    input: &mut impl BufRead,
    buffer: &mut Vec<u8>,
    bytes_max: usize,
) -> io::Result<Line> {
    let mut line = Line {
        count: 0,
        is_cut: false,
    };
    let mut room = bytes_max;
    loop {
        let available = match input.fill_buf() {
            Ok(available) => available,
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            Err(error) => return Err(error),
        };
        let end = memchr::memchr2(b'\n', b'\r', available);
        let is_return = end.is_some_and(|end| available[end] == b'\r');
        let part = match end {
            Some(end) => &available[..=end],
            None => available,
        };
        let taken = part.len().min(room);
        buffer.extend_from_slice(&part[..taken]);
        room -= taken;
        line.is_cut |= taken < part.len();
        let count = part.len();
        line.count += count as u64;
        input.consume(count);
        if is_return && next_byte(input)? == Some(b'\n') {
            if room > 0 {
                buffer.push(b'\n');
            }
            line.count += 1;
            input.consume(1);
        }
        if end.is_some() || count == 0 {
            return Ok(line);
        }
    }
}

/// Passes over empty lines a buffer at a time, and returns their number.
///
/// # Errors
/// The input cannot be read, or `is_over` says that nobody waits for it any more.
pub(crate) fn skip_empty(input: &mut impl BufRead, is_over: &dyn Fn() -> bool) -> io::Result<u64> {
    let (mut lines, mut previous) = (0, 0);
    loop {
        let available = input.fill_buf()?;
        let count = available
            .iter()
            .take_while(|byte| matches!(byte, b'\n' | b'\r'))
            .count();
        for &byte in &available[..count] {
            lines += u64::from((previous, byte) != (b'\r', b'\n'));
            previous = byte;
        }
        let has_ended = count == 0 || count < available.len();
        input.consume(count);
        if has_ended {
            return Ok(lines);
        }
        if is_over() {
            return Err(io::Error::other("the query has ended"));
        }
    }
}

/// The byte that follows, which stays where it is.
fn next_byte(input: &mut impl BufRead) -> io::Result<Option<u8>> {
    loop {
        match input.fill_buf() {
            Ok(available) => return Ok(available.first().copied()),
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
}

/// A line without its end.
pub(crate) fn without_end(line: &[u8]) -> &[u8] {
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    line.strip_suffix(b"\r").unwrap_or(line)
}

/// Bytes as text, with a mark for those that are no UTF-8. Most are, and checking that alone is quicker.
pub(crate) fn text_of(bytes: &[u8]) -> Cow<'_, str> {
    std::str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::Borrowed)
}

/// What is wrong with a record that is too long.
pub(crate) fn too_long(what: &str, bytes_max: usize) -> String {
    format!("the {what} is longer than {bytes_max} bytes, which is the most that is read")
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use super::*;

    #[test]
    fn a_line_that_is_too_long_is_cut_and_the_next_is_whole() {
        let text = b"ab\nabcdef\n\nabcd";
        // Small pieces, so that lines span them.
        let mut input = BufReader::with_capacity(2, &text[..]);
        let mut read = || {
            let mut buffer = Vec::new();
            let line = read_line(&mut input, &mut buffer, 4).unwrap();
            (String::from_utf8(buffer).unwrap(), line.count, line.is_cut)
        };
        assert_eq!(read(), ("ab\n".to_owned(), 3, false));
        assert_eq!(read(), ("abcd".to_owned(), 7, true));
        assert_eq!(read(), ("\n".to_owned(), 1, false));
        assert_eq!(read(), ("abcd".to_owned(), 4, false));
        assert_eq!(read(), (String::new(), 0, false));
    }

    #[test]
    fn every_line_end_ends_a_line() {
        let mut input = BufReader::with_capacity(2, &b"a\rb\r\nc\n\rd"[..]);
        let mut lines = Vec::new();
        loop {
            let mut buffer = Vec::new();
            if read_line(&mut input, &mut buffer, 9).unwrap().count == 0 {
                break;
            }
            lines.push(String::from_utf8(buffer).unwrap());
        }
        assert_eq!(lines, ["a\r", "b\r\n", "c\n", "\r", "d"]);
    }
}
