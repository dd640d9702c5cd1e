//! The names and tenants that users had at each time, from the history of `system`.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_receipt::Statement;

use super::{AuditEntry, Period};
use crate::database::Database;
use crate::receipts::Attribution;

/// A user from an instant on.
struct Person {
    since: i64,
    name: Arc<str>,
    tenant: Arc<str>,
}

/// All users that there have been, by their ids, each with their states in order.
pub(in crate::receipts) struct People(HashMap<Arc<str>, Vec<Person>>);

impl People {
    pub fn read(database: &Database) -> Result<Self, QueryError> {
        let query = "MATCH (u:User) RETURN {id: u.id, name: u.name, tenant: coalesce(u.tenant, 'main'), from: system_from(u)} ORDER BY system_from(u)";
        let mut people = HashMap::<_, Vec<_>>::new();
        for user in database.record_history(query)? {
            let person = Person {
                since: Period::of_version(&user)?.from,
                name: user.text("name"),
                tenant: user.text("tenant"),
            };
            people.entry(user.text("id")).or_default().push(person);
        }
        Ok(Self(people))
    }

    /// The name and the tenant of a user at an instant. The clock of the member that answered may be behind that of the leader,
    /// so a user is also known before they were created.
    fn at(&self, id: &str, instant: i64) -> Option<[Arc<str>; 2]> {
        let states = self.0.get(id)?;
        let person = states.get(
            states
                .partition_point(|person| person.since <= instant)
                .saturating_sub(1),
        )?;
        Some([Arc::clone(&person.name), Arc::clone(&person.tenant)])
    }

    /// Whether a user has ever passed a test of their name and tenant.
    pub fn has(&self, is_such: impl Fn(&str, &str) -> bool) -> bool {
        self.0
            .values()
            .flatten()
            .any(|person| is_such(&person.name, &person.tenant))
    }

    /// The entry of a receipt, without what says where it can be fetched.
    pub fn entry(&self, statement: &Statement, attribution: Option<Attribution>) -> AuditEntry {
        let entry = AuditEntry {
            id: statement.id.to_string(),
            answered_at: statement.answered_at,
            is_complete: statement.is_complete,
            place: statement
                .place
                .map(|place| (format!("{:016x}", place.run), place.number)),
            ..AuditEntry::default()
        };
        let Some(attribution) = attribution else {
            return entry;
        };
        let (user, own_tenant) = match self
            .at(&attribution.principal, entry.answered_at)
            .or(attribution.asker)
        {
            Some([name, tenant]) => (name, Some(tenant)),
            None => (attribution.principal, None),
        };
        // An earlier release has named the impersonated user only in the spend of a private query.
        let charged = attribution
            .spending
            .as_ref()
            .filter(|spending| own_tenant.is_some() && spending.analyst != user);
        let (on_behalf_of, tenant) = match (attribution.on_behalf_of, charged) {
            (Some(id), _) => self
                .at(&id, entry.answered_at)
                .map_or((Some(id), None), |[name, tenant]| {
                    (Some(name), Some(tenant))
                }),
            (None, Some(spending)) => (
                Some(Arc::clone(&spending.analyst)),
                Some(Arc::clone(&spending.tenant)),
            ),
            (None, None) => (None, own_tenant.clone()),
        };
        AuditEntry {
            user: Some(user),
            own_tenant: own_tenant.filter(|own| Some(own) != tenant.as_ref()),
            tenant,
            on_behalf_of,
            purpose: attribution.purpose,
            rows: attribution.rows,
            is_refused: attribution.is_refused,
            spending: attribution.spending,
            ..entry
        }
    }
}
