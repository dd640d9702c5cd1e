use std::collections::BTreeMap;

use super::*;
use crate::scheduler::{Scheduler, Terms};
use crate::{Length, Limits, Requester};

/// Each tenant has a weight, a demand and a service.
fn fairness(tenants: &[(u32, u64, u64)]) -> Fairness {
    Fairness::of(
        tenants
            .iter()
            .enumerate()
            .map(|(index, &(weight, demand, served))| {
                let (demand, served) = (Units::whole(demand), Units::whole(served));
                (
                    index.to_string().into(),
                    Account {
                        weight,
                        demand,
                        served,
                    },
                )
            }),
    )
}

#[test]
fn the_coefficient_compares_service_with_the_max_min_share() {
    for (tenants, expected) in [
        (&[][..], 0.0),
        (&[(1, 5, 0), (1, 5, 0)], 0.0),
        // Skewed demand that is all served, and a light tenant beside two heavy ones of different weights.
        (&[(1, 1, 1), (1, 1_000, 1_000)], 0.0),
        (&[(1, 10, 10), (1, 500, 30), (2, 500, 60)], 0.0),
        // The ratios are 0.5 and 1.5, and then 0, 0, 0 and 4.
        (&[(1, 100, 25), (1, 100, 75)], 0.25),
        (&[(1, 9, 0), (1, 9, 0), (1, 9, 0), (1, 9, 8)], 0.75),
    ] {
        let found = fairness(tenants).gini();
        assert!((found - expected).abs() < 1e-9, "{tenants:?}: {found}");
    }
}

#[test]
fn a_window_is_reported_until_the_next_one_ends() {
    let (mut meter, tenant) = (Meter::default(), Arc::from("a"));
    meter.record(&tenant, 1, Units::whole(1), Units::whole(1), Moment(0));
    let ratios =
        [9, 10, 19, 20, 99].map(|seconds| meter.last(Moment(seconds * 1_000_000)).ratio_of("a"));
    assert_eq!(ratios, [None, Some(1.0), Some(1.0), None, None]);
}

/// Sends queries of 10 ms on a clock to a server that can run 800 a second. Each tenant sends one every so many
/// microseconds. Returns the scheduler's own measurement, and one that is taken from outside.
fn open_loop(tenants: &[(u64, Limits)], is_one_queue: bool) -> [Fairness; 2] {
    let mut scheduler = Scheduler::new(Terms {
        slots: 8,
        queued_max: 1_000,
        tenant_queued_max: 40,
        wait_max: Duration::from_secs(1),
    });
    let (cost, end) = (Units::whole(10), Moment::default().after(WINDOW * 2));
    let (mut outside, mut owners, mut ends) = (Meter::default(), BTreeMap::new(), BTreeMap::new());
    for now in (0..end.0).step_by(100).map(Moment) {
        for id in ends.remove(&now).into_iter().flatten() {
            scheduler.finish(id, |_| cost, now);
            outside.record(&owners[&id], 1, cost, cost, now);
        }
        let mut started = scheduler.dispatch(now);
        for (index, (_, limits)) in tenants
            .iter()
            .enumerate()
            .filter(|(_, (gap, _))| now.0 % gap == 0)
        {
            let name: Arc<str> = index.to_string().into();
            let requester = Requester {
                tenant: Arc::clone(&name),
                quota: if is_one_queue {
                    "all".into()
                } else {
                    Arc::clone(&name)
                },
                user: "u".into(),
                tenant_limits: Arc::new(limits.clone()),
                user_limits: Arc::default(),
            };
            match scheduler.arrive(&requester, Length::Short, now) {
                Ok(id) => drop(owners.insert(id, name)),
                Err(_) => outside.record(&name, 1, cost, Units::default(), now),
            }
        }
        started.extend(scheduler.dispatch(now));
        ends.insert(now.after(Duration::from_millis(10)), started);
    }
    [scheduler.fairness(end).clone(), outside.last(end).clone()]
}

#[test]
fn under_overload_fair_scheduling_is_fairer_than_one_queue() {
    let gaps = [
        700, 1_300, 4_700, 9_700, 19_100, 23_300, 41_900, 57_700, 83_900, 99_100,
    ];
    let tenants = gaps.map(|gap| (gap, Limits::default()));
    let [inside, outside] = open_loop(&tenants, false).map(|it| it.gini());
    let [_, one_queue] = open_loop(&tenants, true).map(|it| it.gini());
    assert!(
        inside < 0.05 && (inside - outside).abs() < 0.01,
        "{inside} {outside}"
    );
    assert!(one_queue > 0.18, "{one_queue}");
}

#[test]
fn a_tenant_that_its_own_limit_holds_back_is_not_treated_unfairly() {
    for (limit, value) in [("unitsPerSecond", 100), ("concurrent", 1)] {
        let mut limits = Limits::default();
        limits.set(limit, Some(value)).expect("a limit");
        let [inside, outside] =
            open_loop(&[(1_000, limits), (2_500, Limits::default())], false).map(|it| it.gini());
        assert!(
            inside < 0.02 && outside > 0.18,
            "{limit}: {inside} {outside}"
        );
    }
}
