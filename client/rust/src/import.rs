//! Imports: data that this program reads and the server loads.

mod batch;

use retrograph_proto::v1;
use retrograph_proto::v1::import_request::Part as Sent;
use retrograph_proto::v1::import_response::Part;
use retrograph_proto::v1::imports_client::ImportsClient;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

use crate::client::{Link, service};
use crate::error::Error;
use crate::graph::Graph;
use crate::value::Value;
use crate::value::temporal::Timestamp;
use crate::wire;
pub use batch::{ImportBatch, ImportElement, ImportRow};

/// How a graph takes in data.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ImportOptions {
    /// The name of the job, by which an import that was stopped is resumed; made of `origin` if there is none.
    pub job: Option<String>,
    /// Where the data comes from, such as the path of a file.
    pub origin: String,
    /// What is read, for messages.
    pub description: String,
    /// Names and sizes of what is read, which tell it from other content at a glance.
    pub fingerprint: String,
    /// What an earlier run of the job loaded is removed, and everything is loaded anew.
    pub restart: bool,
    /// What the commits name as their source; the description if there is none.
    pub source: Option<String>,
    /// How many changes a commit takes; 100,000 if there is no number.
    pub changes_per_commit: Option<u64>,
    /// Commits get the times of the changes.
    pub history: bool,
    /// With `history`: the time of changes that have none.
    pub default_time: Option<Timestamp>,
    /// Nodes are made for the ends of relationships that nothing else made, with this label; an empty one stands
    /// for their id space.
    pub create_ends: Option<String>,
    /// Nodes of the graph that the changes refer to: id spaces, with the label and the property that has the id.
    pub existing: Vec<(String, String, String)>,
    /// How many changes may be rejected before the import stops.
    pub rejects: RejectsMax,
    /// Relationships may come before their nodes. Everything is then read a second time.
    pub refers_ahead: bool,
}

/// How many changes may be rejected before an import stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RejectsMax {
    /// So many.
    Count(u64),
    /// Any number.
    Unlimited,
}

impl Default for RejectsMax {
    fn default() -> Self {
        Self::Count(0)
    }
}

/// What a change does with its element.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ImportMode {
    /// Makes it; a node whose id exists is rejected.
    #[default]
    Create,
    /// Makes it, or updates it where it exists.
    Merge,
    /// Sets the properties given, of which null removes, and adds the labels; rejected where it does not exist.
    Update,
    /// Gives it exactly these labels and properties; rejected where it does not exist.
    Replace,
    /// Deletes it, a node with its relationships; rejected where it does not exist.
    Delete,
}

/// What an element is called in the data that is imported.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImportId {
    /// The id space; empty for the usual one.
    pub space: String,
    /// The id.
    pub id: String,
}

/// What is to be changed.
#[derive(Clone, Debug, PartialEq)]
pub enum Imported {
    /// A node.
    Node {
        /// What to do.
        mode: ImportMode,
        /// Its id, if others refer to it, and those that it has in other id spaces.
        ids: Vec<ImportId>,
        /// Its labels.
        labels: Vec<String>,
        /// Its properties. Names do not repeat.
        properties: Vec<(String, Value)>,
    },
    /// A relationship.
    Relationship {
        /// What to do. Without an id it is found by its type and ends.
        mode: ImportMode,
        /// Its id, if later changes refer to it.
        id: Option<ImportId>,
        /// Its type.
        type_name: String,
        /// Where it starts.
        start: ImportId,
        /// Where it ends.
        end: ImportId,
        /// Its properties. Names do not repeat.
        properties: Vec<(String, Value)>,
    },
    /// A constraint or an index: the statement that makes it.
    Schema(String),
    /// Something that should be a change and is none, for this reason. It counts as rejected.
    Reject(String),
    /// A change of which it is said when it holds in the world, or where it comes from.
    Stated {
        /// The change.
        change: Box<Imported>,
        /// When it begins to hold; with the commit if absent.
        valid_from: Option<Timestamp>,
        /// When it ends to hold; never if absent.
        valid_to: Option<Timestamp>,
        /// The document that says so; that of the import if absent.
        source: Option<String>,
    },
}

/// A change and where it stands.
#[derive(Clone, Debug, PartialEq)]
pub struct ImportedChange {
    /// The change.
    pub change: Imported,
    /// When the other system recorded it.
    pub time: Option<Timestamp>,
    /// The file, the line and the column, counted from 1; 0 where they are unknown.
    pub place: (String, u64, u64),
    /// The text that it was read from, which comes back if it is rejected.
    pub text: Option<String>,
}

impl From<Imported> for ImportedChange {
    fn from(change: Imported) -> Self {
        Self {
            change,
            time: None,
            place: Default::default(),
            text: None,
        }
    }
}

/// Where an import reads from. Read again from its start it gives the same changes: that is what lets an import go
/// on that was stopped.
pub trait ImportSource {
    /// Why it cannot be read, or the import failed.
    type Error: From<Error>;

    /// The next change; none at the end.
    ///
    /// # Errors
    /// It cannot be read.
    fn next(&mut self) -> Result<Option<ImportedChange>, Self::Error>;

    /// Appends the next change to a batch; false at the end. A source of millions of changes is quicker if it does that with
    /// [`ImportBatch::push_row`].
    ///
    /// # Errors
    /// It cannot be read.
    fn append_next(&mut self, batch: &mut ImportBatch) -> Result<bool, Self::Error> {
        Ok(self.next()?.map(|change| batch.push(change)).is_some())
    }

    /// Begins again with the first change.
    ///
    /// # Errors
    /// It cannot be read again.
    fn restart(&mut self) -> Result<(), Self::Error>;

    /// How much has been read, and how much there is, in any unit.
    fn progress(&self) -> (u64, u64) {
        (0, 0)
    }
}

/// What an import has done.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ImportProgress {
    /// Nodes made.
    pub nodes_created: u64,
    /// Relationships made.
    pub relationships_created: u64,
    /// Constraints and indexes made.
    pub schema_created: u64,
    /// Elements updated.
    pub updated: u64,
    /// Elements deleted, without relationships that went with their nodes.
    pub deleted: u64,
    /// Changes rejected, in earlier runs of the job too.
    pub rejects: u64,
    /// Changes skipped, because they concern an erased subject.
    pub suppressed: u64,
    /// Commits made.
    pub commits: u64,
    /// Changes that an earlier run had consumed.
    pub changes_resumed: u64,
    /// Nodes removed that an earlier run had made.
    pub nodes_removed: u64,
    /// Relationships removed.
    pub relationships_removed: u64,
    /// Commits whose time was moved, so that times increase and none lies in the future.
    pub times_moved: u64,
    /// The last version made.
    pub last_version: Option<u64>,
    /// How much of the source is loaded, in its unit.
    pub done: u64,
    /// How much there is.
    pub total: u64,
}

impl From<v1::ImportProgress> for ImportProgress {
    fn from(told: v1::ImportProgress) -> Self {
        Self {
            nodes_created: told.nodes_created,
            relationships_created: told.relationships_created,
            schema_created: told.schema_created,
            updated: told.updated,
            deleted: told.deleted,
            rejects: told.rejects,
            suppressed: told.suppressed,
            commits: told.commits,
            changes_resumed: told.changes_resumed,
            nodes_removed: told.nodes_removed,
            relationships_removed: told.relationships_removed,
            times_moved: told.times_moved,
            last_version: told.last_version,
            done: told.done,
            total: told.total,
        }
    }
}

impl ImportProgress {
    /// What a run did together with those before it, which were cut off.
    fn after(mut self, before: &Self) -> Self {
        self.nodes_created += before.nodes_created;
        self.relationships_created += before.relationships_created;
        self.schema_created += before.schema_created;
        self.updated += before.updated;
        self.deleted += before.deleted;
        self.suppressed += before.suppressed;
        self.commits += before.commits;
        self.nodes_removed += before.nodes_removed;
        self.relationships_removed += before.relationships_removed;
        self.times_moved += before.times_moved;
        self.last_version = self.last_version.or(before.last_version);
        self
    }
}

/// What an import tells while it runs.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum ImportNews {
    /// It has begun, or goes on.
    Begun {
        /// The name of its job.
        job: String,
        /// Changes that earlier runs of the job rejected.
        rejects: u64,
        /// What else was loaded from the same origin, under which names. It stays.
        other_loads: Vec<String>,
    },
    /// A commit was made.
    Progress(ImportProgress),
    /// A change was not loaded.
    Reject {
        /// The file, the line and the column where it stands.
        place: (String, u64, u64),
        /// Why.
        reason: String,
        /// Its text.
        text: String,
    },
}

/// How a call ended.
enum Ended {
    Complete(ImportProgress),
    /// The call failed; another one may go on.
    Cut(Error),
}

impl Graph {
    /// Loads what a source reads into the graph, as a job. If the server is lost on the way, the import goes on once
    /// there is one again; if this program is, the same call resumes it. Nothing is repeated and nothing lost.
    ///
    /// ```
    /// # retrograph_client_harness::with_server(async |url| {
    /// use retrograph_client::{Error, ImportId, ImportOptions, ImportSource, Imported, ImportedChange, Value};
    ///
    /// struct People(u64);
    ///
    /// impl ImportSource for People {
    ///     type Error = Error;
    ///
    ///     fn next(&mut self) -> Result<Option<ImportedChange>, Error> {
    ///         self.0 += 1;
    ///         let number = self.0.to_string();
    ///         let node = Imported::Node {
    ///             mode: Default::default(),
    ///             ids: vec![ImportId { space: "people".into(), id: number.clone() }],
    ///             labels: vec!["Person".into()],
    ///             properties: vec![("name".into(), Value::from(number))],
    ///         };
    ///         Ok((self.0 <= 2_000).then(|| node.into()))
    ///     }
    ///
    ///     fn restart(&mut self) -> Result<(), Error> {
    ///         self.0 = 0;
    ///         Ok(())
    ///     }
    /// }
    ///
    /// # let client = retrograph_client::Client::connect(url).await?;
    /// let mut options = ImportOptions::default();
    /// options.job = Some("people".into());
    /// let done = client.graph("harbor").import(options, &mut People(0), |_| {}).await?;
    /// assert_eq!(done.nodes_created, 2_000);
    /// # Ok(()) });
    /// ```
    ///
    /// # Errors
    /// If the source fails, the server refuses the import, or too many changes are rejected.
    pub async fn import<S: ImportSource>(
        &self,
        options: ImportOptions,
        source: &mut S,
        mut watch: impl FnMut(ImportNews),
    ) -> Result<ImportProgress, S::Error> {
        // The server knows what it has loaded, so a call can always be made again.
        let mut tries = self.client().tries(true);
        let mut options = message(self.name(), options);
        let mut before = ImportProgress::default();
        loop {
            let link = self.client().link();
            let (mut latest, mut has_begun) = (ImportProgress::default(), false);
            let mut hear = |news| {
                match &news {
                    ImportNews::Begun { .. } => has_begun = true,
                    ImportNews::Progress(progress) => latest = progress.clone(),
                    ImportNews::Reject { .. } => {}
                }
                watch(news);
            };
            match run(&link, &options, source, &mut hear).await? {
                Ended::Complete(progress) => return Ok(progress.after(&before)),
                Ended::Cut(error) => {
                    if latest.commits > 0 {
                        tries.succeeded();
                    }
                    before = latest.after(&before);
                    // What was to be removed is, once it has begun.
                    options.restart &= !has_begun;
                    tries.failed(&link, error).await?;
                    source.restart()?;
                }
            }
        }
    }
}

/// Makes one call: sends what the source gives, and hears what comes of it.
async fn run<S: ImportSource>(
    link: &Link,
    options: &v1::ImportOptions,
    source: &mut S,
    watch: &mut dyn FnMut(ImportNews),
) -> Result<Ended, S::Error> {
    let (sender, receiver) = mpsc::channel(2);
    // There is room for the first one.
    let _ = sender.try_send(request(Sent::Options(options.clone())));
    let called = link.request(ReceiverStream::new(receiver));
    let mut answers = match service!(link, ImportsClient).import(called).await {
        Ok(answers) => answers.into_inner(),
        Err(status) => return Ok(Ended::Cut(link.error(status))),
    };
    let (mut pass, mut is_last, mut takes_tables) = (0, false, false);
    loop {
        let answer = tokio::select! {
            biased;
            answer = answers.message() => answer,
            place = sender.reserve(), if !is_last => {
                match place {
                    Ok(place) => {
                        let batch = ImportBatch::read(source, pass, takes_tables)?;
                        is_last = batch.is_last;
                        place.send(request(Sent::Batch(batch)));
                    }
                    // Nobody takes it any more; the answer says why.
                    Err(_) => is_last = true,
                }
                continue;
            }
        };
        let part = match answer {
            Ok(answer) => answer.and_then(|answer| answer.part),
            Err(status) => return Ok(Ended::Cut(link.error(status))),
        };
        match part {
            Some(Part::Begun(begun)) => {
                takes_tables = begun.takes_tables;
                watch(ImportNews::Begun {
                    job: begun.job,
                    rejects: begun.before.map_or(0, |before| before.rejects),
                    other_loads: begun.other_loads,
                });
            }
            Some(Part::Progress(progress)) => watch(ImportNews::Progress(progress.into())),
            Some(Part::Reject(reject)) => watch(ImportNews::Reject {
                place: (reject.file, reject.line, reject.column),
                reason: reject.reason,
                text: reject.text,
            }),
            Some(Part::BeginPass(number)) => {
                source.restart()?;
                (pass, is_last) = (number, false);
            }
            Some(Part::Complete(progress)) => return Ok(Ended::Complete(progress.into())),
            None => {
                let what = "the import ended without a word, or with one of a newer server";
                return Err(wire::not_understood(what).into());
            }
        }
    }
}

const fn request(part: Sent) -> v1::ImportRequest {
    v1::ImportRequest { part: Some(part) }
}

fn message(graph: &str, options: ImportOptions) -> v1::ImportOptions {
    let existing = options.existing.into_iter();
    v1::ImportOptions {
        graph: graph.to_owned(),
        job: options.job.unwrap_or_default(),
        origin: options.origin,
        description: options.description,
        fingerprint: options.fingerprint,
        restart: options.restart,
        source: options.source.unwrap_or_default(),
        changes_per_commit: options.changes_per_commit.unwrap_or_default(),
        history: options.history,
        default_time: options.default_time.map(wire::to_timestamp),
        create_ends: options.create_ends,
        existing: existing
            .map(|(space, label, key)| v1::ExistingNodes { space, label, key })
            .collect(),
        rejects_max: match options.rejects {
            RejectsMax::Count(count) => Some(count),
            RejectsMax::Unlimited => None,
        },
        refers_ahead: options.refers_ahead,
    }
}
