//! Reads JSON into Bolt values, within a memory limit.
//!
//! Two bytes of JSON can become a value of 32 bytes, so a limit on the length of the text is not enough.

use std::cell::Cell;
use std::fmt;

use retrograph_bolt::{Map, Value};
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};

const BYTE_ORDER_MARK: &[u8] = b"\xEF\xBB\xBF";

/// What the first node of a map takes, however few entries it has.
const MAP_BYTES: usize = 11 * (size_of::<String>() + size_of::<Value>());

/// Reads one JSON value.
pub(crate) fn read(text: &[u8], memory_bytes_max: usize) -> Result<Value, serde_json::Error> {
    let text = text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text);
    let mut deserializer = serde_json::Deserializer::from_slice(text);
    let reader = Reader {
        bytes_left: &Cell::new(memory_bytes_max),
    };
    let value = reader.deserialize(&mut deserializer)?;
    deserializer.end()?;
    match oversized_integer(text) {
        Some(digits) => Err(Error::custom(format!(
            "the integer {digits:.40} does not fit into 64 signed bits"
        ))),
        None => Ok(value),
    }
}

/// The first integer of a JSON text that is not an `i64`. The parser would round it to a float.
fn oversized_integer(text: &[u8]) -> Option<&str> {
    let (mut is_in_string, mut is_escaped) = (false, false);
    let mut words = text.split(move |&byte| {
        let ends_word = is_in_string || !(byte.is_ascii_alphanumeric() || b"+-.".contains(&byte));
        is_in_string ^= byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        ends_word
    });
    words.find_map(|word| {
        let is_long_integer = word.len() >= 19 && word[1..].iter().all(u8::is_ascii_digit);
        let word = str::from_utf8(word).ok().filter(|_| is_long_integer)?;
        word.parse::<i64>().is_err().then_some(word)
    })
}

#[derive(Clone, Copy)]
struct Reader<'r> {
    bytes_left: &'r Cell<usize>,
}

impl Reader<'_> {
    fn spend<E: Error>(self, bytes: usize) -> Result<(), E> {
        let left = self.bytes_left.get().checked_sub(bytes);
        let exceeded = || E::custom("the values take more memory than bolt.message_memory_max");
        self.bytes_left.set(left.ok_or_else(exceeded)?);
        Ok(())
    }
}

impl<'de> DeserializeSeed<'de> for Reader<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        self.spend(size_of::<Value>())?;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Reader<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, bool: bool) -> Result<Value, E> {
        Ok(Value::Bool(bool))
    }

    fn visit_i64<E>(self, int: i64) -> Result<Value, E> {
        Ok(Value::Int(int))
    }

    fn visit_u64<E>(self, int: u64) -> Result<Value, E> {
        // `read` refuses the text if this wraps.
        Ok(Value::Int(int.cast_signed()))
    }

    fn visit_f64<E>(self, float: f64) -> Result<Value, E> {
        Ok(Value::Float(float))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Value, E> {
        self.spend(text.len())?;
        Ok(text.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = access.next_element_seed(self)? {
            items.push(item);
        }
        items.shrink_to_fit();
        Ok(Value::List(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut map = Map::new();
        while let Some(key) = access.next_key::<String>()? {
            self.spend(size_of::<String>() + key.len())?;
            map.insert(key, access.next_value_seed(self)?);
        }
        if !map.is_empty() {
            self.spend(MAP_BYTES)?;
        }
        Ok(Value::Map(map))
    }
}
