//! Forecasts, causes, movements and hints. All histories here are planted.

use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_identity::period::DAY;
use retrograph_usage::{Batch, Figures, HOUR, Host, RunHour, TenantHour, UsageRecord};

use super::{exported, quoted, server};
use crate::fixture::Fixture;

/// A member of which the server itself writes nothing.
const MEMBER: u64 = 9;

fn plant(fixture: &Fixture, tenant: &str, hour: i64, figures: Figures, host: Host) {
    let runs = vec![RunHour {
        hour,
        member: MEMBER,
        until: hour + HOUR,
        host,
        ..RunHour::default()
    }];
    let tenants = vec![TenantHour {
        hour,
        member: MEMBER,
        tenant: tenant.to_owned(),
        figures,
        ..TenantHour::default()
    }];
    UsageRecord(&fixture.database)
        .store(&Batch { runs, tenants })
        .unwrap();
}

fn units(units: u64) -> Figures {
    Figures {
        milliunits: 1_000 * units,
        queries: 1,
        ..Figures::default()
    }
}

fn this(unit: i64) -> i64 {
    MachineClock.now().0 / unit * unit
}

#[test]
fn a_forecast_ranks_by_date_and_hands_its_fix_to_a_file() {
    let (fixture, mut root) = server();
    root.does(&[
        "CALL tenant.create('acme')",
        "CALL tenant.setLimits('acme', {unitsPerSecond: 100})",
    ]);
    let today = this(DAY);
    for ago in 1..=20 {
        let host = Host {
            disk_size: 1_000,
            disk_free: 90 + 10 * ago,
            certificate_ends: Some(today + 12 * DAY),
            ..Host::default()
        };
        plant(
            &fixture,
            "acme",
            today - ago.cast_signed() * DAY,
            units(3_600 * (82 - 2 * ago)),
            host,
        );
    }
    let forecast = "CALL usage.forecast() YIELD date, kind, subject WHERE subject <> 'member 1' RETURN kind, duration.inDays(date(), date).days";
    assert_eq!(root.sees(forecast), "disk, 5; quota, 9; certificate, 12");
    assert_eq!(
        root.sees(&forecast.replace("forecast()", "forecast(6)")),
        "disk, 5"
    );
    let file = quoted(&exported(&mut root));
    let fixed = root.sees(&format!("CALL usage.forecast(14, 'acme') YIELD fix WITH collect(fix) AS fixes CALL access.export({{file: {file}, fixes: fixes}}) YIELD file RETURN file"));
    assert!(fixed.contains("unitsPerSecond = 138"), "{fixed}");
}

#[test]
fn denials_that_rise_after_a_change_are_found_with_their_cause() {
    let (fixture, mut root) = server();
    root.does(&[
        "CALL tenant.create('acme')",
        "CREATE INDEX by_x FOR (n:N) ON (n.x)",
        "CREATE ROLE strict",
    ]);
    let denied = |count| Figures {
        denials: [("read on g".to_owned(), count)].into(),
        ..units(1)
    };
    plant(
        &fixture,
        "acme",
        this(HOUR) - 5 * HOUR,
        denied(2),
        Host::default(),
    );
    let forecast = "CALL usage.forecast(14, 'acme') YIELD kind";
    assert_eq!(root.sees(forecast), "");
    // These may have come before the change.
    plant(&fixture, "acme", this(HOUR), denied(50), Host::default());
    assert_eq!(root.sees(forecast), "");
    plant(
        &fixture,
        "acme",
        this(HOUR) + HOUR,
        denied(50),
        Host::default(),
    );
    assert_eq!(root.sees(forecast), "denials");
    let causes = root.sees("CALL usage.why(datetime()) YIELD kind, user, details WHERE user = 'root' AND kind <> 'job' RETURN kind, details");
    assert!(
        causes.contains("schema, `by_x` was created; access, create role `strict`: roles.strict"),
        "{causes}"
    );
    assert_eq!(root.sees("CALL usage.why(datetime() - duration('P3D')) YIELD kind WHERE kind <> 'member' RETURN kind"), "");
}

#[test]
fn movements_add_up_and_give_the_retention() {
    let (fixture, mut root) = server();
    // January, February and March of 1970.
    for (tenant, months) in [
        ("grows", [100, 100, 150]),
        ("shrinks", [0, 200, 120]),
        ("leaves", [0, 100, 0]),
        ("comes", [0, 0, 30]),
        ("returns", [10, 0, 5]),
    ] {
        for (month, used) in (0..).zip(months).filter(|(_, used)| *used > 0) {
            plant(
                &fixture,
                tenant,
                month * 31 * DAY,
                units(used),
                Host::default(),
            );
        }
    }
    let march = |prices: &str| {
        format!(
            "CALL usage.movements('1970-03-01', '1970-04-01', 'month', {prices}) YIELD start, new, expansion, contraction, churn, reactivation, end, netRetention, grossRetention \
             RETURN [it IN [start, new, expansion, contraction, churn, reactivation, end, netRetention, grossRetention] | toString(it)]"
        )
    };
    assert_eq!(
        root.sees(&march("null")),
        "[400.0, 30.0, 50.0, 80.0, 100.0, 5.0, 305.0, 0.675, 0.55]"
    );
    let prices = quoted(
        "currency = 'EUR'\n[prices]\nbase = 10\n[tenants.grows]\nbase = 0\nmillionUnits = 200000\n",
    );
    assert_eq!(
        root.sees(&march(&prices)),
        "[40.0, 10.0, 10.0, 0.0, 10.0, 10.0, 60.0, 1.0, 0.75]"
    );
    root.is_refused(
        &march(&quoted("currency = 'EUR'\n[prices]\nbaes = 1")),
        "line 3",
    );
}

#[test]
fn hints_are_shown_behind_their_flag_and_compared_with_the_holdout() {
    let (fixture, mut root) = server();
    for tenant in (0..12).map(|number| format!("t{number}")) {
        root.does(&[
            &format!("CALL tenant.create('{tenant}')"),
            &format!("CALL tenant.setLimits('{tenant}', {{concurrent: 1}})"),
        ]);
        plant(
            &fixture,
            &tenant,
            this(HOUR) + HOUR,
            Figures {
                rejected: 3,
                ..units(1)
            },
            Host::default(),
        );
    }
    let hints = "CALL usage.hints('2000-01-01', '2999-01-01') YIELD tenant";
    assert_eq!(root.sees(hints), "");
    root.does(&["CALL flag.set('main', 'upgrade-hints', 50, 'trial')"]);
    let shown = root.sees(hints);
    let shown = Vec::from_iter(shown.split("; "));
    root.does(&[&format!(
        "CALL tenant.setLimits('{}', {{concurrent: 2}})",
        shown[0]
    )]);
    let effect = root.sees("CALL usage.hintEffect() YIELD shown, shownUpgraded, holdout, holdoutUpgraded, low, high RETURN shown, shownUpgraded, holdout, holdoutUpgraded, low < 0 < high");
    assert_eq!(
        effect,
        format!("{}, 1, {}, 0, true", shown.len(), 12 - shown.len())
    );
}

#[test]
fn the_forecast_of_one_tenant_leaves_out_those_who_share_its_quota() {
    let (fixture, mut root) = server();
    root.does(&[
        "CALL tenant.create('acme')",
        "CALL tenant.create('guest')",
        "CALL tenant.setLimits('acme', {unitsPerSecond: 100})",
        "CALL tenant.shareQuota('guest', 'acme')",
    ]);
    let rejected = Figures {
        rejected: 7,
        ..units(1)
    };
    plant(&fixture, "guest", this(HOUR), rejected, Host::default());
    let quotas = |arguments: &str| {
        format!("CALL usage.forecast({arguments}) YIELD kind WHERE kind = 'quota' RETURN count(*)")
    };
    assert_eq!(root.sees(&quotas("")), "1");
    assert_eq!(root.sees(&quotas("14, 'acme'")), "0");
}
