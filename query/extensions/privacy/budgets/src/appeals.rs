//! What needs a second person: more budget, and reopening budgets after a restore.

use std::sync::Arc;

use retrograph_approvals::{Request, reason, take};
use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Duty, Effect, Needs, Parameters, QueryError, Right};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::{Action, Call, Entry, ForUsers, Principal, Records, UserAuthorizer};
use retrograph_privacy::Cost;

use crate::budget::Budget;
use crate::charge::budgets_of;
use crate::dataset::{Dataset, is_frozen};
use crate::{refused, stored};

const APPEAL: &str = "privacy.appeal";
const REOPEN: &str = "privacy.reopen";

pub(crate) fn entries() -> Vec<Entry> {
    let appeal = Signature::new(
        Needs::new(Right::Login, Effect::Administration),
        APPEAL,
        "Asks for more privacy budget in the current period. Once approved, it is added when a query first needs it.",
    );
    let appeal = appeal
        .takes("graph", Type::String)
        .takes("epsilon", Type::Any)
        .takes("reason", Type::String);
    let reopen = Signature::new(
        Needs::duty(Duty::Budget),
        REOPEN,
        "Reopens the budgets of a graph after a restore. The first call asks `role`, by default `auditor`, for approval; a call after the approval reopens them.",
    );
    let reopen = reopen
        .takes("graph", Type::String)
        .takes("reason", Type::String)
        .may_take("role", Type::String);
    vec![
        appeal
            .may_take("delta", Type::Any)
            .gives("id", Type::String)
            .rows(|call| Ok(vec![vec![Value::string(self::appeal(call)?)]])),
        reopen
            .gives("id", Type::String)
            .gives("reopened", Type::Boolean)
            .rows(|call| {
                let (id, is_reopened) = self::reopen(call)?;
                Ok(vec![vec![Value::String(id), Value::Bool(is_reopened)]])
            }),
    ]
}

/// The role that decides an appeal. An appeal raises the tenant's limit too, so that of the tenant's budget decides.
pub(crate) fn approver(budgets: &[Budget]) -> &str {
    budgets.last().map_or("admin", |budget| &budget.approver)
}

/// The dataset of a graph on which the caller may run private queries.
pub(crate) fn dataset_for(call: &Call<'_, '_>, graph: &str) -> Result<Dataset, QueryError> {
    let user = UserAuthorizer::new(
        &call.user()?.principal()?,
        call.authenticator.directory(),
        graph.into(),
    );
    user.require(&[Action::Private])?;
    Dataset::of(call.directory.database(), graph)
}

fn appeal(call: &Call<'_, '_>) -> Result<String, QueryError> {
    let dataset = dataset_for(call, &call.arguments.text(0)?)?;
    let amount = Cost::of_budget(call.arguments.value(1), call.arguments.value(3))?;
    if amount == Cost::default() {
        return Err(call.arguments.wrong(1, "more than 0"));
    }
    let budgets = budgets_of(
        &call.directory.records()?,
        &dataset,
        &call.user()?.principal()?,
    )?;
    let details = [
        ("graph", dataset.name.as_str().into()),
        ("epsilon", Value::Float(amount.epsilon())),
        ("delta", Value::Float(amount.delta())),
    ];
    let request = Request {
        kind: APPEAL,
        subject: &dataset.id,
        details: details.map(|(name, value)| (name.to_owned(), value)).into(),
        // The tenant that owns the data decides, which may not be the analyst's.
        tenant: &call.directory.tenant_of(&dataset.name)?,
        role: approver(&budgets),
        reason: &reason(&call.arguments, 2)?,
        expires: None,
    };
    request.file(call)
}

/// Turns an approved appeal of an analyst into an allowance. False if there is none.
pub(crate) fn redeem(
    records: &Records<'_>,
    dataset: &Dataset,
    analyst: &Principal,
    now: SystemTime,
) -> Result<bool, QueryError> {
    let Some((id, details)) = take(records, APPEAL, &dataset.id, &analyst.id)? else {
        return Ok(false);
    };
    let detail = |name: &str| details.get(name).unwrap_or(&Value::Null);
    let amount = Cost::of_budget(detail("epsilon"), detail("delta"))?;
    let allowance = Value::map([
        dataset.parameter(),
        ("analyst", Value::String(Arc::clone(&analyst.id))),
        ("tenant", Value::String(Arc::clone(&analyst.tenant))),
        ("epsilon", stored(amount.epsilon)),
        ("delta", stored(amount.delta)),
        ("time", Value::Int(now.0)),
        ("approval", Value::String(id)),
    ]);
    records.run(
        "CREATE (a:PrivacyAllowance) SET a = $allowance",
        [("allowance", allowance)],
    )?;
    Ok(true)
}

/// Returns the id of the approval, and whether the budgets are open now.
fn reopen(call: &Call<'_, '_>) -> Result<(Arc<str>, bool), QueryError> {
    let (dataset, requester) = (Dataset::for_budgets(call)?, call.user()?.principal()?.id);
    let (reason, incarnation) = (reason(&call.arguments, 1)?, call.directory.incarnation());
    // An approval that was restored with the database must not reopen anything.
    let subject = format!("{}/{incarnation}", dataset.id);
    let activity = format!("reopen the privacy budgets of graph `{}`", dataset.name);
    let (approval, _) = call
        .directory
        .change_records(&call.actor(), &activity, |records| {
            if !is_frozen(&dataset.record(records)?, call.directory) {
                return Err(refused(format!(
                    "the privacy budgets of graph `{}` are not frozen",
                    dataset.name
                )));
            }
            let approval = take(records, REOPEN, &subject, &requester)?;
            if approval.is_some() {
                let text =
                    "MATCH (d:PrivacyDataset {id: $dataset}) SET d.incarnation = $incarnation";
                records.run(
                    text,
                    [dataset.parameter(), ("incarnation", stored(incarnation))],
                )?;
            }
            Ok(approval)
        })?;
    if let Some((id, _)) = approval {
        return Ok((id, true));
    }
    let request = Request {
        kind: REOPEN,
        subject: &subject,
        details: Parameters::from([("graph".to_owned(), dataset.name.as_str().into())]),
        tenant: &call.directory.tenant_of(&dataset.name)?,
        role: &call
            .arguments
            .optional_text(2)?
            .unwrap_or_else(|| "auditor".to_owned()),
        reason: &reason,
        expires: None,
    };
    Ok((request.file(call)?.into(), false))
}
