//! Statements about users, roles and what roles allow.

use super::{ElementAction, ElementPrivilege, PolicyCommand};
use super::{Expression, Identifier, Query, Span};

/// A name, or the parameter that gives it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NameOrParameter {
    /// As written.
    Name(Identifier),
    /// `$parameter`.
    Parameter(Identifier),
}

/// A statement about users, roles or what roles allow.
#[derive(Clone, PartialEq, Debug)]
pub struct Administration {
    /// What is asked for.
    pub command: AdministrationCommand,
    /// The command.
    pub span: Span,
}

/// What an administration statement asks for.
#[derive(Clone, PartialEq, Debug)]
pub enum AdministrationCommand {
    /// `CREATE [OR REPLACE] USER …`.
    CreateUser(CreateUser),
    /// `ALTER USER …`.
    AlterUser(AlterUser),
    /// `ALTER CURRENT USER SET PASSWORD FROM old TO new`: string literals or parameters.
    ChangePassword {
        /// The password so far.
        old: Expression,
        /// The password from now on.
        new: Expression,
    },
    /// `CREATE [OR REPLACE] ROLE …`.
    CreateRole(CreateRole),
    /// `RENAME USER | ROLE name [IF EXISTS] TO other`.
    Rename {
        /// What has the name.
        what: Administered,
        /// The name so far.
        name: NameOrParameter,
        /// The name from now on.
        to: NameOrParameter,
        /// Do nothing if there is none.
        if_exists: bool,
    },
    /// `DROP USER | ROLE name [IF EXISTS]`.
    Drop {
        /// What is removed.
        what: Administered,
        /// Its name.
        name: NameOrParameter,
        /// Do nothing if there is none.
        if_exists: bool,
    },
    /// `CREATE [OR REPLACE] DATABASE …`.
    CreateDatabase(CreateDatabase),
    /// `DROP DATABASE …`.
    DropDatabase(DropDatabase),
    /// `CREATE | ALTER | DROP ALIAS …`.
    Alias(AliasCommand),
    /// `FORK GRAPH …`.
    ForkGraph(ForkGraph),
    /// `GRANT ROLES … TO …`.
    AssignRoles(RoleAssignment),
    /// `REVOKE ROLES … FROM …`.
    UnassignRoles(RoleAssignment),
    /// `GRANT privilege ON GRAPHS … TO …`.
    Grant(PrivilegeGrant),
    /// `REVOKE privilege ON GRAPHS … FROM …`.
    Revoke(PrivilegeGrant),
    /// `REVOKE GRANT privilege ON GRAPHS … FROM …`, which leaves a denial of the privilege in place.
    RevokeGrant(PrivilegeGrant),
    /// A privilege on parts of graphs, or a denial.
    ElementPrivilege(Box<ElementPrivilege>),
    /// `CREATE | ALTER | DROP POLICY …`.
    Policy(PolicyCommand),
    /// `CREATE [OR REPLACE] MATERIALIZED VIEW name [IF NOT EXISTS] AS query`.
    CreateView {
        /// Its name.
        name: NameOrParameter,
        /// What happens if there is one.
        existing: OnExisting,
        /// The query whose rows are stored.
        query: Box<Query>,
    },
    /// `DROP MATERIALIZED VIEW name [IF EXISTS]`.
    DropView {
        /// Its name.
        name: NameOrParameter,
        /// Do nothing if there is none.
        if_exists: bool,
    },
}

/// What statements of administration are about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Administered {
    /// Somebody who logs in.
    User,
    /// A bundle of what is allowed.
    Role,
}

impl Administered {
    /// The word of the language.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::User => "USER",
            Self::Role => "ROLE",
        }
    }
}

/// What CREATE does if the name is taken.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OnExisting {
    /// It fails.
    Fail,
    /// `IF NOT EXISTS`: it does nothing.
    Keep,
    /// `OR REPLACE`: what is there is dropped first.
    Replace,
}

/// What is said of a user.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct UserSettings {
    /// `SET PASSWORD password`: a string literal or a parameter.
    pub password: Option<Expression>,
    /// `SET PASSWORD CHANGE [NOT] REQUIRED`.
    pub must_change: Option<bool>,
    /// `SET STATUS SUSPENDED | ACTIVE`.
    pub is_suspended: Option<bool>,
}

/// `CREATE [OR REPLACE] USER name [IF NOT EXISTS] SET …`.
#[derive(Clone, PartialEq, Debug)]
pub struct CreateUser {
    /// Their name.
    pub name: NameOrParameter,
    /// What happens if there is one.
    pub existing: OnExisting,
    /// With a password.
    pub settings: UserSettings,
}

/// `ALTER USER name [IF EXISTS] SET …`.
#[derive(Clone, PartialEq, Debug)]
pub struct AlterUser {
    /// Their name.
    pub name: NameOrParameter,
    /// Do nothing if there is none.
    pub if_exists: bool,
    /// At least one.
    pub settings: UserSettings,
}

/// `CREATE [OR REPLACE] ROLE name [IF NOT EXISTS] [AS COPY OF other]`.
#[derive(Clone, PartialEq, Debug)]
pub struct CreateRole {
    /// Its name.
    pub name: NameOrParameter,
    /// What happens if there is one.
    pub existing: OnExisting,
    /// The role whose grants it gets.
    pub copy_of: Option<NameOrParameter>,
}

/// `CREATE [OR REPLACE] DATABASE name [IF NOT EXISTS] [OPTIONS {}] [WAIT | NOWAIT]`.
#[derive(Clone, PartialEq, Debug)]
pub struct CreateDatabase {
    /// The name of the graph.
    pub name: NameOrParameter,
    /// What happens if there is one.
    pub existing: OnExisting,
    /// `WAIT`: the statement answers with a row.
    pub waits: bool,
}

/// `DROP DATABASE name [IF EXISTS] [RESTRICT | CASCADE ALIASES] [WAIT | NOWAIT]`.
#[derive(Clone, PartialEq, Debug)]
pub struct DropDatabase {
    /// The name of the graph.
    pub name: NameOrParameter,
    /// Do nothing if there is none.
    pub if_exists: bool,
    /// `CASCADE ALIASES`: the aliases of the graph are dropped with it.
    pub drops_aliases: bool,
    /// `WAIT`: the statement answers with a row.
    pub waits: bool,
}

/// A statement about an alias, which is a second name of a graph.
#[derive(Clone, PartialEq, Debug)]
pub struct AliasCommand {
    /// The name of the alias.
    pub name: NameOrParameter,
    /// What happens to it.
    pub change: AliasChange,
}

/// What happens to an alias.
#[derive(Clone, PartialEq, Debug)]
pub enum AliasChange {
    /// `CREATE [OR REPLACE] ALIAS name [IF NOT EXISTS] FOR DATABASE target`.
    Create {
        /// The graph that it stands for.
        target: NameOrParameter,
        /// What happens if there is such an alias.
        existing: OnExisting,
    },
    /// `ALTER ALIAS name [IF EXISTS] SET DATABASE TARGET target`.
    Alter {
        /// The graph that it stands for from now on.
        target: NameOrParameter,
        /// Do nothing if there is no such alias.
        if_exists: bool,
    },
    /// `DROP ALIAS name [IF EXISTS] FOR DATABASE`.
    Drop {
        /// Do nothing if there is no such alias.
        if_exists: bool,
    },
}

/// `FORK GRAPH name [AS OF moment] AS to`.
#[derive(Clone, PartialEq, Debug)]
pub struct ForkGraph {
    /// The name of the graph there is.
    pub name: NameOrParameter,
    /// The moment whose state the new one begins with; now if there is none.
    pub moment: Option<Expression>,
    /// The name of the new one.
    pub to: NameOrParameter,
}

/// Roles, and users who get or lose all of them.
#[derive(Clone, PartialEq, Debug)]
pub struct RoleAssignment {
    /// At least one.
    pub roles: Vec<NameOrParameter>,
    /// At least one.
    pub users: Vec<NameOrParameter>,
}

/// What may be granted on a graph.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Privilege {
    /// `MATCH {*}`, `READ`: the present.
    Read,
    /// `READ PAST`: earlier states.
    ReadPast,
    /// `WRITE`.
    Write,
    /// `ALL GRAPH PRIVILEGES`: what `MATCH {*}` and `WRITE` allow.
    ReadAndWrite,
    /// `SCHEMA`, `ALL DATABASE PRIVILEGES`: indexes and constraints.
    Schema,
    /// `ADMIN`: the graph itself.
    Admin,
    /// `AUDIT`: who tried to log in, and who changed users and roles.
    Audit,
    /// `PRIVATE`: private queries.
    Private,
    /// `ERASE`: erasures of personal data.
    Erase,
    /// `HOLD`: legal holds.
    Hold,
    /// `BUDGET`: privacy budgets.
    Budget,
    /// `PLAN`: plans of access files.
    Plan,
}

impl Privilege {
    /// Every privilege.
    pub const ALL: [Self; 12] = [
        Self::Read,
        Self::ReadPast,
        Self::Write,
        Self::ReadAndWrite,
        Self::Schema,
        Self::Admin,
        Self::Audit,
        Self::Private,
        Self::Erase,
        Self::Hold,
        Self::Budget,
        Self::Plan,
    ];

    /// The same as a privilege on elements, if it is about them.
    #[must_use]
    pub const fn on_elements(self) -> Option<ElementAction> {
        match self {
            Self::Read => Some(ElementAction::Match),
            Self::Write => Some(ElementAction::Write),
            Self::ReadAndWrite => Some(ElementAction::All),
            Self::ReadPast
            | Self::Schema
            | Self::Admin
            | Self::Audit
            | Self::Private
            | Self::Erase
            | Self::Hold
            | Self::Budget
            | Self::Plan => None,
        }
    }

    /// Its words in statements.
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::Read => "MATCH {*}",
            Self::ReadPast => "READ PAST",
            Self::Write => "WRITE",
            Self::ReadAndWrite => "ALL GRAPH PRIVILEGES",
            Self::Schema => "SCHEMA",
            Self::Admin => "ADMIN",
            Self::Audit => "AUDIT",
            Self::Private => "PRIVATE",
            Self::Erase => "ERASE",
            Self::Hold => "HOLD",
            Self::Budget => "BUDGET",
            Self::Plan => "PLAN",
        }
    }
}

/// A privilege on graphs, and roles that get or lose it.
#[derive(Clone, PartialEq, Debug)]
pub struct PrivilegeGrant {
    /// What is allowed.
    pub privilege: Privilege,
    /// Where: all graphs if none is named.
    pub graphs: Vec<NameOrParameter>,
    /// At least one.
    pub roles: Vec<NameOrParameter>,
}

/// Whose privileges SHOW lists.
#[derive(Clone, PartialEq, Debug)]
pub enum PrivilegesOf {
    /// Those of all roles.
    Everybody,
    /// Those of roles; at least one.
    Roles(Vec<NameOrParameter>),
    /// Those of users by their roles; without any, one's own.
    Users(Vec<NameOrParameter>),
}

/// How SHOW lists privileges.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PrivilegesAs {
    /// In columns.
    Columns,
    /// `AS COMMANDS`: as the statements that grant them.
    Grants,
    /// `AS REVOKE COMMANDS`: as the statements that take them away.
    Revocations,
}
