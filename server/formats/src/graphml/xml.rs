//! XML as a sequence of tags and texts. Only the predefined entities are expanded.

use std::collections::BTreeMap;
use std::io::{self, Read, Take};
use std::path::Path;

use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};
use retrograph_errors::chain;
use retrograph_ingest::{Encoding, Input};
use retrograph_textfile::NAME_THE_ENCODING;

use crate::invalid;

/// The longest tag or text, and the deepest nesting of tags.
pub(super) const PIECE_BYTES_MAX: usize = 64 << 20;
const DEPTH_MAX: usize = 256;

pub(super) struct Tag {
    pub name: String,
    pub attributes: BTreeMap<String, String>,
}

pub(super) enum Piece {
    Open(Tag),
    Text(String),
    Close,
}

/// What a `<data>` tag contains.
pub(super) enum Content {
    Text(String),
    /// Further tags, as yEd writes them, with the captions that the drawing shows, one on each line.
    Drawing(String),
}

pub(super) struct Xml {
    reader: Reader<Take<Input>>,
    buffer: Vec<u8>,
    depth: usize,
    /// The line on which the last piece ends.
    pub line: u64,
}

fn tag(start: &BytesStart<'_>) -> Result<Tag, quick_xml::Error> {
    let mut attributes = BTreeMap::new();
    for attribute in start.attributes() {
        let attribute = attribute?;
        attributes.insert(
            attribute.key.as_ref().to_owned(),
            attribute
                .normalized_value(XmlVersion::Explicit1_0)?
                .into_owned(),
        );
    }
    Ok(Tag {
        name: start.local_name().as_ref().to_owned(),
        attributes,
    })
}

impl Xml {
    pub fn open(path: &Path, encoding: Option<Encoding>) -> io::Result<Self> {
        let mut reader = Reader::from_reader(Input::open(path, encoding)?.take(0));
        reader.config_mut().expand_empty_elements = true;
        Ok(Self {
            reader,
            buffer: Vec::new(),
            depth: 0,
            line: 1,
        })
    }

    pub fn position(&self) -> u64 {
        self.reader.get_ref().get_ref().position()
    }

    /// The next piece; none at the end of the document.
    pub fn next(&mut self) -> io::Result<Option<Piece>> {
        loop {
            self.buffer.clear();
            self.reader.get_mut().set_limit(PIECE_BYTES_MAX as u64);
            let line = self.line;
            let wrong = |reason: &dyn std::fmt::Display| invalid(format!("line {line}: {reason}"));
            let event = self.reader.read_event_into(&mut self.buffer);
            if self.reader.get_ref().limit() == 0 {
                return Err(wrong(&format!(
                    "a tag or a text is longer than the limit of {PIECE_BYTES_MAX} bytes"
                )));
            }
            let event = event.map_err(|error| match error {
                quick_xml::Error::Encoding(_) => {
                    wrong(&format!("it is not UTF-8; {NAME_THE_ENCODING}"))
                }
                other => wrong(&chain(&other)),
            })?;
            if !matches!(event, Event::End(_)) {
                self.line += event.matches('\n').count() as u64;
            }
            return Ok(Some(match event {
                Event::Start(_) if self.depth == DEPTH_MAX => {
                    return Err(wrong(&format!("tags are nested deeper than {DEPTH_MAX}")));
                }
                Event::Start(start) => {
                    self.depth += 1;
                    Piece::Open(tag(&start).map_err(|error| wrong(&chain(&error)))?)
                }
                Event::End(_) => {
                    self.depth = self.depth.saturating_sub(1);
                    Piece::Close
                }
                Event::Text(text) => Piece::Text(text.xml10_content().into_owned()),
                Event::CData(text) => Piece::Text(text.xml10_content().into_owned()),
                Event::GeneralRef(name) => {
                    let written = format!("&{};", &*name);
                    Piece::Text(
                        quick_xml::escape::unescape(&written)
                            .map_err(|_| wrong(&format!("the entity `{written}` is not expanded")))?
                            .into_owned(),
                    )
                }
                Event::Eof if self.depth > 0 => {
                    return Err(wrong(&"the file ends within its XML; is it whole?"));
                }
                Event::Eof => return Ok(None),
                _ => continue,
            }));
        }
    }

    /// Reads up to the end of the tag that was opened last.
    pub fn content(&mut self) -> io::Result<Content> {
        let (depth, mut text, mut is_drawing) = (self.depth, String::new(), false);
        // The captions so far, and the depth of the last one's tag while that is open.
        let (mut captions, mut caption_depth, mut bytes) = (Vec::new(), None, 0);
        while self.depth >= depth {
            match self.next()? {
                Some(Piece::Text(more)) if !is_drawing || caption_depth == Some(self.depth) => {
                    bytes += more.len();
                    if bytes > PIECE_BYTES_MAX {
                        return Err(invalid(format!(
                            "line {}: a text is longer than the limit of {PIECE_BYTES_MAX} bytes",
                            self.line
                        )));
                    }
                    captions.last_mut().unwrap_or(&mut text).push_str(&more);
                }
                Some(Piece::Open(tag)) => {
                    is_drawing = true;
                    if matches!(&*tag.name, "NodeLabel" | "EdgeLabel") {
                        captions.push(String::new());
                        (caption_depth, bytes) = (Some(self.depth), bytes + size_of::<String>());
                    }
                }
                Some(Piece::Close) => {
                    caption_depth = caption_depth.filter(|open| *open <= self.depth)
                }
                Some(Piece::Text(_)) => {}
                None => break,
            }
        }
        let mut captions = Vec::from_iter(
            captions
                .iter()
                .map(|it| it.trim())
                .filter(|it| !it.is_empty()),
        );
        // A group has the same caption for its open and its closed form.
        captions.dedup();
        Ok(match is_drawing {
            true => Content::Drawing(captions.join("\n")),
            false => Content::Text(text),
        })
    }
}
