//! `SHOW BUDGETS`, and the list of releases.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Duty, Needs, QueryError};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Entry, ForUsers, Records, Rows};
use retrograph_server::{Field, datetime};

use crate::account::Account;
use crate::appeals::dataset_for;
use crate::budget::{Budget, EVERY_ANALYST, Scope};
use crate::dataset::{Declared, Release, declaration, is_frozen};
use crate::{Budgets, stored};

const COLUMNS: [(&str, Type); 18] = [
    ("graph", Type::String),
    ("scope", Type::String),
    ("name", Type::String),
    ("state", Type::String),
    ("epsilon", Type::Float),
    ("spent", Type::Float),
    ("left", Type::Float),
    ("alert", Type::Integer),
    ("period", Type::String),
    ("renews", Type::DateTime),
    ("coolsUntil", Type::DateTime),
    ("delta", Type::Float),
    ("deltaSpent", Type::Float),
    ("k", Type::Integer),
    ("totalEpsilon", Type::Float),
    ("totalDelta", Type::Float),
    ("exactAnswers", Type::Integer),
    ("approver", Type::String),
];

pub(crate) fn budgets(budgets: Arc<Budgets>) -> Entry {
    let description = "The privacy budgets of the caller and their tenant. Auditors also see those of their tenant's analysts, and those who have the action `budget` all.";
    let entry = Signature::new(Needs::LOGIN, "privacy.budgets", description);
    let entry = COLUMNS
        .into_iter()
        .fold(entry, |entry, (name, kind)| entry.gives(name, kind));
    entry.rows(move |call| {
        let (records, now, mut rows) = (call.directory.records()?, MachineClock.now(), Rows::new());
        for dataset in records.read::<Declared, 0>(
            "MATCH (d:PrivacyDataset) RETURN properties(d) ORDER BY d.graph",
            [],
        )? {
            let authorizer = call.context.caller.authorizer.as_ref();
            if authorizer.is_some_and(|it| !it.may_see(&dataset.graph)) {
                continue;
            }
            let is_frozen = is_frozen(&dataset, call.directory);
            for budget in visible(call, &records, &dataset)? {
                let account =
                    Account::read(&records, &dataset.id, budget, &*budgets.accountant, now)?;
                rows.push(row(&dataset, &account, is_frozen));
            }
        }
        Ok(rows)
    })
}

/// The budgets of a dataset that the caller may see, with one for each analyst who has spent.
fn visible(
    call: &Call<'_, '_>,
    records: &Records<'_>,
    Declared {
        id: dataset, graph, ..
    }: &Declared,
) -> Result<Vec<Budget>, QueryError> {
    let (own, caller, all) = (
        call.user()?.principal()?,
        call.context.caller,
        Budget::all(records, dataset)?,
    );
    let sees_all = caller.has_duty(Duty::Budget, Some(graph));
    let mut found = match (sees_all, Budget::of_tenant(&all, &own.tenant)) {
        (true, _) => Vec::from_iter(
            all.iter()
                .filter(|it| it.scope == Scope::Tenant || *it.holder == *EVERY_ANALYST)
                .cloned(),
        ),
        (false, Some(of_tenant)) => vec![of_tenant],
        (false, None) => return Ok(Vec::new()),
    };
    let mut analysts = BTreeMap::new();
    if caller.is_auditor || sees_all {
        let text = "MATCH (s:PrivacySpend {dataset: $dataset}) RETURN DISTINCT {id: s.analyst, name: s.analystName, tenant: s.tenant}";
        let spenders = records.run(text, [("dataset", Value::String(Arc::clone(dataset)))])?;
        let spenders = spenders
            .iter()
            .filter(|spender| sees_all || spender.text("tenant") == own.tenant);
        analysts.extend(spenders.map(|spender| (spender.text("id"), spender.text("name"))));
    }
    if !sees_all {
        analysts.insert(own.id, own.name);
    } else {
        let named = all
            .iter()
            .filter(|it| it.scope == Scope::Analyst && *it.holder != *EVERY_ANALYST);
        analysts.extend(named.map(|budget| (Arc::clone(&budget.holder), Arc::clone(&budget.name))));
    }
    let mut of_analysts = Vec::from_iter(
        analysts
            .iter()
            .filter_map(|(id, name)| Budget::of_analyst(&all, id, name)),
    );
    of_analysts.sort_by(|one, other| one.name.cmp(&other.name));
    found.append(&mut of_analysts);
    Ok(found)
}

fn row(dataset: &Declared, account: &Account, is_frozen: bool) -> Vec<Value> {
    let (budget, level, left) = (
        &account.budget,
        account.level(account.spent),
        account.limit.minus(account.spent),
    );
    let state = match account.cools_until {
        _ if is_frozen => "frozen",
        Some(_) => "cooling",
        None if level == 100 && left.epsilon < retrograph_privacy::Cost::EPSILON_MIN => "used up",
        None => "open",
    };
    vec![
        dataset.graph.to_value(),
        budget.scope.name().into(),
        Value::String(Arc::clone(&budget.name)),
        state.into(),
        Value::Float(account.limit.epsilon()),
        Value::Float(account.spent.epsilon()),
        Value::Float(left.epsilon()),
        if level == 0 {
            Value::Null
        } else {
            stored(level)
        },
        Value::String(Arc::clone(&budget.period)),
        datetime(account.renews),
        datetime(account.cools_until),
        Value::Float(account.limit.delta()),
        Value::Float(account.spent.delta()),
        budget.k.map_or(Value::Null, stored),
        Value::Float(account.total.epsilon()),
        Value::Float(account.total.delta()),
        stored(account.exact_answers),
        Value::String(Arc::clone(&budget.approver)),
    ]
}

pub(crate) fn releases() -> Entry {
    let description = "The releases that private queries on a graph can read, the latest first, each with its model. It needs the action `private`.";
    Signature::new(Needs::LOGIN, "privacy.releases", description)
        .takes("graph", Type::String)
        .gives("name", Type::String)
        .gives("version", Type::Integer)
        .gives("time", Type::DateTime)
        .gives("model", Type::Map)
        .rows(|call| {
            let releases = dataset_for(call, &call.arguments.text(0)?)?
                .releases(&call.directory.records()?)?;
            let row = |release: Release| {
                Ok(vec![
                    release.name.to_value(),
                    release.version.to_value(),
                    datetime(release.version_time),
                    match release.model.as_deref() {
                        None => Value::Null,
                        model => Value::map(declaration(model)?),
                    },
                ])
            };
            releases.into_iter().map(row).collect()
        })
}
