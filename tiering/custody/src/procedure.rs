//! The declaration of a procedure that also works without users, and what procedures have in common.

use std::sync::Arc;

use retrograph_engine::functions::CallContext;
use retrograph_engine::types::Type;
use retrograph_engine::{Duty, Needs, QueryError, Refusal, RuntimeError};
use retrograph_extension::{Registry, Signature, UnderPolicy};
use retrograph_graph::CommitInfo;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::Version;
use retrograph_graph::value::{Map, Value};
use retrograph_identity::DEFAULT_TENANT;
use retrograph_identity::{Arguments, Rows};
use retrograph_server::Record;
pub(crate) use retrograph_server::failed;
use retrograph_server::{Database, GraphInfo};

use crate::Custody;

/// A call that is allowed.
pub(crate) struct Call<'a, 'c> {
    /// The name of the procedure.
    pub name: &'static str,
    pub custody: &'a Custody,
    pub database: &'a Database,
    pub context: &'a CallContext<'c>,
    pub arguments: Arguments<'a>,
}

impl Call<'_, '_> {
    /// Those of some records that the caller audits, or has a duty for, each with whether a policy may hide elements of its graph from
    /// them. The records have a `group`, a `graph` and `isListed`. Those of a dropped graph are for the auditors of its last tenant,
    /// because its name may have gone to another one.
    pub(crate) fn audited(
        &self,
        duty: Duty,
        records: Vec<Record>,
    ) -> Result<Vec<(Record, bool)>, QueryError> {
        let caller = self.context.caller;
        let Some(authorizer) = &caller.authorizer else {
            return Ok(records.into_iter().map(|record| (record, false)).collect());
        };
        let own = authorizer.tenant().filter(|_| caller.is_auditor);
        let tenants = self.database.last_tenants().map_err(failed)?;
        let with_policies = self.database.records()?.run(
            "MATCH (p:FormerPolicy) RETURN DISTINCT {group: p.group}",
            [],
        )?;
        let seen = |record: Record| {
            let (name, group) = (record.text("graph"), record.value("group"));
            if record.value("isListed") == Value::Bool(true) {
                let is_audited = caller.audits(&name) || caller.has_duty(duty, Some(&name));
                return is_audited.then(|| (record, authorizer.is_restricted_on(&name)));
            }
            let last = tenants
                .get(&record.count("group"))
                .map(|it| it.as_deref().unwrap_or(DEFAULT_TENANT));
            let had_policies = with_policies
                .iter()
                .any(|it| it.value("group") == group || it.value("group").is_null());
            (!caller.is_confined || last.is_some() && last == own.as_deref())
                .then_some((record, caller.is_confined && had_policies))
        };
        Ok(records.into_iter().filter_map(seen).collect())
    }

    /// Fails once the call is cancelled or has run out of time.
    pub fn check(&self) -> Result<(), QueryError> {
        (self.context.check)(0).map(drop)
    }

    /// A commit of the caller.
    pub fn by(&self, activity: String) -> CommitInfo {
        let caller = self.context.caller;
        CommitInfo {
            actor: Arc::clone(&caller.actor),
            on_behalf_of: caller.on_behalf_of.clone(),
            activity: Some(activity.into()),
            ..CommitInfo::default()
        }
    }

    /// Refuses callers who neither audit nor have a duty. They need no right on the graph on which they call.
    pub fn check_oversees(&self, duty: Duty) -> Result<(), Refusal> {
        let caller = self.context.caller;
        match caller.is_auditor || caller.has_duty(duty, None) {
            true => Ok(()),
            false => Err(Refusal::Forbidden(format!(
                "these records are shown only to those who have the action `audit` or `{}`",
                duty.action()
            ))),
        }
    }

    /// The graph that the first argument names.
    pub fn graph(&self) -> Result<GraphInfo, QueryError> {
        let name = self.database.graph_name(&self.arguments.text(0)?);
        let found = self
            .database
            .graphs()
            .map_err(failed)?
            .into_iter()
            .find(|info| *info.name == *name);
        found.ok_or_else(|| match self.database.group_named(&name) {
            Ok(_) => refused("the graph `system` has no holds, personal properties or retention"),
            // The error lists the graphs of all tenants.
            Err(_) if self.context.caller.is_confined => {
                refused(format!("there is no graph `{name}`"))
            }
            Err(error) => failed(error),
        })
    }

    /// The map of options at a place, which may be left out.
    pub fn options(&self, place: usize, known: &[&str]) -> Result<Map, QueryError> {
        if self.arguments.value(place).is_null() {
            return Ok(Map::default());
        }
        let mut options = self.arguments.map(place)?.clone();
        options.retain(|_, value| !value.is_null());
        match options.keys().find(|name| !known.contains(&&***name)) {
            Some(name) => Err(refused(format!(
                "`{name:.40}` is no option; there are {}",
                known.join(", ")
            ))),
            None => Ok(options),
        }
    }
}

/// A procedure before it has its database.
pub(crate) struct Declared {
    pub name: &'static str,
    pub needs: Needs,
    pub description: &'static str,
    pub parameters: Vec<(&'static str, Type)>,
    pub required: usize,
    pub results: Vec<(&'static str, Type)>,
    pub body: fn(&Call<'_, '_>) -> Result<Rows, QueryError>,
}

impl Declared {
    pub fn register(self, registry: &Registry<'_>, custody: &Arc<Custody>) {
        let signature = Signature::new(self.needs, self.name, self.description)
            .takes_all(&self.parameters, self.required)
            .gives_all(&self.results);
        let (name, custody, body) = (self.name, Arc::clone(custody), self.body);
        registry.procedure(signature, UnderPolicy::Checked, move |call| {
            body(&Call {
                name,
                custody: &custody,
                database: call.database,
                context: call.context,
                arguments: call.arguments,
            })
        });
    }
}

pub(crate) fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}

/// A number as `system` stores it, which keeps all 64 bits.
pub(crate) const fn int(number: u64) -> Value {
    Value::Int(number.cast_signed())
}

pub(crate) fn now() -> Value {
    Value::Int(MachineClock.now().0)
}

pub(crate) fn list_of<T: AsRef<str>>(texts: impl IntoIterator<Item = T>) -> Value {
    Value::List(
        texts
            .into_iter()
            .map(|text| Value::string(text.as_ref()))
            .collect(),
    )
}

pub(crate) fn texts_type() -> Type {
    Type::List(Box::new(Type::String))
}

/// An id that people can read out.
pub(crate) fn new_id() -> String {
    hex::encode(rand::random::<[u8; 6]>())
}

/// The receipt of a commit of `system`, or null if the signing key cannot be used: the commit stands either way, and
/// `graph.commitReceipt` says why.
pub(crate) fn receipt(database: &Database, version: Version) -> Value {
    let receipt = database
        .commit_receipt(database.system_graph(), version)
        .ok()
        .flatten();
    receipt.map_or(Value::Null, |bytes| Value::Bytes(bytes.into()))
}
