//! The elements that a commit touched, read from its row as they are asked for. A feed goes on within a large commit again
//! and again, and is not to decode all of it each time.

use crate::ElementSet;
use crate::error::GraphError;
use crate::ids::{ElementId, NodeId, RelationshipId, Version};
use crate::store::encoding::DecodeError;
use crate::store::encoding::varint::Reader;
use crate::store::rows::entry::{Touched, read_id_after};

/// So many ids are passed in one step if the distance to each takes one byte.
const RUN: usize = 64;

/// Nodes, then relationships, each ascending.
pub struct TouchedCursor {
    version: Version,
    /// Those of [`Touched`].
    bytes: Vec<u8>,
    offset: usize,
    are_nodes: bool,
    /// How many ids of that kind follow the offset.
    left: usize,
    /// The id before the offset.
    id: u64,
    current: Option<ElementId>,
}

impl TouchedCursor {
    /// Begins at the first element.
    pub(crate) fn new(version: Version, bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        Touched::decode_without_ids(&mut reader)?;
        let left = reader.count(1, "touched ids")?;
        let mut cursor = Self {
            version,
            bytes: bytes.to_vec(),
            offset: reader.offset(),
            are_nodes: true,
            left,
            id: 0,
            current: None,
        };
        cursor.advance()?;
        Ok(cursor)
    }

    /// A cursor over some elements.
    pub(crate) fn of(version: Version, elements: ElementSet) -> Result<Self, DecodeError> {
        let touched = Touched {
            elements,
            ..Touched::default()
        };
        let mut bytes = Vec::new();
        touched.encode(&mut bytes);
        Self::new(version, &bytes)
    }

    /// Goes on behind an element.
    pub(crate) fn pass(&mut self, last: ElementId) -> Result<(), GraphError> {
        while self.current.is_some_and(|current| current <= last) {
            self.pass_runs(last);
            self.take()?;
        }
        Ok(())
    }

    /// The memory that it takes.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.bytes.capacity()
    }

    /// Whether no element is left.
    #[must_use]
    pub const fn is_done(&self) -> bool {
        self.current.is_none()
    }

    /// The next element.
    pub fn take(&mut self) -> Result<Option<ElementId>, GraphError> {
        let taken = self.current;
        let advanced = self.advance();
        advanced.map_err(|error| GraphError::corrupt(format!("commit {}", self.version), error))?;
        Ok(taken)
    }

    const fn element(&self, id: u64) -> ElementId {
        match self.are_nodes {
            true => ElementId::Node(NodeId(id)),
            false => ElementId::Relationship(RelationshipId(id)),
        }
    }

    fn advance(&mut self) -> Result<(), DecodeError> {
        let mut reader = Reader::at(&self.bytes, self.offset);
        if self.left == 0 && self.are_nodes {
            (self.are_nodes, self.left, self.id) = (false, reader.count(1, "touched ids")?, 0);
        }
        self.current = None;
        if self.left > 0 {
            self.left -= 1;
            self.id = read_id_after(self.id, &mut reader)?;
            self.current = Some(self.element(self.id));
        }
        self.offset = reader.offset();
        Ok(())
    }

    /// Passes whole runs of ids that are not behind an element.
    fn pass_runs(&mut self, last: ElementId) {
        while self.left >= RUN
            && let Some(run) = self.bytes[self.offset..].first_chunk::<RUN>()
            && run.iter().fold(0, |all, byte| all | byte) < 0x80
            && let Some(end) = self
                .id
                .checked_add(run.iter().map(|&byte| u16::from(byte)).sum::<u16>().into())
            && self.element(end) <= last
        {
            (self.id, self.offset, self.left) = (end, self.offset + RUN, self.left - RUN);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::IndexId;

    fn read(bytes: &[u8], after: Option<ElementId>) -> Option<Vec<ElementId>> {
        let mut cursor = TouchedCursor::new(Version(1), bytes).ok()?;
        after.map(|last| cursor.pass(last)).transpose().ok()?;
        std::iter::from_fn(|| cursor.take().transpose())
            .map(Result::ok)
            .collect()
    }

    #[test]
    fn it_goes_on_behind_any_element_and_notices_a_row_that_is_cut() {
        // Neighbours, small gaps, and distances of two bytes.
        let ids = |count| (0..count).map(|i: u64| i + i / 7 + i / 150 * 200);
        for (nodes, relationships) in [(0, 0), (1, 0), (0, 200), (64, 100), (65, 65), (400, 400)] {
            let mut all = Vec::from_iter(ids(nodes).map(|id| ElementId::from(NodeId(id))));
            all.extend(ids(relationships).map(|id| ElementId::from(RelationshipId(id))));
            let touched = Touched {
                schema: vec![(IndexId(3), false)],
                elements: all.iter().copied().collect(),
                ..Touched::default()
            };
            let mut bytes = Vec::new();
            touched.encode(&mut bytes);
            assert_eq!(read(&bytes, None).unwrap(), all);
            for last in
                (0..900).flat_map(|id| [ElementId::from(NodeId(id)), RelationshipId(id).into()])
            {
                let rest = &all[all.partition_point(|it| *it <= last)..];
                assert_eq!(read(&bytes, Some(last)).unwrap(), rest);
                assert_eq!(read(&bytes[..bytes.len() - 1], Some(last)), None);
            }
        }
    }
}
