//! The leader takes each erasure to its next stage once all members report that nothing is left of the present one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use retrograph_engine::QueryError;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_server::{Database, Field as _, Remainder};

use super::member::{self, Pending, Report, TOPIC};
use super::{Stage, declare_final};
use crate::Custody;
use crate::custody::own;
use crate::procedure::failed;

/// How long another member may take over an answer.
const ANSWER_TIME: Duration = Duration::from_secs(5);

/// How long a call at a server waits for the members, and how often it asks them.
const PATIENCE: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(50);

/// The reports of the members, by their ids. A member that does not answer has none.
type Reports = BTreeMap<u64, Option<BTreeMap<String, Report>>>;

fn ask_all(custody: &Custody, database: &Database, is_urgent: bool) -> Result<Reports, QueryError> {
    let own = member::report(custody, database, is_urgent)?;
    let mut reports = Reports::from([(custody.member_id(), Some(own))]);
    let Some(members) = &custody.members else {
        return Ok(reports);
    };
    let others = database
        .members()
        .map_err(failed)?
        .into_iter()
        .map(|member| member.id.0);
    let ask = |id| {
        let answer = members.ask(id, TOPIC, vec![is_urgent.into()], ANSWER_TIME);
        serde_json::from_slice(&answer.ok()?).ok()
    };
    thread::scope(|scope| {
        let others = others.filter(|id| *id != members.own_id);
        let asked = Vec::from_iter(others.map(|id| (id, scope.spawn(move || ask(id)))));
        reports.extend(
            asked
                .into_iter()
                .map(|(id, it)| (id, it.join().ok().flatten())),
        );
    });
    Ok(reports)
}

/// What an erasure waits for in its stage; none while a member that answers has not looked.
fn remainders(
    database: &Database,
    pending: &Pending,
    reports: &Reports,
) -> Result<Option<BTreeSet<Remainder>>, QueryError> {
    let (mut all, mut is_known) = (BTreeSet::new(), true);
    let holders = database.holders().map_err(failed)?;
    for (id, of_member) in reports {
        let Some(of_member) = of_member else {
            // The log brings a redaction to a member that is down, if another holder of the graph has it.
            let is_silent =
                |it: &retrograph_raft::MemberId| reports.get(&it.0).is_none_or(Option::is_none);
            if pending.stage != Stage::Values
                || holders
                    .values()
                    .any(|it| !it.is_empty() && it.iter().all(is_silent))
            {
                all.insert(Remainder::new(format!(
                    "member {id}, which does not answer"
                )));
            }
            continue;
        };
        let report = of_member
            .get(&*pending.erasure.id)
            .cloned()
            .unwrap_or_default();
        is_known &= report.is_redacted || report.left.is_some();
        all.extend(
            report
                .left
                .into_iter()
                .flatten()
                .map(|left| match pending.stage {
                    Stage::Files if reports.len() > 1 => Remainder {
                        what: format!("on member {id}, {}", left.what),
                        ..left
                    },
                    _ => left,
                }),
        );
    }
    Ok(is_known.then_some(all))
}

/// Records how an erasure stands. Returns whether it has come to another stage.
fn record(
    database: &Database,
    pending: &Pending,
    left: &BTreeSet<Remainder>,
) -> Result<bool, QueryError> {
    let erasure = &pending.erasure;
    let stage = match pending.stage {
        stage if !left.is_empty() => stage,
        Stage::Values if pending.orders.iter().any(|it| it.extent.removes_values()) => Stage::Files,
        Stage::Files => Stage::Copies,
        _ => Stage::Done,
    };
    let texts = BTreeSet::from_iter(left.iter().map(|it| Arc::<str>::from(&*it.what)));
    let remainders = (!left.is_empty()).then(|| Vec::from_iter(texts));
    let ends = Option::<Vec<i64>>::from_iter(left.iter().map(|it| it.until));
    let until = ends.into_iter().flatten().max().map(SystemTime);
    if (stage, &remainders, until) == (pending.stage, &erasure.remainders, erasure.until) {
        return Ok(false);
    }
    let scrubbed = erasure
        .scrubbed
        .or_else(|| (stage == Stage::Copies).then(|| MachineClock.now()));
    let fields = Value::map([
        ("stage", stage.to_value()),
        ("remainders", remainders.to_value()),
        ("until", until.to_value()),
        ("scrubbed", scrubbed.to_value()),
    ]);
    let parameters = [
        ("id", erasure.id.to_value()),
        ("stage", pending.stage.to_value()),
        ("fields", fields),
    ];
    database.change_records(
        &own(format!("go on with erasure {}", erasure.id)),
        |records| {
            records.run(
                "MATCH (e:Erasure {id: $id, stage: $stage}) SET e += $fields",
                parameters.clone(),
            )?;
            declare_final(records)
        },
    )?;
    Ok(stage != pending.stage)
}

fn advance_with(
    custody: &Custody,
    database: &Database,
    is_urgent: bool,
) -> Result<bool, QueryError> {
    // Reports on one stage must not be taken for those on the next.
    let _alone = custody.advancing.lock();
    let all = member::pending(custody, database)?;
    if all.is_empty() || !database.leads() {
        return Ok(false);
    }
    let (reports, mut is_moving) = (ask_all(custody, database, is_urgent)?, false);
    let is_anybody_silent = reports.values().any(Option::is_none);
    for pending in all.iter() {
        is_moving |= match remainders(database, pending, &reports)? {
            None => true,
            Some(left) => {
                let is_passing =
                    pending.stage == Stage::Files && custody.is_served && !is_anybody_silent;
                record(database, pending, &left)? || is_passing
            }
        };
    }
    Ok(is_moving)
}

/// Has the members redact their graphs, and records how the erasures stand, if this member leads. Returns whether one is likely
/// to go on soon.
pub(crate) fn advance(custody: &Custody, database: &Database) -> Result<bool, QueryError> {
    advance_with(custody, database, false)
}

/// Takes the erasures as far as they go without waiting for a person or a date. At a server, whose tasks do the work, this waits for
/// some seconds only.
pub(crate) fn await_members(custody: &Custody, database: &Database) -> Result<(), QueryError> {
    let (mut waited, mut is_first) = (Duration::ZERO, true);
    loop {
        if !custody.is_served {
            member::scrub(custody, database, &|| true)?;
        }
        let begun = Instant::now();
        if !advance_with(custody, database, std::mem::take(&mut is_first))? || waited > PATIENCE {
            return Ok(());
        }
        thread::sleep(PAUSE);
        waited += begun.elapsed();
    }
}
