//! The values of Parquet's logical types.

use std::sync::Arc;

use num_bigint::{BigInt, Sign};
use parquet::basic::{ConvertedType, LogicalType, TimeUnit, Type};
use parquet::data_type::Int96;
use parquet::schema::types::ColumnDescriptor;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::{Date, DateTime, Duration, LocalDateTime, LocalTime};
use retrograph_ingest::records::number;

const NANOSECONDS: i64 = 1_000_000_000;
const SECONDS_PER_DAY: i64 = 86_400;

/// The Julian day of 1970-01-01.
const JULIAN_EPOCH: i64 = 2_440_588;

/// What the integers or the bytes of a column stand for. Times have the number of their units in a second.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Meaning {
    Plain,
    Unsigned,
    Text,
    Uuid,
    Half,
    /// Decimals of a scale, as numbers if they fit.
    Decimal(usize),
    /// Decimals of a scale, as the nearest floats.
    Rounded(usize),
    /// Decimals of a scale, as their digits.
    DecimalText(usize),
    UnsignedText,
    Interval,
    Date,
    Time(i64),
    Instant(i64),
    LocalDateTime(i64),
}

impl Meaning {
    pub fn of(column: &ColumnDescriptor) -> Self {
        let per_second = |unit: &TimeUnit| match unit {
            TimeUnit::MILLIS => 1_000,
            TimeUnit::MICROS => 1_000_000,
            TimeUnit::NANOS => NANOSECONDS,
        };
        match (column.logical_type_ref(), column.converted_type()) {
            (Some(LogicalType::Timestamp(it)), _) if it.is_adjusted_to_u_t_c => {
                Self::Instant(per_second(&it.unit))
            }
            (Some(LogicalType::Timestamp(it)), _) => Self::LocalDateTime(per_second(&it.unit)),
            (Some(LogicalType::Time(it)), _) => Self::Time(per_second(&it.unit)),
            (Some(LogicalType::Uuid), _) => Self::Uuid,
            (Some(LogicalType::Float16), _) => Self::Half,
            (_, ConvertedType::UTF8 | ConvertedType::ENUM | ConvertedType::JSON) => Self::Text,
            (_, ConvertedType::DECIMAL) => {
                Self::Decimal(column.type_scale().clamp(0, 1_000) as usize)
            }
            (_, ConvertedType::INTERVAL) => Self::Interval,
            (_, ConvertedType::DATE) => Self::Date,
            (_, ConvertedType::TIME_MILLIS) => Self::Time(1_000),
            (_, ConvertedType::TIME_MICROS) => Self::Time(1_000_000),
            (_, ConvertedType::TIMESTAMP_MILLIS) => Self::Instant(1_000),
            (_, ConvertedType::TIMESTAMP_MICROS) => Self::Instant(1_000_000),
            (_, ConvertedType::UINT_32 | ConvertedType::UINT_64) => Self::Unsigned,
            _ => Self::Plain,
        }
    }

    /// Whether a column may have values that neither an integer nor a float holds exactly.
    pub fn may_overflow(self, column: &ColumnDescriptor) -> bool {
        match self {
            Self::Decimal(0) => column.type_precision() > 18,
            Self::Decimal(_) => column.type_precision() > 15,
            Self::Unsigned => column.physical_type() == Type::INT64,
            _ => false,
        }
    }

    /// The same column with all digits of its numbers, as text.
    pub const fn as_text(self) -> Self {
        match self {
            Self::Decimal(scale) | Self::Rounded(scale) => Self::DecimalText(scale),
            Self::Unsigned => Self::UnsignedText,
            other => other,
        }
    }

    fn of_decimal(self, unscaled: &BigInt, scale: usize) -> Value {
        let text = decimal_text(unscaled, scale);
        match self {
            Self::Rounded(_) => text.parse().map_or(Value::Null, Value::Float),
            Self::DecimalText(_) => Value::string(text),
            _ => number(&text),
        }
    }

    pub fn of_integer(self, integer: i64) -> Value {
        let split = |units: i64| {
            (
                integer.div_euclid(units),
                (integer.rem_euclid(units) * (NANOSECONDS / units)) as u32,
            )
        };
        match self {
            Self::Unsigned if integer < 0 => Value::string(integer.cast_unsigned().to_string()),
            Self::UnsignedText => Value::string(integer.cast_unsigned().to_string()),
            Self::Decimal(scale) | Self::Rounded(scale) | Self::DecimalText(scale) => {
                self.of_decimal(&integer.into(), scale)
            }
            Self::Date => Value::Date(Date { epoch_day: integer }),
            Self::Time(units) => Value::LocalTime(LocalTime {
                nanosecond_of_day: integer.saturating_mul(NANOSECONDS / units).cast_unsigned(),
            }),
            Self::Instant(units) => instant(split(units)),
            Self::LocalDateTime(units) => {
                let (epoch_second, nanosecond) = split(units);
                Value::LocalDateTime(LocalDateTime {
                    epoch_second,
                    nanosecond,
                })
            }
            _ => Value::Int(integer),
        }
    }

    pub fn of_bytes(self, bytes: &[u8]) -> Value {
        let value = match self {
            Self::Text => std::str::from_utf8(bytes).ok().map(Value::from),
            Self::Uuid => uuid::Uuid::from_slice(bytes)
                .ok()
                .map(|uuid| Value::string(uuid.to_string())),
            Self::Half => bytes
                .try_into()
                .ok()
                .map(|bytes| Value::Float(half::f16::from_le_bytes(bytes).to_f64())),
            Self::Decimal(scale) | Self::Rounded(scale) | Self::DecimalText(scale) => {
                Some(self.of_decimal(&BigInt::from_signed_bytes_be(bytes), scale))
            }
            Self::Interval => interval(bytes),
            _ => None,
        };
        value.unwrap_or_else(|| Value::Bytes(bytes.into()))
    }
}

/// The timestamps of Spark and Hive: the nanosecond of the day, and the Julian day.
pub(super) fn of_int96(value: &Int96) -> Value {
    let &[low, high, day] = value.data() else {
        return Value::Null;
    };
    let nanoseconds = (u64::from(high) << 32 | u64::from(low)).cast_signed();
    let second =
        (i64::from(day) - JULIAN_EPOCH) * SECONDS_PER_DAY + nanoseconds.div_euclid(NANOSECONDS);
    instant((second, nanoseconds.rem_euclid(NANOSECONDS) as u32))
}

fn instant((epoch_second, nanosecond): (i64, u32)) -> Value {
    Value::DateTime(Arc::new(DateTime {
        epoch_second,
        nanosecond,
        offset_seconds: 0,
        zone: None,
    }))
}

/// Months, days and milliseconds, each in four bytes.
fn interval(bytes: &[u8]) -> Option<Value> {
    let (&[months, days, milliseconds], []) = bytes.as_chunks() else {
        return None;
    };
    let [months, days, milliseconds] =
        [months, days, milliseconds].map(|it| i64::from(u32::from_le_bytes(it)));
    Some(Value::Duration(Arc::new(Duration {
        months,
        days,
        seconds: milliseconds / 1_000,
        nanoseconds: (milliseconds % 1_000) as i32 * 1_000_000,
    })))
}

fn decimal_text(unscaled: &BigInt, scale: usize) -> String {
    let digits = format!("{:0>1$}", unscaled.magnitude().to_string(), scale + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    let (sign, point) = (
        if unscaled.sign() == Sign::Minus {
            "-"
        } else {
            ""
        },
        if scale > 0 { "." } else { "" },
    );
    format!("{sign}{whole}{point}{fraction}")
}
