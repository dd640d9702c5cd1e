//! Writing rules into an access file. Its comments and its order stay.

use std::collections::{BTreeMap, BTreeSet};

use retrograph_engine::QueryError;
use retrograph_graph::value::Value;
use toml_edit::{Array, DocumentMut, Item, Table, TableLike};

use crate::file::{File, MANAGES};
use crate::rule::{Form, Rule, Rules, changes};
use crate::setting::instant;
use crate::{failed, refused};

/// The text of a file without rules that is about some sections.
pub(crate) fn empty(sections: &[&str]) -> String {
    format!(
        "{MANAGES} = {}\n",
        Array::from_iter(sections.iter().copied())
    )
}

/// The text of a file after it has been changed to have other rules.
pub(crate) fn patched(file: &File, wanted: &Rules) -> Result<String, QueryError> {
    let mut document: DocumentMut = file.text.parse().map_err(failed)?;
    let mut items = BTreeMap::<_, Vec<&str>>::new();
    for rule in wanted.keys().filter(|rule| rule.kind.form() == Form::Item) {
        let mut path = rule.path();
        let item = path.pop();
        items.entry(path).or_default().extend(item);
    }
    let (changes, mut rewritten) = (changes(&file.rules, wanted), BTreeSet::new());
    for change in &changes {
        let rule = &change.rule;
        let mut path = file.places.get(rule).map_or_else(
            || rule.path(),
            |place| place.path.iter().map(String::as_str).collect(),
        );
        let item =
            match (rule.kind.form(), &change.after) {
                (Form::Item, _) => {
                    path.pop();
                    if !rewritten.insert(path.clone()) {
                        continue;
                    }
                    items.get(&path).map(|items| list(items))
                }
                (_, None) => None,
                (Form::Table, Some(_)) => Some(Item::Table(Table::new())),
                (Form::Value, Some(value)) => Some(Item::Value(toml(value).ok_or_else(|| {
                    refused(format!("{rule} has a value that TOML cannot hold"))
                })?)),
            };
        set(document.as_table_mut(), &path, 0, item);
    }
    Ok(document.to_string().trim_start().to_owned())
}

/// A list with one item on each line if it is long, so that a change of one item is a change of one line.
fn list(items: &[&str]) -> Item {
    let mut array = Array::from_iter(items.iter().copied());
    if items.iter().map(|item| item.len() + 4).sum::<usize>() > 60 {
        array
            .iter_mut()
            .for_each(|item| item.decor_mut().set_prefix("\n    "));
        array.set_trailing_comma(true);
        array.set_trailing("\n");
    }
    Item::Value(array.into())
}

fn toml(value: &Value) -> Option<toml_edit::Value> {
    Some(match value {
        Value::Bool(flag) => (*flag).into(),
        Value::Int(number) => (*number).into(),
        Value::Float(number) => (*number).into(),
        Value::String(text) => (&**text).into(),
        Value::List(items) => items.iter().map(toml).collect::<Option<_>>()?,
        Value::Map(fields) => fields
            .iter()
            .map(|(key, value)| Some((&**key, toml(value)?)))
            .collect::<Option<_>>()?,
        other => jiff::Timestamp::from_microsecond(instant(other)?.0)
            .ok()?
            .to_string()
            .parse::<toml_edit::Datetime>()
            .ok()?
            .into(),
    })
}

/// Sets or removes the item of a path, of which `table` has the part at `depth`. Tables that only group others go with their last item.
fn set(table: &mut dyn TableLike, path: &[&str], depth: usize, item: Option<Item>) {
    let key = path[depth];
    if depth + 1 < path.len() {
        if item.is_some() && !table.contains_key(key) {
            let mut inner = Table::new();
            inner.set_implicit(true);
            table.insert(key, Item::Table(inner));
        }
        let Some(inner) = table.get_mut(key).and_then(Item::as_table_like_mut) else {
            return;
        };
        set(inner, path, depth + 1, item);
        match (inner.is_empty(), Rule::of_path(&path[..=depth])) {
            (false, _) => {}
            (true, None) => drop(table.remove(key)),
            // An empty table that is implied would not be printed.
            (true, Some(_)) => table
                .get_mut(key)
                .and_then(Item::as_table_mut)
                .into_iter()
                .for_each(|inner| inner.set_implicit(false)),
        }
        return;
    }
    match (table.get_mut(key), item) {
        (_, None) => drop(table.remove(key)),
        (None, Some(item)) => drop(table.insert(key, item)),
        (Some(old), Some(mut item)) => {
            if let (Some(old), Some(new)) = (old.as_value(), item.as_value_mut()) {
                *new.decor_mut() = old.decor().clone();
            }
            *old = item;
        }
    }
}
