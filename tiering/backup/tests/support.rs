//! A database with a repository.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use retrograph_backup::{
    Access, BackupError, Backups, Credentials, Job, Options, Point, Repository, RepositoryKey,
    Schedule, Service,
};
use retrograph_engine::{AsOf, CancelToken, Collected, Output, Parameters, RunOptions};
use retrograph_errors::chain;
use retrograph_graph::CommitInfo;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_server::{BackupRequest, Database, OpenOptions, Repositories, RestoreRequest};
use retrograph_testing::wait::until;
use tempfile::TempDir;

pub const SUM: &str = "MATCH (n:N) RETURN sum(n.x)";

pub struct Site {
    pub backups: Arc<Backups>,
    pub database: Arc<Database>,
    pub url: String,
    pub options: Options,
    pub folder: TempDir,
}

pub fn ask(database: &Database, graph: &str, text: &str) -> Option<i64> {
    let (graph, mut found) = (database.graph(graph).unwrap(), Collected::default());
    database
        .engine()
        .run(
            &graph,
            text,
            &Parameters::new(),
            &RunOptions::default(),
            &mut found,
        )
        .unwrap();
    match found.rows.first().and_then(|row| row.first()) {
        Some(Output::Value(Value::Int(number))) => Some(*number),
        _ => None,
    }
}

/// All files below a directory, by name.
pub fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory)
        .into_iter()
        .flatten()
        .map(|entry| entry.unwrap().path());
    let mut found: Vec<_> = entries
        .flat_map(|path| {
            if path.is_dir() {
                files(&path)
            } else {
                vec![path]
            }
        })
        .collect();
    found.sort();
    found
}

impl Site {
    /// A database with the graph `g`, and a repository in a directory.
    pub fn new() -> Self {
        Self::with(None, Options::default())
    }

    pub fn at(url: &str, variables: &[(String, String)]) -> Self {
        let access = Access {
            credentials: Credentials::default().with(variables.to_vec()),
            ..Access::default()
        };
        Self::with(
            Some(url),
            Options {
                access,
                ..Options::default()
            },
        )
    }

    pub fn with(url: Option<&str>, mut options: Options) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let key = options
            .access
            .key_file
            .get_or_insert_with(|| folder.path().join("key"));
        if !key.exists() {
            RepositoryKey::generate(key).unwrap();
        }
        let database =
            Database::open(&folder.path().join("data"), OpenOptions::creating()).unwrap();
        database.create_graph("g").unwrap();
        let url = url.map_or_else(
            || format!("file://{}/repository", folder.path().display()),
            str::to_owned,
        );
        Self {
            backups: Backups::attach(Arc::clone(&database), options.clone(), None),
            database,
            url,
            options,
            folder,
        }
    }

    /// Closes the database, and opens it again.
    pub fn reopened(self, meanwhile: impl FnOnce(&Path)) -> Self {
        let Self {
            backups,
            database,
            url,
            options,
            folder,
        } = self;
        drop((backups, database));
        meanwhile(&folder.path().join("data"));
        let database = Database::open(&folder.path().join("data"), OpenOptions::default()).unwrap();
        Self {
            backups: Backups::attach(Arc::clone(&database), options.clone(), None),
            database,
            url,
            options,
            folder,
        }
    }

    pub fn objects(&self, folder: &str) -> Vec<PathBuf> {
        files(&self.folder.path().join("repository").join(folder))
    }

    pub fn repository(&self) -> Result<Repository, BackupError> {
        let access = &self.options.access;
        Repository::open(
            &self.url,
            &access.credentials,
            RepositoryKey::read(access.key_file.as_ref().unwrap())?,
        )
    }

    /// Commits a node, and returns an instant at which it is the last commit.
    pub fn write(&self, x: i64) -> SystemTime {
        ask(&self.database, "g", &format!("CREATE (:N {{x: {x}}})"));
        self.database.graph("g").unwrap().applied().time
    }

    pub fn back_up(&self) -> Result<(), String> {
        self.back_up_until(&CancelToken::new())
    }

    pub fn back_up_until(&self, cancel: &CancelToken) -> Result<(), String> {
        let request = BackupRequest {
            url: self.url.clone(),
            ..BackupRequest::default()
        };
        self.backups
            .back_up(&request, cancel)
            .map(drop)
            .map_err(|error| chain(&*error))
    }

    /// Starts to archive. Segments are written only on request, so that tests know what each has.
    pub fn start(&self) -> Service {
        let (year, url) = (Duration::from_secs(365 * 86_400), self.url.clone());
        let schedule = Schedule {
            url,
            interval: year,
            offset: Duration::ZERO,
            keep: None,
            archive_interval: Some(year),
            log_bytes_max: 1 << 30,
        };
        Service::start(&self.backups, schedule).unwrap()
    }

    /// The same, and waits for the first backup.
    pub fn archive(&self) -> Service {
        let service = self.start();
        self.await_restorable("g");
        service
    }

    /// Waits until the repository can restore all that a graph has.
    pub fn await_restorable(&self, graph: &str) {
        let now = self.database.system_graph().now();
        until("it can be restored", || {
            // A graph that was dropped is not listed; its drop has waited for the archive.
            let info = self
                .database
                .graphs()
                .unwrap()
                .into_iter()
                .find(|info| *info.name == *graph);
            if info.is_some_and(|info| self.backups.await_archive(&info, false).is_err()) {
                return false;
            }
            let listed = self
                .repository()
                .and_then(|repository| repository.list())
                .map(|listing| listing.graphs)
                .unwrap_or_default();
            let is_idle = self.backups.jobs().iter().all(|job| job.outcome.is_some());
            is_idle
                && listed
                    .iter()
                    .any(|listed| listed.graph == graph && listed.until >= now)
        });
    }

    /// Restores a graph beside the others, and returns its sum.
    pub fn restored_sum(&self, graph: &str, as_of: Option<AsOf>) -> Result<i64, String> {
        let request = RestoreRequest {
            url: self.url.clone(),
            graph: graph.to_owned(),
            into: "restored".to_owned(),
            as_of,
            backup: None,
        };
        let restored = self
            .backups
            .restore(&request, CommitInfo::default(), &CancelToken::new());
        assert_eq!(self.database.graph("restored").is_ok(), restored.is_ok());
        restored.map_err(|error| chain(&*error))?;
        let sum = ask(&self.database, "restored", SUM).unwrap();
        self.database.drop_graph("restored").unwrap();
        Ok(sum)
    }

    /// Restores everything, and returns the sum of `g`.
    pub fn sum_of_everything(&self, point: &Point) -> Result<i64, String> {
        let folder = tempfile::tempdir().unwrap();
        let restored = self.repository().and_then(|repository| {
            repository.restore_everything(folder.path(), point, false, &Job::default())
        });
        let database = Database::open(folder.path(), OpenOptions::default());
        assert_eq!(database.is_ok(), restored.is_ok(), "{:?}", database.err());
        restored.map_err(|error| chain(&error))?;
        let database = database.unwrap();
        database.graph("g").unwrap().verify().unwrap();
        Ok(ask(&database, "g", SUM).unwrap())
    }

    /// What a verification complains of.
    pub fn damage(&self) -> String {
        match self
            .repository()
            .and_then(|repository| repository.verify(1.0, &Job::default()))
        {
            Ok(found) => found
                .damage
                .iter()
                .map(|error| chain(error) + "\n")
                .collect(),
            Err(error) => chain(&error),
        }
    }
}

pub fn as_of(time: SystemTime) -> Point {
    Point {
        as_of: Some(time),
        backup: None,
    }
}
