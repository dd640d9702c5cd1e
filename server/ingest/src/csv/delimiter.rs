//! What stands between the columns of a file that does not say it.

/// What tables have between their columns, each with the name that `--delimiter` takes.
const USUAL: [(u8, &str); 4] = [
    (b',', "comma"),
    (b';', "semicolon"),
    (b'\t', "tab"),
    (b'|', "pipe"),
];

/// A character of the header line that may be the delimiter. The greater of two is the more likely one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Candidate {
    /// How many of the first rows have as many fields as the header, if they are split at it.
    pub(super) fitting_rows: usize,
    /// How often the header has it outside of quotes and braces.
    count: usize,
    pub(super) delimiter: u8,
    name: &'static str,
}

impl Candidate {
    pub(super) fn all_in(line: &str, quote: Option<u8>) -> Vec<Self> {
        let count = |delimiter: u8| {
            let mut is_within = false;
            let outside = line.bytes().filter(|&byte| {
                is_within = match byte {
                    _ if Some(byte) == quote => !is_within,
                    b'{' => true,
                    b'}' => false,
                    _ => is_within,
                };
                byte == delimiter && !is_within
            });
            outside.count()
        };
        let all = USUAL.into_iter().map(|(delimiter, name)| Self {
            fitting_rows: 0,
            count: count(delimiter),
            delimiter,
            name,
        });
        all.filter(|candidate| candidate.count > 0).collect()
    }
}

/// The delimiter of a file with this header line, or a message if two are about as likely.
pub(super) fn choose(mut candidates: Vec<Candidate>, line: &str) -> Result<u8, String> {
    candidates.sort_unstable();
    let [.., other, best] = candidates[..] else {
        return Ok(candidates.first().map_or(b',', |only| only.delimiter));
    };
    // Names of columns hold commas far more often than semicolons or tabs.
    let is_weak = best.delimiter == b',' && (other.delimiter != b'|' || line.contains(", "));
    if best.fitting_rows > other.fitting_rows || (best.count > other.count && !is_weak) {
        return Ok(best.delimiter);
    }
    let (a, b) = (best.name, other.name);
    Err(format!(
        "{a} or {b} may stand between the columns; say --delimiter {a} or --delimiter {b}"
    ))
}

/// The name of a character in a text that usually stands between columns.
pub(super) fn name_within(text: &str) -> Option<&'static str> {
    let mut usual = USUAL.into_iter();
    let found = usual.find(|(delimiter, _)| text.as_bytes().contains(delimiter));
    found.map(|(_, name)| name)
}
