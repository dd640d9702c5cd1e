//! Turns the counts of a member into batches.

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_graph::ids::SystemTime;
use retrograph_server::Database;

use crate::meter::Hours;
use crate::unrecorded::Unrecorded;
use crate::{
    Batch, CLUSTER, HOUR, Host, Meter, QUIET_MAX, RunHour, TenantHour, UsageError, UsageRecord,
    hour_of, owners, system_counts,
};

/// For how long counts are kept that cannot be written. Older ones become a gap.
const UNWRITTEN_MAX: i64 = 7 * 24 * HOUR;

/// The counts of one run of a member.
pub struct Recorder {
    database: Arc<Database>,
    meter: Arc<Meter>,
    member: u64,
    run: i64,
    /// The totals of the hours that are not completely written.
    open: Hours,
    /// Those of them that have changed since they were written.
    changed: BTreeSet<(i64, Arc<str>)>,
    /// The figures from `system` as they were last written.
    of_system: Hours,
    written: Option<i64>,
    measured: Option<i64>,
    unrecorded: Unrecorded,
}

impl Recorder {
    /// A recorder for a process that has started at an instant.
    #[must_use]
    pub fn new(
        database: Arc<Database>,
        meter: Arc<Meter>,
        member: u64,
        started: SystemTime,
    ) -> Self {
        Self {
            unrecorded: Unrecorded::begin(&database, started.0),
            database,
            meter,
            member,
            run: started.0,
            open: Hours::new(),
            changed: BTreeSet::new(),
            of_system: Hours::new(),
            written: None,
            measured: None,
        }
    }

    /// Whether an earlier run has ended before its first write. The record misreports that time until the next write.
    #[must_use]
    pub const fn has_lost_runs(&self) -> bool {
        !self.unrecorded.earlier.is_empty()
    }

    /// Hands what is new to `submit`. If that fails, the next call hands it over again.
    ///
    /// # Errors
    /// `system` cannot be read, or `submit` fails.
    pub fn write(
        &mut self,
        now: SystemTime,
        is_last: bool,
        certificate_ends: Option<SystemTime>,
        submit: impl FnOnce(&Batch) -> Result<(), UsageError>,
    ) -> Result<(), UsageError> {
        let written = self.written.unwrap_or(self.run);
        let now = SystemTime(now.0.max(written));
        let (first, present) = (
            hour_of(SystemTime(written.max(now.0 - UNWRITTEN_MAX))),
            hour_of(now),
        );
        self.collect(now, first);
        if is_last && self.changed.is_empty() && !UsageRecord(&self.database).exists() {
            self.unrecorded.end_idle();
            return Ok(());
        }
        let is_due = |last: Option<i64>| {
            is_last || last.is_none_or(|last| last < present || now.0 - last >= QUIET_MAX)
        };
        if is_due(self.measured) {
            self.measure_graphs(present)?;
            self.measured = Some(now.0);
        }
        let row = |(member, run), hour, tenant: &str, figures| TenantHour {
            hour,
            member,
            run,
            tenant: tenant.to_owned(),
            until: now.0,
            figures,
        };
        let own = self.changed.iter().filter_map(|(hour, tenant)| {
            Some(row(
                (self.member, self.run),
                *hour,
                tenant,
                self.open.get(hour)?.get(tenant)?.clone(),
            ))
        });
        let mut tenants = Vec::from_iter(own);
        // The leader before this one may not have seen the end of the last hour.
        let of_system = match self.database.leads() {
            true => system_counts::since(&self.database, first - HOUR)?,
            false => Hours::new(),
        };
        for (hour, all) in &of_system {
            let is_new = |(tenant, figures): &(&Arc<str>, &_)| {
                self.of_system
                    .get(hour)
                    .and_then(|known| known.get(*tenant))
                    != Some(figures)
            };
            tenants.extend(
                all.iter()
                    .filter(is_new)
                    .map(|(tenant, figures)| row(CLUSTER, *hour, tenant, figures.clone())),
            );
        }
        if tenants.is_empty() && !is_due(self.written) {
            return Ok(());
        }
        let host = self.host(certificate_ends);
        let runs = (first / HOUR..=present / HOUR).map(|number| RunHour {
            hour: number * HOUR,
            member: self.member,
            run: self.run,
            until: now.0.min((number + 1) * HOUR),
            has_ended: is_last && number * HOUR == present,
            host: host.clone(),
        });
        let lost = self.unrecorded.earlier.iter().map(|&run| RunHour {
            hour: hour_of(SystemTime(run)),
            member: self.member,
            run,
            until: run,
            has_ended: false,
            host: host.clone(),
        });
        submit(&Batch {
            runs: lost.chain(runs).collect(),
            tenants,
        })?;
        self.unrecorded.clear();
        (self.written, self.of_system) = (Some(now.0), of_system);
        self.changed.clear();
        self.open.retain(|hour, _| *hour >= present);
        Ok(())
    }

    /// Adds the meter's counts to the totals, and forgets the hours before `first`.
    fn collect(&mut self, now: SystemTime, first: i64) {
        for (hour, tenants) in self.meter.drain(now).into_iter().flatten() {
            // The clock may have been set back since the start.
            let hour = hour.max(hour_of(SystemTime(self.run)));
            for (tenant, figures) in tenants {
                self.open
                    .entry(hour)
                    .or_default()
                    .entry(Arc::clone(&tenant))
                    .or_default()
                    .add(&figures);
                self.changed.insert((hour, tenant));
            }
        }
        self.open.retain(|hour, _| *hour >= first);
        self.changed.retain(|(hour, _)| *hour >= first);
    }

    /// Notes the sizes of the graphs that this member holds.
    fn measure_graphs(&mut self, hour: i64) -> Result<(), UsageError> {
        let owners = owners(&self.database)?;
        for info in self.database.held_graphs()? {
            let (Some(tenant), bytes) = (owners.get(&info.name), self.database.stored_bytes(&info))
            else {
                continue;
            };
            let figures = self
                .open
                .entry(hour)
                .or_default()
                .entry(Arc::clone(tenant))
                .or_default();
            if figures
                .bytes
                .get(&info.group)
                .is_none_or(|known| *known < bytes)
            {
                figures.bytes.insert(info.group, bytes);
                self.changed.insert((hour, Arc::clone(tenant)));
            }
        }
        Ok(())
    }

    fn host(&self, certificate_ends: Option<SystemTime>) -> Host {
        let [disk_free, disk_size] = self
            .database
            .disk()
            .map_or([0; 2], |disk| [disk.free, disk.size]);
        Host {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            disk_free,
            disk_size,
            certificate_ends: certificate_ends.map(|time| time.0),
        }
    }
}
