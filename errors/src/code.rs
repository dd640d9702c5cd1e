//! The table.

use crate::grpc::GrpcStatus;

/// Whether trying again helps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// It would fail again.
    Never,
    /// Nothing took effect, and it may well go better the next time.
    Safe,
    /// Whether it took effect is not known: look first.
    Unknown,
}

/// Who is at fault, as the codes of Neo4j tell it. Drivers try again what is transient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// The client asks for what cannot be.
    ClientError,
    /// The moment.
    TransientError,
    /// The server.
    DatabaseError,
}

/// A status of GQL, and what it says of itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GqlStatus {
    /// Class and subclass.
    pub status: &'static str,
    /// What it stands for.
    pub condition: &'static str,
}

macro_rules! gql {
    ($($name:ident = $status:literal, $condition:literal;)*) => {
        $(const $name: GqlStatus = GqlStatus { status: $status, condition: $condition };)*
    };
}

gql! {
    PROTOCOL = "08N06", "connection exception - protocol error";
    DATA = "22000", "data exception";
    STATE = "25000", "invalid transaction state";
    LOGIN = "28000", "invalid authorization specification";
    ROLLBACK = "40000", "transaction rollback";
    ACCESS = "42000", "syntax error or access rule violation";
    SYNTAX = "42001", "syntax error or access rule violation - invalid syntax";
    REFERENCE = "42002", "syntax error or access rule violation - invalid reference";
    UNEXPECTED = "50N42", "general processing exception - unexpected error";
}

/// A row of the table.
struct Row {
    reason: &'static str,
    class: Class,
    category: &'static str,
    title: &'static str,
    neo4j: &'static str,
    gql: GqlStatus,
    grpc: GrpcStatus,
    retry: Retry,
    occasion: &'static str,
    remedy: &'static str,
}

macro_rules! errors {
    ($(
        $(#[doc = $occasion:literal])+
        $code:ident = $reason:literal, $class:ident.$category:ident.$title:ident, $gql:ident, $grpc:ident, $retry:ident,
            $remedy:literal;
    )*) => {
        /// A kind of failure, as all clients can tell it from others.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        #[non_exhaustive]
        pub enum ErrorCode {
            $($(#[doc = $occasion])+ $code,)*
        }

        impl ErrorCode {
            /// Every kind there is, in the order of the table.
            pub const ALL: &'static [Self] = &[$(Self::$code,)*];

            const fn row(self) -> &'static Row {
                match self {
                    $(Self::$code => &Row {
                        reason: $reason,
                        class: Class::$class,
                        category: stringify!($category),
                        title: stringify!($title),
                        neo4j: concat!(
                            "Neo.", stringify!($class), ".", stringify!($category), ".", stringify!($title)
                        ),
                        gql: $gql,
                        grpc: GrpcStatus::$grpc,
                        retry: Retry::$retry,
                        occasion: concat!($($occasion),+),
                        remedy: $remedy,
                    },)*
                }
            }
        }
    };
}

errors! {
    /// The text of a query cannot be read, or names what is not there.
    SyntaxError = "SYNTAX_ERROR", ClientError.Statement.SyntaxError, SYNTAX, InvalidArgument, Never,
        "Correct the text at the place that is shown.";
    /// A query contradicts itself.
    SemanticError = "SEMANTIC_ERROR", ClientError.Statement.SemanticError, SYNTAX, InvalidArgument, Never,
        "Correct the text as the message says.";
    /// A value is of the wrong type.
    TypeError = "TYPE_ERROR", ClientError.Statement.TypeError, DATA, InvalidArgument, Never,
        "Convert the value, or leave out rows that have another type.";
    /// A value is of the right type, but not acceptable; a version or an instant cannot be read.
    ArgumentError = "ARGUMENT_ERROR", ClientError.Statement.ArgumentError, DATA, InvalidArgument, Never,
        "Give a value that the message allows.";
    /// Arithmetic has no result, such as a division by zero.
    ArithmeticError = "ARITHMETIC_ERROR", ClientError.Statement.ArithmeticError, DATA, InvalidArgument, Never,
        "Leave out the values that have no result.";
    /// A parameter of the query has no value.
    ParameterMissing = "PARAMETER_MISSING", ClientError.Statement.ParameterMissing, REFERENCE, InvalidArgument, Never,
        "Send the parameter with the query.";
    /// A node or relationship does not exist, or was deleted by the query.
    ElementNotFound = "ELEMENT_NOT_FOUND", ClientError.Statement.EntityNotFound, DATA, NotFound, Never,
        "Match the element again.";
    /// A property does not exist.
    PropertyNotFound = "PROPERTY_NOT_FOUND", ClientError.Statement.PropertyNotFound, DATA, NotFound, Never,
        "Use a property that the element has.";
    /// A label does not exist.
    LabelNotFound = "LABEL_NOT_FOUND", ClientError.Statement.LabelNotFound, DATA, NotFound, Never,
        "Use a label that the graph has.";
    /// There is no such procedure.
    ProcedureNotFound = "PROCEDURE_NOT_FOUND", ClientError.Procedure.ProcedureNotFound, REFERENCE, InvalidArgument, Never,
        "`SHOW PROCEDURES` lists those there are.";
    /// A procedure failed.
    ProcedureCallFailed = "PROCEDURE_CALL_FAILED", ClientError.Procedure.ProcedureCallFailed, UNEXPECTED, InvalidArgument, Never,
        "Do what the message says.";
    /// A file that a query reads cannot be read.
    FileNotRead = "REFUSED", ClientError.Statement.ExternalResourceFailed, DATA, InvalidArgument, Never,
        "Correct the name, or put the file into the folder for imports.";
    /// A write where only reading is allowed, such as in the past.
    ReadOnly = "READ_ONLY", ClientError.Statement.AccessMode, STATE, FailedPrecondition, Never,
        "Write to the present, in a transaction that may write.";
    /// The result has more rows than the tenant or user may have.
    TooManyRows = "TOO_MANY_ROWS", ClientError.Statement.ResultTooLarge, DATA, ResourceExhausted, Never,
        "Ask for fewer with `LIMIT`.";

    /// A constraint forbids the change, or a node still has relationships.
    ConstraintViolated = "CONSTRAINT_VIOLATED", ClientError.Schema.ConstraintValidationFailed, DATA, FailedPrecondition, Never,
        "Change what breaks the constraint; delete such a node with `DETACH DELETE`.";
    /// The same index or constraint exists already.
    SchemaExists = "SCHEMA_EXISTS", ClientError.Schema.EquivalentSchemaRuleAlreadyExists, DATA, AlreadyExists, Never,
        "Say `IF NOT EXISTS` if that is fine.";
    /// An index for the same exists already.
    IndexExists = "REFUSED", ClientError.Schema.IndexAlreadyExists, DATA, InvalidArgument, Never,
        "Use the index there is, or drop it first.";
    /// Another index has the name.
    IndexNameTaken = "REFUSED", ClientError.Schema.IndexWithNameAlreadyExists, DATA, InvalidArgument, Never,
        "Choose another name.";
    /// A constraint for the same exists already.
    ConstraintExists = "REFUSED", ClientError.Schema.ConstraintAlreadyExists, DATA, InvalidArgument, Never,
        "Use the constraint there is, or drop it first.";
    /// Another constraint has the name.
    ConstraintNameTaken = "REFUSED", ClientError.Schema.ConstraintWithNameAlreadyExists, DATA, InvalidArgument, Never,
        "Choose another name.";
    /// A procedure is to use an index that does not exist.
    IndexNotFound = "REFUSED", ClientError.Schema.IndexNotFound, DATA, InvalidArgument, Never,
        "`SHOW INDEXES` lists those there are.";
    /// There is no such index or constraint.
    SchemaNotFound = "SCHEMA_NOT_FOUND", ClientError.Schema.ConstraintDropFailed, REFERENCE, NotFound, Never,
        "`SHOW INDEXES` and `SHOW CONSTRAINTS` list those there are.";
    /// An index that does not exist cannot be dropped.
    IndexDropFailed = "INTERNAL", DatabaseError.Schema.IndexDropFailed, UNEXPECTED, Internal, Never,
        "Say `IF EXISTS` if that is fine.";
    /// A constraint that does not exist cannot be dropped.
    ConstraintDropFailed = "INTERNAL", DatabaseError.Schema.ConstraintDropFailed, UNEXPECTED, Internal, Never,
        "Say `IF EXISTS` if that is fine.";
    /// The graph holds what a new constraint forbids.
    ConstraintCreationFailed = "INTERNAL", DatabaseError.Schema.ConstraintCreationFailed, UNEXPECTED, Internal, Never,
        "Correct the elements that the message names.";

    /// The client is not recognised.
    Unauthenticated = "UNAUTHENTICATED", ClientError.Security.Unauthorized, LOGIN, Unauthenticated, Never,
        "Log in with the right credentials.";
    /// The API key, the token or the certificate has ended.
    TokenExpired = "TOKEN_EXPIRED", ClientError.Security.TokenExpired, LOGIN, Unauthenticated, Never,
        "Log in again with a new one.";
    /// There were too many attempts to log in or to change a password.
    TooManyLogins = "TOO_MANY_LOGINS", ClientError.Security.AuthenticationRateLimit, LOGIN, ResourceExhausted, Never,
        "Wait as long as the message says, then give the right password.";
    /// The password must be changed first.
    PasswordMustChange = "PASSWORD_MUST_CHANGE", ClientError.Security.CredentialsExpired, LOGIN, PermissionDenied, Never,
        "`ALTER CURRENT USER SET PASSWORD`.";
    /// The user may not do that.
    Forbidden = "FORBIDDEN", ClientError.Security.Forbidden, ACCESS, PermissionDenied, Never,
        "Ask an administrator for a role that grants it.";
    /// A private query costs more than a privacy budget has left, or the budget is missing, cooling or frozen.
    PrivacyBudgetExceeded = "PRIVACY_BUDGET_EXCEEDED", ClientError.Security.PrivacyBudgetExceeded, ACCESS, FailedPrecondition, Never,
        "Ask with a smaller epsilon, wait for the renewal, or appeal as the message says.";
    /// A private set intersection has more elements than the quota of its offer has left.
    PsiQuotaExceeded = "PSI_QUOTA_EXCEEDED", ClientError.Security.PsiQuotaExceeded, ACCESS, FailedPrecondition, Never,
        "Ask about fewer elements, wait for the renewal, or ask the partner for a larger quota.";

    /// There is no such graph, or the client named none of several.
    GraphNotFound = "GRAPH_NOT_FOUND", ClientError.Database.DatabaseNotFound, REFERENCE, NotFound, Never,
        "Name a graph that `SHOW DATABASES` lists.";
    /// There is such a graph already.
    GraphExists = "GRAPH_EXISTS", ClientError.Request.Invalid, PROTOCOL, AlreadyExists, Never,
        "Choose another name.";

    /// Another transaction has changed what this one read or wrote.
    Conflict = "CONFLICT", TransientError.Transaction.Outdated, ROLLBACK, Aborted, Safe,
        "Run the transaction again; managed transactions of drivers do.";
    /// It is not known whether the commit took place.
    CommitOutcomeUnknown = "COMMIT_OUTCOME_UNKNOWN", DatabaseError.Transaction.TransactionCommitFailed, UNEXPECTED, Unknown, Unknown,
        "Look whether the changes are there before you make them again.";
    /// The transaction or query was ended by its client, by `TERMINATE TRANSACTIONS`, or as the server stops.
    Terminated = "TERMINATED", TransientError.Transaction.Terminated, ROLLBACK, Cancelled, Never,
        "No action is needed if this was intended.";
    /// The query or transaction took longer than it may.
    TimedOut = "TIMED_OUT", ClientError.Transaction.TransactionTimedOutClientConfiguration, UNEXPECTED, DeadlineExceeded, Never,
        "Give it more time, or less to do.";
    /// A query that commits in batches, such as `CALL { … } IN TRANSACTIONS`, was run in an explicit transaction.
    TransactionNotAllowed = "INTERNAL", DatabaseError.Transaction.TransactionStartFailed, UNEXPECTED, Internal, Never,
        "Run it by itself.";
    /// There is no such transaction: it was over, or the server has started again and rolled it back.
    TransactionNotFound = "TRANSACTION_NOT_FOUND", ClientError.Request.Invalid, PROTOCOL, NotFound, Safe,
        "Run the transaction again from its beginning.";
    /// Another query of the transaction runs.
    TransactionBusy = "TRANSACTION_BUSY", ClientError.Request.Invalid, PROTOCOL, FailedPrecondition, Never,
        "Read the answer of that query to its end, or drop its call.";
    /// As many transactions are open as there may be.
    TooManyTransactions = "TOO_MANY_TRANSACTIONS", TransientError.General.DatabaseUnavailable, UNEXPECTED, ResourceExhausted, Safe,
        "End transactions that are not needed.";
    /// The text is no bookmark of this server.
    InvalidBookmark = "INVALID_BOOKMARK", ClientError.Transaction.InvalidBookmark, UNEXPECTED, InvalidArgument, Never,
        "Use bookmarks of this server and this graph only.";
    /// A bookmark is ahead of the graph.
    BookmarkAhead = "BOOKMARK_AHEAD", TransientError.Transaction.BookmarkTimeout, UNEXPECTED, Unavailable, Safe,
        "Try again when the graph has got there.";

    /// The query exceeds its own memory limit or an entire memory budget, or a limit of its temporary files.
    OutOfMemory = "OUT_OF_MEMORY", ClientError.General.TransactionOutOfMemoryError, UNEXPECTED, ResourceExhausted, Never,
        "Let the query hold fewer rows, use `CALL { … } IN TRANSACTIONS`, or raise the limit.";
    /// Others leave too little of the memory that the user, the tenant or the server may use.
    MemoryShort = "MEMORY_SHORT", TransientError.General.MemoryPoolOutOfMemoryError, UNEXPECTED, Unavailable, Safe,
        "Try again when other queries have ended.";
    /// Too much runs or waits, or request units are used up.
    Overloaded = "OVERLOADED", TransientError.Request.NoThreadsAvailable, UNEXPECTED, Unavailable, Safe,
        "Try again when the message says.";
    /// All query workers are busy, or the same import is already running.
    Busy = "BUSY", TransientError.General.DatabaseUnavailable, UNEXPECTED, Unavailable, Safe,
        "Try again in a moment.";
    /// There are as many connections as there may be.
    TooManyConnections = "TOO_MANY_CONNECTIONS", TransientError.General.DatabaseUnavailable, UNEXPECTED, Unavailable, Safe,
        "Close connections that are not needed, or raise `server.connections_max`.";
    /// The graph cannot be opened, or the log refuses.
    Unavailable = "UNAVAILABLE", TransientError.General.DatabaseUnavailable, UNEXPECTED, Unavailable, Safe,
        "Try again; if it lasts, ask `/health/ready` what is wrong.";
    /// This member does not lead the graph.
    NotLeading = "NOT_LEADING", ClientError.Cluster.NotALeader, ROLLBACK, Unavailable, Safe,
        "Try again: every member passes writes on to the one that leads.";

    /// The request violates the protocol, has an invalid field, or has a parameter that is not a valid value.
    InvalidRequest = "INVALID_REQUEST", ClientError.Request.Invalid, PROTOCOL, InvalidArgument, Never,
        "Correct the program as the message says.";
    /// The server does not know yet what is asked for.
    NotSupported = "NOT_SUPPORTED", ClientError.Request.Invalid, PROTOCOL, Unimplemented, Never,
        "Do without it.";
    /// The query is not running.
    QueryNotFound = "QUERY_NOT_FOUND", ClientError.Request.Invalid, PROTOCOL, NotFound, Never,
        "Nothing: it is over.";
    /// There is no such job.
    JobNotFound = "JOB_NOT_FOUND", ClientError.Request.Invalid, PROTOCOL, NotFound, Never,
        "List the jobs there are.";
    /// The job does not run on this server.
    NotRunning = "NOT_RUNNING", ClientError.Request.Invalid, PROTOCOL, FailedPrecondition, Never,
        "End it where it runs.";
    /// The job has done it already, or began with other data.
    JobRefused = "JOB_REFUSED", ClientError.Request.Invalid, PROTOCOL, FailedPrecondition, Never,
        "Do as the message says, or name another job.";
    /// More changes of an import were rejected than may be.
    TooManyRejects = "TOO_MANY_REJECTS", ClientError.Request.Invalid, PROTOCOL, FailedPrecondition, Never,
        "Correct them and import again, or allow more rejects.";
    /// The client cancelled the call.
    Cancelled = "CANCELLED", ClientError.Request.Invalid, PROTOCOL, Cancelled, Never,
        "No action is needed.";
    /// The client read nothing of the answer for long.
    NotRead = "NOT_READ", ClientError.Request.Invalid, PROTOCOL, DeadlineExceeded, Never,
        "Read answers as they come, or cancel the call.";
    /// The server is at fault.
    Internal = "INTERNAL", DatabaseError.General.UnknownError, UNEXPECTED, Internal, Never,
        "Look into the log of the server, and report it.";
}

impl ErrorCode {
    /// The kind with a reason. Where several have it, they differ in what Bolt calls them only.
    #[must_use]
    pub fn of_reason(reason: &str) -> Option<Self> {
        Self::ALL
            .iter()
            .copied()
            .find(|code| code.reason() == reason)
    }

    /// The kind that Bolt calls by a code, and by a GQL status where the version has them.
    #[must_use]
    pub fn of_neo4j(code: &str, status: Option<&str>) -> Option<Self> {
        let mut kinds = Self::ALL.iter().copied();
        let is_same = |kind: &Self| status.is_none_or(|status| kind.gql().status == status);
        let is_called = |kind: &Self| kind.neo4j() == code;
        let exact = kinds.find(|kind| is_called(kind) && is_same(kind));
        exact.or_else(|| Self::ALL.iter().copied().find(is_called))
    }

    /// Its stable name: the `reason` of gRPC, the `code` of the Rust client.
    #[must_use]
    pub const fn reason(self) -> &'static str {
        self.row().reason
    }

    /// What Neo4j calls it, and so Bolt.
    #[must_use]
    pub const fn neo4j(self) -> &'static str {
        self.row().neo4j
    }

    /// The last part of what Neo4j calls it.
    #[must_use]
    pub const fn title(self) -> &'static str {
        self.row().title
    }

    /// Who is at fault.
    #[must_use]
    pub const fn class(self) -> Class {
        self.row().class
    }

    /// Whether drivers try again by themselves.
    #[must_use]
    pub fn is_transient(self) -> bool {
        self.class() == Class::TransientError || self == Self::NotLeading
    }

    /// Whether it is about who the client is and what it may do.
    #[must_use]
    pub fn is_about_access(self) -> bool {
        self.row().category == "Security"
    }

    /// Whether the client is at fault, although Neo4j's name of the code blames the database.
    #[must_use]
    pub const fn is_mistake_of_client(self) -> bool {
        matches!(
            self,
            Self::IndexDropFailed
                | Self::ConstraintDropFailed
                | Self::ConstraintCreationFailed
                | Self::TransactionNotAllowed
        )
    }

    /// The status of GQL.
    #[must_use]
    pub const fn gql(self) -> GqlStatus {
        self.row().gql
    }

    /// The status of gRPC.
    #[must_use]
    pub const fn grpc(self) -> GrpcStatus {
        self.row().grpc
    }

    /// Whether trying again helps.
    #[must_use]
    pub const fn retry(self) -> Retry {
        self.row().retry
    }

    /// When it occurs.
    #[must_use]
    pub fn occasion(self) -> &'static str {
        self.row().occasion.trim_start()
    }

    /// What to do.
    #[must_use]
    pub const fn remedy(self) -> &'static str {
        self.row().remedy
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_of_one_reason_are_one_to_clients_of_grpc() {
        for code in ErrorCode::ALL {
            let first = ErrorCode::of_reason(code.reason()).expect("it is in the table");
            assert_eq!(
                (first.grpc(), first.retry(), first.is_transient()),
                (code.grpc(), code.retry(), code.is_transient()),
                "{code:?}"
            );
        }
    }

    #[test]
    fn what_can_be_tried_again_has_no_fault_of_the_server_or_the_request() {
        for code in ErrorCode::ALL {
            match code.retry() {
                Retry::Unknown => assert_eq!(*code, ErrorCode::CommitOutcomeUnknown),
                // Who ended it does not want it again; Neo4j calls it transient all the same.
                Retry::Never => assert!(
                    !code.is_transient() || *code == ErrorCode::Terminated,
                    "{code:?}"
                ),
                // The transaction is to be begun again, not the call to be made again.
                Retry::Safe => assert!(
                    code.is_transient() || *code == ErrorCode::TransactionNotFound,
                    "{code:?}"
                ),
            }
        }
    }
}
