//! The rows of a graph that is open in this process.

use std::sync::Arc;

use retrograph_graph::ids::{ElementId, KeyId, LabelId, NodeId, RelationshipId, TypeId, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitHeader, ElementState, GraphRead, Holding, Period, ReadCatalog};

use crate::error::ExportError;
use crate::export::{Content, Source, Visit};
use crate::periods::{Rectangle, Rectangles};
use crate::row::{ElementKind, Row, Shape};

type Result<T> = std::result::Result<T, ExportError>;

/// The labels and the properties of an element.
type State = (Vec<LabelId>, Vec<(KeyId, Value)>);

/// The type and the ends of a relationship.
type Ends = (TypeId, NodeId, NodeId);

/// The rows of a view. A restricted view can give only its [state](Content::State).
pub struct ViewSource {
    read: GraphRead,
    catalog: ReadCatalog,
    content: Content,
    oldest: Version,
}

impl ViewSource {
    /// A source of a view's state, of all its valid times, or of its history.
    #[must_use]
    pub fn new(read: GraphRead, content: Content) -> Self {
        let oldest = match content {
            Content::History => read.horizon(),
            Content::State | Content::Times => read.version(),
        };
        Self {
            catalog: read.catalog(),
            read,
            content,
            oldest,
        }
    }

    /// A row of the view's version without valid time.
    fn row(&self, element: ElementId, ends: Option<Ends>, (labels, properties): State) -> Row {
        let catalog = &self.catalog;
        let name = |key: KeyId| {
            catalog
                .key_name(key)
                .unwrap_or_else(|| Arc::from(key.to_string()))
        };
        Row {
            id: match element {
                ElementId::Node(id) => id.0,
                ElementId::Relationship(id) => id.0,
            },
            shape: Shape::of(ends, &labels, catalog),
            properties: properties
                .into_iter()
                .map(|(key, value)| (name(key), value))
                .collect(),
            from: self.read.version(),
            to: None,
            valid: None,
        }
    }

    fn state(&self, kind: ElementKind, visit: Visit<'_, Row>) -> Result<()> {
        match kind {
            ElementKind::Node => self.read.pass_nodes(|id, data| {
                visit(self.row(id.into(), None, (data.labels(), data.properties()?)))
            }),
            ElementKind::Relationship => self.read.pass_relationships(|data| {
                let ends = (data.type_id(), data.start(), data.end());
                visit(self.row(
                    data.id().into(),
                    Some(ends),
                    (Vec::new(), data.properties()?),
                ))
            }),
        }
    }

    fn times(&self, first: ElementId, visit: Visit<'_, Row>) -> Result<()> {
        let mut last = None;
        self.read.pass_lives(first, |element, life| {
            if last.replace(element) == Some(element) {
                return Ok(());
            }
            let (ends, _) = split(life.state);
            for Holding {
                period,
                labels,
                properties,
            } in self.read.holdings(element, Period::ALWAYS)?
            {
                visit(Row {
                    valid: Some(period),
                    ..self.row(element, ends, (labels, properties))
                })?;
            }
            Ok(())
        })
    }

    fn history(&self, first: ElementId, visit: Visit<'_, Row>) -> Result<()> {
        let (mut last, mut has_times) = (None, false);
        self.read.pass_lives(first, |element, life| {
            let is_first = last.replace(element) != Some(element);
            if is_first {
                has_times = self.read.has_times_since(element, self.oldest)?;
            }
            let (ends, state) = split(life.state);
            match (has_times, is_first) {
                (false, _) => visit(Row {
                    from: life.from,
                    to: life.to,
                    ..self.row(element, ends, state)
                }),
                (true, true) => self.history_with_times(element, ends, visit),
                (true, false) => Ok(()),
            }
        })
    }

    /// The rows of an element for which valid times were stated.
    fn history_with_times(
        &self,
        element: ElementId,
        ends: Option<Ends>,
        visit: Visit<'_, Row>,
    ) -> Result<()> {
        let mut put = |Rectangle {
                           from,
                           to,
                           valid,
                           state,
                       }| {
            visit(Row {
                from,
                to,
                valid: Some(valid),
                ..self.row(element, ends, state)
            })
        };
        let (mut rectangles, mut version) = (Rectangles::new(), self.oldest);
        if version > Version(0) {
            for Holding {
                period,
                labels,
                properties,
            } in self.read.at(version)?.holdings(element, Period::ALWAYS)?
            {
                rectangles.say(version, period, Some(&(labels, properties)));
            }
        }
        while let Some(next) = self.read.next_change(element, version)? {
            version = next;
            for (period, state) in self.read.at(version)?.said_by_commit(element)? {
                let state = state.map(|state| split(Arc::unwrap_or_clone(state)).1);
                rectangles
                    .say(version, period, state.as_ref())
                    .into_iter()
                    .try_for_each(&mut put)?;
            }
        }
        rectangles.into_open().try_for_each(put)
    }
}

fn split(state: ElementState) -> (Option<Ends>, State) {
    match state {
        ElementState::Node { labels, properties } => (None, (labels, properties)),
        ElementState::Relationship {
            type_id,
            start,
            end,
            properties,
        } => (Some((type_id, start, end)), (Vec::new(), properties)),
    }
}

impl Source for ViewSource {
    fn content(&self) -> Content {
        self.content
    }

    fn versions(&self) -> (Version, Version) {
        (self.oldest, self.read.version())
    }

    fn rows(&self, kind: ElementKind, visit: Visit<'_, Row>) -> Result<()> {
        let first = match kind {
            ElementKind::Node => NodeId(0).into(),
            ElementKind::Relationship => RelationshipId(0).into(),
        };
        match self.content {
            Content::State => self.state(kind, visit),
            Content::Times => self.times(first, visit),
            Content::History => self.history(first, visit),
        }?;
        // Rows may be missing if the horizon has passed the oldest version meanwhile.
        self.read.at(self.oldest)?;
        Ok(())
    }

    fn commits(&self, visit: Visit<'_, CommitHeader>) -> Result<()> {
        let versions = self.oldest.max(Version(1))..=self.read.version();
        self.read
            .commit_headers(versions, false, false)
            .try_for_each(|commit| visit(commit?.0))
    }
}
