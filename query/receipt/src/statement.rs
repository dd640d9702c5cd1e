//! What a receipt says in public.
//!
//! | field | content |
//! | --- | --- |
//! | 0 | the format: 1 |
//! | 1 | the id of the receipt, 16 bytes |
//! | 2 | the name of the ledger that holds the statement |
//! | 3, 4 | the id of the graph, 16 bytes, and its incarnation |
//! | 5 | the version that was read |
//! | 6 | the system time of that version, in microseconds since 1970 |
//! | 7 | the valid time that was asked for, likewise; absent without one |
//! | 8 | the epoch of the policy |
//! | 9 | when the answer was given, likewise |
//! | 10 | the root over the answer |
//! | 11 | whether the rows have an order |
//! | 12 | the class of the plan: 0 deterministic, 1 pinned, 2 not replayable |
//! | 13 | whether all rows left |
//! | 14, 15 | which run of a member gave the answer, and the number of the statement in it, from 1 on; absent if it does not number them |
//! | 16–21 | commitments to query text, parameters, principal, number of rows, what replay is given of the plan, and the purpose; the last two are absent without one |

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use retrograph_ledger::Hash;

use crate::answer::RowOrder;
use crate::cbor::{Fields, Malformed, Reader, Reason, Writer};

/// The number of this format.
const FORMAT: u64 = 1;

/// The id of a receipt, random or otherwise unique. Shown as a UUID.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ReceiptId(pub [u8; 16]);

impl fmt::Display for ReceiptId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let id = u128::from_be_bytes(self.0);
        let [a, b, c, d, e] = [(96, 32), (80, 16), (64, 16), (48, 16), (0, 48)]
            .map(|(shift, bits)| (id >> shift) as u64 & ((1 << bits) - 1));
        write!(f, "{a:08x}-{b:04x}-{c:04x}-{d:04x}-{e:012x}")
    }
}

impl FromStr for ReceiptId {
    type Err = NoReceiptId;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let digits: Vec<u8> = text.bytes().filter(|byte| *byte != b'-').collect();
        let (pairs, []) = digits.as_chunks::<2>() else {
            return Err(NoReceiptId);
        };
        let digit = |byte: u8| char::from(byte).to_digit(16);
        let byte = |[high, low]: &[u8; 2]| u8::try_from(digit(*high)? << 4 | digit(*low)?).ok();
        let bytes: Option<Vec<u8>> = pairs.iter().map(byte).collect();
        let bytes = bytes.and_then(|bytes| bytes.try_into().ok());
        bytes.map(Self).ok_or(NoReceiptId)
    }
}

/// A text is no id of a receipt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the id of a receipt is a UUID")]
pub struct NoReceiptId;

/// How far another run of the query can be expected to give the same answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Plan {
    /// Every plan gives the same answer over the same state.
    Deterministic,
    /// The same plan with the same input gives the same answer; the opening names both.
    Pinned,
    /// Nothing makes it repeat.
    NotReplayable,
}

/// A field that only the opening shows. The statement commits to it under its number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Field {
    /// The text of the query.
    Text,
    /// The parameters.
    Parameters,
    /// Who asked.
    Principal,
    /// The number of rows.
    Rows,
    /// What replay has to be given of the plan and its input.
    Pins,
    /// What the answer was wanted for, as claimed.
    Purpose,
}

impl Field {
    /// The number of the field in statement and opening.
    #[must_use]
    pub const fn number(self) -> u8 {
        match self {
            Self::Text => 16,
            Self::Parameters => 17,
            Self::Principal => 18,
            Self::Rows => 19,
            Self::Pins => 20,
            Self::Purpose => 21,
        }
    }
}

impl fmt::Display for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Text => "query text",
            Self::Parameters => "parameters",
            Self::Principal => "principal",
            Self::Rows => "number of rows",
            Self::Pins => "plan",
            Self::Purpose => "purpose",
        })
    }
}

/// Commitments to the private fields; made by [`Opening::commitments`](crate::Opening::commitments).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Commitments {
    /// To the text of the query.
    pub text: Hash,
    /// To the parameters.
    pub parameters: Hash,
    /// To who asked.
    pub principal: Hash,
    /// To the number of rows.
    pub rows: Hash,
    /// To what replay has to be given, of a pinned plan.
    pub pins: Option<Hash>,
    /// To what the answer was wanted for, if that was claimed.
    pub purpose: Option<Hash>,
}

/// The place of a statement among all that a member makes about a graph, by which one shows that is missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Place {
    /// Which run of which member: a random number.
    pub run: u64,
    /// Which statement of it, from 1 on.
    pub number: u64,
}

/// What a receipt says in public of one execution of a query.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Statement {
    /// The receipt.
    pub id: ReceiptId,
    /// The name of the ledger that holds this statement.
    pub ledger: Arc<str>,
    /// The graph that was asked.
    pub graph: [u8; 16],
    /// Its incarnation.
    pub incarnation: u64,
    /// The version that was read.
    pub version: u64,
    /// The system time of that version, in microseconds since 1970.
    pub system_time: i64,
    /// The valid time that was asked for, if any, likewise.
    pub valid_time: Option<i64>,
    /// The epoch of the policy in force.
    pub policy_epoch: u64,
    /// When the answer was given, likewise.
    pub answered_at: i64,
    /// The root over the answer: [`AnswerRoot::root`](crate::AnswerRoot::root).
    pub answer: Hash,
    /// Whether the rows have an order.
    pub order: RowOrder,
    /// How far another run gives the same answer.
    pub plan: Plan,
    /// Whether all rows left, or the query ended early.
    pub is_complete: bool,
    /// Its place among others, if they are numbered.
    pub place: Option<Place>,
    /// Commitments to what the opening shows.
    pub commitments: Commitments,
}

impl Statement {
    /// The bytes that the ledger holds as a leaf and that are signed.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut writer = Writer::with_capacity(384);
        writer.begin_map();
        writer.field(0).unsigned(FORMAT);
        writer.field(1).bytes(&self.id.0);
        writer.field(2).text(&self.ledger);
        writer.field(3).bytes(&self.graph);
        writer.field(4).unsigned(self.incarnation);
        writer.field(5).unsigned(self.version);
        writer.field(6).int(self.system_time);
        if let Some(time) = self.valid_time {
            writer.field(7).int(time);
        }
        writer.field(8).unsigned(self.policy_epoch);
        writer.field(9).int(self.answered_at);
        writer.field(10).bytes(self.answer.as_bytes());
        writer.field(11).bool(self.order == RowOrder::Total);
        writer.field(12).unsigned(match self.plan {
            Plan::Deterministic => 0,
            Plan::Pinned => 1,
            Plan::NotReplayable => 2,
        });
        writer.field(13).bool(self.is_complete);
        if let Some(place) = self.place {
            writer.field(14).unsigned(place.run);
            writer.field(15).unsigned(place.number);
        }
        let c = &self.commitments;
        for (field, hash) in [
            (Field::Text, Some(&c.text)),
            (Field::Parameters, Some(&c.parameters)),
            (Field::Principal, Some(&c.principal)),
            (Field::Rows, Some(&c.rows)),
            (Field::Pins, c.pins.as_ref()),
            (Field::Purpose, c.purpose.as_ref()),
        ] {
            if let Some(hash) = hash {
                writer.field(field.number()).bytes(hash.as_bytes());
            }
        }
        writer.end();
        writer.into_bytes()
    }

    /// Reads a statement.
    pub fn decode(bytes: &[u8]) -> Result<Self, Malformed> {
        let reader = &mut Reader::new(bytes);
        let mut fields = reader.fields()?;
        fields.format(FORMAT, reader)?;
        // The fields of the literal are evaluated in the order in which they stand here.
        let statement = Self {
            id: ReceiptId(fields.value(1, reader, Reader::array)?),
            ledger: fields.value(2, reader, Reader::text)?.into(),
            graph: fields.value(3, reader, Reader::array)?,
            incarnation: fields.value(4, reader, Reader::unsigned)?,
            version: fields.value(5, reader, Reader::unsigned)?,
            system_time: fields.value(6, reader, Reader::int)?,
            valid_time: fields.optional(7, reader, Reader::int)?,
            policy_epoch: fields.value(8, reader, Reader::unsigned)?,
            answered_at: fields.value(9, reader, Reader::int)?,
            answer: Hash(fields.value(10, reader, Reader::array)?),
            order: match fields.value(11, reader, Reader::bool)? {
                true => RowOrder::Total,
                false => RowOrder::None,
            },
            plan: fields.value(12, reader, plan)?,
            is_complete: fields.value(13, reader, Reader::bool)?,
            place: match fields.optional(14, reader, Reader::unsigned)? {
                None => None,
                Some(run) => Some(Place {
                    run,
                    number: fields.value(15, reader, Reader::unsigned)?,
                }),
            },
            commitments: Commitments {
                text: commitment(Field::Text, &mut fields, reader)?,
                parameters: commitment(Field::Parameters, &mut fields, reader)?,
                principal: commitment(Field::Principal, &mut fields, reader)?,
                rows: commitment(Field::Rows, &mut fields, reader)?,
                pins: fields
                    .optional(Field::Pins.number(), reader, Reader::array)?
                    .map(Hash),
                purpose: fields
                    .optional(Field::Purpose.number(), reader, Reader::array)?
                    .map(Hash),
            },
        };
        fields.finish(reader)?;
        reader.finish()?;
        Ok(statement)
    }
}

fn plan(reader: &mut Reader<'_>) -> Result<Plan, Malformed> {
    let before = reader.clone();
    match reader.unsigned()? {
        0 => Ok(Plan::Deterministic),
        1 => Ok(Plan::Pinned),
        2 => Ok(Plan::NotReplayable),
        _ => Err(before.wrong(Reason::Expected("a class of plans: 0, 1 or 2"))),
    }
}

fn commitment<'a>(
    field: Field,
    fields: &mut Fields<'a>,
    reader: &mut Reader<'a>,
) -> Result<Hash, Malformed> {
    fields
        .value(field.number(), reader, Reader::array)
        .map(Hash)
}
