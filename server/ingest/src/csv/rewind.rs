//! An input to which bytes can be given back, so that they are read again.

use std::io::{self, BufRead, Read};

pub(super) struct Rewind<R> {
    input: R,
    /// What was given back last, and how much of that has been read again.
    back: Vec<u8>,
    at: usize,
    /// The bytes that were read for the first time, and those that were given back.
    fresh: u64,
    repeated: u64,
}

impl<R> Rewind<R> {
    pub(super) const fn new(input: R) -> Self {
        Self {
            input,
            back: Vec::new(),
            at: 0,
            fresh: 0,
            repeated: 0,
        }
    }

    pub(super) const fn inner(&self) -> &R {
        &self.input
    }

    /// How often each byte has been given back, on average and rounded down.
    pub(super) fn repetitions(&self) -> u64 {
        self.repeated / self.fresh.max(1)
    }

    /// Puts the bytes that were read last in front of what is still to be read.
    pub(super) fn give_back(&mut self, bytes: &[u8]) {
        self.repeated += bytes.len() as u64;
        let rest = &self.back[self.at..];
        match self.at.checked_sub(bytes.len()) {
            // The bytes came from here, so nothing is copied.
            Some(at) if self.back[at..self.at] == *bytes => self.at = at,
            _ => (self.back, self.at) = ([bytes, rest].concat(), 0),
        }
    }
}

impl<R: BufRead> BufRead for Rewind<R> {
    #[inline]
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.at < self.back.len() {
            return Ok(&self.back[self.at..]);
        }
        self.input.fill_buf()
    }

    #[inline]
    fn consume(&mut self, count: usize) {
        if self.at < self.back.len() {
            self.at += count;
        } else {
            self.fresh += count as u64;
            self.input.consume(count);
        }
    }
}

impl<R: BufRead> Read for Rewind<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.fill_buf()?.read(buffer)?;
        self.consume(count);
        Ok(count)
    }
}
