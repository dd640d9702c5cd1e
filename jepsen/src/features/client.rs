//! Single requests, and what their answers and errors mean.

use std::time::Duration;

use retrograph_bolt::Value;
use retrograph_bolt::message::request::{AuthToken, Extra, Mode};
use retrograph_bolt::value::Map;

use super::site::Site;
use crate::cluster::session::{Failure, Protocol, Session};

/// A user with a password or an API key.
pub(super) fn login(name: &str, secret: &str) -> AuthToken {
    AuthToken {
        scheme: "basic".to_owned(),
        principal: Some(name.to_owned()),
        credentials: Some(secret.to_owned()),
        ..AuthToken::default()
    }
}

/// A statement, and who runs it on which graph.
#[derive(Clone, Debug)]
pub(super) struct Request {
    pub user: AuthToken,
    pub extra: Extra,
    pub text: String,
}

impl Request {
    pub(super) fn new(user: &AuthToken, mode: Mode, graph: &str, text: &str) -> Self {
        Self {
            user: user.clone(),
            extra: Extra {
                mode,
                database: Some(graph.to_owned()),
                ..Extra::default()
            },
            text: text.to_owned(),
        }
    }

    /// The same with a token, so that it commits once however often it is sent.
    pub(super) fn once(mut self, token: &str) -> Self {
        self.extra
            .metadata
            .insert("token".to_owned(), Value::String(token.to_owned()));
        self
    }

    pub(super) fn graph(&self) -> &str {
        self.extra.database.as_deref().unwrap_or_default()
    }

    /// Sends it once to a member.
    pub(super) fn send(
        &self,
        site: &Site,
        (place, protocol): (usize, Protocol),
        patience: Duration,
    ) -> Result<Answer, Failure> {
        let (member, key) = (
            &site.members[place],
            (self.user.credentials.clone(), patience),
        );
        let kept =
            (protocol == Protocol::Bolt).then(|| member.sessions.lock().get_mut(&key)?.pop());
        let mut session = match kept.flatten() {
            Some(session) => session,
            None => Session::over(protocol, member.address(protocol), &self.user, patience)?,
        };
        let answer = session.run(&self.text, Map::new(), self.extra.clone());
        if let Some(failure) = session.failure {
            return Err(failure);
        }
        if protocol == Protocol::Bolt {
            member.sessions.lock().entry(key).or_default().push(session);
        }
        let (rows, summary) = answer.unwrap_or_default();
        Ok(Answer {
            rows,
            version: summary.get("version").map_or(0, integer),
            is_local: summary.get("consistency") == Some(&"local".into()),
        })
    }
}

/// The rows of a statement, and the version that it read or made.
#[derive(Clone, Debug, Default)]
pub(super) struct Answer {
    pub rows: Vec<Vec<Value>>,
    pub version: i64,
    /// Whether a member without a majority has answered from its own copy of `system`, which may be outdated.
    pub is_local: bool,
}

impl Answer {
    /// The first value.
    pub(super) fn value(&self) -> &Value {
        self.rows
            .first()
            .and_then(|row| row.first())
            .unwrap_or(&Value::Null)
    }

    pub(super) fn integer(&self) -> i64 {
        integer(self.value())
    }

    /// The first column as text.
    pub(super) fn texts(&self) -> Vec<String> {
        self.rows
            .iter()
            .filter_map(|row| row.first())
            .map(text)
            .collect()
    }
}

/// The integer that a value is, or else -1.
pub(super) const fn integer(value: &Value) -> i64 {
    match value {
        Value::Int(number) => *number,
        _ => -1,
    }
}

pub(super) fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Int(number) => number.to_string(),
        other => format!("{other:?}"),
    }
}

/// What a client can conclude from an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// Nothing took effect, and drivers try again.
    Passing,
    /// The request may have taken effect.
    Unknown,
    /// The request is refused for good.
    Refused,
}

impl Failure {
    pub(super) fn verdict(&self) -> Verdict {
        match self {
            _ if self.is_retried => Verdict::Passing,
            _ if self.is_lost
                || self.is(&["TransactionCommitFailed", "COMMIT_OUTCOME_UNKNOWN"]) =>
            {
                Verdict::Unknown
            }
            _ => Verdict::Refused,
        }
    }

    /// Whether its code ends in one of some names. gRPC has other names than Bolt and HTTP.
    pub(super) fn is(&self, names: &[&str]) -> bool {
        names.iter().any(|name| self.code.ends_with(name))
    }

    /// Whether the user is not known, lacks a right, or is not shown the graph.
    pub(super) fn is_denial(&self) -> bool {
        self.is(&[
            "Forbidden",
            "FORBIDDEN",
            "Unauthorized",
            "UNAUTHENTICATED",
            "DatabaseNotFound",
            "GRAPH_NOT_FOUND",
        ])
    }
}
