//! The commits that led to a view. A restricted caller is shown only those that changed the schema or something visible.
//! Their headers then have neither the number of effects nor the root over them.

use std::ops::RangeInclusive;

use super::Result;
use super::door::GraphRead;
use crate::graph::CommitRecord;
use crate::ids::{ElementId, Version};
use crate::log::commit::CommitHeader;
use crate::log::touched::TouchedCursor;

/// Some commits of a graph. They end with the first error.
pub struct Commits<T>(Box<dyn Iterator<Item = Result<T>> + Send + Sync>);

impl<T> Iterator for Commits<T> {
    type Item = Result<T>;

    fn next(&mut self) -> Option<Self::Item> {
        let next = self.0.next();
        if matches!(next, Some(Err(_))) {
            *self = Self(Box::new(std::iter::from_fn(|| None)));
        }
        next
    }
}

fn with_cursor(record: CommitRecord) -> Result<(CommitHeader, TouchedCursor)> {
    let cursor = TouchedCursor::of(record.header.version, record.touched)?;
    Ok((record.header, cursor))
}

impl GraphRead {
    /// What is recorded about a commit; `None` for version 0.
    ///
    /// # Errors
    /// The version is after the view.
    pub fn commit(&self, version: Version) -> Result<Option<CommitHeader>> {
        match self.unrestricted() {
            Some(raw) => raw.commit(version),
            None => Ok(self
                .visible_commit(version, true)?
                .map(|record| record.header)),
        }
    }

    /// A commit with the elements that it touched; `None` for version 0.
    ///
    /// # Errors
    /// The version is after the view.
    pub fn commit_record(&self, version: Version) -> Result<Option<CommitRecord>> {
        self.visible_commit(version, false)
    }

    /// As [`Self::commit_record`], with the elements one by one: all, or those after one.
    pub fn commit_cursor(
        &self,
        version: Version,
        after: Option<ElementId>,
    ) -> Result<Option<(CommitHeader, TouchedCursor)>> {
        let mut found = match self.unrestricted() {
            Some(raw) => raw.commit_cursor(version)?,
            None => self.commit_record(version)?.map(with_cursor).transpose()?,
        };
        if let Some(((_, touched), last)) = found.as_mut().zip(after) {
            touched.pass(last)?;
        }
        Ok(found)
    }

    /// The commits from a version up to the view, in their order.
    #[must_use]
    pub fn commits(&self, from: Version) -> Commits<CommitRecord> {
        match self.unrestricted() {
            Some(raw) => Commits(Box::new(raw.commits(from))),
            None => self.visible_commits(from..=self.version(), [false, false], Ok),
        }
    }

    /// Some commits as far as the view reaches, the last first if `is_descending`. If `is_counted`, each comes with the
    /// numbers of nodes and of relationships that it touched, and otherwise with zeros.
    #[must_use]
    pub fn commit_headers(
        &self,
        versions: RangeInclusive<Version>,
        is_descending: bool,
        is_counted: bool,
    ) -> Commits<(CommitHeader, [usize; 2])> {
        if let Some(raw) = self.unrestricted() {
            return Commits(Box::new(raw.commit_headers(
                versions,
                is_descending,
                is_counted,
            )));
        }
        self.visible_commits(versions, [is_descending, !is_counted], move |record| {
            let counts = if is_counted {
                record.touched.counts()
            } else {
                [0; 2]
            };
            Ok((record.header, counts))
        })
    }

    /// Some commits in their order, as far as the view reaches, with their elements one by one.
    #[must_use]
    pub fn commit_cursors(
        &self,
        versions: RangeInclusive<Version>,
    ) -> Commits<(CommitHeader, TouchedCursor)> {
        match self.unrestricted() {
            Some(raw) => Commits(Box::new(raw.commit_cursors(versions))),
            None => self.visible_commits(versions, [false, false], with_cursor),
        }
    }

    fn visible_commits<T: 'static>(
        &self,
        versions: RangeInclusive<Version>,
        [is_descending, first_only]: [bool; 2],
        shape: impl Fn(CommitRecord) -> Result<T> + Send + Sync + 'static,
    ) -> Commits<T> {
        let first = (*versions.start()).max(self.horizon().next());
        let mut numbers = first.0..=(*versions.end()).min(self.version()).0;
        let versions = std::iter::from_fn(move || match is_descending {
            true => numbers.next_back(),
            false => numbers.next(),
        });
        let read = self.clone();
        Commits(Box::new(versions.filter_map(move |version| {
            let record = read
                .visible_commit(Version(version), first_only)
                .transpose()?;
            Some(record.and_then(&shape))
        })))
    }
}
