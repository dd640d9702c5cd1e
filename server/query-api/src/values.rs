//! Writes Bolt values as plain or typed JSON.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use retrograph_bolt::value::{Node, Path, Relationship, Structure};
use retrograph_bolt::{Map, Value};

use crate::media::Format;
use crate::scalar;

/// Appends JSON to a buffer.
pub(crate) struct ValueWriter<'o> {
    pub(crate) out: &'o mut Vec<u8>,
    pub(crate) format: Format,
}

impl ValueWriter<'_> {
    /// Appends text that is JSON already.
    pub(crate) fn raw(&mut self, json: &str) {
        self.out.extend_from_slice(json.as_bytes());
    }

    pub(crate) fn string(&mut self, text: &str) {
        // Writing a string to memory cannot fail.
        let _ = serde_json::to_writer(&mut *self.out, text);
    }

    fn separated<T>(&mut self, items: impl IntoIterator<Item = T>, write: impl Fn(&mut Self, T)) {
        for (index, item) in items.into_iter().enumerate() {
            if index > 0 {
                self.raw(",");
            }
            write(self, item);
        }
    }

    pub(crate) fn list(&mut self, items: &[Value]) {
        self.raw("[");
        self.separated(items, Self::value);
        self.raw("]");
    }

    /// Writes the entries of a map without its braces.
    pub(crate) fn entries(&mut self, map: &Map) {
        self.separated(map, |writer, (key, value)| {
            writer.string(key);
            writer.raw(":");
            writer.value(value);
        });
    }

    pub(crate) fn map(&mut self, map: &Map) {
        self.raw("{");
        self.entries(map);
        self.raw("}");
    }

    /// Writes a value, with its type if the format has types.
    fn typed(&mut self, name: &str, write: impl FnOnce(&mut Self)) {
        if self.format == Format::Plain {
            return write(self);
        }
        self.raw(r#"{"$type":"#);
        self.string(name);
        self.raw(r#","_value":"#);
        write(self);
        self.raw("}");
    }

    pub(crate) fn value(&mut self, value: &Value) {
        match value {
            Value::Null => self.typed("Null", |it| it.raw("null")),
            Value::Bool(bool) => self.typed("Boolean", |it| it.raw(&bool.to_string())),
            Value::Int(int) => self.number("Integer", &int.to_string(), true),
            Value::Float(float) => self.number("Float", &float_text(*float), float.is_finite()),
            Value::Bytes(bytes) => self.typed("Base64", |it| it.string(&STANDARD.encode(bytes))),
            Value::String(text) => self.typed("String", |it| it.string(text)),
            Value::List(items) => self.typed("List", |it| it.list(items)),
            Value::Map(map) => self.typed("Map", |it| it.map(map)),
            Value::Structure(structure) => match &**structure {
                Structure::Node(node) => self.node(node),
                Structure::Relationship(relationship) => self.relationship(relationship),
                Structure::Path(path) => self.typed("Path", |it| it.path(path)),
                other => match scalar::text_of(other) {
                    // As in Neo4j, plain JSON omits the name of a zone, so that any ISO 8601 parser reads the text.
                    Some((_, text)) if self.format == Format::Plain => {
                        self.string(text.split('[').next().unwrap_or_default());
                    }
                    Some((name, text)) => self.typed(name, |it| it.string(&text)),
                    // The remaining structures belong to paths or to versions of Bolt before 5.0.
                    None => self.typed("Unsupported", |it| it.string("a value of an unknown type")),
                },
            },
        }
    }

    fn number(&mut self, name: &str, text: &str, is_json: bool) {
        match self.format {
            Format::Plain if is_json => self.raw(text),
            _ => self.typed(name, |it| it.string(text)),
        }
    }

    /// Writes a piece of JSON that differs between the formats.
    fn either(&mut self, plain: &str, typed: &str) {
        self.raw(match self.format {
            Format::Plain => plain,
            Format::Typed => typed,
        });
    }

    fn node(&mut self, node: &Node) {
        self.typed("Node", |it| {
            it.either(r#"{"elementId":"#, r#"{"_element_id":"#);
            it.string(&node.element_id);
            it.either(r#","labels":["#, r#","_labels":["#);
            it.separated(&node.labels, |it, label| it.string(label));
            it.either(r#"],"properties":"#, r#"],"_properties":"#);
            it.map(&node.properties);
            it.raw("}");
        });
    }

    fn relationship(&mut self, of: &Relationship) {
        let ids = [&of.element_id, &of.start_element_id, &of.end_element_id];
        self.relationship_of(ids, &of.kind, &of.properties);
    }

    fn relationship_of(&mut self, [id, start, end]: [&String; 3], kind: &str, properties: &Map) {
        self.typed("Relationship", |it| {
            it.either(r#"{"elementId":"#, r#"{"_element_id":"#);
            it.string(id);
            it.either(r#","startNodeElementId":"#, r#","_start_node_element_id":"#);
            it.string(start);
            it.either(r#","endNodeElementId":"#, r#","_end_node_element_id":"#);
            it.string(end);
            it.either(r#","type":"#, r#","_type":"#);
            it.string(kind);
            it.either(r#","properties":"#, r#","_properties":"#);
            it.map(properties);
            it.raw("}");
        });
    }

    /// Writes the nodes and relationships of a path alternately.
    fn path(&mut self, path: &Path) {
        let steps = path.indices.as_chunks::<2>().0.iter().map_while(|step| {
            let number = usize::try_from(step[0].unsigned_abs()).ok()?;
            let relationship = path.relationships.get(number.checked_sub(1)?)?;
            let next = path.nodes.get(usize::try_from(step[1]).ok()?)?;
            Some((relationship, step[0] > 0, next))
        });
        self.raw("[");
        if let Some(mut last) = path.nodes.first() {
            self.node(last);
            for (of, is_forward, next) in steps {
                let (start, end) = if is_forward {
                    (last, next)
                } else {
                    (next, last)
                };
                self.raw(",");
                let ids = [&of.element_id, &start.element_id, &end.element_id];
                self.relationship_of(ids, &of.kind, &of.properties);
                self.raw(",");
                self.node(next);
                last = next;
            }
        }
        self.raw("]");
    }
}

/// A float as Java prints it, and so Neo4j: always with a point, and with an exponent outside of 10⁻³ to 10⁷.
pub(crate) fn float_text(float: f64) -> String {
    if float.is_infinite() {
        return if float > 0.0 { "Infinity" } else { "-Infinity" }.to_owned();
    }
    if float.is_nan() || float == 0.0 || (1e-3..1e7).contains(&float.abs()) {
        return format!("{float:?}");
    }
    let text = format!("{float:E}");
    match text.contains('.') {
        true => text,
        false => text.replacen('E', ".0E", 1),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;
    use crate::{json, typed};

    fn written(value: &Value, format: Format) -> Vec<u8> {
        let mut out = Vec::new();
        ValueWriter {
            out: &mut out,
            format,
        }
        .value(value);
        out
    }

    fn structures() -> impl Strategy<Value = Structure> {
        let numbers = (
            -99_999_999_999..99_999_999_999_i64,
            0..1_000_000_000_i64,
            -1_080..=1_080_i64,
        );
        (numbers, any::<[f64; 3]>()).prop_flat_map(
            |((seconds, nanoseconds, minutes), [x, y, z])| {
                let (offset_seconds, days) = (minutes * 60, seconds / 86_400);
                let of_day = seconds.rem_euclid(86_400) * 1_000_000_000 + nanoseconds;
                let zone = "Europe/Berlin".to_owned();
                prop::sample::select(vec![
                    Structure::Date { days },
                    Structure::LocalTime {
                        nanoseconds: of_day,
                    },
                    Structure::Time {
                        nanoseconds: of_day,
                        offset_seconds,
                    },
                    Structure::LocalDateTime {
                        seconds,
                        nanoseconds,
                    },
                    Structure::DateTime {
                        seconds,
                        nanoseconds,
                        offset_seconds,
                    },
                    Structure::DateTimeZoneId {
                        seconds,
                        nanoseconds,
                        zone,
                    },
                    Structure::Duration {
                        months: minutes,
                        days,
                        seconds,
                        nanoseconds,
                    },
                    Structure::Point2D { srid: 7203, x, y },
                    Structure::Point3D {
                        srid: 9157,
                        x,
                        y,
                        z,
                    },
                ])
            },
        )
    }

    fn nested(leaves: impl Strategy<Value = Value> + 'static) -> impl Strategy<Value = Value> {
        leaves.prop_recursive(3, 20, 4, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..4).prop_map(Value::List),
                prop::collection::btree_map(any::<String>(), inner, 0..4).prop_map(Value::Map),
            ]
        })
    }

    fn of_json() -> impl Strategy<Value = Value> {
        prop_oneof![
            Just(Value::Null),
            any::<bool>().prop_map(Value::Bool),
            any::<i64>().prop_map(Value::Int),
            any::<f64>().prop_map(Value::Float),
            any::<String>().prop_map(Value::String),
        ]
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_typed_value_is_read_as_it_was_written(value in nested(prop_oneof![
            of_json(),
            any::<Vec<u8>>().prop_map(Value::Bytes),
            Just(Value::Float(f64::NEG_INFINITY)),
            structures().prop_map(Value::structure),
        ])) {
            let json = json::read(&written(&value, Format::Typed), usize::MAX).expect("JSON");
            prop_assert_eq!(typed::read(json), Ok(value));
        }

        #[test]
        fn a_plain_value_of_a_json_type_is_read_as_it_was_written(value in nested(of_json())) {
            let json = json::read(&written(&value, Format::Plain), usize::MAX).expect("JSON");
            prop_assert_eq!(json, value);
        }
    }

    #[test]
    fn floats_are_written_as_neo4j_writes_them() {
        let floats = [1.0, -0.0, 0.001, 1e7, 1.5e-7, f64::NAN, f64::INFINITY];
        let list = Value::List(floats.map(Value::Float).to_vec());
        let expected = br#"[1.0,-0.0,0.001,1.0E7,1.5E-7,"NaN","Infinity"]"#;
        assert_eq!(written(&list, Format::Plain), expected);
    }
}
