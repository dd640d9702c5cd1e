//! The query of an offer, which runs with the rights and policies of the offer's user.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_engine::{
    AsOf, Authorizer as _, CancelToken, Control, Origin, Parameters, QueryError, Refusal, RowSink,
    RunOptions, ViewRequest, Views,
};
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::value::text::to_text;
use retrograph_graph::{CommitInfo, Graph};
use retrograph_identity::{Action, Directory, Principal, UserAuthorizer};
use retrograph_ledger::sha256;
use retrograph_psi::{
    METADATA_BYTES_MAX, PsiError, Rule, SET_BYTES_MAX, SET_ELEMENTS_MAX, Selector,
};
use retrograph_server::Scope;

use crate::offer::Offer;
use crate::{failure, invalid, refused};

/// The purpose that policies and receipts see.
const PURPOSE: &str = "psi";

/// An offer whose graph and user are still there.
pub(crate) struct Source {
    pub(crate) offer: Offer,
    pub(crate) reader: Principal,
    /// Whether a policy hides anything from the reader.
    pub(crate) is_restricted: bool,
    /// A digest of the policies that concern the reader, and of the reader's attributes. Keys depend on it, so that a set
    /// which a partner has downloaded is useless once a policy may hide some of its elements.
    pub(crate) rights: String,
    graph: Arc<Graph>,
    authorizer: Arc<UserAuthorizer>,
}

/// Each selector of a set with its distinct rows of metadata, as JSON.
pub(crate) type Elements = BTreeMap<Selector, BTreeSet<String>>;

impl Source {
    /// The reasons of a refusal are for the owner, and not for the partner.
    pub(crate) fn of(directory: &Arc<Directory>, offer: Offer) -> Result<Self, QueryError> {
        let (database, name, user) = (
            directory.database(),
            Arc::clone(&offer.graph),
            Arc::clone(&offer.user),
        );
        if offer.incarnation != directory.incarnation() {
            return Err(refused(
                "the database was restored, so charges to the quota may be missing; make the offer again",
            ));
        }
        let (group, graph) = (Some(offer.group), database.current_graph(&name).ok());
        let graph = graph.filter(|graph| database.group_number(graph) == group).ok_or_else(|| {
            refused(format!("graph `{name}` was dropped, renamed or replaced, or is not on the member that leads the cluster"))
        })?;
        let reader = directory
            .principal(&user)?
            .filter(|reader| reader.id == offer.user_id);
        let reader =
            reader.ok_or_else(|| refused(format!("the user `{user}` was dropped or suspended")))?;
        let authorizer = UserAuthorizer::new(&reader, directory, name)
            .for_statements(group, Some(PURPOSE.into()));
        authorizer
            .require(&[Action::Read])
            .map_err(|refusal| match refusal {
                Refusal::Undecided(_) => refusal.into(),
                _ => refused(format!(
                    "the query cannot run as the user `{user}`, who is told: {refusal}"
                )),
            })?;
        let view = authorizer.view(&ViewRequest::READING)?;
        Ok(Self {
            is_restricted: view.visibility.is_some(),
            rights: sha256(&authorizer.policy_fingerprint(offer.group)?).to_string(),
            offer,
            reader,
            graph,
            authorizer: Arc::new(authorizer),
        })
    }

    /// Runs the query, at the latest version or as an earlier run did, and returns the version, too.
    pub(crate) fn read(
        &self,
        directory: &Directory,
        earlier: Option<(Version, SystemTime)>,
        cancel: Option<CancelToken>,
    ) -> Result<(Elements, Version), QueryError> {
        let past = earlier.filter(|(version, _)| *version != self.graph.latest());
        let options = RunOptions {
            as_of: past.map(|(version, _)| AsOf::Version(version)),
            valid_at: past.map(|(_, time)| time),
            now: earlier.map(|(_, time)| time),
            is_read_only: true,
            cancel,
            authorizer: Some(Arc::clone(&self.authorizer) as _),
            commit: CommitInfo {
                actor: Arc::clone(&self.reader.id),
                purpose: Some(PURPOSE.into()),
                ..CommitInfo::default()
            },
            origin: Origin {
                user: Some(Arc::clone(&self.reader.name)),
                database: Some(Arc::clone(&self.offer.graph)),
                ..Origin::default()
            },
            ..RunOptions::default()
        };
        let mut sink = Collecting {
            rule: self.offer.rule()?,
            allowed: self.offer.metadata.clone(),
            places: Vec::new(),
            elements: Elements::new(),
            bytes: 0,
            refusal: None,
        };
        let (scope, query) = (Scope::Alone(&self.graph), &self.offer.query);
        let ran =
            directory
                .database()
                .run(scope, query, &Parameters::new(), &options, false, &mut sink);
        match (ran, sink.refusal) {
            (_, Some(refusal)) => Err(refusal),
            (Ok((summary, _)), None) => Ok((
                sink.elements,
                summary.version.unwrap_or_else(|| self.graph.latest()),
            )),
            (Err(error), None) => Err(conceal(error)),
        }
    }
}

/// Withholds the message of a failure during the query, which may quote a selector.
fn conceal(error: QueryError) -> QueryError {
    match error {
        QueryError::Compile(diagnostic) => {
            refused(format!("the query of the offer is wrong: {diagnostic}"))
        }
        QueryError::Refused(_) | QueryError::Cancelled => error,
        _ if error.code() == ErrorCode::ReadOnly => {
            refused("the query of an offer must not change anything")
        }
        _ => {
            let code = Some(error.code()).filter(|code| code.is_transient());
            let message = format!(
                "the query of the offer has failed ({}); run it by itself to see why",
                error.code().title()
            );
            failure(code.unwrap_or(ErrorCode::ProcedureCallFailed), message)
        }
    }
}

/// Takes the first column as the selector and the allowed columns as its metadata. It never looks at another column.
struct Collecting {
    rule: Rule,
    allowed: Vec<Arc<str>>,
    places: Vec<usize>,
    elements: Elements,
    /// The size of all metadata.
    bytes: usize,
    refusal: Option<QueryError>,
}

impl Collecting {
    fn add(&mut self, row: &[Value]) -> Result<(), QueryError> {
        let selector = match row.first() {
            None | Some(Value::Null) => None,
            Some(value @ (Value::String(_) | Value::Int(_))) => {
                self.rule.apply(&to_text(value)).map_err(invalid)?
            }
            Some(_) => {
                return Err(refused(
                    "the first column of the offer's query must be a string or an integer",
                ));
            }
        };
        let Some(selector) = selector else {
            return Ok(());
        };
        let rows = self.elements.entry(selector).or_default();
        if !self.places.is_empty() {
            let cells = self
                .places
                .iter()
                .map(|place| json(row.get(*place).unwrap_or(&Value::Null)));
            let cells = cells
                .collect::<Option<serde_json::Value>>()
                .map(|cells| cells.to_string());
            let cells = cells.ok_or_else(|| {
                refused(
                    "metadata cannot be a node, a relationship, a path or a map; return properties",
                )
            })?;
            let bytes = cells.len();
            self.bytes += if rows.insert(cells) { bytes } else { 0 };
        }
        match rows.iter().map(String::len).sum::<usize>() {
            bytes if bytes > METADATA_BYTES_MAX => Err(invalid(PsiError::LongMetadata)),
            _ if self.bytes > SET_BYTES_MAX => Err(invalid(PsiError::LargeSet)),
            _ if self.elements.len() > SET_ELEMENTS_MAX => Err(invalid(PsiError::ManyElements)),
            _ => Ok(()),
        }
    }

    /// Keeps a refusal of ours apart from the failures of the query, and ends the query.
    fn stop(&mut self, refusal: QueryError) -> QueryError {
        self.refusal = Some(refusal);
        QueryError::Cancelled
    }
}

impl RowSink for Collecting {
    fn columns(&mut self, columns: &[Arc<str>]) -> Result<(), QueryError> {
        let place = |name: &Arc<str>| {
            let place = columns
                .iter()
                .skip(1)
                .position(|column| column == name)
                .map(|place| place + 1);
            place.ok_or_else(|| {
                refused(format!(
                    "the offer's query has no column `{name}` after its first"
                ))
            })
        };
        let places = match columns {
            [] => Err(refused("the offer's query returns no column")),
            _ => self.allowed.iter().map(place).collect(),
        };
        self.places = places.map_err(|refusal| self.stop(refusal))?;
        Ok(())
    }

    fn row(&mut self, row: &[Value], _: &Views) -> Result<Control, QueryError> {
        self.add(row)
            .map(|()| Control::Continue)
            .map_err(|refusal| self.stop(refusal))
    }
}

/// A value of metadata, or `None` for one whose fields the allow-list cannot name.
fn json(value: &Value) -> Option<serde_json::Value> {
    Some(match value {
        Value::Null => serde_json::Value::Null,
        Value::Bool(flag) => (*flag).into(),
        Value::Int(int) => (*int).into(),
        Value::Float(float) if float.is_finite() => (*float).into(),
        Value::List(items) => items.iter().map(json).collect::<Option<_>>()?,
        Value::Map(_)
        | Value::Node(_)
        | Value::Relationship(_)
        | Value::Path(_)
        | Value::Sealed(_) => return None,
        Value::Date(date) => date.to_string().into(),
        Value::LocalTime(time) => time.to_string().into(),
        Value::Time(time) => time.to_string().into(),
        Value::LocalDateTime(time) => time.to_string().into(),
        Value::DateTime(time) => time.to_string().into(),
        Value::Duration(duration) => duration.to_string().into(),
        other => to_text(other).into(),
    })
}
