//! Policies, and privileges on parts of a graph.

use super::{ComparisonOperator, Expression, Identifier, NameOrParameter, OnExisting, Span};

/// `UNDER POLICY AS OF [VERSION] moment [FOR USER name]`.
#[derive(Clone, PartialEq, Debug)]
pub struct PolicyClause {
    /// An instant, or the number of a version of the graph.
    pub moment: Expression,
    /// Whether `VERSION` is written.
    pub is_version: bool,
    /// Whose view is read; the caller's if absent.
    pub user: Option<NameOrParameter>,
    /// The whole clause.
    pub span: Span,
}

/// `CREATE | ALTER | DROP POLICY name … ON GRAPH graph …`.
#[derive(Clone, PartialEq, Debug)]
pub struct PolicyCommand {
    /// The name of the policy.
    pub name: NameOrParameter,
    /// Its graph; every graph if absent.
    pub graph: Option<NameOrParameter>,
    /// What happens to it.
    pub change: PolicyChange,
}

/// What happens to a policy. A text is a string literal or a parameter.
#[derive(Clone, PartialEq, Debug)]
pub enum PolicyChange {
    /// `CREATE [OR REPLACE] POLICY name [IF NOT EXISTS] ON GRAPH graph AS text`.
    Create(OnExisting, Expression),
    /// `ALTER POLICY name ON GRAPH graph AS text`.
    Alter(Expression),
    /// `DROP POLICY name [IF EXISTS] ON GRAPH graph`.
    Drop {
        /// Do nothing if there is none.
        if_exists: bool,
    },
}

/// The first words of a statement about a privilege.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PrivilegeVerb {
    /// `GRANT`.
    Grant,
    /// `DENY`.
    Deny,
    /// `REVOKE`, which removes a grant and a denial.
    Revoke,
    /// `REVOKE GRANT`.
    RevokeGrant,
    /// `REVOKE DENY`.
    RevokeDeny,
}

impl PrivilegeVerb {
    /// Its words in statements.
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::Grant => "GRANT",
            Self::Deny => "DENY",
            Self::Revoke => "REVOKE",
            Self::RevokeGrant => "REVOKE GRANT",
            Self::RevokeDeny => "REVOKE DENY",
        }
    }

    /// Whether it removes a privilege, so that the roles follow `FROM`.
    #[must_use]
    pub const fn revokes(self) -> bool {
        !matches!(self, Self::Grant | Self::Deny)
    }
}

/// What can be granted or denied on elements.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ElementAction {
    /// `TRAVERSE`.
    Traverse,
    /// `READ {…}`.
    Read,
    /// `MATCH {…}`.
    Match,
    /// `CREATE`.
    Create,
    /// `DELETE`.
    Delete,
    /// `SET PROPERTY {…}`.
    SetProperty,
    /// `WRITE`.
    Write,
    /// `RECLASSIFY`.
    Reclassify,
    /// `ALL GRAPH PRIVILEGES`, which is `MATCH {*}` and `WRITE`.
    All,
}

impl ElementAction {
    /// Every action.
    pub const ALL: [Self; 9] = [
        Self::Traverse,
        Self::Read,
        Self::Match,
        Self::Create,
        Self::Delete,
        Self::SetProperty,
        Self::Write,
        Self::Reclassify,
        Self::All,
    ];

    /// Its words in statements.
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::Traverse => "TRAVERSE",
            Self::Read => "READ",
            Self::Match => "MATCH",
            Self::Create => "CREATE",
            Self::Delete => "DELETE",
            Self::SetProperty => "SET PROPERTY",
            Self::Write => "WRITE",
            Self::Reclassify => "RECLASSIFY",
            Self::All => "ALL GRAPH PRIVILEGES",
        }
    }

    /// Whether properties are named after it, in braces.
    #[must_use]
    pub const fn has_keys(self) -> bool {
        matches!(self, Self::Read | Self::Match | Self::SetProperty)
    }
}

/// Nodes, relationships, or both.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum ElementKinds {
    /// `ELEMENTS`.
    #[default]
    Both,
    /// `NODES`.
    Nodes,
    /// `RELATIONSHIPS`.
    Relationships,
}

impl ElementKinds {
    /// Its word in statements.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Both => "ELEMENTS",
            Self::Nodes => "NODES",
            Self::Relationships => "RELATIONSHIPS",
        }
    }
}

/// The elements that a privilege is about. The default is all of them.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Segment {
    /// Their kinds; only one if there is a condition.
    pub kinds: ElementKinds,
    /// The labels or types of which they have one; any if empty.
    pub names: Vec<Identifier>,
    /// `FOR … WHERE …`.
    pub condition: Option<PropertyCondition>,
}

/// A test of one property.
#[derive(Clone, PartialEq, Debug)]
pub struct PropertyCondition {
    /// The key of the property.
    pub key: Identifier,
    /// The test, into which a `NOT` is folded.
    pub test: PropertyTest,
}

/// How a privilege tests a property.
#[derive(Clone, PartialEq, Debug)]
pub enum PropertyTest {
    /// `n.key < value` and its kin.
    Compare(ComparisonOperator, Expression),
    /// `n.key IN list`.
    In(Expression),
    /// `NOT n.key IN list`.
    NotIn(Expression),
    /// `n.key IS NULL`.
    IsNull,
    /// `n.key IS NOT NULL`.
    IsNotNull,
}

impl PropertyTest {
    /// The words of its operator, and its operand.
    #[must_use]
    pub fn parts(&self) -> (&'static str, Option<&Expression>) {
        match self {
            Self::Compare(operator, value) => (operator.as_str(), Some(value)),
            Self::In(list) => ("IN", Some(list)),
            Self::NotIn(list) => ("NOT IN", Some(list)),
            Self::IsNull => ("IS NULL", None),
            Self::IsNotNull => ("IS NOT NULL", None),
        }
    }
}

/// `GRANT | DENY | REVOKE action ON GRAPHS … segment TO | FROM …`, unless it is a grant on whole graphs.
#[derive(Clone, PartialEq, Debug)]
pub struct ElementPrivilege {
    /// What happens to the privilege.
    pub verb: PrivilegeVerb,
    /// What is granted or denied.
    pub action: ElementAction,
    /// The properties; all if none is named.
    pub keys: Vec<Identifier>,
    /// Where: all graphs if none is named.
    pub graphs: Vec<NameOrParameter>,
    /// On which elements.
    pub segment: Segment,
    /// At least one.
    pub roles: Vec<NameOrParameter>,
}
