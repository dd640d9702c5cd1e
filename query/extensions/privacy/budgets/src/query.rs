//! The procedure behind `PRIVATE …`: charge, read, store the answer, return it.

use std::sync::Arc;

use retrograph_cypher::Detail;
use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{
    AsOf, Authorizer, Control, Effect, Needs, PRIVATE_QUERY, Parameters, QueryError, Refusal,
    RequiredPrivileges, Restriction, Right, Rights, RowSink, RunOptions, Spend, ViewRequest, Views,
};
use retrograph_errors::ErrorCode;
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Entry, ForUsers, PrivateView, Record, Rows};
use retrograph_privacy::{Mechanism, Plan, Totals};
use retrograph_server::{read_parameters, write_parameters};
use sha2::{Digest, Sha256};
use tracing::error;

use crate::charge::Charge;
use crate::dataset::{Dataset, Release};
use crate::{Budgets, refused, stored};

/// After how many rows the memory limit is checked.
const CHECK_ROWS: usize = 4_096;

pub(crate) fn entry(budgets: Arc<Budgets>) -> Entry {
    // The body requires the action `private`. Read mode allows the record of the spend.
    Signature::new(
        Needs::new(Right::Login, Effect::Record),
        PRIVATE_QUERY,
        "Answers a query that begins with PRIVATE. It cannot be called directly.",
    )
    .takes("query", Type::String)
    .takes("parameters", Type::Map)
    .gives("row", Type::List(Box::new(Type::Any)))
    .rows(move |call| answer(&budgets, call))
}

fn answer(budgets: &Budgets, call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let no_receipt = || {
        refused("a private query cannot run as a part of a job, where it would leave no receipt")
    };
    let slot = call.context.drawn.spend().ok_or_else(no_receipt)?;
    if let Some(replayed) = slot.get() {
        return replay(call, replayed);
    }
    let (user, database) = (call.user()?, call.directory.database());
    let (dataset, analyst) = (Dataset::of(database, user.graph())?, user.principal()?);
    let group = database.group_number(&dataset.graph);
    let view =
        user.private_view(group.ok_or_else(|| refused("the graph is not there any more"))?)?;
    let (text, parameters, records) = (
        call.arguments.text(0)?,
        call.arguments.map(1)?,
        call.directory.records()?,
    );
    dataset.record(&records)?;
    let mut chosen = None;
    let plan = Plan::new(&text, parameters, |name| {
        chosen
            .insert(choose(call, dataset.releases(&records)?, name)?)
            .model()
    })?;
    let release = chosen.ok_or_else(|| refused("the query reads no release"))?;
    if let Some([rows, groups]) = plan.limits() {
        call.context.drawn.remark(Detail::ContributionsLimited, format!(
            "at most {rows} rows of one unit count in a group, and a unit counts in at most {groups} groups; the interval does not cover \
             the rows beyond these limits"
        ));
    }

    // The key has nothing of the data: an answer that is reused because nothing has changed would tell just that.
    let question = Parameters::from([
        ("dataset".to_owned(), dataset.parameter().1),
        (
            "release".to_owned(),
            Value::String(Arc::clone(&release.name)),
        ),
        ("analyst".to_owned(), Value::String(Arc::clone(&analyst.id))),
        ("text".to_owned(), Value::string(text)),
        ("parameters".to_owned(), call.arguments.value(1).clone()),
        (
            "visibility".to_owned(),
            Value::string(format!("{:?}", view.restriction.visibility)),
        ),
    ]);
    let key = hex::encode(Sha256::digest(write_parameters(&question)));
    let earlier = "MATCH (s:PrivacySpend {key: $key}) WHERE s.answer IS NOT NULL RETURN properties(s) ORDER BY s.time LIMIT 1";
    let earlier = records.run(earlier, [("key", key.as_str().into())])?.pop();
    drop(records);
    let id = earlier.as_ref().map_or_else(
        || hex::encode(rand::random::<[u8; 16]>()).into(),
        |spend| spend.text("id"),
    );
    let charge = Charge {
        budgets,
        dataset: &dataset,
        analyst: &analyst,
        mechanism: plan.mechanism,
        id: &id,
        key: &key,
    };
    if earlier.is_none() {
        charge.commit(call)?;
    }
    // The slot was empty, and this statement calls the procedure once.
    let _ = slot.set(spend(&charge, &release, &view, earlier.is_some()));
    if let Some(earlier) = earlier {
        return stored_rows(&earlier);
    }
    let rows = compute(call, &dataset, &release, &plan, view.restriction).map_err(conceal)?;
    let answer = Parameters::from([("rows".to_owned(), Value::list(rows.clone()))]);
    let parameters = [
        ("id", Value::String(id)),
        ("answer", Value::Bytes(write_parameters(&answer).into())),
    ];
    call.directory
        .change_records(&call.actor(), "store a private answer", |records| {
            records.run(
                "MATCH (s:PrivacySpend {id: $id}) SET s.answer = $answer",
                parameters.clone(),
            )
        })?;
    Ok(rows.into_iter().map(|row| vec![row]).collect())
}

/// The release that a query names, or else the one of the version that its session asks for, or else the latest.
fn choose(
    call: &Call<'_, '_>,
    releases: Vec<Release>,
    name: Option<Arc<str>>,
) -> Result<Release, QueryError> {
    let read = call.context.read;
    let version = read.is_dated().then(|| read.version());
    let is_meant = |release: &&Release| {
        name.as_ref().is_none_or(|name| release.name == *name)
            && version.is_none_or(|version| release.version == version)
    };
    releases.iter().find(is_meant).cloned().ok_or_else(|| {
        let known = Vec::from_iter(
            releases
                .iter()
                .map(|release| format!("`{}` (version {})", release.name, release.version)),
        );
        refused(match known.is_empty() {
            true => {
                "this graph has no release; its owner makes one with `privacy.release`".to_owned()
            }
            false => format!(
                "a private query reads only a release; this graph has {}",
                known.join(", ")
            ),
        })
    })
}

/// What the receipt says. A repeat costs nothing, and names the spend that paid for its answer.
fn spend(charge: &Charge<'_>, release: &Release, view: &PrivateView, is_repeat: bool) -> Spend {
    let cost = if is_repeat {
        Default::default()
    } else {
        charge.cost()
    };
    let facts = Value::map([
        ("spend", charge.id.into()),
        ("repeat", Value::Bool(is_repeat)),
        ("epsilon", Value::Float(cost.epsilon())),
        ("delta", Value::Float(cost.delta())),
        (
            "k",
            match charge.mechanism {
                Mechanism::Threshold(k) => stored(k),
                Mechanism::Noise(_) => Value::Null,
            },
        ),
        ("release", Value::String(Arc::clone(&release.name))),
        ("analyst", Value::String(Arc::clone(&charge.analyst.name))),
        ("tenant", Value::String(Arc::clone(&charge.analyst.tenant))),
        (
            "policies",
            Value::list(Vec::from_iter(
                view.policies.iter().cloned().map(Value::String),
            )),
        ),
    ]);
    Spend {
        version: release.version,
        policy_epoch: view.restriction.epoch,
        facts,
    }
}

fn stored_rows(spend: &Record) -> Result<Rows, QueryError> {
    let answer = spend
        .bytes("answer")
        .and_then(|bytes| read_parameters(&bytes)?.remove("rows"));
    match answer {
        Some(Value::List(rows)) => Ok(rows.iter().map(|row| vec![row.clone()]).collect()),
        _ => Err(refused(
            "the answer of this private query is not stored here",
        )),
    }
}

/// The stored answer of a receipt. The id of a spend is random, and only its opening has it.
fn replay(call: &Call<'_, '_>, spend: &Spend) -> Result<Rows, QueryError> {
    let id = match &spend.facts {
        Value::Map(facts) => facts.get("spend").cloned().unwrap_or_default(),
        _ => Value::Null,
    };
    let found = call.directory.records()?.run(
        "MATCH (s:PrivacySpend {id: $id}) RETURN properties(s)",
        [("id", id)],
    )?;
    stored_rows(
        found
            .first()
            .ok_or_else(|| refused("the spend of this private query is not recorded here"))?,
    )
}

/// Reads the release, and returns the protected rows. The exact totals never leave this function.
fn compute(
    call: &Call<'_, '_>,
    dataset: &Dataset,
    release: &Release,
    plan: &Plan,
    view: Restriction,
) -> Result<Vec<Value>, QueryError> {
    let ending = (call.context.ending)();
    // The scan has no tickets, so the request units of the statement do not depend on the data.
    let options = RunOptions {
        as_of: Some(AsOf::Version(release.version)),
        authorizer: Some(Arc::new(Scanning(view))),
        cancel: ending.cancel,
        timeout: ending.timeout,
        ..RunOptions::default()
    };
    let mut sink = Adding {
        totals: Totals::new(plan),
        rows: 0,
        check: call.context.check,
    };
    call.directory.database().engine().run(
        &dataset.graph,
        &plan.scan,
        &Parameters::new(),
        &options,
        &mut sink,
    )?;
    Ok(plan
        .answer(sink.totals, &mut rand::rng())?
        .into_iter()
        .map(Value::list)
        .collect())
}

/// Keeps the kind of a failure during the scan, and withholds its message, which may name data.
fn conceal(failure: QueryError) -> QueryError {
    let code = failure.code();
    if code == ErrorCode::Internal {
        error!(
            error = retrograph_errors::chain(&failure),
            "the scan of a private query has failed"
        );
    }
    let message = format!(
        "the private query has failed while it read the graph ({}); its cost stays spent",
        code.title()
    );
    // A driver would repeat a transient failure, and pay each time.
    let code = if code.is_transient() {
        ErrorCode::ProcedureCallFailed
    } else {
        code
    };
    retrograph_engine::RuntimeError::argument(message)
        .with_code(code)
        .into()
}

struct Adding<'a> {
    totals: Totals<'a>,
    rows: usize,
    check: &'a dyn Fn(usize) -> Result<(), QueryError>,
}

impl RowSink for Adding<'_> {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, row: &[Value], _: &Views) -> Result<Control, QueryError> {
        self.totals.add(row);
        self.rows += 1;
        if self.rows.is_multiple_of(CHECK_ROWS) {
            (self.check)(self.totals.bytes())?;
        }
        Ok(Control::Continue)
    }
}

/// Lets the generated scan read what policies leave to the analyst.
#[derive(Debug)]
struct Scanning(Restriction);

impl Authorizer for Scanning {
    fn authorize_text(&self, _: &str) -> Result<(), Refusal> {
        Ok(())
    }

    fn authorize(&self, _: &RequiredPrivileges<'_>) -> Result<(), Refusal> {
        Ok(())
    }

    fn view(&self, _: &ViewRequest) -> Result<Restriction, Refusal> {
        Ok(self.0.clone())
    }

    fn may_see(&self, _: &str) -> bool {
        false
    }

    fn rights(&self) -> Rights {
        Rights::default()
    }
}
