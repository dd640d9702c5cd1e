//! Residency on a single server, and quotas that tenants share.

use super::{ALL, NAMES, User, server};

#[test]
fn a_graph_is_not_restored_outside_of_its_regions() {
    let (fixture, mut root) = server();
    root.is_refused("CALL graph.setResidency('g', ['eu'])", "no member is in eu");
    fixture.database.run_in_region("eu").unwrap();
    root.is_refused(
        "CALL graph.setResidency('g', null)",
        "cannot be the name of a region",
    );
    let folder = tempfile::tempdir().unwrap();
    let backup = folder.path().join("backup").display().to_string();
    root.does(&[
        "CALL graph.setResidency('g', ['eu', 'uk'])",
        "FORK GRAPH g AS h",
        &format!("CALL backup.create('{backup}')"),
    ]);
    assert_eq!(
        root.sees("CALL graph.residency()"),
        "g, [eu, uk]; h, [eu, uk]"
    );
    assert_eq!(root.sees(NAMES), ALL);

    let (elsewhere, mut its_root) = server();
    elsewhere.database.run_in_region("us").unwrap();
    its_root.is_refused(
        &format!("CALL backup.restore('{backup}', 'g', 'h')"),
        "only in eu, uk, and this member is in us",
    );
    assert_eq!(elsewhere.database.residency_refusals(), 1);
}

#[test]
fn tenants_that_share_a_quota_use_it_up_together() {
    let (fixture, mut root) = server();
    root.does(&[
        "CALL tenant.create('acme')",
        "CALL tenant.create('group')",
        "CALL tenant.assignUser('acme', 'ana')",
        "CALL tenant.assignUser('group', 'aud')",
        "CALL tenant.grant('acme', 'g', ['read'])",
        "CALL tenant.grant('group', 'g', ['read'])",
        "CALL tenant.setLimits('group', {unitsPerSecond: 1, unitsBurst: 1, queued: 0})",
        "CALL tenant.shareQuota('acme', 'group')",
    ]);
    root.is_refused("CALL tenant.shareQuota('group', 'main')", "cannot both use");
    root.is_refused("CALL tenant.shareQuota('main', 'acme')", "cannot both use");
    let (mut ana, mut other) = (User::of(&fixture, "ana"), User::of(&fixture, "aud"));
    other.does(&["UNWIND range(1, 500000) AS x RETURN count(DISTINCT toString(x))"]);
    ana.is_refused(NAMES, "the tenant `group`");
    root.does(&["CALL tenant.shareQuota('acme', null)"]);
    assert_eq!(ana.sees(NAMES), ALL);
}
