//! GraphML as NetworkX, APOC, TinkerPop, Gephi and igraph write it. Nested graphs are flattened.

mod xml;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_graph::value::Value;
use retrograph_ingest::change::Properties;
use retrograph_ingest::{
    Change, Encoding, Event, ExternalId, Item, Place, Progress, Reject, Source, SourceError,
    parse_text, records,
};

use self::xml::{Content, Piece, Tag, Xml};
use crate::invalid;

/// A `<key>`, which declares a property.
struct Key {
    name: Arc<str>,
    /// `node`, `edge`, `graph` or `all`.
    domain: String,
    kind: String,
    /// APOC writes a list as JSON, and the type of its items here.
    is_list: bool,
    default: Option<String>,
}

/// A node or an edge whose end has not been read yet.
struct Element {
    tag: Tag,
    line: u64,
    /// The text for each key.
    data: BTreeMap<String, String>,
    caption: Option<String>,
}

/// A GraphML file as a source.
pub struct GraphmlSource {
    path: PathBuf,
    encoding: Option<Encoding>,
    name: Arc<str>,
    bytes: u64,
    labels: Vec<Arc<str>>,
    type_name: Arc<str>,
    xml: Xml,
    keys: BTreeMap<String, Key>,
    /// The tags that are open. Only nodes and edges are kept.
    open: Vec<Option<Element>>,
}

fn unread(path: &Path) -> impl Fn(io::Error) -> SourceError {
    move |source| SourceError::Read {
        path: path.to_owned(),
        source,
    }
}

/// Opens a file, and reads up to its root.
fn begin(path: &Path, encoding: Option<Encoding>) -> io::Result<Xml> {
    let mut xml = Xml::open(path, encoding)?;
    loop {
        match xml.next()? {
            Some(Piece::Open(root)) if root.name == "graphml" => return Ok(xml),
            Some(Piece::Text(text)) if text.trim().is_empty() => {}
            _ => return Err(invalid("it is no GraphML, which begins with <graphml>")),
        }
    }
}

impl GraphmlSource {
    /// Opens a file. All nodes get `labels`, and the edges that name no type get `type_name`.
    ///
    /// # Errors
    /// It cannot be read, or is no GraphML.
    pub fn open(
        path: &Path,
        encoding: Option<Encoding>,
        labels: Vec<Arc<str>>,
        type_name: Arc<str>,
    ) -> Result<Self, SourceError> {
        let xml = begin(path, encoding).map_err(unread(path))?;
        let bytes = std::fs::metadata(path).map_or(0, |data| data.len());
        Ok(Self {
            path: path.to_owned(),
            encoding,
            name: path.display().to_string().into(),
            bytes,
            labels,
            type_name,
            xml,
            keys: BTreeMap::new(),
            open: Vec::new(),
        })
    }

    /// Reads up to the end of the next node or edge.
    fn element(&mut self) -> io::Result<Option<Element>> {
        let mut last_key = None;
        while let Some(piece) = self.xml.next()? {
            match piece {
                Piece::Open(mut tag) => match &*tag.name {
                    "data" => match (
                        self.xml.content()?,
                        tag.attributes.remove("key"),
                        self.open.last_mut(),
                    ) {
                        (Content::Text(text), Some(key), Some(Some(element))) => {
                            _ = element.data.insert(key, text)
                        }
                        (Content::Drawing(caption), _, Some(Some(element)))
                            if !caption.is_empty() =>
                        {
                            element.caption = Some(caption)
                        }
                        _ => {}
                    },
                    "default" => {
                        let text = match self.xml.content()? {
                            Content::Text(text) => Some(text),
                            Content::Drawing(_) => None,
                        };
                        last_key.iter().for_each(|id| {
                            drop(
                                self.keys
                                    .entry(String::clone(id))
                                    .and_modify(|key| key.default.clone_from(&text)),
                            )
                        });
                    }
                    "node" | "edge" | "hyperedge" => self.open.push(Some(Element {
                        tag,
                        line: self.xml.line,
                        data: BTreeMap::new(),
                        caption: None,
                    })),
                    name => {
                        if name == "key" {
                            last_key = self.declare(tag);
                        }
                        self.open.push(None);
                    }
                },
                Piece::Close => {
                    if let Some(Some(element)) = self.open.pop() {
                        return Ok(Some(element));
                    }
                }
                Piece::Text(_) => {}
            }
        }
        Ok(None)
    }

    /// Returns under which name the key is kept. APOC gives a key of nodes and a key of edges the same id.
    fn declare(&mut self, mut tag: Tag) -> Option<String> {
        let mut take = |name: &str| tag.attributes.remove(name);
        let (id, domain, of_items) = (
            take("id")?,
            take("for").unwrap_or_else(|| "all".to_owned()),
            take("attr.list"),
        );
        let kept = format!("{domain} {id}");
        let key = Key {
            name: take("attr.name").unwrap_or(id).into(),
            domain,
            is_list: of_items.is_some(),
            kind: of_items
                .or_else(|| take("attr.type"))
                .unwrap_or_else(|| "string".to_owned()),
            default: None,
        };
        self.keys.insert(kept.clone(), key);
        Some(kept)
    }

    fn properties(&self, element: &Element) -> Result<BTreeMap<Arc<str>, Value>, String> {
        let domain = &*element.tag.name;
        let defaults = self
            .keys
            .values()
            .filter(|key| key.domain == domain || key.domain == "all");
        let mut properties = BTreeMap::new();
        for (key, text) in defaults.filter_map(|key| Some((key, key.default.as_ref()?))) {
            properties.insert(key.name.clone(), key.value(text)?);
        }
        for (id, text) in &element.data {
            match self
                .keys
                .get(&format!("{domain} {id}"))
                .or_else(|| self.keys.get(&format!("all {id}")))
            {
                Some(key) => properties.insert(key.name.clone(), key.value(text)?),
                None => properties.insert(id.as_str().into(), text.as_str().into()),
            };
        }
        properties.retain(|_, value| !value.is_null());
        if let Some(caption) = &element.caption {
            let name = if properties.contains_key("caption") {
                "yed_caption"
            } else {
                "caption"
            };
            properties.insert(name.into(), caption.as_str().into());
        }
        Ok(properties)
    }

    fn change(&self, element: &Element) -> Result<Change, String> {
        let (attributes, mut properties) = (&element.tag.attributes, self.properties(element)?);
        let id = |name: &str| {
            attributes
                .get(name)
                .map(|id| ExternalId {
                    space: "".into(),
                    id: id.as_str().into(),
                })
                .ok_or_else(|| format!("<{}> needs `{name}`", element.tag.name))
        };
        // The first of some properties, which names labels or a type.
        let mut take = |attribute: &str, names: &[&str]| {
            let found = names
                .iter()
                .find(|name| matches!(properties.get(**name), Some(Value::String(_))))
                .and_then(|name| properties.remove(*name));
            match (attributes.get(attribute), found) {
                (Some(text), _) => Some(Arc::from(text.as_str())),
                (_, Some(Value::String(text))) => Some(text),
                _ => None,
            }
        };
        match &*element.tag.name {
            "node" => {
                let (key, own) = (
                    id("id")?,
                    take("labels", &["labels", "labelV"]).unwrap_or_default(),
                );
                let labels = own
                    .split(':')
                    .filter(|label| !label.is_empty())
                    .map(Arc::from)
                    .chain(self.labels.iter().cloned());
                // APOC's ids are made up for the file. Those of NetworkX are the names of the nodes.
                if !attributes.contains_key("labels") {
                    properties
                        .entry("id".into())
                        .or_insert_with(|| key.id.as_str().into());
                }
                Ok(Change::node(
                    key,
                    labels.collect(),
                    Properties::from_iter(properties),
                ))
            }
            "edge" => {
                let type_name = take("label", &["labelE", "label", "TYPE"])
                    .filter(|name| !name.is_empty())
                    .unwrap_or_else(|| self.type_name.clone());
                Ok(Change::relationship(
                    type_name,
                    id("source")?,
                    id("target")?,
                    Properties::from_iter(properties),
                ))
            }
            _ => Err("a hyperedge cannot be a relationship".to_owned()),
        }
    }
}

impl Key {
    fn value(&self, text: &str) -> Result<Value, String> {
        let value = match &*self.kind {
            _ if self.is_list => records::parse(text.as_bytes()).and_then(|list| {
                if list.is_storable() {
                    Ok(list)
                } else {
                    Err("a property cannot hold this list".to_owned())
                }
            }),
            "string" => Ok(text.into()),
            _ if text.trim().is_empty() => Ok(Value::Null),
            "float" | "double" => text
                .trim()
                .parse()
                .map(Value::Float)
                .map_err(|_| format!("`{text}` is no number")),
            kind => parse_text(kind, text),
        };
        value.map_err(|reason| format!("property `{}`: {reason}", self.name))
    }
}

impl Source for GraphmlSource {
    fn describe(&self) -> String {
        format!(
            "GraphML {}",
            self.path.file_name().unwrap_or_default().display()
        )
    }

    fn fingerprint(&self) -> String {
        format!("{}:{}", self.describe(), self.bytes)
    }

    fn next(&mut self) -> Result<Option<Event>, SourceError> {
        let read = self.element();
        Ok(read.map_err(unread(&self.path))?.map(|element| {
            let place = Place {
                file: self.name.clone(),
                line: element.line,
                column: 0,
            };
            match self.change(&element) {
                Ok(change) => Event::Item(Item::new(change, place)),
                Err(reason) => Event::Reject(Reject {
                    place,
                    reason,
                    text: format!("{} {:?}", element.tag.name, element.tag.attributes),
                }),
            }
        }))
    }

    fn progress(&self) -> Progress {
        Progress {
            done: self.xml.position(),
            total: self.bytes,
        }
    }

    fn for_reading_ahead(&mut self) -> Option<&mut (dyn Source + Send)> {
        Some(self)
    }

    fn files(&self) -> Vec<Arc<str>> {
        vec![self.name.clone()]
    }

    fn refers_ahead(&self) -> bool {
        true
    }

    fn restart(&mut self) -> Result<(), SourceError> {
        self.xml = begin(&self.path, self.encoding).map_err(unread(&self.path))?;
        self.open.clear();
        Ok(())
    }
}
