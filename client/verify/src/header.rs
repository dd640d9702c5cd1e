//! Headers of commits, read by what docs/reference/storage-format.md says of them, and by no code of the store.

use retrograph_ledger::Hash;

/// The flags of a header: its time is that of another system; it has one of the texts; it is a step of a job; it has a token.
const ASSERTED: u8 = 1;
const TEXTS: [u8; 4] = [2, 4, 8, 16];
const JOB: u8 = 32;
const HAS_TOKEN: u8 = 64;

/// What the header of a commit says.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Header {
    /// The version that it made.
    pub version: u64,
    /// Its time, in microseconds since 1970.
    pub time: i64,
    /// Whether that was told by an import of a history, and not seen on a clock.
    pub is_asserted: bool,
    /// Who made it.
    pub actor: String,
    /// For whom.
    pub on_behalf_of: Option<String>,
    /// Where its data is said to come from.
    pub source: Option<String>,
    /// What it is said to do; for an act of administration, the server says it.
    pub activity: Option<String>,
    /// What it is said to be for.
    pub purpose: Option<String>,
    /// The number of its effects.
    pub effects: u64,
    /// The root over them.
    pub root: Hash,
}

impl Header {
    pub(crate) fn read(header: &[u8]) -> Option<Self> {
        let mut bytes = Bytes(header);
        let [1, flags] = *bytes.take(2)? else {
            return None;
        };
        let (version, time, actor) = (bytes.number()?, bytes.number()?, bytes.text()?);
        let mut texts = [const { None }; 4];
        for (text, flag) in texts.iter_mut().zip(TEXTS) {
            if flags & flag != 0 {
                *text = Some(bytes.text()?);
            }
        }
        if flags & JOB != 0 {
            let (_name, _step, _watermark) = (bytes.counted()?, bytes.number()?, bytes.counted()?);
        }
        if flags & HAS_TOKEN != 0 {
            bytes.take(16)?;
        }
        let [on_behalf_of, source, activity, purpose] = texts;
        Some(Self {
            version,
            time: (time >> 1).cast_signed() ^ -(time & 1).cast_signed(),
            is_asserted: flags & ASSERTED != 0,
            actor,
            on_behalf_of,
            source,
            activity,
            purpose,
            effects: bytes.number()?,
            root: Hash(bytes.0.try_into().ok()?),
        })
    }
}

/// What is left to be read.
pub(crate) struct Bytes<'a>(pub &'a [u8]);

impl<'a> Bytes<'a> {
    pub fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        self.0.split_off(..count)
    }

    /// A number in groups of seven bits, the lowest first.
    pub fn number(&mut self) -> Option<u64> {
        let mut number = 0;
        for shift in (0..u64::BITS).step_by(7) {
            let byte = self.take(1)?[0];
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(number);
            }
        }
        None
    }

    /// Bytes behind their number.
    pub fn counted(&mut self) -> Option<&'a [u8]> {
        let count = usize::try_from(self.number()?).ok()?;
        self.take(count)
    }

    /// Text behind the number of its bytes.
    pub fn text(&mut self) -> Option<String> {
        String::from_utf8(self.counted()?.to_vec()).ok()
    }
}
