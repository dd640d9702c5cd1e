//! Moves the old rows of a graph into cold files, merges small files, and brings files from other places.
//!
//! The leader writes a file, reads it back, and compares its rows with those that went in. Only then does it record the file
//! in the log. Whatever interrupts this, the log names either all files of a step or none, and a second attempt begins with
//! the first step that the log lacks. The files that it leaves behind are [deleted](ColdStore::tidy) later.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use retrograph_graph::cold::{Block, ColdError, ColdFile, ColdTable, TierChange};
use retrograph_graph::encoding::record::{RecordRef, encode_record};
use retrograph_graph::ids::Version;
use retrograph_graph::rows::closed::segment_offset;
use retrograph_graph::rows::meta::COLD_KEY_FORMAT;
use retrograph_graph::rows::prefix_end;
use retrograph_graph::{CommitError, Graph, GraphError};
use retrograph_objects::{ObjectError, Objects};
use retrograph_server::{ColdPlace, ColdTierError, DatabaseError, Holder};
use sha2::{Digest as _, Sha256};

use super::cipher::{content_bytes, encrypt};
use super::encode::encode;
use super::footer::Malformed;
use super::holders::{folder_of, hold, unique};
use super::store::{ColdStore, pass_blocks};

/// A file ends at this many rows, or once its rows take this many bytes in memory.
const FILE_ROWS_MAX: usize = 1 << 19;
const FILE_BYTES_MAX: usize = 64 << 20;

/// A step moves at least this many effects, unless fewer are due.
const STEP_EFFECTS_MIN: u64 = 1 << 22;

/// Every step passes all hot history rows, so a large history is moved in no more steps than this.
const STEPS_MAX: u64 = 8;

/// Files are merged only while they are smaller than this together.
const MERGED_BYTES_MAX: u64 = 16 << 20;

/// History could not be moved. Nothing is lost, and the next attempt goes on from the last recorded step.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TierError {
    /// The graph cannot be read.
    #[error(transparent)]
    Graph(#[from] GraphError),
    /// The files could not be recorded in the log.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// A file cannot be written.
    #[error(transparent)]
    Object(#[from] ObjectError),
    /// A file cannot be read back.
    #[error(transparent)]
    Cold(#[from] ColdError),
    /// Some rows have no file that gives them back unchanged.
    #[error("cannot write the cold rows of the table `{table}`: {cause}")]
    Encoding {
        /// The name of the table.
        table: &'static str,
        /// What went wrong.
        cause: String,
    },
    /// The database has refused.
    #[error(transparent)]
    Database(#[from] DatabaseError),
    /// The copies of a served backup cannot be removed.
    #[error("cannot remove {}", path.display())]
    Copies {
        /// Their folder.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// The caller wanted no more.
    #[error("the move was stopped")]
    Stopped,
}

impl TierError {
    /// Whether a store or a leader is missing for the moment, so that another attempt may succeed.
    pub(super) const fn is_passing(&self) -> bool {
        matches!(
            self,
            Self::Object(ObjectError::Request { .. })
                | Self::Cold(ColdError::Unreachable { .. })
                | Self::Commit(CommitError::NotLeading)
        )
    }
}

impl From<TierError> for ColdTierError {
    fn from(error: TierError) -> Self {
        match error.is_passing() {
            true => Self::Unreachable(error.into()),
            false => Self::Store(error.into()),
        }
    }
}

/// What has been written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Moved {
    /// The files.
    pub files: u64,
    /// Their rows.
    pub rows: u64,
    /// Their size.
    pub bytes: u64,
}

/// Writes the cold files of a graph that this member leads.
pub struct Mover<'a> {
    holder: &'a Holder,
    graph: &'a Arc<Graph>,
    cold: &'a ColdStore,
    place: ColdPlace,
    /// The object store of that place; none if the members keep the files.
    objects: Option<Objects>,
    go_on: &'a dyn Fn(Moved) -> bool,
    moved: Moved,
    /// The removals that the graph had before any row was read.
    removals: u64,
}

impl<'a> Mover<'a> {
    /// Writes to a place. `go_on` is told the progress before each file and each entry of the log.
    ///
    /// # Errors
    /// The URL is wrong, or there are no credentials for it.
    pub fn new(
        holder: &'a Holder,
        cold: &'a ColdStore,
        place: &ColdPlace,
        go_on: &'a dyn Fn(Moved) -> bool,
    ) -> Result<Self, TierError> {
        let objects = (!place.is_of_members()).then(|| cold.objects(&place.url, true));
        let graph = &holder.graph;
        Ok(Self {
            holder,
            graph,
            cold,
            place: possible(place, graph),
            objects: objects.transpose()?,
            go_on,
            moved: Moved::default(),
            removals: graph.removals().count,
        })
    }

    /// What it has written so far.
    #[must_use]
    pub const fn moved(&self) -> Moved {
        self.moved
    }

    /// Moves the boundary to a version. Each member removes its hot copies with its next [sweep](Graph::sweep).
    ///
    /// # Errors
    /// See [`TierError`].
    pub fn advance(&mut self, until: Version) -> Result<(), TierError> {
        for end in self.ends_of_steps(until)? {
            // The step changes nothing if another mover has moved the boundary meanwhile.
            while let Some(step) = self.graph.tier_step(end)? {
                let (graph, mut files) = (self.graph, Vec::new());
                for table in ColdTable::ALL {
                    let versions = [step.after, step.until];
                    files.extend(self.write(table, versions, |visit| {
                        graph.pass_leaving(step, table, visit)
                    })?);
                }
                self.record(step.with_files(files))?;
            }
        }
        Ok(())
    }

    fn ends_of_steps(&self, until: Version) -> Result<Vec<Version>, GraphError> {
        let (read, first) = (self.graph.read_latest(), self.graph.tiers().boundary.next());
        let effects = || {
            let commits = read.commit_headers(first..=until, false, false);
            commits.map(|commit| commit.map(|(header, _)| (header.version, header.effect_count)))
        };
        let total =
            effects().try_fold(0, |total, commit| commit.map(|(_, count)| total + count))?;
        let (mut ends, mut count) = (Vec::new(), 0);
        for commit in effects() {
            let (version, effects) = commit?;
            count += effects;
            if count >= STEP_EFFECTS_MIN.max(total.div_ceil(STEPS_MAX)) {
                ends.push(version);
                count = 0;
            }
        }
        ends.push(until);
        Ok(ends)
    }

    /// Merges the newest files of each table where they are small. `may_join` says whether one file of history rows may reach
    /// from one boundary to another: such a file is kept until the horizon has passed all of it.
    ///
    /// # Errors
    /// See [`TierError`].
    pub fn compact(
        &mut self,
        may_join: &dyn Fn(Version, Version) -> bool,
    ) -> Result<(), TierError> {
        for table in ColdTable::ALL {
            let (graph, tiers) = (self.graph, self.graph.tiers());
            let files = mergeable(tiers.of(table), &|after, until| {
                !table.is_history() || may_join(after, until)
            });
            let [first, .., last] = files else {
                continue;
            };
            let added = self.write(table, [first.after, last.until], |visit| {
                graph.pass_cold(files, visit)
            })?;
            self.replace(files, added)?;
        }
        Ok(())
    }

    /// Brings the files to this place that lie in another one, or are not encrypted as this one wants.
    ///
    /// # Errors
    /// See [`TierError`].
    pub fn gather(&mut self) -> Result<(), TierError> {
        for file in misplaced(&self.place, self.graph) {
            let kept = self.graph.kept_files();
            self.rewrite(
                &file,
                self.cold.content(&file, 0..content_bytes(&file), &kept)?,
            )?;
        }
        Ok(())
    }

    /// Replaces a file by one in this place that has the same content.
    pub(super) fn rewrite(
        &mut self,
        file: &Arc<ColdFile>,
        content: Vec<u8>,
    ) -> Result<(), TierError> {
        self.check_wanted()?;
        let added = self.put(ColdFile::clone(file), content, &mut |_| ())?;
        self.replace(std::slice::from_ref(file), vec![added])
    }

    fn replace(&self, files: &[Arc<ColdFile>], added: Vec<ColdFile>) -> Result<(), TierError> {
        let tiers = self.graph.tiers();
        self.record(TierChange {
            after: tiers.boundary,
            boundary: tiers.boundary,
            leaves: tiers.leaves,
            added,
            removed: files.iter().map(|file| file.sha256).collect(),
        })
    }

    /// Replaces a file that was written before a removal. A file without a removed row is only recorded again.
    pub(super) fn renew(
        &mut self,
        file: &Arc<ColdFile>,
        has_removed_rows: bool,
    ) -> Result<(), TierError> {
        let graph = self.graph;
        let added = match has_removed_rows {
            true => self.write(file.table, [file.after, file.until], |visit| {
                graph.pass_cold(std::slice::from_ref(file), visit)
            })?,
            false => vec![ColdFile {
                removals: self.removals,
                ..ColdFile::clone(file)
            }],
        };
        self.replace(std::slice::from_ref(file), added)
    }

    fn check_wanted(&self) -> Result<(), TierError> {
        (self.go_on)(self.moved)
            .then_some(())
            .ok_or(TierError::Stopped)
    }

    fn record(&self, change: TierChange) -> Result<(), TierError> {
        self.check_wanted()?;
        if let Some(objects) = &self.objects {
            let new = Vec::from_iter(
                change
                    .added
                    .iter()
                    .filter(|file| *file.store == *objects.url()),
            );
            hold(objects, self.holder, &new)?;
            // Until now no list named them, so a former leader may have taken them for leftovers.
            for file in new {
                if objects.size(&file.name)?.is_none() {
                    return Err(ColdError::Damaged {
                        file: file.url(),
                        problem: "is missing".to_owned(),
                    }
                    .into());
                }
            }
        }
        Ok(self.graph.change_tiers(change)?)
    }

    /// Writes the rows that `pass` visits into as many files as they need.
    fn write(
        &mut self,
        table: ColdTable,
        versions: [Version; 2],
        pass: impl FnOnce(
            &mut dyn FnMut(&[u8], &[u8]) -> Result<(), TierError>,
        ) -> Result<(), TierError>,
    ) -> Result<Vec<ColdFile>, TierError> {
        let (mut files, mut rows) = (Vec::new(), Block::default());
        pass(&mut |key, value| {
            rows.push(key, value);
            if rows.len() == FILE_ROWS_MAX || rows.bytes() >= FILE_BYTES_MAX {
                files.push(self.write_file(table, versions, &std::mem::take(&mut rows))?);
            }
            Ok(())
        })?;
        if !rows.is_empty() {
            files.push(self.write_file(table, versions, &rows)?);
        }
        Ok(files)
    }

    fn write_file(
        &mut self,
        table: ColdTable,
        [after, until]: [Version; 2],
        rows: &Block,
    ) -> Result<ColdFile, TierError> {
        self.check_wanted()?;
        let unwritable = |cause: Malformed| TierError::Encoding {
            table: table.name(),
            cause: cause.to_string(),
        };
        let read = self.graph.read_latest();
        let encoded = encode(table, rows, &read.catalog()).map_err(unwritable)?;
        let (content, [first_key, last_key]) = (encoded.bytes, bounds(table, rows));
        let described = ColdFile {
            table,
            after,
            until,
            rows: rows.len() as u64,
            index_bytes: encoded.footer_bytes as u64,
            index_sha256: Sha256::digest(&content[content.len() - encoded.footer_bytes..]).into(),
            first_key,
            last_key,
            removals: self.removals,
            bytes: 0,
            sha256: [0; 32],
            store: Arc::default(),
            name: Arc::default(),
            key: None,
        };
        let (mut expected, mut is_same) = (rows.rows(), true);
        let file = self.put(described, content, &mut |block| {
            is_same &= block.rows().all(|row| {
                expected
                    .next()
                    .is_some_and(|given| is_same_row(table, given, row))
            });
        })?;
        if !is_same || expected.next().is_some() {
            return Err(unwritable(
                format!("{} gives other rows than were written to it", file.url()).into(),
            ));
        }
        Ok(file)
    }

    /// Stores the content of a file under a new name, and visits the blocks that are read back. Returns the file as it is stored.
    fn put(
        &mut self,
        mut file: ColdFile,
        content: Vec<u8>,
        visit: &mut dyn FnMut(&Block),
    ) -> Result<ColdFile, TierError> {
        let table = file.table.name();
        let (key, stored) = match self.place.is_encrypted.then(|| encrypt(&content)) {
            Some(Ok((key, stored))) => (Some(key), stored),
            Some(Err(cause)) => {
                return Err(TierError::Encoding {
                    table,
                    cause: cause.to_string(),
                });
            }
            None => (None, content),
        };
        (file.key, file.bytes, file.sha256) =
            (key, stored.len() as u64, Sha256::digest(&stored).into());
        let (folder, end) = (folder_of(self.graph), file.extension());
        file.name = format!(
            "{folder}/{table}/{}-{}-{}.{end}",
            file.after,
            file.until,
            unique()
        )
        .into();
        file.store = Arc::clone(&self.place.url);
        match &self.objects {
            Some(objects) => {
                objects.create(&file.name, stored)?;
                self.cold.read_back(&file, visit)?;
            }
            None => {
                self.graph.keep_file(file.sha256, &stored)?;
                pass_blocks(&file, stored, visit)?;
            }
        }
        self.moved.files += 1;
        self.moved.rows += file.rows;
        self.moved.bytes += file.bytes;
        Ok(file)
    }
}

/// A place as far as all members know it. Until they know keys, files are written in plain, and are encrypted afterwards.
pub(super) fn possible(place: &ColdPlace, graph: &Graph) -> ColdPlace {
    ColdPlace {
        is_encrypted: place.is_of_members()
            || place.is_encrypted && graph.can_apply(COLD_KEY_FORMAT),
        ..place.clone()
    }
}

/// The files of a graph that lie in another place, or are not encrypted as that place wants.
pub(super) fn misplaced(place: &ColdPlace, graph: &Graph) -> Vec<Arc<ColdFile>> {
    let (wanted, mut files) = (possible(place, graph), graph.tiers().files.clone());
    files.retain(|file| {
        file.store != wanted.url
            || match file.key {
                Some(_) => !place.is_encrypted,
                None => wanted.is_encrypted,
            }
    });
    files
}

/// The bounds of the keys of some rows, for the log. Auditors read the log, so it must not show the values in the keys of an index.
fn bounds(table: ColdTable, rows: &Block) -> [Vec<u8>; 2] {
    let [first, last] = [0, rows.len() - 1].map(|at| rows.row(at).0);
    let set = |key: &[u8]| key[..segment_offset(key).unwrap_or(1)].to_vec();
    match table {
        ColdTable::Index => [set(first), prefix_end(&set(last)).to_vec()],
        _ => [first.to_vec(), last.to_vec()],
    }
}

/// A record that an older release has written may come back with the same content in other bytes.
fn is_same_row(table: ColdTable, given: (&[u8], &[u8]), found: (&[u8], &[u8])) -> bool {
    let encoded_anew = || {
        let (record, mut bytes) = (RecordRef::parse(given.1).ok()?, Vec::new());
        encode_record(record.from(), &record.state().ok()?, &mut bytes).ok()?;
        Some(bytes)
    };
    let has_records = matches!(table, ColdTable::Nodes | ColdTable::Relationships);
    given == found
        || (has_records && given.0 == found.0 && encoded_anew().as_deref() == Some(found.1))
}

/// The newest files that are worth merging. A file joins the newer ones if it is at most twice as large as they are together, so
/// each row is rewritten a logarithmic number of times.
fn mergeable<'f>(
    files: &'f [Arc<ColdFile>],
    may_join: &dyn Fn(Version, Version) -> bool,
) -> &'f [Arc<ColdFile>] {
    let (mut start, mut rows, mut bytes) = (files.len(), 0, 0);
    for of_step in files.chunk_by(|one, next| one.until == next.until).rev() {
        let ([file], Some(newest)) = (of_step, files.last()) else {
            break;
        };
        let fits =
            rows + file.rows <= FILE_ROWS_MAX as u64 && bytes + file.bytes <= MERGED_BYTES_MAX;
        if !fits || (rows > 0 && file.rows > 2 * rows) || !may_join(file.after, newest.until) {
            break;
        }
        (start, rows, bytes) = (start - 1, rows + file.rows, bytes + file.bytes);
    }
    &files[start..]
}
