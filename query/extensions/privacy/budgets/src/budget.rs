//! The limits that the owner of a graph sets for a tenant or an analyst.

use std::sync::Arc;

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Duty, Needs, QueryError};
use retrograph_graph::value::{Map, Value};
use retrograph_identity::period::PERIODS;
use retrograph_identity::{Call, Entry, ForUsers, Record, Records};
use retrograph_privacy::Cost;
use retrograph_server::damaged_record;

use crate::dataset::Dataset;

use crate::{cost_of, refused, stored};

const LABEL: &str = "PrivacyBudget";

/// The holder of the budget that each analyst has who has none of their own.
pub(crate) const EVERY_ANALYST: &str = "*";

const SETTINGS: [&str; 6] = ["epsilon", "delta", "k", "period", "coolingDays", "approver"];

/// Whose spending a budget limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    Tenant,
    Analyst,
}

impl Scope {
    /// Its name, which is also the property of a spend that holds the holder.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Tenant => "tenant",
            Self::Analyst => "analyst",
        }
    }
}

/// See the module.
#[derive(Clone, Debug)]
pub(crate) struct Budget {
    pub(crate) scope: Scope,
    /// The name of the tenant, the id of the analyst, or [`EVERY_ANALYST`].
    pub(crate) holder: Arc<str>,
    /// The holder's name for people.
    pub(crate) name: Arc<str>,
    /// What may be spent in a period.
    pub(crate) limit: Cost,
    /// The least `K` of k-anonymous queries; none are allowed if absent.
    pub(crate) k: Option<u64>,
    pub(crate) period: Arc<str>,
    /// For how long the account stays closed after it was used up, even if a new period begins.
    pub(crate) cooling_days: i64,
    /// The role that decides appeals.
    pub(crate) approver: Arc<str>,
}

impl Budget {
    /// All budgets of a dataset.
    pub(crate) fn all(records: &Records<'_>, dataset: &Arc<str>) -> Result<Vec<Self>, QueryError> {
        let text = "MATCH (b:PrivacyBudget {dataset: $dataset}) RETURN properties(b) ORDER BY b.scope DESC, b.name";
        let budget = |record: &Record| {
            let text = |property| record.field::<Arc<str>>(LABEL, property);
            let number = |property| record.field::<Option<u64>>(LABEL, property);
            let scope = text("scope")?;
            let scope = [Scope::Tenant, Scope::Analyst]
                .into_iter()
                .find(|it| it.name() == &*scope);
            Ok(Self {
                scope: scope.ok_or_else(|| damaged_record(LABEL, "scope"))?,
                holder: text("holder")?,
                name: text("name")?,
                limit: cost_of(LABEL, record)?,
                k: number("k")?,
                period: text("period")?,
                cooling_days: number("coolingDays")?.unwrap_or(0).cast_signed(),
                approver: text("approver")?,
            })
        };
        let found = records.run(text, [("dataset", Value::String(Arc::clone(dataset)))])?;
        found.iter().map(budget).collect()
    }

    pub(crate) fn of_tenant(all: &[Self], tenant: &str) -> Option<Self> {
        all.iter()
            .find(|budget| budget.scope == Scope::Tenant && *budget.holder == *tenant)
            .cloned()
    }

    /// An analyst's own budget, or else their copy of the one for every analyst.
    pub(crate) fn of_analyst(all: &[Self], id: &Arc<str>, name: &Arc<str>) -> Option<Self> {
        let held_by = |holder: &str| {
            all.iter()
                .find(|budget| budget.scope == Scope::Analyst && *budget.holder == *holder)
        };
        Some(Self {
            holder: Arc::clone(id),
            name: Arc::clone(name),
            ..held_by(id).or_else(|| held_by(EVERY_ANALYST))?.clone()
        })
    }
}

pub(crate) fn entry() -> Entry {
    Signature::new(
        Needs::duty(Duty::Budget),
        "privacy.setBudget",
        "Sets the budget of a 'tenant' or an 'analyst' ('*' for each one) on a graph: epsilon, delta, k, period, coolingDays \
         and approver. Null removes the budget. What was spent stays spent.",
    )
    .takes("graph", Type::String)
    .takes("scope", Type::String)
    .takes("name", Type::String)
    .takes("settings", Type::Map)
    .does(set)
}

fn set(call: &Call<'_, '_>) -> Result<(), QueryError> {
    let dataset = Dataset::for_budgets(call)?;
    let (scope, name) = (call.arguments.text(1)?, call.arguments.text(2)?);
    let holder = match scope.as_str() {
        "tenant" => call
            .directory
            .tenants()?
            .into_iter()
            .map(|tenant| tenant.name)
            .find(|known| **known == name),
        "analyst" if name == EVERY_ANALYST => Some(EVERY_ANALYST.into()),
        "analyst" => call
            .directory
            .users()?
            .into_iter()
            .find(|user| *user.name == name)
            .map(|user| user.id),
        _ => return Err(call.arguments.wrong(1, "'tenant' or 'analyst'")),
    };
    let holder = holder.ok_or_else(|| refused(format!("there is no {scope} `{name}`")))?;
    let settings = match call.arguments.value(3) {
        Value::Null => Value::Null,
        _ => {
            let budget = budget_record(&name, call.arguments.map(3)?)?;
            if !call.directory.has_role(&budget.text("approver"))? {
                return Err(refused("`approver` of a budget must be the name of a role"));
            }
            budget.fields()
        }
    };
    let text = match settings.is_null() {
        true => {
            "MATCH (b:PrivacyBudget {dataset: $dataset, scope: $scope, holder: $holder}) DELETE b"
        }
        false => {
            "MERGE (b:PrivacyBudget {dataset: $dataset, scope: $scope, holder: $holder}) SET b += $settings"
        }
    };
    let activity = format!(
        "set the privacy budget of {scope} `{name}` on graph `{}`",
        dataset.name
    );
    let changed = call
        .directory
        .change_records(&call.actor(), &activity, |records| {
            dataset.record(records)?;
            let holder = ("holder", Value::String(Arc::clone(&holder)));
            records.run(
                text,
                [
                    dataset.parameter(),
                    ("scope", scope.as_str().into()),
                    holder,
                    ("settings", settings.clone()),
                ],
            )
        });
    changed.map(drop)
}

/// The properties of a budget, with defaults for what is not given.
///
/// # Errors
/// A setting is unknown or out of range.
pub fn budget_record(name: &str, given: &Map) -> Result<Record, QueryError> {
    if let Some(unknown) = given.keys().find(|key| !SETTINGS.contains(&&***key)) {
        return Err(refused(format!(
            "a budget has no setting `{unknown}`; it has {}",
            SETTINGS.join(", ")
        )));
    }
    let setting = |key: &str| given.get(key).unwrap_or(&Value::Null);
    let wrong =
        |key: &str, wanted: &str| Err(refused(format!("`{key}` of a budget must be {wanted}")));
    let limit = Cost::of_budget(setting("epsilon"), setting("delta"))?;
    let k = match setting("k") {
        k @ (Value::Null | Value::Int(2..)) => k.clone(),
        _ => return wrong("k", "an integer of at least 2"),
    };
    let period = match setting("period") {
        Value::Null => "month".into(),
        Value::String(period) if PERIODS.contains(&&**period) => Arc::clone(period),
        _ => return wrong("period", &format!("one of {}", PERIODS.join(", "))),
    };
    let cooling = match setting("coolingDays") {
        days @ (Value::Null | Value::Int(0..=36_500)) => days.clone(),
        _ => return wrong("coolingDays", "an integer from 0 to 36500"),
    };
    let approver = match setting("approver") {
        Value::Null => "admin".into(),
        Value::String(role) => Arc::clone(role),
        _ => return wrong("approver", "the name of a role"),
    };
    Ok(Record::of([
        ("name", name.into()),
        ("epsilon", stored(limit.epsilon)),
        ("delta", stored(limit.delta)),
        ("k", k),
        ("period", Value::String(period)),
        ("coolingDays", cooling),
        ("approver", Value::String(approver)),
    ]))
}

/// The settings that give the properties of a budget, without those that are absent.
///
/// # Errors
/// The record is damaged.
pub fn budget_settings(record: &Record) -> Result<Value, QueryError> {
    let limit = cost_of(LABEL, record)?;
    let setting = |key| match key {
        "epsilon" => Value::Float(limit.epsilon()),
        "delta" if limit.delta > 0 => Value::Float(limit.delta()),
        "delta" => Value::Null,
        _ => record.value(key),
    };
    Ok(Value::map(
        SETTINGS
            .map(|key| (key, setting(key)))
            .into_iter()
            .filter(|(_, value)| !value.is_null()),
    ))
}
