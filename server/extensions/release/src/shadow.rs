//! Sending recorded requests to the baseline and to the candidate.
//!
//! Each request runs on both forks before the next one does, and the fork that goes first alternates. A machine that is busy
//! for a while then slows both alike. A request that writes runs in a transaction that is rolled back.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use retrograph_engine::{
    AsOf, Control, Effect, Listener, Listeners, Origin, Output, QueryError, Repeats, Report,
    RowSink, RunOptions, Views,
};
use retrograph_errors::ErrorCode;
use retrograph_graph::CommitInfo;
use retrograph_graph::clock::{Clock as _, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::Principal;
use retrograph_receipt::{Answer, ReceiptId};
use retrograph_server::Policies;
use retrograph_server::{RecordedRequest, write_output};

use crate::change::effect_of;
use crate::failed;
use crate::in_place::Footprint;
use crate::operator::{Confined, Operator, Target};
use crate::record::Release;
use crate::scorecard::Limits;

/// How a request ended otherwise on the candidate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Finding {
    /// It has other rows.
    Differs,
    /// It has as many rows but others, which another plan may explain.
    Uncertain,
    /// It fails.
    Error(ErrorCode),
    /// It is not allowed.
    Denied,
}

/// What came of the requests. Pairs hold the baseline's value and then the candidate's.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    /// The receipts of the period.
    pub receipts: u64,
    /// The requests that the baseline has answered.
    pub compared: u64,
    /// Those of them whose user is not known, so that no policy applied.
    pub without_user: u64,
    /// Whether the graph has policies that could not be applied, because nobody logs in here.
    pub has_policies: bool,
    /// The requests of users who named the graph and not an alias.
    pub named_directly: u64,
    pub findings: Vec<(ReceiptId, Finding)>,
    /// The rows that were scanned, and the microseconds of each request, where both forks have answered.
    pub scanned: [u64; 2],
    pub times: [Vec<u64>; 2],
}

/// An answer of one fork.
struct Answered {
    root: [u8; 32],
    rows: u64,
    follows_plan: bool,
    scanned: u64,
    microseconds: u64,
}

/// Hashes rows as the receipt of a request did.
struct Hasher<'r> {
    request: &'r RecordedRequest,
    answer: Option<Answer>,
}

impl RowSink for Hasher<'_> {
    fn columns(&mut self, columns: &[Arc<str>]) -> Result<(), QueryError> {
        self.answer = Some(Answer::new(
            &self.request.opening.secret,
            self.request.statement.order,
            columns.iter(),
        ));
        Ok(())
    }

    fn row(&mut self, row: &[Value], views: &Views) -> Result<Control, QueryError> {
        if let Some(answer) = &mut self.answer {
            let out = answer.row();
            for value in row {
                write_output(&Output::of(value, views)?, out);
            }
            answer.end_row();
        }
        Ok(Control::Continue)
    }
}

/// Counts the rows that statements scan.
#[derive(Debug, Default)]
struct Scanned(AtomicU64);

impl Listener for Scanned {
    fn ended(&self, report: &Report<'_>) {
        self.0.fetch_max(report.usage.scanned, Ordering::Relaxed);
    }
}

impl Operator<'_, '_> {
    pub(crate) fn shadow(&self, release: &Release, limits: &Limits) -> Result<Tally, QueryError> {
        let (live, forks) = (
            self.target(release.group)?,
            [
                self.target(release.baseline()?)?,
                self.target(release.candidate()?)?,
            ],
        );
        let since = SystemTime(
            MachineClock
                .now()
                .0
                .saturating_sub(limits.seconds.saturating_mul(1_000_000).cast_signed())
                .max(0),
        );
        let traffic = self
            .database
            .traffic(&live.graph, since, limits.sample)
            .map_err(failed)?;
        let footprint = Footprint::of(
            release,
            &forks[1].graph,
            release.forked_at()?,
            release.changed_at()?,
        )?;
        let has_other_plans = !(footprint.added.is_empty() && footprint.removed.is_empty());
        let (system, groups) = (
            self.database.system_graph(),
            [release.group, release.baseline()?, release.candidate()?],
        );
        let policies = Policies::read(&system.read_latest())?;
        let (users, mut tally) = (
            self.users()?,
            Tally {
                receipts: traffic.receipts,
                has_policies: self.directory.is_none()
                    && groups
                        .iter()
                        .any(|group| policies.of(*group).next().is_some()),
                ..Tally::default()
            },
        );
        for (turn, request) in traffic.requests.iter().enumerate() {
            self.check_running()?;
            let (user, first) = (users.get(&request.opening.principal), turn % 2);
            let named = request
                .database
                .as_deref()
                .and_then(|name| name.split('@').next());
            tally.named_directly +=
                u64::from(named == Some(&live.name) && user.is_some_and(|user| !user.is_operator));
            if !request.is_repeatable()
                && !matches!(
                    effect_of(self.database, &forks[0].graph, &request.opening.text),
                    Some(Effect::None | Effect::Data)
                )
            {
                continue;
            }
            let mut answers = [first, 1 - first]
                .map(|side| self.send(release, request, user, &forks[side], limits));
            answers.rotate_left(first);
            let [Ok(before), after] = answers else {
                continue;
            };
            tally.compared += 1;
            tally.without_user += u64::from(user.is_none());
            let finding = match &after {
                Err(error) if error.code() == ErrorCode::Forbidden => Some(Finding::Denied),
                Err(error) => Some(Finding::Error(error.code())),
                Ok(after) if after.root == before.root || !request.is_repeatable() => None,
                Ok(after)
                    if has_other_plans
                        && (before.follows_plan || after.follows_plan)
                        && after.rows == before.rows =>
                {
                    Some(Finding::Uncertain)
                }
                Ok(_) => Some(Finding::Differs),
            };
            tally
                .findings
                .extend(finding.map(|finding| (request.statement.id, finding)));
            for (side, answer) in after.iter().flat_map(|after| [&before, after]).enumerate() {
                tally.scanned[side] += answer.scanned;
                tally.times[side].push(answer.microseconds);
            }
        }
        // A request that was cancelled with this call is no finding.
        self.check_running()?;
        Ok(tally)
    }

    /// The users who can log in, by their ids.
    fn users(&self) -> Result<HashMap<Arc<str>, Principal>, QueryError> {
        let mut users = HashMap::new();
        for directory in self.directory.iter() {
            for user in directory.users()? {
                users.extend(
                    directory
                        .principal(&user.name)?
                        .map(|principal| (user.id, principal)),
                );
            }
        }
        Ok(users)
    }

    fn send(
        &self,
        release: &Release,
        request: &RecordedRequest,
        user: Option<&Principal>,
        fork: &Target,
        limits: &Limits,
    ) -> Result<Answered, QueryError> {
        let (opening, scanned) = (&request.opening, Arc::new(Scanned::default()));
        let options = RunOptions {
            as_of: request
                .past
                .filter(|past| request.is_repeatable() && Some(*past) <= release.forked_at)
                .map(AsOf::Version),
            valid_at: request.valid_at,
            now: Some(request.now),
            is_anew: true,
            is_stated: true,
            is_read_only: request.is_repeatable(),
            timeout: Some(limits.timeout),
            authorizer: Some(Arc::new(Confined(self.authorizer(
                user,
                fork,
                opening.purpose.clone(),
            )))),
            commit: CommitInfo {
                actor: Arc::clone(&opening.principal),
                ..CommitInfo::default()
            },
            origin: Origin {
                user: user.map(|user| Arc::clone(&user.name)),
                database: request.database.clone(),
                ..Origin::default()
            },
            listeners: Listeners::from_iter([Arc::clone(&scanned) as Arc<dyn Listener>]),
            ..self.options(fork)
        };
        let (engine, mut rows, began) = (
            self.database.engine(),
            Hasher {
                request,
                answer: None,
            },
            Instant::now(),
        );
        let summary = match request.is_repeatable() {
            true => engine.run(
                &fork.graph,
                &opening.text,
                &request.parameters,
                &options,
                &mut rows,
            )?,
            false => {
                let transaction = engine.begin(&fork.graph, options.clone())?;
                let summary = engine.run_in(
                    &transaction,
                    &opening.text,
                    &request.parameters,
                    &options,
                    &mut rows,
                )?;
                transaction.check().map(|()| summary)?
            }
        };
        Ok(Answered {
            microseconds: u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX),
            root: rows
                .answer
                .map(|answer| answer.finish().root.0)
                .unwrap_or_default(),
            rows: summary.rows,
            follows_plan: summary.repeats != Repeats::Always,
            scanned: scanned.0.load(Ordering::Relaxed),
        })
    }
}
