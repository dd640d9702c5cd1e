//! `apoc.version` and `apoc.help`.

use retrograph_graph::value::Value;

use super::{entry, str_at};
use crate::base::types::Type;
use crate::functions::procedures::listing::Listed;
use crate::functions::procedures::with_arguments;
use crate::functions::{Function, Procedure, all};

/// The version of the library whose signatures these are.
const VERSION: &str = "5.26.0";

pub(super) fn functions() -> Vec<Function> {
    vec![entry(
        "apoc.version",
        "The version of the APOC library whose functions and procedures these are.",
        [],
        0,
        Type::String,
        |_, _| Ok(VERSION.into()),
    )]
}

pub(super) fn procedures(listed: &Listed) -> Vec<Procedure> {
    let listed = listed.clone();
    vec![with_arguments(
        "apoc.help",
        "The functions and procedures of APOC whose names have a text in them.",
        &[("proc", Type::String)],
        1,
        &[
            ("type", Type::String),
            ("name", Type::String),
            ("text", Type::String),
            ("signature", Type::String),
            ("roles", Type::List(Box::new(Type::String))),
            ("writes", Type::Boolean),
            ("core", Type::Boolean),
            ("isDeprecated", Type::Boolean),
        ],
        move |_, arguments, sink| {
            let sought = str_at(arguments, 0)?.map_or(String::new(), |text| text.to_lowercase());
            let is_sought = |name: &str| {
                let name = name.to_lowercase();
                name.starts_with("apoc.") && name.contains(&sought)
            };
            let functions = all().iter().filter(|function| is_sought(function.name));
            let functions = functions.map(|function| {
                let signature = Value::from(function.signature());
                (
                    "function",
                    function.name.into(),
                    function.description.into(),
                    signature,
                    Value::Null,
                )
            });
            let procedures = listed.rows().into_iter().filter_map(|row| match &row[..] {
                [Value::String(name), signature, description, mode, ..] if is_sought(name) => {
                    let writes = Value::Bool(*mode == Value::from("WRITE"));
                    let name = Value::String(name.clone());
                    Some((
                        "procedure",
                        name,
                        description.clone(),
                        signature.clone(),
                        writes,
                    ))
                }
                _ => None,
            });
            let mut found: Vec<(&str, Value, Value, Value, Value)> =
                functions.chain(procedures).collect();
            found.sort_by(|left, right| left.1.cmp_order(&right.1));
            found
                .into_iter()
                .try_for_each(|(kind, name, text, signature, writes)| {
                    let is_deprecated = Value::Bool(false);
                    sink(vec![
                        kind.into(),
                        name,
                        text,
                        signature,
                        Value::Null,
                        writes,
                        Value::Bool(true),
                        is_deprecated,
                    ])
                })
        },
    )]
}
