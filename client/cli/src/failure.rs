//! Why a command failed: what the user is told, and the exit code.

use std::fmt;

use retrograph_daemon::DaemonError;
use retrograph_engine::QueryError;
use retrograph_errors::ErrorCode;
pub use retrograph_errors::chain;
use retrograph_graph::GraphError;
use retrograph_server::{DataDirError, DatabaseError};

/// A kind of failure, as the exit code tells it. Wrong usage (2) of the command line is reported by
/// its parser.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A query or another request failed.
    Request = 1,
    /// The configuration is wrong.
    Usage = 2,
    /// The data directory, or the server, cannot be used.
    Data = 3,
    /// An import was stopped by its rejects.
    Rejects = 4,
    /// A check of a release has had too little to go by.
    Inconclusive = 5,
    /// The user interrupted it.
    Interrupted = 130,
}

/// A failure.
#[derive(Debug)]
pub struct Failure {
    kind: Kind,
    message: String,
    /// Whether the message shows where in the text something is wrong.
    is_placed: bool,
    /// The code of the error, if a statement has failed.
    pub error_code: Option<ErrorCode>,
}

impl Failure {
    /// A failed request with a message: lower case, no full stop.
    pub fn new(message: impl Into<String>) -> Self {
        Self::of(Kind::Request, message)
    }

    /// A command needs a feature that this program lacks.
    #[cfg(not(feature = "all"))]
    pub fn not_built(feature: &str) -> Self {
        let message = format!("this program was built without the feature `{feature}`");
        Self::of(Kind::Usage, message)
    }

    /// A failure of a kind.
    pub fn of(kind: Kind, message: impl Into<String>) -> Self {
        Self {
            kind,
            message: format!("error: {}", message.into()),
            is_placed: false,
            error_code: None,
        }
    }

    /// The user interrupted the command.
    pub fn interrupted(message: impl Into<String>) -> Self {
        Self {
            kind: Kind::Interrupted,
            message: message.into(),
            is_placed: false,
            error_code: None,
        }
    }

    /// A failed request whose message is shown as it is: with the place in the text that is wrong.
    pub const fn shown(message: String) -> Self {
        Self {
            kind: Kind::Request,
            message,
            is_placed: true,
            error_code: None,
        }
    }

    /// The same with the statement that failed, unless its message shows that.
    #[must_use]
    pub fn of_statement(self, which: impl FnOnce() -> String) -> Self {
        match self.is_placed {
            true => self,
            false => Self {
                message: format!("{}\n  in {}", self.message, which()),
                is_placed: true,
                ..self
            },
        }
    }

    /// A failed query: what is wrong is shown in its text, which has a name, such as a file.
    pub fn query(error: &QueryError, text: &str, name: &str) -> Self {
        let failure = match error {
            QueryError::Compile(diagnostic) => {
                Self::shown(diagnostic.render_named(text, name).trim_end().to_owned())
            }
            QueryError::Cancelled => Self::interrupted("the query was cancelled"),
            QueryError::Runtime(error) => {
                Self::new(format!("{} ({})", error.message, error.detail))
            }
            QueryError::Graph(error) => Self::new(chain(error)),
            QueryError::Commit(error) => Self::new(chain(error)),
            QueryError::AfterCommits { error, count } => {
                let failure = Self::query(error, text, name);
                Self {
                    message: format!(
                        "{} (transactions committed before: {count})",
                        failure.message
                    ),
                    ..failure
                }
            }
            error => Self::new(chain(error)),
        };
        failure.with_code(Some(error.code()))
    }

    /// The same with the code of its error.
    #[must_use]
    pub fn with_code(self, error_code: Option<ErrorCode>) -> Self {
        Self { error_code, ..self }
    }

    /// The same with the line of standard input on which the statement begins.
    #[must_use]
    pub fn of_line(self, line: usize) -> Self {
        match self.kind {
            Kind::Interrupted => self,
            _ => Self {
                message: format!(
                    "{}\n  in what begins on line {line} of the input",
                    self.message
                ),
                ..self
            },
        }
    }

    /// A failure of the same kind with another message.
    #[must_use]
    pub fn reworded(&self, message: String) -> Self {
        match self.kind {
            Kind::Interrupted => Self::interrupted(message),
            kind => Self::of(kind, message),
        }
    }

    /// The exit code.
    pub const fn code(&self) -> u8 {
        self.kind as u8
    }
}

impl Failure {
    /// What it says, as a part of another message.
    pub fn reason(&self) -> &str {
        self.message
            .strip_prefix("error: ")
            .unwrap_or(&self.message)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Failure {}

impl From<DataDirError> for Failure {
    fn from(error: DataDirError) -> Self {
        DatabaseError::from(error).into()
    }
}

impl From<DatabaseError> for Failure {
    fn from(error: DatabaseError) -> Self {
        let kind = match error {
            DatabaseError::NoSuchGraph { .. }
            | DatabaseError::GraphExists { .. }
            | DatabaseError::BadName { .. }
            | DatabaseError::IsAlias { .. }
            | DatabaseError::HasAliases { .. }
            | DatabaseError::NoTime
            | DatabaseError::TooShort => Kind::Request,
            _ => Kind::Data,
        };
        Self::of(kind, chain(&error))
    }
}

impl From<DaemonError> for Failure {
    fn from(error: DaemonError) -> Self {
        let kind = match error {
            DaemonError::Database(error) => return error.into(),
            DaemonError::FormatLevel | DaemonError::Rules(_) | DaemonError::MemberAddress(_) => {
                Kind::Usage
            }
            DaemonError::MemberNetwork(_) => Kind::Data,
            _ => Kind::Request,
        };
        Self::of(kind, chain(&error))
    }
}

impl From<GraphError> for Failure {
    fn from(error: GraphError) -> Self {
        Self::new(chain(&error))
    }
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Self {
        Self::new(format!("cannot write the output: {error}"))
    }
}
