//! A database with a keyring, users, a backup repository and a cold store.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use retrograph_backup::{
    Access, Backups, Credentials, Job, Options, Point, Repository, RepositoryKey,
};
use retrograph_cold::tier::{CacheSettings, ColdStore, Mover};
use retrograph_custody::Custody;
use retrograph_engine::{Collected, Origin, Output, Parameters, RunOptions};
use retrograph_errors::chain;
use retrograph_escrow::{Envelope, PrivateKey};
use retrograph_extension::{Environment, Extension, Registry};
use retrograph_graph::CommitInfo;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::kv::Family;
use retrograph_graph::value::Value;
use retrograph_identity::{Authenticator, Directory, UserAuthorizer};
use retrograph_keyring::Keyring;
use retrograph_objects::Objects;
use retrograph_server::{Database, OpenOptions, Receipt, Scope, restore_keyring};
use tempfile::TempDir;

/// The endpoints and credentials of the object stores that tests have started.
pub static STORE_VARIABLES: std::sync::Mutex<Vec<(String, String)>> =
    std::sync::Mutex::new(Vec::new());

pub const DECLARE: &str = "CREATE CONSTRAINT email FOR (p:Person) REQUIRE p.email IS PERSONAL";

/// What lies outside a data directory, and outlives it.
pub struct Outside {
    pub folder: TempDir,
    pub custodians: [PrivateKey; 2],
}

pub struct Site {
    pub custody: Arc<Custody>,
    pub backups: Arc<Backups>,
    authenticator: Arc<Authenticator>,
    pub database: Arc<Database>,
    pub outside: Arc<Outside>,
}

pub fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory)
        .into_iter()
        .flatten()
        .map(|entry| entry.unwrap().path());
    entries
        .flat_map(|path| {
            if path.is_dir() {
                files(&path)
            } else {
                vec![path]
            }
        })
        .collect()
}

pub fn contains(bytes: &[u8], text: &str) -> bool {
    bytes
        .windows(text.len())
        .any(|window| window == text.as_bytes())
}

/// A value as a query would write it, but for the quotes of a string.
pub fn shown(output: &Output) -> String {
    match output {
        Output::Value(Value::String(text)) => text.to_string(),
        Output::Value(value) => value.to_string(),
        Output::List(items) => format!("[{}]", Vec::from_iter(items.iter().map(shown)).join(", ")),
        other => format!("{other:?}"),
    }
}

impl Site {
    /// With the graph `g`, the administrator `root`, the ombudsperson `olga`, and no keyring.
    pub fn bare() -> Self {
        let custodians = [(); 2].map(|()| PrivateKey::generate());
        let outside = Arc::new(Outside {
            folder: tempfile::tempdir().unwrap(),
            custodians,
        });
        RepositoryKey::generate(&outside.folder.path().join("backup.key")).unwrap();
        let site = Self::open(&outside.folder.path().join("data"), outside.clone());
        site.database.create_graph("g").unwrap();
        site.owner("system", "CREATE ROLE ombudsperson");
        site.add_user("root", &["admin"]);
        site.add_user("olga", &["ombudsperson"]);
        site
    }

    /// The same with a keyring.
    pub fn new() -> Self {
        let site = Self::bare();
        site.configure("create", "keys").unwrap();
        site
    }

    /// The same, in which `Person.email` is personal, and the people 1 to 3 have one.
    pub fn with_people() -> Self {
        let site = Self::new();
        site.owner("g", DECLARE);
        site.owner(
            "g",
            "UNWIND range(1, 3) AS id CREATE (:Person {id: id, email: 'p' + id + '@example.org'})",
        );
        site
    }

    fn open(data: &Path, outside: Arc<Outside>) -> Self {
        let database = Database::open(data, OpenOptions::creating()).unwrap();
        let open_store = |url: &str| {
            Objects::open(
                url,
                &Credentials::default().with(STORE_VARIABLES.lock().unwrap().clone()),
                true,
            )
            .map_err(|error| chain(&error))
        };
        let directory = Arc::new(Directory::open(Arc::clone(&database)).unwrap());
        let authenticator = Arc::new(Authenticator::new(directory));
        for procedure in retrograph_identity::procedures(&authenticator) {
            database.engine().register_procedure(procedure);
        }
        let environment = Environment {
            authenticator: Some(Arc::clone(&authenticator)),
            server: None,
        };
        let mut registry = Registry::new(&database, environment);
        let cold = retrograph_cold::tier::Feature {
            credentials: Credentials::default(),
            credentials_file: None,
            cache: CacheSettings::default(),
            delete_after: Duration::ZERO,
            interval: Duration::MAX,
        };
        cold.register(&mut registry).unwrap();
        retrograph_approvals::Feature
            .register(&mut registry)
            .unwrap();
        retrograph_views::Feature.register(&mut registry).unwrap();
        let custody = Custody::attach(&mut registry, Arc::new(open_store));
        drop(registry);
        let access = Access {
            key_file: Some(outside.folder.path().join("backup.key")),
            ..Access::default()
        };
        let backups = Backups::attach(
            Arc::clone(&database),
            Options {
                access,
                ..Options::default()
            },
            None,
        );
        Self {
            custody,
            backups,
            authenticator,
            database,
            outside,
        }
    }

    pub fn reopened(self) -> Self {
        self.reopened_after(|| ())
    }

    pub fn reopened_after(self, while_closed: impl FnOnce()) -> Self {
        let (data, outside) = (self.database.path().to_owned(), Arc::clone(&self.outside));
        drop(self);
        while_closed();
        Self::open(&data, outside)
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.outside.folder.path().join(name)
    }

    pub fn url(&self, name: &str) -> String {
        match name.contains("://") {
            true => name.to_owned(),
            false => format!("file://{}", self.path(name).display()),
        }
    }

    /// Calls `keyring.create` or `keyring.configure` with a folder for the backup.
    pub fn configure(&self, verb: &str, folder: &str) -> Result<Vec<Vec<Output>>, String> {
        let [ana, ben] = self
            .outside
            .custodians
            .each_ref()
            .map(|key| Value::string(key.public().to_pem()));
        let parameters = [
            ("url", Value::string(self.url(folder))),
            ("custodians", Value::map([("ana", ana), ("ben", ben)])),
        ];
        self.run(
            None,
            "system",
            &format!("CALL keyring.{verb}($url, $custodians)"),
            &parameters,
        )
    }

    pub fn add_user(&self, name: &str, roles: &[&str]) {
        let directory = self.authenticator.directory();
        directory.create_user("test", name, None, false).unwrap();
        roles
            .iter()
            .for_each(|role| directory.assign("test", name, role).unwrap());
    }

    fn options(&self, user: Option<&str>, graph: &str) -> RunOptions {
        let origin = Origin {
            user: user.map(Into::into),
            database: Some(graph.into()),
            ..Origin::default()
        };
        let Some(user) = user else {
            return RunOptions {
                origin,
                ..RunOptions::default()
            };
        };
        let credentials = retrograph_identity::Credentials::Certificate {
            user: user.into(),
            expires: SystemTime(i64::MAX),
        };
        let principal = self
            .authenticator
            .authenticate(&credentials, None, self.database.system_graph().now())
            .unwrap();
        RunOptions {
            origin,
            commit: CommitInfo {
                actor: Arc::clone(&principal.id),
                ..CommitInfo::default()
            },
            authorizer: Some(Arc::new(UserAuthorizer::new(
                &principal,
                self.authenticator.directory(),
                graph.into(),
            ))),
            ..RunOptions::default()
        }
    }

    fn run_for(
        &self,
        user: Option<&str>,
        graph: &str,
        text: &str,
        parameters: &[(&str, Value)],
        receipt: bool,
    ) -> Result<(Collected, Option<Receipt>), String> {
        let parameters = Parameters::from_iter(
            parameters
                .iter()
                .map(|(name, value)| ((*name).to_owned(), value.clone())),
        );
        let (options, mut found) = (self.options(user, graph), Collected::default());
        let graph = self.database.graph(graph).map_err(|error| chain(&error))?;
        let ran = self.database.run(
            Scope::Alone(&graph),
            text,
            &parameters,
            &options,
            receipt,
            &mut found,
        );
        ran.map(|(_, receipt)| (found, receipt))
            .map_err(|error| chain(&error))
    }

    pub fn run(
        &self,
        user: Option<&str>,
        graph: &str,
        text: &str,
        parameters: &[(&str, Value)],
    ) -> Result<Vec<Vec<Output>>, String> {
        Ok(self.run_for(user, graph, text, parameters, false)?.0.rows)
    }

    /// The rows of a statement, with commas between columns and semicolons between rows.
    pub fn ask(&self, user: Option<&str>, graph: &str, text: &str) -> Result<String, String> {
        let rows = self.run(user, graph, text, &[])?;
        Ok(Vec::from_iter(
            rows.iter()
                .map(|row| Vec::from_iter(row.iter().map(shown)).join(",")),
        )
        .join(";"))
    }

    #[track_caller]
    pub fn owner(&self, graph: &str, text: &str) -> String {
        self.ask(None, graph, text)
            .unwrap_or_else(|error| panic!("{text}: {error}"))
    }

    #[track_caller]
    pub fn user(&self, user: &str, text: &str) -> String {
        self.ask(Some(user), "system", text)
            .unwrap_or_else(|error| panic!("{text}: {error}"))
    }

    /// Checks that a statement fails with a message that has some words.
    #[track_caller]
    pub fn refuses(&self, user: Option<&str>, graph: &str, text: &str, words: &str) {
        let ran = self.ask(user, graph, text);
        assert!(
            ran.as_ref().is_err_and(|error| error.contains(words)),
            "{text}: {ran:?} lacks {words:?}"
        );
    }

    pub fn receipt(&self, graph: &str, text: &str) -> Receipt {
        self.run_for(Some("root"), graph, text, &[], true)
            .unwrap()
            .1
            .unwrap()
    }

    /// Erases a person, and returns the state and what it waits for.
    #[track_caller]
    pub fn erase(&self, graph: &str, id: i64) -> String {
        self.user("root", &format!("CALL erasure.request('{graph}', 'MATCH (p:Person {{id: {id}}}) RETURN p') YIELD state, waitsFor"))
    }

    pub fn emails(&self, graph: &str) -> String {
        self.owner(graph, "MATCH (p:Person) RETURN p.email ORDER BY p.id")
    }

    #[track_caller]
    pub fn hold(&self, graph: &str, options: &str) -> String {
        self.user(
            "root",
            &format!("CALL hold.place('{graph}', '12', 'Court order 88', {options}) YIELD id"),
        )
    }

    pub fn release(&self, hold: &str) {
        let approval = self.user(
            "root",
            &format!("CALL hold.release('{hold}', 'closed') YIELD approval"),
        );
        self.user("olga", &format!("CALL approval.approve('{approval}')"));
        assert_eq!(
            self.user("root", &format!("CALL hold.release('{hold}') YIELD state")),
            "released"
        );
    }

    pub fn move_to_cold(&self, graph: &str, until: Version) {
        let (graph, cold) = (
            self.database.graph(graph).unwrap(),
            ColdStore::new(Credentials::default(), CacheSettings::default()),
        );
        let holder = self
            .database
            .cold_holder(self.database.group_number(&graph).unwrap(), &graph);
        Mover::new(
            &holder,
            &cold,
            &retrograph_server::ColdPlace::at(&self.url("cold")),
            &|_| true,
        )
        .unwrap()
        .advance(until)
        .unwrap();
        graph.sweep(&|| true).unwrap();
    }

    pub fn back_up(&self) {
        self.owner(
            "system",
            &format!("CALL backup.create('{}')", self.url("repository")),
        );
    }

    pub fn repository(&self) -> Repository {
        Repository::open(
            &self.url("repository"),
            &Credentials::default(),
            RepositoryKey::read(&self.path("backup.key")).unwrap(),
        )
        .unwrap()
    }

    /// The one backup of the keyring in a folder, opened by the custodians.
    pub fn saved_keyring(&self, folder: &str) -> Keyring {
        let mut found = files(&self.path(folder));
        found.retain(|file| file.extension().is_some_and(|it| it == "escrow"));
        let [file] = &found[..] else {
            panic!("{found:?}");
        };
        let envelope = Envelope::decode(&fs::read(file).unwrap()).unwrap();
        Keyring::decode(&envelope.open(self.outside.custodians.each_ref()).unwrap()).unwrap()
    }

    /// The last backup as a database of its own, which has no keyring yet.
    pub fn restored(&self) -> Self {
        let data = self.path(&format!("restored-{}", rand::random::<u32>()));
        self.repository()
            .restore_everything(&data, &Point::default(), false, &Job::default())
            .unwrap();
        Self::open(&data, Arc::clone(&self.outside))
    }

    pub fn restore_keyring(&self) {
        restore_keyring(self.database.path(), &self.saved_keyring("keys")).unwrap();
    }

    /// Whether a row of a graph's store has a text.
    pub fn stores(&self, graph: &str, text: &str) -> bool {
        let store = self.database.graph(graph).unwrap().store();
        Family::ALL.into_iter().any(|family| {
            let mut rows = store.scan(family, &[], &[0xff; 64], false).unwrap();
            while rows.valid() && !contains(rows.key(), text) && !contains(rows.value(), text) {
                rows.next();
            }
            rows.valid()
        })
    }
}
