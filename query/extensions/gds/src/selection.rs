//! The part of a projection that an algorithm runs on, by the settings `nodeLabels` and `relationshipTypes`.

use std::sync::Arc;

use retrograph_algorithms::{Edge, Graph, Orientation, Watch};
use retrograph_engine::QueryError;
use retrograph_engine::functions::Guard;
use retrograph_graph::ids::{NodeId, RelationshipId};
use retrograph_graph::value::Value;

use crate::config::Config;
use crate::projection::{Name, Projection, Relationships, node_id, part};
use crate::refused;

const OUTSIDE: u32 = u32::MAX;

/// Its nodes are numbered from 0.
pub(crate) struct Selection {
    pub projection: Arc<Projection>,
    /// The place of each node in the projection.
    pub places: Vec<u32>,
    /// The number of each node of the projection, or [`OUTSIDE`].
    numbers: Vec<u32>,
    relationships: Vec<Arc<Relationships>>,
}

/// Whether an undirected relationship gives two edges or one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Undirected {
    Twice,
    Once,
}

impl Selection {
    pub fn new(
        projection: Arc<Projection>,
        config: &Config<'_>,
        watcher: &mut Guard<'_>,
    ) -> Result<Self, QueryError> {
        watcher.keep(8 * projection.nodes.len())?;
        let places = projection.labelled(config.filter("nodeLabels")?.as_deref())?;
        let mut numbers = vec![OUTSIDE; projection.nodes.len()];
        places
            .iter()
            .zip(0..)
            .for_each(|(place, number)| numbers[*place as usize] = number);
        let mut types = config
            .filter("relationshipTypes")?
            .unwrap_or_else(|| projection.relationships.keys().cloned().collect());
        types.sort();
        types.dedup();
        let relationships = types
            .iter()
            .map(|name| part(&projection.relationships, "relationship type", name).cloned())
            .collect::<Result<_, _>>()?;
        Ok(Self {
            projection,
            places,
            numbers,
            relationships,
        })
    }

    pub const fn len(&self) -> u32 {
        self.places.len() as u32
    }

    pub fn id(&self, number: u32) -> NodeId {
        self.projection.nodes[self.places[number as usize] as usize]
    }

    pub fn is_undirected(&self) -> bool {
        !self.relationships.is_empty() && self.relationships.iter().all(|it| it.is_undirected)
    }

    /// The nodes that a setting names: one, or a list.
    pub fn nodes_of(&self, config: &Config<'_>, key: &str) -> Result<Vec<u32>, QueryError> {
        let number = |value: &Value| {
            let place = node_id(value).and_then(|id| self.projection.place(id));
            place
                .map(|place| self.numbers[place as usize])
                .filter(|number| *number != OUTSIDE)
                .ok_or_else(|| config.wrong(key, "a node of the projection, or the id of one"))
        };
        match config.value(key, Value::Null) {
            Value::Null => Ok(Vec::new()),
            Value::List(all) => all.iter().map(number).collect(),
            one => Ok(vec![number(&one)?]),
        }
    }

    /// The values of the node property that a setting names, if it names one.
    pub fn property(
        &self,
        config: &Config<'_>,
        key: &str,
    ) -> Result<Option<Vec<Value>>, QueryError> {
        let values = config
            .text(key)?
            .map(|name| self.projection.property(&name))
            .transpose()?;
        Ok(values.map(|values| {
            self.places
                .iter()
                .map(|place| values[*place as usize].clone())
                .collect()
        }))
    }

    /// Visits each edge, with the relationship of the graph that it stands for.
    pub fn visit(
        &self,
        weight: Option<&Name>,
        undirected: Undirected,
        watcher: &mut Guard<'_>,
        mut visit: impl FnMut(Edge, Option<RelationshipId>),
    ) -> Result<(), QueryError> {
        for relationships in &self.relationships {
            let weights = weight
                .map(|name| part(&relationships.properties, "relationship property", name))
                .transpose()?;
            for (at, ends) in relationships.ends.iter().enumerate() {
                watcher.work(1)?;
                let ([from, to], id) = (
                    ends.map(|place| self.numbers[place as usize]),
                    relationships.ids.get(at).copied(),
                );
                if from == OUTSIDE || to == OUTSIDE {
                    continue;
                }
                let own = weights.map_or(1.0, |weights| weights[at]);
                if !(own >= 0.0 && own.is_finite()) {
                    return Err(refused(format!(
                        "a weight must be a number from 0, but one is {own}; a relationship without the property needs a `defaultValue` in the projection"
                    )));
                }
                visit(
                    Edge {
                        from,
                        to,
                        weight: own,
                    },
                    id,
                );
                if relationships.is_undirected && undirected == Undirected::Twice {
                    visit(
                        Edge {
                            from: to,
                            to: from,
                            weight: own,
                        },
                        id,
                    );
                }
            }
        }
        Ok(())
    }

    /// The most edges that it has.
    pub fn size(&self) -> usize {
        self.relationships.iter().map(|it| it.count()).sum()
    }

    /// The graph of the edges that pass a test. With [`Orientation::Both`], directions are ignored.
    pub fn graph_of(
        &self,
        weight: Option<&Name>,
        orientation: Orientation,
        watcher: &mut Guard<'_>,
        is_kept: impl Fn(&Edge) -> bool,
    ) -> Result<Graph, QueryError> {
        let temporary = self.size() * size_of::<Edge>();
        watcher.keep(
            temporary
                + Graph::bytes_of(
                    self.places.len(),
                    self.size(),
                    orientation,
                    weight.is_some(),
                ),
        )?;
        let (mut edges, undirected) = (
            Vec::new(),
            if orientation == Orientation::Both {
                Undirected::Once
            } else {
                Undirected::Twice
            },
        );
        self.visit(weight, undirected, watcher, |edge, _| {
            edges.extend(Some(edge).filter(&is_kept))
        })?;
        let graph = Graph::new(self.len(), &edges, orientation, weight.is_some());
        watcher.release(temporary);
        graph.ok_or_else(|| refused("the projection has too many relationships for an algorithm"))
    }

    pub fn graph(
        &self,
        weight: Option<&Name>,
        orientation: Orientation,
        watcher: &mut Guard<'_>,
    ) -> Result<Graph, QueryError> {
        self.graph_of(weight, orientation, watcher, |_| true)
    }
}
