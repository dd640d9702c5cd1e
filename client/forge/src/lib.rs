//! Keeps one pull request open for a branch, on Gitea, GitHub or GitLab. It never merges.
//!
//! Each step first looks at what the forge has, so a run that was interrupted can be repeated without a duplicate.

mod api;
mod git;
pub mod markdown;

use std::time::Duration;

pub use api::{Forge, Kind, PullRequest};
pub use git::{Checkout, Committer};

/// A forge cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ForgeError {
    /// The address of the repository is wrong.
    #[error("the repository is given as https://HOST/OWNER/NAME, without a user or a password")]
    Address,
    /// The program `git` cannot be run.
    #[error("cannot run git")]
    NoGit(#[source] std::io::Error),
    /// A command of git has failed.
    #[error("git {command} has failed: {output}")]
    Git {
        /// Its name.
        command: &'static str,
        /// What it has said.
        output: String,
    },
    /// The forge cannot be reached.
    #[error("the forge does not answer")]
    Unreachable(#[from] ureq::Error),
    /// The forge has refused a request.
    #[error("the forge answers with status {status}: {message}")]
    Status {
        /// The status of HTTP.
        status: u16,
        /// The start of the body.
        message: String,
    },
    /// The token has made too many requests.
    #[error("the forge's rate limit is reached, and ends in {} s", .0.as_secs())]
    RateLimited(Duration),
    /// The forge's answer has another form than that of its kind.
    #[error("the answer of the forge is not understood; is --forge right?")]
    Malformed,
}

impl ForgeError {
    /// How long to wait at least before trying again; none if that cannot help.
    #[must_use]
    pub fn least_pause(&self) -> Option<Duration> {
        match self {
            Self::RateLimited(pause) => Some(*pause),
            other => other.is_transient().then_some(Duration::ZERO),
        }
    }

    fn is_transient(&self) -> bool {
        match self {
            Self::Unreachable(_) => true,
            // This is Gitea's answer if another run edits the description at the same time.
            Self::Status {
                status: 400,
                message,
            } => message.contains("already changed"),
            Self::Status { status, .. } => matches!(status, 409 | 500..),
            Self::Git { output, .. } => {
                [
                    "unable to access",
                    "hung up",
                    "early EOF",
                    "stale info",
                    "cannot lock ref",
                ]
                .iter()
                .any(|sign| output.contains(sign))
                    && !["error: 30", "error: 40"]
                        .iter()
                        .any(|sign| output.contains(sign))
            }
            _ => false,
        }
    }
}
