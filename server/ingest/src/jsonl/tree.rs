//! A tree of JSON that borrows its texts and keeps members in a list. The hash tables of [`Json`] would take most of the time of
//! reading a line.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use serde::de::value::SeqAccessDeserializer;
use serde::de::{Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value as Json;

/// Members are searched one by one, up to so many.
const SEARCHED_MAX: usize = 16;

/// A value of JSON.
pub(super) enum Tree<'t> {
    Text(Cow<'t, str>),
    /// A name that repeats has its last value in its first place.
    Object(Vec<(Cow<'t, str>, Self)>),
    Other(Json),
}

impl Tree<'_> {
    /// The member of an object.
    pub fn get(&self, name: &str) -> Option<&Self> {
        let Self::Object(members) = self else {
            return None;
        };
        members
            .iter()
            .find_map(|(key, value)| (key == name).then_some(value))
    }

    pub fn as_str(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            _ => None,
        }
    }

    pub const fn is_null(&self) -> bool {
        matches!(self, Self::Other(Json::Null))
    }

    pub fn json(&self) -> Cow<'_, Json> {
        Cow::Owned(match self {
            Self::Other(json) => return Cow::Borrowed(json),
            Self::Text(text) => Json::from(&**text),
            Self::Object(members) => members
                .iter()
                .map(|(key, value)| (&**key, value.json().into_owned()))
                .collect(),
        })
    }
}

impl<'t> Deserialize<'t> for Tree<'t> {
    fn deserialize<D: Deserializer<'t>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TreeVisitor)
    }
}

#[derive(Deserialize)]
struct Name<'t>(#[serde(borrow)] Cow<'t, str>);

struct TreeVisitor;

impl<'t> Visitor<'t> for TreeVisitor {
    type Value = Tree<'t>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Tree<'t>, E> {
        Ok(Tree::Other(Json::Null))
    }

    fn visit_bool<E>(self, value: bool) -> Result<Tree<'t>, E> {
        Ok(Tree::Other(value.into()))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Tree<'t>, E> {
        Ok(Tree::Other(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Tree<'t>, E> {
        Ok(Tree::Other(value.into()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Tree<'t>, E> {
        Ok(Tree::Other(value.into()))
    }

    fn visit_borrowed_str<E>(self, text: &'t str) -> Result<Tree<'t>, E> {
        Ok(Tree::Text(text.into()))
    }

    fn visit_str<E>(self, text: &str) -> Result<Tree<'t>, E> {
        Ok(Tree::Text(text.to_owned().into()))
    }

    fn visit_seq<A: SeqAccess<'t>>(self, items: A) -> Result<Tree<'t>, A::Error> {
        Json::deserialize(SeqAccessDeserializer::new(items)).map(Tree::Other)
    }

    fn visit_map<A: MapAccess<'t>>(self, mut entries: A) -> Result<Tree<'t>, A::Error> {
        let mut members: Vec<(Cow<'t, str>, _)> = Vec::with_capacity(8);
        let mut later_places = BTreeMap::new();
        while let Some((Name(name), value)) = entries.next_entry()? {
            let mut searched = members.iter().take(SEARCHED_MAX);
            let place = match searched.position(|(known, _)| *known == name) {
                Some(place) => place,
                None if members.len() < SEARCHED_MAX => members.len(),
                None => *later_places.entry(name.clone()).or_insert(members.len()),
            };
            match members.get_mut(place) {
                Some(member) => member.1 = value,
                None => members.push((name, value)),
            }
        }
        Ok(Tree::Object(members))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json::{parse, parse_as};

    #[test]
    fn a_text_and_each_start_of_it_is_read_as_the_library_reads_it() {
        let many: Vec<_> = (0..60)
            .map(|at| format!("\"k{}\":{at}", at * 7 % 25))
            .collect();
        for text in [
            r#"{"a":-1,"b\n":[1.5,{"c":"é"},null],"\u0061":{"d":true,"e":"\"","d":null},"f":-0,"g":1e3}"#.to_owned(),
            format!("{{{}}}", many.join(",")),
            "{\"a\":".repeat(200),
        ] {
            for end in 0..=text.len() {
                let text = &text.as_bytes()[..end];
                let own = parse_as::<Tree<'_>>(text).map(|tree| tree.json().to_string());
                assert_eq!(own, parse(text).map(|json| json.to_string()));
            }
        }
    }
}
