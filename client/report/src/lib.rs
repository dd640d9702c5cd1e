//! Reports as pages that print well, and their delivery by mail and webhook.
//!
//! A report is made from the rows of the procedures `usage.*`, as the command prints them in JSON.

mod delivery;
mod digest;
mod page;
mod rows;
mod week;

pub use delivery::{Channel, Mail};
pub use digest::Digest;
pub use page::Page;
pub use rows::text;
pub use week::Week;

/// A report cannot be made or sent.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReportError {
    /// The page cannot be rendered.
    #[error("the page cannot be made")]
    Template(#[from] minijinja::Error),
    /// A mail address is wrong.
    #[error("`{0}` is no mail address")]
    Address(String),
    /// The message cannot be built.
    #[error("the mail cannot be made")]
    Message(#[from] lettre::error::Error),
    /// The mail server cannot be reached, or refuses.
    #[error("the mail server did not take the mail")]
    Smtp(#[from] lettre::transport::smtp::Error),
    /// The secret of a webhook is wrong.
    #[error("the secret of a webhook is `whsec_` and then at least 24 bytes in Base64")]
    Secret,
    /// The receiver of a webhook cannot be reached, or refuses.
    #[error("the webhook was not taken")]
    Webhook(#[from] ureq::Error),
}

impl ReportError {
    /// Whether trying again may help.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Smtp(error) => !(error.is_permanent() || error.is_client() || error.is_tls()),
            Self::Webhook(ureq::Error::StatusCode(status)) => matches!(status, 408 | 429 | 500..),
            Self::Webhook(_) => true,
            _ => false,
        }
    }
}
