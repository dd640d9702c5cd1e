//! The events of a batch, side by side in a few arrays.
//!
//! An [`Event`] by itself takes some 300 bytes, an allocation for each of its lists and a count of references for each of its
//! names. Here a name is kept once, and the next batch has the memory of the one before.

mod shape;

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;

use crate::by_name::ByName;
use crate::change::{Change, IdRef, Mode};
use crate::source::{Event, Item, Place, Reject, Source, SourceError, Stated};
pub use shape::Shape;

/// Events that are read one by one keep up to so many names.
const NAMES_KEPT_MAX: usize = 4_096;

/// The number of a name among those of some events.
#[derive(Clone, Copy)]
pub(crate) struct Name(u32);

/// Tells under which events a [`Name`] holds: no two have the same, nor do they keep theirs when they are cleared.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Numbering(u64);

impl Default for Numbering {
    fn default() -> Self {
        static GIVEN: AtomicU64 = AtomicU64::new(0);
        Self(GIVEN.fetch_add(1, Ordering::Relaxed))
    }
}

/// Events in their order. Ids, labels and properties are pushed first, and belong to the item that is ended next.
#[derive(Default)]
pub struct Events {
    entries: Vec<Entry>,
    /// Each with its space, and where it ends in `id_text`.
    ids: Vec<(Name, usize)>,
    id_text: String,
    labels: Vec<Name>,
    properties: Vec<(Name, Value)>,
    /// What the items were read from.
    text: String,
    /// Of each event that has details, or is a reject.
    rare: Vec<Result<Details, Reject>>,
    names: Vec<Arc<str>>,
    numbers: ByName<Name>,
    numbering: Numbering,
    /// The place of the first item that does more than to create, or states something.
    first_other: Option<usize>,
}

/// It owns nothing, so that it is written in place and never dropped.
#[derive(Clone, Copy)]
struct Entry {
    head: Head,
    ends: Ends,
}

/// Where the parts of an event end in their arrays, and those of the next one begin.
#[derive(Clone, Copy, Default)]
struct Ends {
    ids: usize,
    labels: usize,
    properties: usize,
    text: usize,
    rare: usize,
}

/// What an item has beside its ids, labels, properties, text and details.
#[derive(Clone, Copy)]
pub(crate) struct Head {
    pub kind: Kind<Name>,
    pub mode: Mode,
    pub file: Name,
    pub line: u64,
}

/// Nobody reads it.
const HEAD_OF_REJECTS: Head = Head {
    kind: Kind::Node,
    mode: Mode::Create,
    file: Name(0),
    line: 0,
};

/// What an item changes, with names of some type.
#[derive(Clone, Copy)]
pub enum Kind<N> {
    /// A node, which has all the ids of the item.
    Node,
    /// A relationship of this type. The ids are its own, if it has one, and those of its start and end.
    Relationship(N),
    /// A constraint or an index, which this statement makes.
    Schema(N),
}

/// What most items do not have.
#[derive(Default, PartialEq)]
pub(crate) struct Details {
    pub time: Option<SystemTime>,
    pub stated: Stated,
    pub column: u64,
    pub has_no_text: bool,
}

impl Events {
    /// Appends an event.
    pub fn push(&mut self, event: Event) {
        match event {
            Event::Item(item) => self.push_item(item),
            Event::Reject(reject) => self.push_reject(reject),
        }
    }

    fn push_item(&mut self, item: Item) {
        let mode = item.change.mode();
        let (kind, properties) = match item.change {
            Change::Node {
                key,
                more_keys,
                labels,
                properties,
                ..
            } => {
                for key in key.iter().chain(&more_keys) {
                    let space = self.name(&key.space);
                    self.push_id(space, [&*key.id]);
                }
                for label in &labels {
                    let label = self.name(label);
                    self.push_label(label);
                }
                (Kind::Node, properties)
            }
            Change::Relationship {
                key,
                type_name,
                start,
                end,
                properties,
                ..
            } => {
                for key in key.iter().chain([&start, &end]) {
                    let space = self.name(&key.space);
                    self.push_id(space, [&*key.id]);
                }
                (Kind::Relationship(self.name(&type_name)), properties)
            }
            Change::Schema { statement } => (Kind::Schema(self.name(&statement)), Vec::new()),
        };
        for (name, value) in properties {
            let name = self.name(&name);
            self.push_property(name, value);
        }
        let details = Details {
            time: item.time,
            stated: item.stated,
            column: item.place.column,
            has_no_text: item.text.is_none(),
        };
        let head = Head {
            kind,
            mode,
            file: self.name(&item.place.file),
            line: item.place.line,
        };
        if details != Details::default() {
            self.push_details(details);
        }
        self.end_item(head, item.text.as_deref().unwrap_or_default());
    }

    /// Appends a reject, in place of the item that may have been begun.
    pub(crate) fn push_reject(&mut self, reject: Reject) {
        self.drop_unended();
        self.rare.push(Err(reject));
        self.end(HEAD_OF_REJECTS);
    }

    #[inline]
    pub(crate) fn name(&mut self, name: &Arc<str>) -> Name {
        *self.numbers.entry(name, || {
            self.names.push(name.clone());
            Name(self.names.len() as u32 - 1)
        })
    }

    pub(crate) const fn numbering(&self) -> Numbering {
        self.numbering
    }

    /// The [`name`](Self::name) of a text that is only copied if it is new.
    pub(crate) fn name_of(&mut self, text: &str) -> Name {
        let known = self.numbers.get(text).copied();
        known.unwrap_or_else(|| self.name(&text.into()))
    }

    /// Adds the id that some texts make together.
    #[inline]
    pub(crate) fn push_id<'t>(&mut self, space: Name, texts: impl IntoIterator<Item = &'t str>) {
        self.id_text.extend(texts);
        self.ids.push((space, self.id_text.len()));
    }

    pub(crate) fn push_label(&mut self, label: Name) {
        self.labels.push(label);
    }

    #[inline]
    pub(crate) fn push_property(&mut self, name: Name, value: Value) {
        self.properties.push((name, value));
    }

    /// Adds the details of the item that is ended next, which nothing can make a reject any more.
    pub(crate) fn push_details(&mut self, details: Details) {
        if details.stated != Stated::default() {
            self.first_other.get_or_insert(self.entries.len());
        }
        self.rare.push(Ok(details));
    }

    /// Appends an item, with the text that it was read from.
    #[inline]
    pub(crate) fn end_item(&mut self, head: Head, text: &str) {
        if head.mode != Mode::Create {
            self.first_other.get_or_insert(self.entries.len());
        }
        self.text.push_str(text);
        self.end(head);
    }

    #[inline]
    fn end(&mut self, head: Head) {
        let ends = Ends {
            ids: self.ids.len(),
            labels: self.labels.len(),
            properties: self.properties.len(),
            text: self.text.len(),
            rare: self.rare.len(),
        };
        self.entries.push(Entry { head, ends });
    }

    /// Drops the parts that follow those of the last event.
    fn drop_unended(&mut self) {
        let ends = self.entries.last().map(|last| last.ends);
        let ends = ends.unwrap_or_default();
        self.ids.truncate(ends.ids);
        self.id_text.truncate(self.id_start(ends.ids));
        self.labels.truncate(ends.labels);
        self.properties.truncate(ends.properties);
        self.text.truncate(ends.text);
        self.rare.truncate(ends.rare);
    }

    #[inline]
    fn id_start(&self, at: usize) -> usize {
        at.checked_sub(1).map_or(0, |before| self.ids[before].1)
    }

    /// Replaces all by the next event of a source, and gives that.
    pub fn read_one(
        &mut self,
        source: &mut dyn Source,
    ) -> Result<Option<EventRef<'_>>, SourceError> {
        // The names stay for the next one, unless they are many.
        match self.names.len() > NAMES_KEPT_MAX {
            true => self.clear(),
            false => self.clear_entries(),
        }
        source.append_next(self)?;
        Ok(self.last())
    }

    /// Takes the last event out.
    pub fn pop(&mut self) -> Option<Event> {
        let event = match self.last()? {
            Ok(item) => Event::Item(item.to_item()),
            Err(reject) => Event::Reject(reject.clone()),
        };
        self.entries.pop();
        self.first_other.take_if(|at| *at == self.entries.len());
        self.drop_unended();
        Some(event)
    }

    /// Forgets all, and keeps the memory.
    pub(crate) fn clear(&mut self) {
        self.clear_entries();
        self.names.clear();
        self.numbers.clear();
        self.numbering = Numbering::default();
    }

    fn clear_entries(&mut self) {
        self.entries.clear();
        self.drop_unended();
        self.first_other = None;
    }

    /// Makes room for so many times what it has. Arrays that grow step by step are copied each time, into memory that is new.
    pub(crate) fn reserve_times(&mut self, times: usize) {
        let more = |length: usize| length * times - length;
        self.entries.reserve(more(self.entries.len()));
        self.ids.reserve(more(self.ids.len()));
        self.id_text.reserve(more(self.id_text.len()));
        self.labels.reserve(more(self.labels.len()));
        self.properties.reserve(more(self.properties.len()));
        self.text.reserve(more(self.text.len()));
    }

    pub(crate) const fn len(&self) -> usize {
        self.entries.len()
    }

    /// The bytes of the texts that the items were read from.
    pub(crate) const fn text_bytes(&self) -> usize {
        self.text.len()
    }

    /// Whether all items create something, and state nothing of it.
    pub(crate) const fn only_creates(&self) -> bool {
        self.first_other.is_none()
    }

    /// Whether all items create relationships, whatever they state of them.
    pub(crate) fn only_creates_relationships(&self) -> bool {
        let mut items = self.iter().flatten();
        items
            .all(|item| matches!(item.kind(), Kind::Relationship(_)) && item.mode() == Mode::Create)
    }

    #[inline]
    fn get(&self, at: usize) -> EventRef<'_> {
        let entry = &self.entries[at];
        let starts = at.checked_sub(1).map(|before| &self.entries[before].ends);
        let starts = starts.unwrap_or(&FIRST_STARTS);
        let rare = self.rare[starts.rare..entry.ends.rare].first();
        Ok(ItemRef {
            events: self,
            details: rare.map(Result::as_ref).transpose()?,
            head: &entry.head,
            starts,
            ends: &entry.ends,
        })
    }

    #[inline]
    pub(crate) fn last(&self) -> Option<EventRef<'_>> {
        Some(self.get(self.len().checked_sub(1)?))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = EventRef<'_>> {
        (0..self.len()).map(|at| self.get(at))
    }
}

static FIRST_STARTS: Ends = Ends {
    ids: 0,
    labels: 0,
    properties: 0,
    text: 0,
    rare: 0,
};

/// One of some [`Events`].
pub type EventRef<'e> = Result<ItemRef<'e>, &'e Reject>;

/// An [`Item`] among some [`Events`].
#[derive(Clone, Copy)]
pub struct ItemRef<'e> {
    events: &'e Events,
    head: &'e Head,
    details: Option<&'e Details>,
    starts: &'e Ends,
    ends: &'e Ends,
}

impl<'e> ItemRef<'e> {
    #[inline]
    fn name(self, name: Name) -> &'e Arc<str> {
        &self.events.names[name.0 as usize]
    }

    /// What it changes.
    #[inline]
    pub fn kind(self) -> Kind<&'e Arc<str>> {
        match self.head.kind {
            Kind::Node => Kind::Node,
            Kind::Relationship(type_name) => Kind::Relationship(self.name(type_name)),
            Kind::Schema(statement) => Kind::Schema(self.name(statement)),
        }
    }

    /// What it does.
    pub const fn mode(self) -> Mode {
        self.head.mode
    }

    #[inline]
    fn id(self, at: usize) -> IdRef<'e> {
        let (space, end) = self.events.ids[at];
        IdRef {
            space: self.name(space),
            id: &self.events.id_text[self.events.id_start(at)..end],
        }
    }

    const fn id_places(self) -> Range<usize> {
        self.starts.ids..self.ends.ids
    }

    /// All its ids.
    #[inline]
    pub fn ids(self) -> impl ExactSizeIterator<Item = IdRef<'e>> {
        self.id_places().map(move |at| self.id(at))
    }

    /// Of a relationship: its own id, if it has one.
    #[inline]
    pub fn key(self) -> Option<IdRef<'e>> {
        (self.id_places().len() > 2).then(|| self.id(self.starts.ids))
    }

    /// Of a relationship: the ids of its start and end.
    #[inline]
    pub fn ends(self) -> [IdRef<'e>; 2] {
        [self.id(self.ends.ids - 2), self.id(self.ends.ids - 1)]
    }

    /// Of a node: its labels.
    pub fn labels(self) -> impl ExactSizeIterator<Item = &'e Arc<str>> {
        let labels = &self.events.labels[self.starts.labels..self.ends.labels];
        labels.iter().map(move |label| self.name(*label))
    }

    /// Its properties.
    #[inline]
    pub fn properties(self) -> impl ExactSizeIterator<Item = (&'e Arc<str>, &'e Value)> {
        let all = self.events.properties[self.starts.properties..self.ends.properties].iter();
        all.map(move |(name, value)| (self.name(*name), value))
    }

    #[inline]
    pub(crate) fn time(self) -> Option<SystemTime> {
        self.details?.time
    }

    /// What is stated of it, if anything is.
    #[inline]
    pub(crate) fn stated(self) -> Option<&'e Stated> {
        Some(&self.details?.stated).filter(|stated| **stated != Stated::default())
    }

    /// Its file, line and text, if it has a text and neither a column, a time nor anything stated.
    #[inline]
    pub fn as_row(self) -> Option<(&'e str, u64, &'e str)> {
        let text = self.text().filter(|_| self.details.is_none())?;
        Some((self.name(self.head.file), self.head.line, text))
    }

    pub(crate) fn place(self) -> Place {
        Place {
            file: self.name(self.head.file).clone(),
            line: self.head.line,
            column: self.details.map_or(0, |it| it.column),
        }
    }

    pub(crate) fn text(self) -> Option<&'e str> {
        let has_none = self.details.is_some_and(|it| it.has_no_text);
        (!has_none).then(|| &self.events.text[self.starts.text..self.ends.text])
    }

    fn to_item(self) -> Item {
        let properties = self.properties();
        let properties = properties.map(|(name, value)| (name.clone(), value.clone()));
        let (properties, mode) = (properties.collect(), self.mode());
        let change = match self.kind() {
            Kind::Node => {
                let mut keys = self.ids().map(IdRef::to_id);
                Change::Node {
                    key: keys.next(),
                    more_keys: keys.collect(),
                    labels: self.labels().cloned().collect(),
                    properties,
                    mode,
                }
            }
            Kind::Relationship(type_name) => {
                let [start, end] = self.ends().map(IdRef::to_id);
                Change::Relationship {
                    key: self.key().map(IdRef::to_id),
                    type_name: type_name.clone(),
                    start,
                    end,
                    properties,
                    mode,
                }
            }
            Kind::Schema(statement) => Change::Schema {
                statement: statement.clone(),
            },
        };
        Item {
            change,
            time: self.time(),
            stated: self.stated().cloned().unwrap_or_default(),
            place: self.place(),
            text: self.text().map(Into::into),
        }
    }
}

#[cfg(test)]
pub(crate) mod tests;
