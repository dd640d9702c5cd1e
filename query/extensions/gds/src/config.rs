//! The map of settings that most procedures take last. Keys are compared without regard to case, and null counts as absent.

use std::cell::RefCell;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::value::{Map, Value};

use crate::refused;

/// These settings concern how GDS runs, and change no result.
const IGNORED: [&str; 8] = [
    "concurrency",
    "readConcurrency",
    "writeConcurrency",
    "jobId",
    "sudo",
    "logProgress",
    "username",
    "writeToResultStore",
];

pub(crate) struct Config<'c> {
    procedure: &'c str,
    given: Arc<Map>,
    /// The settings that were asked for, with their values or defaults.
    used: RefCell<Map>,
}

/// The strings of a string or of a list.
pub(crate) fn names(value: &Value) -> Option<Vec<Arc<str>>> {
    match value {
        Value::Null => Some(Vec::new()),
        Value::String(name) => Some(vec![name.clone()]),
        Value::List(items) => items
            .iter()
            .map(|item| {
                names(item)?
                    .pop()
                    .filter(|_| matches!(item, Value::String(_)))
            })
            .collect(),
        _ => None,
    }
}

pub(crate) const fn as_number(value: &Value) -> Option<f64> {
    match value {
        Value::Int(number) => Some(*number as f64),
        Value::Float(number) => Some(*number),
        _ => None,
    }
}

impl<'c> Config<'c> {
    pub fn new(procedure: &'c str, given: &Value) -> Result<Self, QueryError> {
        let given = match given {
            Value::Null => Arc::default(),
            Value::Map(map) => Arc::clone(map),
            other => {
                return Err(refused(format!(
                    "{procedure}() takes a map of settings, not {other}"
                )));
            }
        };
        Ok(Self {
            procedure,
            given,
            used: RefCell::default(),
        })
    }

    pub fn wrong(&self, key: &str, wanted: &str) -> QueryError {
        refused(format!("{}(): `{key}` is to be {wanted}", self.procedure))
    }

    pub fn value(&self, key: &str, default: impl Into<Value>) -> Value {
        let given = self
            .given
            .iter()
            .find(|(own, value)| own.eq_ignore_ascii_case(key) && !value.is_null());
        let value = given.map_or_else(|| default.into(), |(_, value)| value.clone());
        self.used.borrow_mut().insert(key.into(), value.clone());
        value
    }

    /// Whether the caller has given a setting.
    pub fn has(&self, key: &str) -> bool {
        self.given
            .iter()
            .any(|(name, value)| name.eq_ignore_ascii_case(key) && !value.is_null())
    }

    pub fn text(&self, key: &str) -> Result<Option<Arc<str>>, QueryError> {
        match self.value(key, Value::Null) {
            Value::Null => Ok(None),
            Value::String(text) if !text.is_empty() => Ok(Some(text)),
            _ => Err(self.wrong(key, "a string that is not empty")),
        }
    }

    pub fn required(&self, key: &str) -> Result<Arc<str>, QueryError> {
        self.text(key)?.ok_or_else(|| self.wrong(key, "given"))
    }

    /// The place of a word among some, of which the first is the default.
    pub fn choice(&self, key: &str, words: &[&str]) -> Result<usize, QueryError> {
        let given = self.value(key, words[0]);
        let place = words.iter().position(
            |word| matches!(&given, Value::String(text) if text.eq_ignore_ascii_case(word)),
        );
        place.ok_or_else(|| self.wrong(key, &format!("one of {}", words.join(", "))))
    }

    pub fn flag(&self, key: &str, default: bool) -> Result<bool, QueryError> {
        match self.value(key, Value::Bool(default)) {
            Value::Bool(truth) => Ok(truth),
            _ => Err(self.wrong(key, "true or false")),
        }
    }

    pub fn number(&self, key: &str, default: f64, [min, max]: [f64; 2]) -> Result<f64, QueryError> {
        let number = as_number(&self.value(key, Value::Float(default)))
            .filter(|number| (min..=max).contains(number));
        number.ok_or_else(|| {
            self.wrong(
                key,
                &if max < f64::MAX {
                    format!("a number from {min} to {max}")
                } else {
                    "a number that is not too small".to_owned()
                },
            )
        })
    }

    /// An integer of at least `min`. One above 2³² − 1 counts as that.
    pub fn count(
        &self,
        key: &str,
        default: Option<u32>,
        min: u32,
    ) -> Result<Option<u32>, QueryError> {
        match self.value(
            key,
            default.map_or(Value::Null, |number| Value::Int(number.into())),
        ) {
            Value::Null => Ok(None),
            Value::Int(number) if number >= min.into() => {
                Ok(Some(u32::try_from(number).unwrap_or(u32::MAX)))
            }
            _ => Err(self.wrong(key, &format!("an integer of at least {min}"))),
        }
    }

    pub fn count_or(&self, key: &str, default: u32, min: u32) -> Result<u32, QueryError> {
        Ok(self.count(key, Some(default), min)?.unwrap_or(default))
    }

    pub fn seed(&self, key: &str) -> Result<u64, QueryError> {
        match self.value(key, Value::Int(0)) {
            Value::Int(seed) => Ok(seed.cast_unsigned()),
            _ => Err(self.wrong(key, "an integer")),
        }
    }

    /// Some labels or types; none for `*`.
    pub fn filter(&self, key: &str) -> Result<Option<Vec<Arc<str>>>, QueryError> {
        let names = names(&self.value(key, Value::list(["*".into()])))
            .ok_or_else(|| self.wrong(key, "a list of strings"))?;
        Ok(Some(names).filter(|names| !names.iter().any(|name| **name == *"*")))
    }

    /// Refuses the settings that nothing has asked for, and returns the others.
    pub fn finish(&self) -> Result<Value, QueryError> {
        let used = self.used.borrow();
        let known = || used.keys().map(|key| &**key);
        let is_unknown = |(key, value): &(&Arc<str>, &Value)| {
            !value.is_null()
                && !known()
                    .chain(IGNORED)
                    .any(|own| own.eq_ignore_ascii_case(key))
        };
        match self.given.iter().find(is_unknown) {
            Some((key, _)) => Err(refused(format!(
                "{}() has no setting `{key}` here; it has {}",
                self.procedure,
                Vec::from_iter(known()).join(", ")
            ))),
            None => Ok(Value::Map(Arc::new(used.clone()))),
        }
    }
}
