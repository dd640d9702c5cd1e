//! `apoc.convert.toTree`: paths as maps within maps.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use retrograph_graph::ids::{NodeId, RelationshipId};
use retrograph_graph::value::text::to_text;
use retrograph_graph::value::{Map, NodeRef, RelationshipRef, Value, ViewNumber};

use super::{bool_at, items, list_of, map_at, map_from, wrong};
use crate::base::error::QueryError;
use crate::base::output::element_id;
use crate::base::types::Type;
use crate::functions::procedures::with_arguments;
use crate::functions::{CallContext, Procedure, check_depth, graph, property};

/// The nodes that follow each node, with the relationships that lead there, in the order in which the paths tell them.
#[derive(Default)]
struct Tree {
    roots: Vec<NodeId>,
    children: BTreeMap<NodeId, Vec<(RelationshipId, NodeId)>>,
    /// The view in which the paths were read.
    view: ViewNumber,
    keeps_case: bool,
}

impl Tree {
    fn new(paths: &[Value], keeps_case: bool) -> Result<Self, QueryError> {
        let mut tree = Self {
            keeps_case,
            ..Self::default()
        };
        for path in paths {
            let path = match path {
                Value::Path(path) => path,
                Value::Null => continue,
                other => return Err(wrong("a list of paths", other)),
            };
            tree.view = path.view;
            let Some(root) = path.nodes.first() else {
                continue;
            };
            if !tree.roots.contains(root) {
                tree.roots.push(*root);
            }
            let steps = path.nodes.windows(2).zip(&path.relationships);
            for (ends, (relationship, _)) in steps {
                let known = tree.children.entry(ends[0]).or_default();
                if !known.iter().any(|(id, _)| id == relationship) {
                    known.push((*relationship, ends[1]));
                }
            }
        }
        Ok(tree)
    }

    /// A node as a map, and in it those that follow, but none that is above it.
    fn map(
        &self,
        context: &mut CallContext<'_>,
        node: NodeId,
        above: &mut HashSet<NodeId>,
    ) -> Result<Map, QueryError> {
        let value = Value::Node(NodeRef {
            id: node,
            view: self.view,
        });
        let mut map = property::properties_of(context, &value)?;
        let labels = match graph::labels(context, std::slice::from_ref(&value))? {
            Value::List(labels) => labels.iter().map(to_text).collect::<Vec<_>>(),
            _ => Vec::new(),
        };
        map.insert("_id".into(), Value::Int(node.0.cast_signed()));
        map.insert("_elementId".into(), element_id(node.into()).into());
        map.insert("_type".into(), labels.join(":").into());
        check_depth(above.len(), "apoc.convert.toTree()")?;
        if !above.insert(node) {
            return Ok(map);
        }
        let mut followers: BTreeMap<Arc<str>, Vec<Value>> = BTreeMap::new();
        for (id, child) in self.children.get(&node).into_iter().flatten() {
            (context.check)(size_of::<Map>() * above.len())?;
            let relationship = Value::Relationship(RelationshipRef {
                id: *id,
                view: self.view,
            });
            let name = graph::relationship_type(context, std::slice::from_ref(&relationship))?;
            let name = match self.keeps_case {
                true => to_text(&name),
                false => to_text(&name).to_lowercase(),
            };
            let mut found = self.map(context, *child, above)?;
            for (key, value) in property::properties_of(context, &relationship)? {
                found.insert(format!("{name}.{key}").into(), value);
            }
            found.insert(format!("{name}._id").into(), Value::Int(id.0.cast_signed()));
            found.insert(
                format!("{name}._elementId").into(),
                element_id((*id).into()).into(),
            );
            followers
                .entry(name.into())
                .or_default()
                .push(map_from(found));
        }
        above.remove(&node);
        map.extend(
            followers
                .into_iter()
                .map(|(name, found)| (name, list_of(found))),
        );
        Ok(map)
    }
}

pub(super) fn procedures() -> Vec<Procedure> {
    vec![with_arguments(
        "apoc.convert.toTree",
        "Converts paths to trees of nested maps, one for each start node. A node's children are listed under the relationship type.",
        &[
            ("paths", Type::list()),
            ("lowerCaseRels", Type::Boolean),
            ("config", Type::Map),
        ],
        1,
        &[("value", Type::Map)],
        |context, a, sink| {
            map_at(a, 2)?;
            let tree = Tree::new(items(a, 0)?.unwrap_or_default(), !bool_at(a, 1, true)?)?;
            if tree.roots.is_empty() {
                return sink(vec![map_from(Map::new())]);
            }
            for root in &tree.roots {
                let map = tree.map(context, *root, &mut HashSet::new())?;
                sink(vec![map_from(map)])?;
            }
            Ok(())
        },
    )]
}
