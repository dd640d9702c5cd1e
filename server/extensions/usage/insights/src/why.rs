//! `usage.why`: what changed around a moment.

use std::collections::HashSet;
use std::ops::Range;
use std::sync::Arc;

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::Graph;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Entry, ForUsers, Rows};
use retrograph_server::JobProgress;
use retrograph_usage::{HOUR, UsageRecord, hour_of};

use crate::asking::{self, giving, rows_of};
use crate::datetime;
use crate::jobs::Owned;
use crate::totals::sum_up;

/// How many of the dearest slow queries are listed.
const QUERIES_MAX: usize = 10;

/// An hour is busy if it has so many times the units of the mean hour of the day before.
const BUSY: f64 = 3.0;

struct Event {
    time: i64,
    kind: &'static str,
    tenant: Option<Arc<str>>,
    subject: String,
    /// The id or the name of who caused it.
    user: Option<Arc<str>>,
    details: String,
}

struct Search<'s, 'a, 'c> {
    call: &'s Call<'a, 'c>,
    period: Range<i64>,
    tenant: Option<Arc<str>>,
    events: Vec<Event>,
}

pub(crate) fn entry() -> Entry {
    let description = "What happened within so many `seconds` (1800) of a moment: changes of access, graphs, members and schemas, imports, jobs, \
        starts and gaps of members, busy hours, and this member's dearest slow queries.";
    let entry = Signature::new(Needs::INSPECT, "usage.why", description)
        .takes("at", Type::Any)
        .may_take("seconds", Type::Integer)
        .may_take("tenant", Type::String);
    giving(
        entry.gives("time", Type::DateTime),
        ["kind", "tenant", "subject", "user", "details"].map(|name| (name, Type::String)),
    )
    .rows(rows)
}

fn rows(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (at, reach) = (
        asking::time(call, 0)?,
        asking::number(call, 1, 1_800, 7 * 86_400)? * 1_000_000,
    );
    let mut search = Search {
        call,
        period: at - reach..at + reach,
        tenant: asking::tenant(call, 2)?,
        events: Vec::new(),
    };
    search.administration()?;
    for owned in Owned::all(call.directory.database(), search.tenant.as_deref())? {
        search.graph(&owned)?;
    }
    search.server_jobs()?;
    search.members()?;
    search.load()?;
    search.events.sort_by_key(|event| event.time);
    let users = call.directory.users()?;
    let row = |event: Event| {
        let user = event.user.map(|id| {
            users
                .iter()
                .find(|user| user.id == id)
                .map_or(id, |user| Arc::clone(&user.name))
        });
        let text = |text: Option<Arc<str>>| text.map_or(Value::Null, Value::String);
        vec![
            datetime(event.time),
            event.kind.into(),
            text(event.tenant),
            Value::string(event.subject),
            text(user),
            Value::string(event.details),
        ]
    };
    Ok(search.events.into_iter().map(row).collect())
}

impl Search<'_, '_, '_> {
    /// The versions of a graph at the start and at the end of the period.
    fn versions(&self, graph: &Graph) -> Result<[Version; 2], QueryError> {
        let at = |time: i64| {
            Ok::<_, QueryError>(
                graph
                    .reached_at(SystemTime(time.min(graph.now().0)))?
                    .unwrap_or_default()
                    .max(graph.horizon()),
            )
        };
        Ok([at(self.period.start)?, at(self.period.end)?])
    }

    /// The commits of `system` about any tenant, because one tenant's change can disturb another.
    fn administration(&mut self) -> Result<(), QueryError> {
        let database = self.call.directory.database();
        let [first, last] = self.versions(database.system_graph())?;
        let steps = retrograph_access::History::after(database, first)?
            .up_to(last)
            .collect::<Result<Vec<_>, _>>()?;
        for version in (first.0 + 1..=last.0).map(Version) {
            (self.call.context.check)(0)?;
            let Some(header) = database.system_graph().commit_header(version)? else {
                continue;
            };
            let (activity, step) = (
                header
                    .activity
                    .as_deref()
                    .unwrap_or("a statement on system"),
                steps.iter().find(|step| step.version == version),
            );
            let (kind, details) = match step {
                Some(step) => (
                    "access",
                    format!(
                        "{activity}: {}",
                        listed(step.changes.iter().map(|change| change.rule.to_string()))
                    ),
                ),
                None => ("administration", activity.to_owned()),
            };
            self.events.push(Event {
                time: header.time.0,
                kind,
                tenant: None,
                subject: format!("system version {version}"),
                user: Some(header.actor),
                details,
            });
        }
        Ok(())
    }

    fn graph(&mut self, owned: &Owned) -> Result<(), QueryError> {
        let event = |time, kind, user, details| Event {
            time,
            kind,
            tenant: Some(Arc::clone(&owned.tenant)),
            subject: owned.name.to_string(),
            user,
            details,
        };
        let Some(graph) = &owned.graph else {
            self.events.push(event(
                self.period.start,
                "unknown",
                None,
                "this member does not hold the graph; ask one that does".to_owned(),
            ));
            return Ok(());
        };
        for job in owned
            .jobs()?
            .iter()
            .filter(|job| job.started.0 < self.period.end && job.last.time >= self.period.start)
        {
            let details = format!(
                "{} `{}` started; it is {}",
                job.last.kind,
                job.last.job,
                job.state(MachineClock.now())
            );
            self.events.push(event(
                job.started.0,
                "job",
                Some(job.last.actor.as_str().into()),
                details,
            ));
        }
        let [first, last] = self.versions(graph)?;
        let rules = |version| {
            Ok::<_, QueryError>(HashSet::<_>::from_iter(
                graph
                    .read_at(version)?
                    .catalog()
                    .rules()
                    .iter()
                    .map(|rule| Arc::clone(&rule.name)),
            ))
        };
        let (mut before, mut was_importing) = (rules(first)?, false);
        for version in (first.0 + 1..=last.0).map(Version) {
            (self.call.context.check)(0)?;
            let (Some(header), after) = (graph.commit_header(version)?, rules(version)?) else {
                continue;
            };
            let changed = after
                .difference(&before)
                .map(|name| format!("`{name}` was created"))
                .chain(
                    before
                        .difference(&after)
                        .map(|name| format!("`{name}` was dropped")),
                );
            let user = || Some(Arc::clone(&header.actor));
            self.events
                .extend(changed.map(|details| event(header.time.0, "schema", user(), details)));
            if header.job.is_some() && !std::mem::replace(&mut was_importing, true) {
                self.events.push(event(
                    header.time.0,
                    "job",
                    user(),
                    format!("an import made version {version}, and perhaps later ones"),
                ));
            }
            before = after;
        }
        Ok(())
    }

    /// Backups, moves and the other jobs of the server, whichever tenant they concern, because all share its disks and processors.
    fn server_jobs(&mut self) -> Result<(), QueryError> {
        let jobs = JobProgress::all(self.call.directory.database().system_graph(), |_| true)?;
        for JobProgress { started, last } in &jobs {
            if started.0 < self.period.end && last.time >= self.period.start {
                let remark = last
                    .remark
                    .as_ref()
                    .map_or_else(String::new, |it| format!(": {it}"));
                self.events.push(Event {
                    time: started.0,
                    kind: "job",
                    tenant: None,
                    subject: last.graph.clone().unwrap_or_else(|| "system".to_owned()),
                    user: Some(last.actor.as_str().into()),
                    details: format!("{} `{}` started{remark}", last.kind, last.job),
                });
            }
        }
        Ok(())
    }

    fn members(&mut self) -> Result<(), QueryError> {
        let record = UsageRecord(self.call.directory.database());
        let event = |time, member, details| Event {
            time,
            kind: "member",
            tenant: None,
            subject: format!("member {member}"),
            user: None,
            details,
        };
        for run in record
            .runs(hour_of(SystemTime(self.period.start))..self.period.end)?
            .iter()
            .filter(|run| run.run >= run.hour && self.period.contains(&run.run))
        {
            self.events.push(event(
                run.run,
                run.member,
                format!("started with version {}", run.host.version),
            ));
        }
        for gap in record.gaps(&self.period, MachineClock.now())? {
            let what = if gap.was_stopped {
                "was stopped"
            } else {
                "recorded nothing"
            };
            self.events.push(event(
                gap.period.start,
                gap.member,
                format!(
                    "{what} for {} s",
                    (gap.period.end - gap.period.start) / 1_000_000
                ),
            ));
        }
        Ok(())
    }

    fn load(&mut self) -> Result<(), QueryError> {
        let first = hour_of(SystemTime(self.period.start));
        for (tenant, hours) in sum_up(
            self.call,
            first - 24 * HOUR..self.period.end,
            self.tenant.as_deref(),
            |hour| hour,
        )? {
            let usual = hours
                .range(..first)
                .map(|(_, total)| total.figures.units())
                .fold(0.0, |sum, units| sum + units)
                / 24.0;
            for (hour, total) in hours.range(first..) {
                let (units, rejected, denied) = (
                    total.figures.units(),
                    total.figures.rejected,
                    total.figures.denied(),
                );
                if (usual > 0.0 && units > BUSY * usual) || rejected + denied > 0 {
                    let details = format!(
                        "{units:.0} units in this hour, compared with a usual {usual:.0}; {rejected} queries were rejected and {denied} denied"
                    );
                    self.events.push(Event {
                        time: *hour,
                        kind: "load",
                        tenant: Some(tenant.as_str().into()),
                        subject: tenant.clone(),
                        user: None,
                        details,
                    });
                }
            }
        }
        let units = |query: &retrograph_identity::Record| {
            if let Value::Float(units) = query.value("units") {
                units
            } else {
                0.0
            }
        };
        let mut slow = rows_of(self.call, "server.slowQueries")?;
        slow.retain(|query| {
            query
                .time("ended")
                .is_some_and(|time| self.period.contains(&time.0))
                && self
                    .tenant
                    .as_ref()
                    .is_none_or(|tenant| *tenant == query.text("tenant"))
        });
        slow.sort_by(|one, other| units(other).total_cmp(&units(one)));
        self.events
            .extend(slow.iter().take(QUERIES_MAX).map(|query| Event {
                time: query.time("ended").unwrap_or_default().0,
                kind: "slow query",
                tenant: Some(query.text("tenant")),
                subject: query.text("database").to_string(),
                user: Some(query.text("user")),
                details: format!(
                    "{:.0} units in {} ms: {}",
                    units(query),
                    query.count("timeMs"),
                    query.text("query")
                ),
            }));
        Ok(())
    }
}

/// The first few of some names, and how many more there are.
fn listed(names: impl ExactSizeIterator<Item = String>) -> String {
    let more = names.len().saturating_sub(3);
    Vec::from_iter(
        names
            .take(3)
            .chain((more > 0).then(|| format!("and {more} more"))),
    )
    .join(", ")
}
