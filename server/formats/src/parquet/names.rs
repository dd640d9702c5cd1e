//! The names of a Parquet file's columns, and the columns that the folders of a partitioned data set add.

use std::path::Path;

use parquet::basic::{ConvertedType, Repetition};
use parquet::schema::types::{SchemaDescriptor, Type};
use percent_encoding::percent_decode_str;
use retrograph_graph::value::Value;

/// The name of each leaf of a schema. The levels that only make up a list or a map are left out.
pub(super) fn of_columns(schema: &SchemaDescriptor) -> Vec<String> {
    let name = |at: usize| {
        let (column, mut node) = (schema.column(at), schema.get_column_root(at));
        let (mut parts, mut is_item) = (vec![node.name()], false);
        for part in column.path().parts().iter().skip(1) {
            let Some(child) = node.get_fields().iter().find(|field| field.name() == part) else {
                break;
            };
            let converted = node.get_basic_info().converted_type();
            let is_collection = matches!(
                converted,
                ConvertedType::LIST | ConvertedType::MAP | ConvertedType::MAP_KEY_VALUE
            );
            let is_level = is_collection && is_repeated(child);
            if !is_level && !is_item {
                parts.push(child.name());
            }
            // In the older layouts, the repeated group is itself the item.
            is_item = is_level
                && converted == ConvertedType::LIST
                && child.is_group()
                && child.get_fields().len() == 1
                && child.name() != "array"
                && !child.name().ends_with("_tuple");
            node = child;
        }
        parts.join("_")
    };
    (0..schema.num_columns()).map(name).collect()
}

fn is_repeated(node: &Type) -> bool {
    let info = node.get_basic_info();
    info.has_repetition() && info.repetition() == Repetition::REPEATED
}

/// The names and values in folders such as `country=NO` that directly contain a file, as Hive, Spark and PyArrow write them.
pub(super) fn of_partitions(file: &Path) -> Vec<(String, Value)> {
    let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let file = std::path::absolute(file).unwrap_or_else(|_| file.to_owned());
    let pairs = file
        .iter()
        .rev()
        .skip(1)
        .map_while(|folder| folder.to_str()?.split_once('='));
    Vec::from_iter(pairs.map(|(name, value)| match value {
        "__HIVE_DEFAULT_PARTITION__" | "NULL" => (decoded(name), Value::Null),
        _ => (decoded(name), Value::string(decoded(value))),
    }))
}
