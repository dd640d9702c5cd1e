//! The distinct nodes of each group, where they are only counted.
//!
//! Each group has a list, which is sorted and rid of its duplicates when it is full. The rows of a group mostly come together, so
//! that is far quicker than one table of all pairs.

use retrograph_graph::ids::NodeId;
use retrograph_graph::value::Value;

use crate::exec::vector::{NULL_ID, Vector};

/// See the module.
#[derive(Default)]
pub(super) struct NodeLists {
    lists: Vec<Vec<NodeId>>,
    /// For how many nodes they have room.
    room: usize,
}

impl NodeLists {
    /// Adds the values of a vector to their groups, up to one that is no node; tells whether that were all.
    pub(super) fn add(&mut self, vector: &Vector, groups: &[u32]) -> bool {
        if let Vector::Nodes { ids, .. } = vector {
            let known = groups.iter().zip(ids).filter(|(_, id)| id.0 != NULL_ID);
            known.for_each(|(group, id)| self.push(*group as usize, *id));
            return true;
        }
        let mut rows = groups.iter().enumerate();
        rows.all(|(row, group)| match &*vector.value(row) {
            Value::Node(node) => {
                self.push(*group as usize, node.id);
                true
            }
            other => other.is_null(),
        })
    }

    #[inline]
    fn push(&mut self, group: usize, id: NodeId) {
        if self.lists.len() <= group {
            self.lists.resize_with(group + 1, Vec::new);
        }
        let list = &mut self.lists[group];
        if list.len() == list.capacity() {
            self.room -= list.capacity();
            drop_duplicates(list);
            list.reserve(list.len().max(1));
            self.room += list.capacity();
        }
        list.push(id);
    }

    /// Takes those of others, whose groups have these numbers here.
    pub(super) fn merge(&mut self, others: &Self, numbers: &[u32]) {
        for (list, group) in others.lists.iter().zip(numbers) {
            list.iter().for_each(|id| self.push(*group as usize, *id));
        }
    }

    /// Takes out the nodes of each group.
    pub(super) fn take(&mut self) -> impl Iterator<Item = Vec<NodeId>> + use<> {
        std::mem::take(self).lists.into_iter().map(|mut list| {
            drop_duplicates(&mut list);
            list
        })
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&self.lists[..]) + self.room * size_of::<NodeId>()
    }
}

fn drop_duplicates(list: &mut Vec<NodeId>) {
    list.sort_unstable();
    list.dedup();
}
