//! A database in a temporary folder, in which statements run as they would at a server whose users log in.

use std::path::Path;
use std::sync::Arc;

use retrograph_cypher::Detail;
use retrograph_cypher::ast::{AdministrationCommand, NameOrParameter, PolicyChange, StatementBody};
use retrograph_cypher::ast::{ExpressionKind, Literal};
use retrograph_cypher::split_statements;
use retrograph_engine::{Collected, Origin, Parameters, QueryError, RunOptions, SpendSlot};
use retrograph_extension::{Environment, Extension, Host};
use retrograph_graph::Graph;
use retrograph_identity::{
    Authenticator, Directory, DirectoryError, EVERY_GRAPH, Existing, UserAuthorizer, procedures,
};
use retrograph_net::Access;
use retrograph_policy::Policy;
use retrograph_server::{Database, DatabaseError, OpenOptions};
use tempfile::TempDir;

use crate::evidence::read_text;
use crate::failure::{Failure, Kind, chain};
use crate::scratch;
use crate::session::open_or_create;

/// Who is recorded with the changes.
const ACTOR: &str = "sandbox";

/// See the module.
pub struct Sandbox {
    authenticator: Arc<Authenticator>,
    graph: Arc<Graph>,
    name: Arc<str>,
    /// The labels, types and properties that the data lacks on purpose.
    pub absent: Vec<String>,
    // It is removed after the database is closed.
    folder: TempDir,
}

impl From<DirectoryError> for Failure {
    fn from(error: DirectoryError) -> Self {
        Self::new(chain(&error))
    }
}

impl Sandbox {
    /// An empty database with one graph.
    pub fn new(graph: &str) -> Result<Self, Failure> {
        Self::filled(graph, |data| {
            let database = open_or_create(data)?;
            database.create_graph(graph)?;
            Ok(database)
        })
    }

    /// The database that `make` creates at a path, and which has that graph.
    pub fn filled(
        graph: &str,
        make: impl FnOnce(&Path) -> Result<Arc<Database>, Failure>,
    ) -> Result<Self, Failure> {
        let folder = scratch::folder("retrograph-sandbox")?;
        Self::around(make(&folder.path().join("data"))?, graph, folder)
    }

    /// A copy of a database, which shares its files.
    pub fn copy_of(original: &Database, graph: &str) -> Result<Self, Failure> {
        let folder = tempfile::Builder::new()
            .prefix(".sandbox")
            .tempdir_in(original.path())
            .map_err(no_folder)?;
        let data = folder.path().join("data");
        original.back_up(&data)?;
        Self::around(
            Database::open(&data, OpenOptions::default())?,
            graph,
            folder,
        )
    }

    fn around(database: Arc<Database>, name: &str, folder: TempDir) -> Result<Self, Failure> {
        let directory = Arc::new(Directory::open(Arc::clone(&database))?);
        let authenticator = Arc::new(Authenticator::new(directory));
        for procedure in procedures(&authenticator) {
            database.engine().register_procedure(procedure);
        }
        // The features that reach object stores are left out, so that no case can write to the stores of the original.
        let environment = Environment {
            authenticator: Some(Arc::clone(&authenticator)),
            server: None,
        };
        let extensions: &[Arc<dyn Extension>] = &[
            #[cfg(feature = "privacy")]
            Arc::new(retrograph_budgets::Feature),
        ];
        Host::load(&database, environment, extensions)
            .map_err(|error| Failure::new(chain(&error)))?;
        Ok(Self {
            graph: database.graph(name)?,
            name: database.graph_name(name),
            authenticator,
            absent: Vec::new(),
            folder,
        })
    }

    /// The users.
    pub fn directory(&self) -> &Arc<Directory> {
        self.authenticator.directory()
    }

    /// The database.
    pub fn database(&self) -> &Arc<Database> {
        self.directory().database()
    }

    /// The graph on which statements run.
    pub const fn graph(&self) -> &Arc<Graph> {
        &self.graph
    }

    /// Lets its users log in at a server.
    pub fn access(&self) -> Access {
        Access::Users(Arc::clone(&self.authenticator))
    }

    /// Its temporary folder.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Runs a statement as the owner.
    pub fn run(&self, text: &str, parameters: &Parameters) -> Result<Collected, QueryError> {
        let mut rows = Collected::default();
        self.database().engine().run(
            &self.graph,
            text,
            parameters,
            &RunOptions::default(),
            &mut rows,
        )?;
        Ok(rows)
    }

    /// Why a statement would check nothing: it reads a label, a type or a property that the data does not have. A statement that
    /// cannot be planned is left to its run.
    pub fn unknown_name_in(&self, text: &str) -> Option<String> {
        let (text, options) = (format!("EXPLAIN {text}"), RunOptions::default());
        let planned = self.database().engine().run(
            &self.graph,
            &text,
            &Parameters::new(),
            &options,
            &mut Collected::default(),
        );
        let notifications = planned.ok()?.notifications;
        let unknown = notifications.iter().map(|it| &it.diagnostic).find(|it| {
            matches!(
                it.detail,
                Detail::UnknownLabel | Detail::UnknownRelationshipType | Detail::UnknownPropertyKey
            ) && !self
                .absent
                .iter()
                .any(|name| it.message.contains(&format!("`{name}`")))
        })?;
        Some(format!(
            "{}; list it under `absent` if that is meant",
            unknown.message
        ))
    }

    /// What decides for a user on the graph.
    pub fn authorizer(&self, user: &str, purpose: Option<&str>) -> Result<UserAuthorizer, Failure> {
        let principal = self.directory().principal(user)?;
        let principal = principal
            .ok_or_else(|| Failure::of(Kind::Usage, format!("there is no user `{user}`")))?;
        let authorizer = UserAuthorizer::new(&principal, self.directory(), Arc::clone(&self.name));
        Ok(authorizer.for_statements(None, purpose.map(Arc::from)))
    }

    /// Runs a statement as a user, and takes back what it has written.
    pub fn ask(
        &self,
        user: &str,
        purpose: Option<&str>,
        text: &str,
    ) -> Result<Result<Collected, QueryError>, Failure> {
        self.ask_with(Some(user), purpose, text, &Parameters::new())
    }

    /// The same with parameters, and as the owner if there is no user.
    pub fn ask_with(
        &self,
        user: Option<&str>,
        purpose: Option<&str>,
        text: &str,
        parameters: &Parameters,
    ) -> Result<Result<Collected, QueryError>, Failure> {
        let authorizer = user
            .map(|user| self.authorizer(user, purpose))
            .transpose()?;
        let options = RunOptions {
            authorizer: authorizer.map(|authorizer| Arc::new(authorizer) as _),
            spend: Some(SpendSlot::default()),
            origin: Origin {
                user: user.map(Arc::from),
                database: Some(Arc::clone(&self.name)),
                ..Origin::default()
            },
            ..RunOptions::default()
        };
        let (engine, mut rows) = (self.database().engine(), Collected::default());
        let ran = engine.begin(&self.graph, options.clone());
        let ran = ran.and_then(|transaction| {
            engine.run_in(&transaction, text, parameters, &options, &mut rows)
        });
        Ok(ran.map(|_| rows))
    }

    /// Makes a user with some roles, and those of the roles that are not there.
    pub fn add_user(&self, name: &str, roles: &[String]) -> Result<(), Failure> {
        self.directory()
            .make_user(ACTOR, name, &Default::default(), Existing::Replace)?;
        for role in roles {
            self.add_role(role)?;
            self.directory().assign(ACTOR, name, role)?;
        }
        Ok(())
    }

    fn add_role(&self, name: &str) -> Result<(), Failure> {
        Ok(self
            .directory()
            .make_role(ACTOR, name, None, Existing::Keep)?)
    }

    /// Applies a policy in Cedar, which is named after its file, or a script. `may_add` says which of the roles that it names
    /// are made if they are not there; graphs always are. Returns the number of statements.
    pub fn apply(&self, path: &Path, may_add: &dyn Fn(&str) -> bool) -> Result<usize, Failure> {
        let (text, shown) = (read_text(path)?, path.display().to_string());
        match path.extension().and_then(|extension| extension.to_str()) {
            Some("cedar") => {
                let name = path.file_stem().unwrap_or_default().to_string_lossy();
                let in_file =
                    |failure: Failure| Failure::new(format!("{shown}: {}", failure.reason()));
                self.add_named(&roles_in(&text), &[], may_add)
                    .map_err(in_file)?;
                let created = self.directory().create_policy(
                    ACTOR,
                    (&name, &self.name),
                    &text,
                    Existing::Fail,
                );
                created.map(|()| 1).map_err(|error| in_file(error.into()))
            }
            Some("cypher") => self.script(&text, &shown, may_add),
            _ => Err(Failure::of(
                Kind::Usage,
                format!("{shown} is neither a .cedar file nor a .cypher file"),
            )),
        }
    }

    /// Runs the statements of a script as the owner; see [`Self::apply`].
    pub fn script(
        &self,
        script: &str,
        shown: &str,
        may_add: &dyn Fn(&str) -> bool,
    ) -> Result<usize, Failure> {
        let statements = split_statements(script);
        for statement in &statements {
            let text = in_place(script, statement);
            let line = text.len() - statement.len();
            let (roles, graphs) = named_in(&text);
            self.add_named(&roles, &graphs, may_add)?;
            let failed = |error| {
                Failure::query(&error, &text, shown)
                    .of_statement(|| format!("{shown}, line {}", line + 1))
            };
            self.run(&text, &Parameters::new()).map_err(failed)?;
        }
        Ok(statements.len())
    }

    fn add_named(
        &self,
        roles: &[String],
        graphs: &[String],
        may_add: &dyn Fn(&str) -> bool,
    ) -> Result<(), Failure> {
        for graph in graphs.iter().filter(|graph| *graph != EVERY_GRAPH) {
            match self.database().create_graph(graph) {
                Ok(_) | Err(DatabaseError::GraphExists { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        roles
            .iter()
            .filter(|role| may_add(role))
            .try_for_each(|role| self.add_role(role))
    }
}

/// A statement of a script after as many empty lines as come before it, so that errors have their places in the file.
pub fn in_place(script: &str, statement: &str) -> String {
    let before = &script[..statement.as_ptr().addr() - script.as_ptr().addr()];
    "\n".repeat(before.matches('\n').count()) + statement
}

fn no_folder(error: std::io::Error) -> Failure {
    Failure::of(
        Kind::Data,
        format!("cannot make a temporary folder: {error}"),
    )
}

/// The roles that a Cedar text names. What is wrong with it is told when it is applied.
fn roles_in(cedar: &str) -> Vec<String> {
    Vec::from_iter(
        Policy::parse("", cedar)
            .map(|policy| policy.roles())
            .unwrap_or_default(),
    )
}

/// The roles and the graphs that a statement about access names.
fn named_in(text: &str) -> (Vec<String>, Vec<String>) {
    let written = |names: &[NameOrParameter]| {
        let name = |name: &NameOrParameter| match name {
            NameOrParameter::Name(name) => Some(name.to_string()),
            NameOrParameter::Parameter(_) => None,
        };
        names.iter().filter_map(name).collect()
    };
    let Ok(StatementBody::Administration(statement)) =
        retrograph_cypher::parse(text).map(|statement| statement.body)
    else {
        return Default::default();
    };
    match statement.command {
        AdministrationCommand::Grant(grant) => (written(&grant.roles), Vec::new()),
        AdministrationCommand::ElementPrivilege(privilege) => {
            (written(&privilege.roles), written(&privilege.graphs))
        }
        AdministrationCommand::Policy(policy) => {
            let roles = match policy.change {
                PolicyChange::Create(_, text) | PolicyChange::Alter(text) => match text.kind {
                    ExpressionKind::Literal(Literal::String(cedar)) => roles_in(&cedar),
                    _ => Vec::new(),
                },
                PolicyChange::Drop { .. } => Vec::new(),
            };
            (roles, written(policy.graph.as_slice()))
        }
        _ => Default::default(),
    }
}
