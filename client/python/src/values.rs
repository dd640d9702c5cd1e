//! Values between the engine and Python. Types that Python has no literal for are made and read by `retrograph._values`.

use std::collections::BTreeMap;
use std::sync::Arc;

use pyo3::IntoPyObjectExt as _;
use pyo3::exceptions::{PyTypeError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyBytes, PyDict, PyFloat, PyInt, PyList, PyString, PyTuple};
use retrograph_engine::Output;
use retrograph_engine::output::{NodeOutput, RelationshipOutput, element_id};
use retrograph_graph::value::{Value, Vector};
use retrograph_ingest::json;

/// How deep a parameter may be nested. A list may contain itself.
const DEPTH_MAX: usize = 128;

type Object<'py> = PyResult<Bound<'py, PyAny>>;

pub(crate) struct Converter<'py>(Bound<'py, PyModule>);

impl<'py> Converter<'py> {
    pub fn new(py: Python<'py>) -> PyResult<Self> {
        py.import("retrograph._values").map(Self)
    }

    /// A value of a result.
    pub fn output(&self, output: &Output) -> Object<'py> {
        match output {
            Output::Value(value) => self.value(value),
            Output::List(items) => self.list(items, Self::output),
            Output::Map(entries) => self.map(entries, Self::output),
            Output::Node(node) => self.node(node),
            Output::Relationship(relationship) => self.relationship(relationship),
            Output::Path(path) => {
                let relationships =
                    self.list(&path.relationships, |own, (it, _)| own.relationship(it))?;
                self.0
                    .call_method1("path", (self.list(&path.nodes, Self::node)?, relationships))
            }
        }
    }

    fn value(&self, value: &Value) -> Object<'py> {
        let py = self.0.py();
        match value {
            Value::Null => Ok(py.None().into_bound(py)),
            Value::Bool(flag) => flag.into_bound_py_any(py),
            Value::Int(number) => number.into_bound_py_any(py),
            Value::Float(number) => number.into_bound_py_any(py),
            Value::String(text) => (&**text).into_bound_py_any(py),
            Value::Bytes(bytes) => Ok(PyBytes::new(py, bytes).into_any()),
            Value::List(items) => self.list(items, Self::value),
            Value::Map(entries) => self.map(entries, Self::value),
            Value::Vector(vector) => match &**vector {
                Vector::F32(items) => self.0.call_method1("vector", (items.to_vec(), 32)),
                Vector::F64(items) => self.0.call_method1("vector", (items.to_vec(), 64)),
            },
            other => self
                .0
                .call_method1("decode", (json::write(other).to_string(),)),
        }
    }

    fn list<T>(&self, items: &[T], convert: impl Fn(&Self, &T) -> Object<'py>) -> Object<'py> {
        items
            .iter()
            .map(|item| convert(self, item))
            .collect::<PyResult<Vec<_>>>()?
            .into_bound_py_any(self.0.py())
    }

    fn map<T>(
        &self,
        entries: &BTreeMap<Arc<str>, T>,
        convert: impl Fn(&Self, &T) -> Object<'py>,
    ) -> Object<'py> {
        let dict = PyDict::new(self.0.py());
        entries
            .iter()
            .try_for_each(|(key, value)| dict.set_item(&**key, convert(self, value)?))?;
        Ok(dict.into_any())
    }

    fn node(&self, node: &NodeOutput) -> Object<'py> {
        let labels = Vec::from_iter(node.labels.iter().map(|label| &**label));
        self.0.call_method1(
            "node",
            (
                node.element_id(),
                labels,
                self.map(&node.properties, Self::value)?,
            ),
        )
    }

    fn relationship(&self, it: &RelationshipOutput) -> Object<'py> {
        let [start, end] = [it.start, it.end].map(|node| element_id(node.into()));
        self.0.call_method1(
            "relationship",
            (
                it.element_id(),
                &*it.type_name,
                start,
                end,
                self.map(&it.properties, Self::value)?,
            ),
        )
    }

    /// The entries of a dictionary, which lies within so many others.
    pub fn entries(
        &self,
        dict: &Bound<'py, PyDict>,
        depth: usize,
    ) -> PyResult<BTreeMap<String, Value>> {
        let entry = |item: Bound<'py, PyAny>| {
            let (key, value): (Bound<'py, PyAny>, Bound<'py, PyAny>) = item.extract()?;
            let key = key.extract().map_err(|_| {
                PyTypeError::new_err(format!("the keys of a map are strings, and {key} is none"))
            })?;
            Ok((key, self.parameter(&value, depth + 1)?))
        };
        // The copy cannot change while Python code converts a value.
        dict.items().iter().map(entry).collect()
    }

    fn parameter(&self, given: &Bound<'py, PyAny>, depth: usize) -> PyResult<Value> {
        if depth > DEPTH_MAX {
            return Err(PyValueError::new_err(format!(
                "a parameter is nested more than {DEPTH_MAX} deep"
            )));
        }
        // The points and durations of Neo4j's driver are subclasses of tuple.
        Ok(if given.is_none() {
            Value::Null
        } else if given.is_instance_of::<PyBool>() {
            Value::Bool(given.extract()?)
        } else if given.is_instance_of::<PyInt>() {
            Value::Int(given.extract()?)
        } else if given.is_instance_of::<PyFloat>() {
            Value::Float(given.extract()?)
        } else if let Ok(text) = given.cast::<PyString>() {
            text.to_str()?.into()
        } else if let Ok(bytes) = given.cast::<PyBytes>() {
            Value::Bytes(bytes.as_bytes().into())
        } else if given.is_instance_of::<PyList>() || given.is_exact_instance_of::<PyTuple>() {
            Value::List(
                given
                    .try_iter()?
                    .map(|item| self.parameter(&item?, depth + 1))
                    .collect::<PyResult<_>>()?,
            )
        } else if let Ok(dict) = given.cast::<PyDict>() {
            Value::map(self.entries(dict, depth)?)
        } else {
            match self
                .0
                .call_method1("encode", (given,))?
                .extract::<(bool, Bound<'py, PyAny>)>()?
            {
                (false, native) => self.parameter(&native, depth + 1)?,
                (true, text) => {
                    let tagged = json::parse(text.extract::<String>()?.as_bytes())
                        .map_err(|error| error.to_string());
                    tagged
                        .and_then(|tagged| json::read(&tagged))
                        .map_err(PyValueError::new_err)?
                }
            }
        })
    }
}
