//! Building pages. Which and when is up to the [requests](super::requests).

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::arrays::ids::calm;
use super::delta::Delta;
use super::directory::{Absorb, Dated, Directory, Page};
use super::gather::Bounds;
use super::pages::adjacency::AdjacencyPage;
use super::pages::column::ColumnPage;
use super::pages::ends::EndsPage;
use super::pages::label::LabelPage;
use super::pages::vector::VectorPage;
use super::scan::{Interval, Scanner};
use super::{Columns, Shared, ValuesOf, VectorsOf, What, When};
use crate::error::GraphError;
use crate::ids::{Direction, IndexId, KeyId, LabelId, Version};
use crate::store::blocks::Space;
use crate::store::kv::Family;
use crate::store::rows::closed::SetRange;
use crate::store::rows::label_prefix;
use crate::store::rows::meta::{TokenKind, token_key};
use crate::valid_time::timeline::columns::TIMELINE_COLUMNS;

type Result<T> = std::result::Result<T, GraphError>;

/// Rows put into a graph of neighbours before other pages have their turn.
const NEIGHBOURS_SLICE: u32 = 256;
/// Where pages of intervals make way for each other, building one is followed by so many times as long without.
const REST: u32 = 4;
/// A page that took the place of one in use is followed by so many times as long in which misses get none from where that has gone.
const PAUSE: u32 = 16;

/// A sorted page, one of records or of a column may take this part of the memory, within these bounds.
const PAGE_PART: usize = 8;
const PAGE_BYTES: [usize; 2] = [4 << 20, 256 << 20];
/// One that was too large is not tried again for so many times as long as it took to find that out.
const TOO_LARGE_REST: u32 = 1_024;

/// For how long a page waits for a commit to be in the deltas before it is built from rows, and how often it looks.
const RECORDING_PATIENCE: Duration = Duration::from_millis(500);
const RECORDING_PAUSE: Duration = Duration::from_micros(200);

impl Shared {
    pub(super) fn build(&self, (what, when, version): (What, When, Version)) -> Result<()> {
        let (none, began) = (|()| None, Instant::now());
        let is_restored = when == When::Present && self.at_slot(what, |of, at| of.restore(at));
        let result = match what {
            _ if is_restored && !self.has_changed_much(what) => Ok(None),
            What::Adjacency(direction, block) => self
                .build_adjacency(direction, block, when, version)
                .map(none),
            What::Records(space, block) => {
                self.build_records(space, block, when, version).map(none)
            }
            What::Ends(block) => self.build_ends(block, when, version).map(none),
            What::Column(space, key, block) => self
                .build_column(space, key, block, when, version)
                .map(none),
            What::Label(label) => self.build_label(label, when, version).map(none),
            What::Index(of) => self.build_index(of, when, version).map(none),
            What::Sorted(index) => self.build_sorted(index, when, version).map(none),
            What::Order(index) => {
                self.order_changes(index);
                Ok(None)
            }
            What::Vectors(of) => self.build_vectors(of, when),
            What::Neighbours(index) => Ok(self.grow_neighbours(index)),
        };
        self.requests.lock().built(what, when);
        self.idle.notify_all();
        let more = result?;
        if let Some(more) = more {
            self.request(more, When::Present, self.recorded());
        } else if when == When::Present && self.has_changed_much(what) {
            // A large commit was under way: what it changed is in the rows by now, and need not be looked through.
            self.request(what, When::Present, self.recorded());
        }
        self.built.fetch_add(1, Ordering::Relaxed);
        let displaced = self.options.memory.built();
        if self.options.background {
            // If more is in use than there is room for, a scan that goes round would find none of its pages: each one that
            // it misses would take the place of the next.
            let mut requests = self.requests.lock();
            for source in displaced {
                requests.pause(source, began.elapsed() * PAUSE);
            }
        }
        Ok(())
    }

    /// Whether a page of the present has so many changes that it is better built anew.
    fn has_changed_much(&self, what: What) -> bool {
        let least = self.options.delta_rows;
        !matches!(
            what,
            What::Order(_) | What::Vectors(_) | What::Neighbours(_)
        ) && self.at_slot(what, |of, at| of.has_changed_much(at, least))
    }

    pub(super) fn scanner(&self) -> Scanner<'_> {
        Scanner {
            store: self.store.as_ref(),
            writing: &self.writing,
            stop: &self.stop,
            bounds: Bounds::within(self.options.memory.bytes_max()),
            page_bytes_max: self.page_bytes_max(),
        }
    }

    /// Whether a block has, or ever had, an element. Asking the store may pass so many deleted rows that it flushes.
    fn is_used(&self, space: Space, block: u64) -> Result<bool> {
        let is_known = self.used_blocks.lock().contains(&(space, block));
        let is_used = is_known || self.scanner().is_used(space, block)?;
        if is_used {
            self.used_blocks.lock().insert((space, block));
        }
        Ok(is_used)
    }

    fn page_bytes_max(&self) -> usize {
        (self.options.memory.bytes_max() / PAGE_PART).clamp(PAGE_BYTES[0], PAGE_BYTES[1])
    }

    /// As [`succeed`](Self::succeed), unless the page has grown too large.
    fn succeed_within_bounds<P: Absorb>(&self, directory: &Directory<P>, at: u64) -> bool {
        self.succeed(directory, at, |page, version, delta| {
            page.absorb(version, delta)
                .filter(|page| page.bytes() <= self.page_bytes_max())
        })
    }

    pub(super) fn recorded(&self) -> Version {
        Version(self.recorded.load(Ordering::Acquire))
    }

    /// Has a page of the present follow from the one there is, and what `absorb` makes of that up to a version. Returns
    /// whether it did.
    fn succeed<P: Page>(
        &self,
        directory: &Directory<P>,
        at: u64,
        absorb: impl FnOnce(&P, u64, Arc<Delta<P::Change>>) -> Option<P>,
    ) -> bool {
        let Some(found) = directory.present(at) else {
            return false;
        };
        let delta = directory.begin(at);
        // The new delta lacks the beginning of a commit that is being recorded; the old one is to have all of it.
        let version = Version(self.writing.load(Ordering::SeqCst));
        let deadline = Instant::now() + RECORDING_PATIENCE;
        while self.recorded() < version && Instant::now() < deadline {
            std::thread::sleep(RECORDING_PAUSE);
        }
        // A page that was let go meanwhile has heard of nothing since.
        let is_whole = self.recorded() >= version
            && directory
                .present(at)
                .is_some_and(|now| Arc::ptr_eq(&now, &found));
        match is_whole
            .then(|| absorb(&found.page, version.0, delta))
            .flatten()
        {
            Some(page) => directory.install(at, version, self.recorded(), page),
            None => {
                directory.abandon(at);
                false
            }
        }
    }

    /// Builds a page of the present: from the one there is, else from rows.
    fn present<P: Absorb>(
        &self,
        directory: &Directory<P>,
        at: u64,
        scan: impl FnOnce(Arc<Delta<P::Change>>) -> Result<(Version, P)>,
    ) -> Result<()> {
        if self.succeed(directory, at, P::absorb) {
            return Ok(());
        }
        let delta = directory.begin(at);
        match scan(delta) {
            Ok((from, page)) => {
                directory.install(at, from, self.recorded(), page);
                Ok(())
            }
            Err(error) => {
                directory.abandon(at);
                Err(error)
            }
        }
    }

    /// Builds pages of the present of several directories from one pass over rows. If that finds them too large, there are none.
    fn present_together<K: Copy, P: Page>(
        &self,
        wanted: &[(K, &Directory<P>)],
        at: u64,
        what: impl Fn(K) -> What,
        scan: impl FnOnce(&[(K, Arc<Delta<P::Change>>)]) -> Result<Option<(Version, Vec<P>)>>,
    ) -> Result<()> {
        if wanted.is_empty() {
            return Ok(());
        }
        let deltas = wanted.iter().map(|(key, of)| (*key, of.begin(at)));
        let abandon = |_: &GraphError| wanted.iter().for_each(|(_, of)| of.abandon(at));
        let began = Instant::now();
        let Some((from, pages)) = scan(&deltas.collect::<Vec<_>>()).inspect_err(abandon)? else {
            let end = Instant::now() + began.elapsed() * TOO_LARGE_REST;
            for (key, directory) in wanted {
                directory.forget(at);
                // Of several, it is not known which.
                if wanted.len() == 1 {
                    self.requests.lock().rest(what(*key), When::Present, end);
                }
            }
            return Ok(());
        };
        for ((_, directory), page) in wanted.iter().zip(pages) {
            directory.install(at, from, self.recorded(), page);
        }
        Ok(())
    }

    /// Builds a page of an interval.
    fn interval<P: Page>(
        &self,
        what: What,
        directory: &Directory<P>,
        at: u64,
        version: Version,
        scan: impl FnOnce(Version, Version) -> Result<Interval<P>>,
    ) -> Result<()> {
        let recorded = self.recorded();
        let boundary = || Version(self.boundary.load(Ordering::SeqCst));
        if directory.covers(at, version) || version > recorded || version < boundary() {
            return Ok(());
        }
        let (began, redactions) = (Instant::now(), *self.redactions.read());
        let rest = |times: u32| {
            let end = Instant::now() + began.elapsed() * times;
            self.requests.lock().rest(what, When::Interval, end);
        };
        let scanned = scan(version, recorded).inspect_err(|_| rest(TOO_LARGE_REST));
        let Interval { page, from, to } = scanned?;
        // The scan saw only hot rows, and the boundary may have moved while it ran.
        let from = from.max(boundary());
        if version < from {
            return Ok(());
        }
        let made_way =
            self.install_past(directory, at, Dated::new(from, to, true, page), redactions);
        if made_way && self.options.background {
            // The history is too long for the pages that there may be: reads of all of it would have the thread
            // build without end, at the cost of those reads.
            rest(REST);
        }
        Ok(())
    }

    /// Makes a page of one moment from one of an interval, or from one that has changed since.
    fn moment<P: Page>(
        &self,
        directory: &Directory<P>,
        at: u64,
        version: Version,
        filter: impl FnOnce(&P, u64) -> (P, Range<u64>),
    ) {
        // What is in no delta yet when this is read may change the page afterwards.
        let recorded = self.recorded();
        let (tick, redactions) = (self.options.memory.tick(), *self.redactions.read());
        let Some(found) = directory.find(at, version, false, tick) else {
            return;
        };
        let delta = found.page.delta();
        let is_constant = !found.is_interval && delta.is_empty();
        if version >= recorded || is_constant {
            return;
        }
        let to = found.to().0.min(recorded.0 + 1);
        let (page, of_base) = filter(&found.page, version.0);
        let edges = [found.from.0, to, of_base.start, of_base.end];
        let calm = calm(delta.versions().chain(edges), version.0);
        let moment = Dated::new(Version(calm.start), Version(calm.end), false, page);
        self.install_past(directory, at, moment, redactions);
    }

    /// Installs a page of the past that was begun after so many redactions, unless there has been another one. Returns whether a
    /// page had to make way.
    fn install_past<P: Page>(
        &self,
        directory: &Directory<P>,
        at: u64,
        page: Dated<P>,
        redactions: u64,
    ) -> bool {
        let now = self.redactions.read();
        *now == redactions && directory.install_past(at, page)
    }

    fn build_adjacency(
        &self,
        direction: Direction,
        block: u64,
        when: When,
        version: Version,
    ) -> Result<()> {
        if !self.is_used(Space::Nodes, block)? {
            return Ok(());
        }
        let directory = &self.adjacency[direction as usize];
        match when {
            When::Present => self.missed_adjacency(block, direction),
            When::Interval => self.interval(
                What::Adjacency(direction, block),
                directory,
                block,
                version,
                |version, recorded| {
                    self.scanner()
                        .adjacency_interval(direction, block, version, recorded)
                },
            ),
            When::Moment(version) => {
                self.moment(directory, block, version, AdjacencyPage::at);
                Ok(())
            }
        }
    }

    /// Builds the page of the present for one direction of a block. A pass over the rows reads both directions, so it yields the other
    /// page too if the warm-up would build that page later.
    fn missed_adjacency(&self, block: u64, direction: Direction) -> Result<()> {
        let other = What::Adjacency(direction.reverse(), block);
        let is_both = self.options.memory.has_spare()
            && !self.adjacency.iter().any(|of| of.has_present(block))
            && self.requests.lock().claim_from_warm_up(block, other);
        if !is_both {
            return self.present_adjacency(block, &[direction]);
        }
        let built = self.present_adjacency(block, &Direction::ALL);
        self.requests.lock().built(other, When::Present);
        built
    }

    /// Builds the pages of the present for some directions of a block: from those there are, else from one pass over its rows.
    pub(super) fn present_adjacency(&self, block: u64, directions: &[Direction]) -> Result<()> {
        let of = |direction: &Direction| (*direction, &self.adjacency[*direction as usize]);
        let mut missing: Vec<_> = directions.iter().map(of).collect();
        missing.retain(|(_, directory)| !self.succeed(directory, block, AdjacencyPage::absorb));
        let what = |direction| What::Adjacency(direction, block);
        self.present_together(&missing, block, what, |deltas| {
            self.scanner().adjacency(block, deltas).map(Some)
        })
    }

    fn build_records(&self, space: Space, block: u64, when: When, version: Version) -> Result<()> {
        if !self.is_used(space, block)? {
            return Ok(());
        }
        let directory = &self.records[space as usize];
        match when {
            When::Present if self.succeed_within_bounds(directory, block) => Ok(()),
            When::Present => self.present_together(
                &[((), directory)],
                block,
                |()| What::Records(space, block),
                |deltas| {
                    let built = self
                        .scanner()
                        .records(space, block, Arc::clone(&deltas[0].1))?;
                    Ok(built.map(|(from, page)| (from, vec![page])))
                },
            ),
            When::Interval => self.interval(
                What::Records(space, block),
                directory,
                block,
                version,
                |version, recorded| {
                    self.scanner()
                        .records_interval(space, block, version, recorded)
                },
            ),
            // One list of few versions is walked as quickly as an array is read.
            When::Moment(_) => Ok(()),
        }
    }

    fn build_ends(&self, block: u64, when: When, version: Version) -> Result<()> {
        if !self.is_used(Space::Relationships, block)? {
            return Ok(());
        }
        let directory = &self.ends;
        match when {
            When::Present => {
                self.present(directory, block, |delta| self.scanner().ends(block, delta))
            }
            When::Interval => self.interval(
                What::Ends(block),
                directory,
                block,
                version,
                |version, recorded| self.scanner().ends_interval(block, version, recorded),
            ),
            When::Moment(version) => {
                self.moment(directory, block, version, EndsPage::at);
                Ok(())
            }
        }
    }

    fn build_column(
        &self,
        space: Space,
        key: KeyId,
        block: u64,
        when: When,
        version: Version,
    ) -> Result<()> {
        if !self.is_used(space, block)? {
            return Ok(());
        }
        if !TIMELINE_COLUMNS.contains(&key)
            && !self
                .store
                .get_with(Family::Meta, &token_key(TokenKind::Key, key.0), &mut |_| ())?
        {
            // Nothing has a property without a name; its number may be any.
            return Ok(());
        }
        let directory = self.make_column_directory(space, key);
        match when {
            When::Present => self.present_columns(space, block, &[key]),
            When::Interval => self.interval(
                What::Column(space, key, block),
                &directory,
                block,
                version,
                |version, recorded| {
                    self.scanner()
                        .column_interval(space, block, key, version, recorded)
                },
            ),
            When::Moment(version) => {
                self.moment(&directory, block, version, ColumnPage::at);
                Ok(())
            }
        }
    }

    /// Builds several columns of a block: from the pages there are, else from one pass over its records.
    pub(super) fn present_columns(&self, space: Space, block: u64, keys: &[KeyId]) -> Result<()> {
        let directories: Vec<_> = keys
            .iter()
            .map(|key| self.make_column_directory(space, *key))
            .collect();
        let wanted = keys
            .iter()
            .copied()
            .zip(directories.iter().map(Arc::as_ref));
        let missing = wanted.filter(|(_, directory)| !self.succeed_within_bounds(directory, block));
        let what = |key| What::Column(space, key, block);
        self.present_together(&missing.collect::<Vec<_>>(), block, what, |deltas| {
            self.scanner().columns(space, block, deltas)
        })
    }

    fn build_label(&self, label: LabelId, when: When, version: Version) -> Result<()> {
        let set = SetRange::new(Family::Index, label_prefix(label));
        let (directory, at) = (&self.labels, label.0.into());
        match when {
            When::Present => self.present(directory, at, |delta| self.scanner().label(&set, delta)),
            When::Interval => self.interval(
                What::Label(label),
                directory,
                at,
                version,
                |version, recorded| self.scanner().label_interval(&set, version, recorded),
            ),
            When::Moment(version) => {
                self.moment(directory, at, version, LabelPage::at);
                Ok(())
            }
        }
    }

    fn build_index(&self, of: ValuesOf, when: When, version: Version) -> Result<()> {
        let set = of.set();
        let (directory, at) = (&self.indexes, of.index.0.into());
        match when {
            When::Present => self.present(directory, at, |delta| self.scanner().index(&set, delta)),
            When::Interval => self.interval(
                What::Index(of),
                directory,
                at,
                version,
                |version, recorded| self.scanner().index_interval(&set, version, recorded),
            ),
            // A value has few nodes, whose lives are looked at as they are found.
            When::Moment(_) => Ok(()),
        }
    }

    fn build_sorted(&self, index: IndexId, when: When, version: Version) -> Result<()> {
        let Some(set) = self.standing(index).map(|rule| rule.set()) else {
            return Ok(());
        };
        let (what, directory, at) = (What::Sorted(index), &self.sorted, index.0.into());
        match when {
            When::Present if self.succeed_within_bounds(directory, at) => {}
            When::Present => self.present_together(
                &[((), directory)],
                at,
                |()| what,
                |deltas| {
                    let built = self.scanner().sorted(&set, Arc::clone(&deltas[0].1))?;
                    Ok(built.map(|(from, page)| (from, vec![page])))
                },
            )?,
            When::Interval => {
                self.interval(what, directory, at, version, |version, recorded| {
                    self.scanner().sorted_interval(&set, version, recorded)
                })?
            }
            // A life is looked at in less time than is spent on what is found.
            When::Moment(_) => {}
        }
        self.order_changes(index);
        Ok(())
    }

    fn order_changes(&self, index: IndexId) {
        if let Some(found) = self.sorted.present(index.0.into()) {
            found.page.order_changes();
        }
    }

    /// Builds the page of a vector index, or the next from the one there is. Returns what is to be done then.
    fn build_vectors(&self, of: VectorsOf, when: When) -> Result<Option<What>> {
        if when != When::Present {
            // The past is looked at element by element.
            return Ok(None);
        }
        let (directory, at) = (&self.vectors, of.index.0.into());
        let from = self.options.neighbours_from;
        // Before the page begins, so that no commit looks for it in vain. Of several lengths the first keeps the page.
        let of = *self.vector_definitions.lock().entry(of.index).or_insert(of);
        let absorb = |page: &VectorPage, version, delta| page.absorb(Version(version), from, delta);
        if self.succeed(directory, at, absorb) {
            return Ok(Some(What::Neighbours(of.index)));
        }
        let bytes_max = self.options.memory.bytes_max() / 2;
        let built = self
            .scanner()
            .vectors(&of, bytes_max, from, directory.begin(at));
        match built {
            Ok(Some((version, page))) => {
                directory.install(at, version, self.recorded(), page);
                Ok(Some(What::Neighbours(of.index)))
            }
            other => {
                directory.abandon(at);
                other.map(|_| None)
            }
        }
    }

    /// Puts some more rows into the graph of a vector index. Returns what is to be done then.
    fn grow_neighbours(&self, index: IndexId) -> Option<What> {
        let present = self.vectors.present(index.0.into())?;
        let goes_on = || !self.stop.load(Ordering::Relaxed);
        let has_more = present.page.grow(NEIGHBOURS_SLICE, goes_on);
        has_more.then_some(What::Neighbours(index))
    }

    pub fn column_directory(&self, space: Space, key: KeyId) -> Option<Arc<Directory<ColumnPage>>> {
        self.columns[space as usize].load().get(&key).cloned()
    }

    fn make_column_directory(&self, space: Space, key: KeyId) -> Arc<Directory<ColumnPage>> {
        if let Some(directory) = self.column_directory(space, key) {
            return directory;
        }
        // Readers and the applying thread only ever see the table grow.
        self.columns[space as usize].rcu(|columns| {
            let mut larger = Columns::clone(columns);
            larger.entry(key).or_default();
            larger
        });
        Arc::clone(&self.columns[space as usize].load()[&key])
    }
}
