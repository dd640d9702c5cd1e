//! What a graph remembers of the imports into it.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use retrograph_graph::commit::JobStep;
use retrograph_graph::ids::Version;
use retrograph_graph::{Graph, GraphError};

use crate::digest::{Checksum, Digest, is_recorded};
use crate::events::Events;
use crate::loader::LoadError;
use crate::source::Source;
use crate::watermark::{State, Watermark};

/// A commit of a job.
pub(crate) struct Step {
    pub(crate) version: Version,
    pub(crate) watermark: Watermark,
}

/// An import, as its commits tell of it.
#[derive(Default)]
pub(crate) struct Job {
    /// Its commits, from the first on, or from the last time that all it had loaded was removed.
    pub(crate) steps: Vec<Step>,
    /// The number of its last commit.
    pub(crate) sequence: u64,
    /// A commit that bears its name, but is none of an import.
    pub(crate) foreign: Option<Version>,
}

impl Job {
    fn last(&self) -> Option<&Watermark> {
        self.steps.last().map(|step| &step.watermark)
    }

    pub(crate) fn state(&self) -> Option<State> {
        self.last().map(|last| last.state)
    }

    fn first(&self) -> Option<&Watermark> {
        self.steps.first().map(|step| &step.watermark)
    }

    pub(crate) fn fingerprint(&self) -> &str {
        self.first().map_or("", |first| &first.fingerprint)
    }

    /// Whether it loaded the file of a path. Earlier releases recorded the path itself.
    fn is_from(&self, path: &str) -> bool {
        self.origin() == path || self.origin() == place_of(path)
    }

    fn origin(&self) -> &str {
        self.first().map_or("", |first| &first.origin)
    }

    fn checksum(&self) -> Option<Checksum> {
        self.last().and_then(|last| last.checksum)
    }

    /// That there is nothing to do.
    pub(crate) fn complete(&self, name: &Arc<str>) -> LoadError {
        LoadError::JobComplete {
            job: name.clone(),
            version: self.summary().last,
            loaded: self.summary(),
        }
    }

    /// What stands in the graph because of it.
    pub(crate) fn summary(&self) -> Loaded {
        let nodes = self.steps.iter().map(|step| step.watermark.nodes.made());
        Loaded {
            nodes: nodes.sum(),
            events: self.last().map_or(0, |last| last.events),
            first: self.steps.first().map_or(Version(0), |step| step.version),
            last: self.steps.last().map_or(Version(0), |step| step.version),
        }
    }
}

/// How far an import had come with a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Consumed {
    /// How many rows, lines or commits of the source were read by then.
    pub events: u64,
    /// How many of them were rejected.
    pub rejects: u64,
    /// The checksum of what was read, if it was kept.
    pub checksum: Option<Checksum>,
    /// Whether that was all.
    pub is_complete: bool,
    /// Whether the commit takes away what the import had loaded before.
    pub is_removal: bool,
}

impl Consumed {
    /// Reads it from the step of a job; `None` if that is none of an import.
    #[must_use]
    pub fn of(step: &JobStep) -> Option<Self> {
        let watermark = Watermark::decode(&step.watermark)?;
        Some(Self {
            events: watermark.events,
            rejects: watermark.rejects,
            checksum: watermark.checksum,
            is_complete: watermark.state == State::Complete,
            is_removal: matches!(watermark.state, State::Removing | State::Removed),
        })
    }
}

/// What an import has loaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Loaded {
    /// Nodes it made.
    pub nodes: u64,
    /// Rows, lines or other events that it has consumed.
    pub events: u64,
    /// Its first version.
    pub first: Version,
    /// Its last one.
    pub last: Version,
}

impl std::fmt::Display for Loaded {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let count = |count: u64, noun: &str| match count {
            1 => format!("1 {noun}"),
            count => format!("{count} {noun}s"),
        };
        let (rows, nodes) = (count(self.events, "row"), count(self.nodes, "node"));
        match self.first == self.last {
            true => write!(f, "{rows} and {nodes} in version {}", self.last),
            false => write!(
                f,
                "{rows} and {nodes} in versions {} to {}",
                self.first, self.last
            ),
        }
    }
}

/// All imports into a graph, by name.
pub(crate) fn jobs(graph: &Graph) -> Result<BTreeMap<Arc<str>, Job>, GraphError> {
    let mut jobs: BTreeMap<Arc<str>, Job> = BTreeMap::new();
    for (version, step) in graph.job_steps()? {
        let job = jobs.entry(step.id).or_default();
        job.sequence = step.sequence;
        match Watermark::decode(&step.watermark) {
            None => job.foreign = Some(version),
            Some(watermark) if watermark.state == State::Removed => job.steps.clear(),
            Some(watermark) => job.steps.push(Step { version, watermark }),
        }
    }
    Ok(jobs)
}

/// Which job loads a file that the user gave no name to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobName {
    /// The name.
    pub name: Arc<str>,
    /// Where the file lies.
    pub origin: Arc<str>,
}

impl JobName {
    /// The name that the user gave to the load of a file.
    #[must_use]
    pub fn given(name: &str, origin: &Path) -> Self {
        Self {
            name: name.into(),
            origin: origin.display().to_string().into(),
        }
    }

    /// Names the job after the file, with as many of its folders as tell it from the jobs of other files:
    /// `p`, then `tuesday/p`. `read` reads the source once more, which is only done if a file of this name
    /// and size was loaded from another place: then it may be the same.
    ///
    /// # Errors
    /// The graph or the source cannot be read, or the same content was loaded from another place.
    pub fn of_file(
        graph: &Graph,
        origin: &Path,
        fingerprint: &str,
        read: &mut dyn FnMut() -> Result<Checksum, LoadError>,
    ) -> Result<Self, LoadError> {
        let jobs = jobs(graph)?;
        let mut stem = origin.to_owned();
        let origin: Arc<str> = origin.display().to_string().into();
        if stem.extension().is_some_and(|extension| extension == "gz") {
            stem.set_extension("");
        }
        stem.set_extension("");
        let parts: Vec<String> = stem
            .components()
            .filter(|part| matches!(part, std::path::Component::Normal(_)))
            .map(|part| part.as_os_str().to_string_lossy().into_owned())
            .collect();
        let mut checksum = None;
        for count in 1..=parts.len() {
            let name: Arc<str> = parts[parts.len() - count..].join("/").into();
            let found = Self {
                name: name.clone(),
                origin: origin.clone(),
            };
            let Some(job) = jobs.get(&name).filter(|job| !job.steps.is_empty()) else {
                return Ok(found);
            };
            // Earlier releases recorded no place: their job is the one of this name.
            if job.origin().is_empty() || job.is_from(&origin) {
                return Ok(found);
            }
            if job.fingerprint() != fingerprint || job.state() != Some(State::Complete) {
                continue;
            }
            if checksum.is_none() {
                checksum = Some(read()?);
            }
            if let Some((read, stored)) = checksum.zip(job.checksum())
                && is_recorded(graph, read, stored)?
            {
                return Err(LoadError::SameContent {
                    job: name,
                    origin: job.origin().into(),
                    loaded: job.summary(),
                });
            }
        }
        Ok(Self {
            name: origin.clone(),
            origin,
        })
    }
}

/// The imports other than `job` that have loaded from the same place, with what they loaded.
///
/// # Errors
/// The graph cannot be read.
pub fn other_loads(
    graph: &Graph,
    job: &str,
    origin: &Path,
) -> Result<Vec<(Arc<str>, Loaded)>, GraphError> {
    let file = origin.file_name().unwrap_or_default().to_string_lossy();
    let origin = origin.display().to_string();
    // Earlier releases recorded no place, but names and sizes of the files.
    let names = |job: &Job| {
        let mut words = job.fingerprint().split(' ').skip(1);
        job.origin().is_empty()
            && words.any(|word| word.rsplit_once(':').is_some_and(|(name, _)| name == file))
    };
    let jobs = jobs(graph)?.into_iter();
    Ok(jobs
        .filter(|(name, of)| **name != *job && (of.is_from(&origin) || names(of)))
        .map(|(name, of)| (name, of.summary()))
        .filter(|(_, loaded)| loaded.events > 0)
        .collect())
}

/// What a commit says of the path of a file: its name, and a hash that tells it from others. Manifests are shown to
/// people who are not to learn the paths of a machine.
pub(crate) fn place_of(path: &str) -> String {
    let name = Path::new(path)
        .file_name()
        .unwrap_or_default()
        .to_string_lossy();
    format!(
        "{name} #{:.16}",
        retrograph_ledger::leaf_hash(path.as_bytes()).to_string()
    )
}

/// Where a file lies, links resolved: by this a job knows it again. The name may have wildcards, so only its folder
/// need exist.
#[must_use]
pub fn origin_of(path: &Path) -> std::path::PathBuf {
    if let Ok(place) = path.canonicalize() {
        return place;
    }
    let folder = match path.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    };
    let folder = folder.canonicalize();
    match (folder, path.file_name()) {
        (Ok(folder), Some(name)) => folder.join(name),
        _ => path.to_owned(),
    }
}

/// The checksum of all that a source yields.
///
/// # Errors
/// The source cannot be read.
pub fn checksum_of(source: &mut dyn Source) -> Result<Checksum, LoadError> {
    let (mut digest, mut one) = (Digest::default(), Events::default());
    while let Some(event) = one.read_one(source)? {
        digest.add(event);
    }
    Ok(digest.checksum())
}

/// Finds a job, or what hinders it to begin or to go on. One that is complete goes on if its input may
/// have grown.
pub(crate) fn find(
    graph: &Graph,
    name: &Arc<str>,
    fingerprint: &str,
    restart: bool,
) -> Result<Job, LoadError> {
    let job = jobs(graph)?.remove(name).unwrap_or_default();
    if let Some(version) = job.foreign {
        return Err(LoadError::OtherJob {
            job: name.clone(),
            version,
        });
    }
    if restart {
        return Ok(job);
    }
    let may_have_grown = job.checksum().is_some()
        && job.fingerprint() != fingerprint
        && job.steps.iter().all(|step| step.watermark.late == 0);
    match job.state() {
        Some(State::Complete) if !may_have_grown => Err(job.complete(name)),
        Some(State::Removing) => Err(LoadError::HalfRemoved { job: name.clone() }),
        _ => Ok(job),
    }
}

/// Whether a load should stop.
pub(crate) fn is_cancelled(cancelled: &AtomicBool) -> bool {
    cancelled.load(std::sync::atomic::Ordering::Relaxed)
}
