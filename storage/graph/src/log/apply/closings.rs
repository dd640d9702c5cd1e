//! The rows of sets that end with one commit. They are gathered, and then read and moved in the order of their keys.

use super::segments::EndingRow;
use super::{Stop, lookup};
use crate::error::GraphError;
use crate::store::key_list::{KeyList, order};
use crate::store::kv::{Family, OrderedStore};
use crate::store::rows::{ADJACENCY_TYPE_PREFIX_BYTES, AdjacencyKey, index_prefix_bytes};

/// See the module.
#[derive(Default)]
pub(super) struct Closings {
    /// The two rows of each relationship.
    adjacency: KeyList,
    index: KeyList,
}

impl Closings {
    /// Ends the rows of a relationship.
    pub fn relationship(&mut self, rows: [AdjacencyKey; 2]) {
        self.adjacency.extend(rows.map(|row| row.bytes()));
    }

    /// Ends a row of a label or an index.
    pub fn index_row(&mut self, row: &[u8]) {
        self.index.push(row);
    }

    /// Reads the rows, and hands those of each family to `close` in ascending order.
    pub fn each_family(
        &self,
        store: &dyn OrderedStore,
        mut close: impl FnMut(Family, &[EndingRow<'_>]) -> Result<(), GraphError>,
    ) -> Result<(), Stop> {
        // The rows of a relationship began together, so one is read for both.
        for (family, keys, alike) in [
            (Family::Adjacency, &self.adjacency, 2),
            (Family::Index, &self.index, 1),
        ] {
            if keys.len() == 0 {
                continue;
            }
            let sorted: Vec<_> = order(keys.len(), |at| keys.get(at)).collect();
            let (mut wanted, mut places) = (Vec::new(), vec![0; keys.len() / alike]);
            for at in sorted.iter().filter(|at| *at % alike == 0) {
                places[at / alike] = wanted.len();
                wanted.push(keys.get(*at));
            }
            let values = lookup::values(store, family, &wanted)?;
            let rows = sorted.into_iter().map(|at| EndingRow {
                key: keys.get(at),
                prefix_bytes: match family {
                    Family::Adjacency => ADJACENCY_TYPE_PREFIX_BYTES,
                    _ => index_prefix_bytes(keys.get(at)),
                },
                from: values.get(places[at / alike]),
            });
            let rows: Vec<_> = rows.collect();
            if rows.iter().any(|row| row.from.is_empty()) {
                return Err(Stop::Diverged(format!(
                    "a row of the {} family that ends does not exist",
                    family.name()
                )));
            }
            close(family, &rows)?;
        }
        Ok(())
    }
}
