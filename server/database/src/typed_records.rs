//! Typed records of `system`. A record is a node with one label, and each field of its struct is a property.
//!
//! A property that is missing or has another type is an error. A field is an [`Option`] if a record may lack it, because it is
//! set later or because a released format omitted it.

use std::sync::Arc;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;

use crate::system_records::{Record, Records};

/// A kind of record. [`record!`](crate::record) implements this.
pub trait SystemRecord: Sized {
    /// The label of the nodes.
    const LABEL: &'static str;

    /// Reads the properties of a node.
    ///
    /// # Errors
    /// A property is missing, or has another type.
    fn read(properties: &Record) -> Result<Self, QueryError>;

    /// The properties to store. A field that is `None` is null.
    fn properties(&self) -> Record;
}

/// A type that a field of a record can have.
pub trait Field: Sized {
    /// Reads a property, which is null if it is missing. Returns `None` if the value is not of this type.
    fn from_value(value: &Value) -> Option<Self>;

    /// The value that is stored.
    fn to_value(&self) -> Value;
}

/// Declares a struct that is stored in `system`. The label follows the name of the struct, and each field follows the name of
/// its property, so that renaming either in the code leaves the stored data alone. `CONTRIBUTING.md` has an example.
#[macro_export]
macro_rules! record {
    (
        $(#[$about:meta])*
        $visibility:vis struct $name:ident: $label:literal {
            $($(#[$about_field:meta])* $property:literal => $field:ident: $type:ty,)*
        }
    ) => {
        $(#[$about])*
        #[derive(Clone)]
        $visibility struct $name {
            $($(#[$about_field])* $visibility $field: $type,)*
        }

        impl $crate::SystemRecord for $name {
            const LABEL: &'static str = $label;

            fn read(properties: &$crate::Record) -> Result<Self, retrograph_engine::QueryError> {
                Ok(Self { $($field: properties.field($label, $property)?,)* })
            }

            fn properties(&self) -> $crate::Record {
                $crate::Record::of([$(($property, $crate::Field::to_value(&self.$field)),)*])
            }
        }
    };
}

/// Implements [`Field`] by a pattern of values, what is read from such a value, and the value that is written.
macro_rules! fields {
    ($($type:ty: $pattern:pat => $read:expr, |$field:ident| $write:expr;)*) => {$(
        impl Field for $type {
            fn from_value(value: &Value) -> Option<Self> {
                match value {
                    $pattern => $read,
                    _ => None,
                }
            }

            fn to_value(&self) -> Value {
                let $field = self;
                $write
            }
        }
    )*};
}

fields! {
    bool: Value::Bool(flag) => Some(*flag), |flag| Value::Bool(*flag);
    f64: Value::Float(number) => Some(*number), |number| Value::Float(*number);
    // Numbers from 2⁶³ on are stored as negative ones.
    u64: Value::Int(number) => Some(number.cast_unsigned()), |number| Value::Int(number.cast_signed());
    Version: Value::Int(number) => (*number).try_into().ok().map(Version), |version| version.0.to_value();
    SystemTime: Value::Int(micros) => Some(SystemTime(*micros)), |time| Value::Int(time.0);
    Arc<str>: Value::String(text) => Some(Arc::clone(text)), |text| Value::String(Arc::clone(text));
    Arc<[u8]>: Value::Bytes(bytes) => Some(Arc::clone(bytes)), |bytes| Value::Bytes(Arc::clone(bytes));
    [u8; 32]: Value::Bytes(bytes) => bytes[..].try_into().ok(), |bytes| Value::Bytes(bytes[..].into());
}

impl<T: Field> Field for Option<T> {
    fn from_value(value: &Value) -> Option<Self> {
        match value {
            Value::Null => Some(None),
            value => T::from_value(value).map(Some),
        }
    }

    fn to_value(&self) -> Value {
        self.as_ref().map_or(Value::Null, T::to_value)
    }
}

impl<T: Field> Field for Vec<T> {
    fn from_value(value: &Value) -> Option<Self> {
        match value {
            Value::List(items) => items.iter().map(T::from_value).collect(),
            _ => None,
        }
    }

    fn to_value(&self) -> Value {
        Value::List(self.iter().map(T::to_value).collect())
    }
}

/// A time of a record as a column of a procedure shows it.
pub fn datetime(time: impl Into<Option<SystemTime>>) -> Value {
    let time = time.into();
    time.map_or(Value::Null, |time| Value::DateTime(time.datetime().into()))
}

/// The error for a record that lacks a property, or has a wrong value in it.
#[must_use]
pub fn damaged_record(label: &str, property: &str) -> QueryError {
    let message = format!(
        "a record `{label}` of the graph `system` has no valid `{property}`; it is damaged, or was written by a later release"
    );
    RuntimeError::argument(message)
        .with_code(ErrorCode::Internal)
        .into()
}

impl Record {
    /// A property of a record with a label.
    ///
    /// # Errors
    /// The property is missing, or has another type.
    pub fn field<T: Field>(&self, label: &str, property: &str) -> Result<T, QueryError> {
        T::from_value(&self.value(property)).ok_or_else(|| damaged_record(label, property))
    }
}

/// Some properties, which the records that are looked for have.
type Key<'k> = &'k [(&'static str, Value)];

/// The pattern that binds the records with a label and a key to `r`.
fn matching(label: &str, key: Key<'_>) -> String {
    let properties = Vec::from_iter(key.iter().map(|(name, _)| format!("{name}: $key.{name}")));
    format!("MATCH (r:{label} {{{}}})", properties.join(", "))
}

fn parameter(key: Key<'_>) -> (&'static str, Value) {
    ("key", Value::map(key.iter().cloned()))
}

impl Records<'_> {
    /// The records that a statement returns, each as the map of its properties.
    ///
    /// # Errors
    /// The statement fails, or a record is damaged.
    pub fn read<T: SystemRecord, const N: usize>(
        &self,
        text: &str,
        parameters: [(&str, Value); N],
    ) -> Result<Vec<T>, QueryError> {
        self.run(text, parameters)?.iter().map(T::read).collect()
    }

    /// The records that have some properties, in no particular order.
    ///
    /// # Errors
    /// `system` cannot be read, or a record is damaged.
    pub fn find<T: SystemRecord>(&self, key: Key<'_>) -> Result<Vec<T>, QueryError> {
        let text = format!("{} RETURN properties(r)", matching(T::LABEL, key));
        self.read(&text, [parameter(key)])
    }

    /// Stores a record in place of those with a key, or as a new one if there is none.
    ///
    /// # Errors
    /// `system` cannot be changed.
    pub fn save<T: SystemRecord>(&self, key: Key<'_>, record: &T) -> Result<(), QueryError> {
        let text = format!("{} SET r += $fields RETURN {{}}", matching(T::LABEL, key));
        let fields = ("fields", record.properties().fields());
        match self.run(&text, [parameter(key), fields])?.is_empty() {
            true => self.create(record),
            false => Ok(()),
        }
    }

    /// Stores a new record.
    ///
    /// # Errors
    /// `system` cannot be changed.
    pub fn create<T: SystemRecord>(&self, record: &T) -> Result<(), QueryError> {
        let text = format!("CREATE (r:{}) SET r = $fields", T::LABEL);
        self.run(&text, [("fields", record.properties().fields())])
            .map(drop)
    }

    /// Deletes the records that have some properties.
    ///
    /// # Errors
    /// `system` cannot be changed.
    pub fn delete<T: SystemRecord>(&self, key: Key<'_>) -> Result<(), QueryError> {
        let text = format!("{} DELETE r", matching(T::LABEL, key));
        self.run(&text, [parameter(key)]).map(drop)
    }
}
