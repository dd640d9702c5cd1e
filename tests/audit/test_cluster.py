"""What one member sees or keeps reaches the others."""
import neo4j
import pytest

from tests.harness.processes import wait_for
from tests.harness.sites import PASSWORD


def test_the_failed_logins_of_a_follower_are_recorded(cluster):
    leader = cluster.await_members()
    follower = next(member for member in cluster.members if member is not leader)
    with neo4j.GraphDatabase.driver(f"bolt://127.0.0.1:{follower.port}", auth=("admin", "wrong"), telemetry_disabled=True) as driver:
        pytest.raises(neo4j.exceptions.AuthError, driver.verify_connectivity)
    wait_for("the record", lambda: cluster.ask(leader, "CALL audit.failedLogins() YIELD user", "system") == [["admin"]])


def test_the_trail_of_a_graph_that_the_leader_does_not_hold_outlives_the_graph(cluster):
    leader, site = cluster.await_members(), cluster.site
    holder = next(member for member in cluster.members if member is not leader)
    site.run("system", "CREATE DATABASE placed", "CALL graph.issueReceipts('placed', 1)")
    site.program.run("query placed --purpose first", "RETURN 1")
    site.program.run(f"cluster move-graph placed {holder.number}")
    assert "first" in site.program.run("audit placed --export placed")
    site.run("system", "DROP DATABASE placed")
    assert site.program.rows("audit placed --purpose first")[0]["answers"] == 1


def test_the_secret_of_an_offer_is_on_each_member_until_the_withdrawal_and_nowhere_else(cluster):
    site, folder = cluster.site, cluster.site.program.folder
    site.run("neo4j", "CREATE (:Person {name: 'Ana'})")
    site.run(
        "system",
        "CALL tenant.create('customs')",
        f"CREATE USER officer SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED",
        "CALL tenant.assignUser('customs', 'officer')",
        *(f"CALL flag.set('{tenant}', 'psi', true, 'joint case')" for tenant in ("main", "customs")),
        "CALL psi.offer('names', 'neo4j', 'MATCH (p:Person) RETURN p.name', {partner: 'customs', quota: 10})",
    )
    files = list(folder.glob("?/offers/*"))
    [secret] = {file.read_bytes() for file in files}
    assert len(files) == 3 and len(secret) == 32 and {file.stat().st_mode & 0o777 for file in files} == {0o600}
    leader = cluster.await_members()
    # A member that has lost its copy gets one from the others.
    next(folder.glob(f"{leader.number}/offers/*")).unlink()
    (folder / "names.txt").write_text("Ana\nBen\n")
    site.credential("officer")
    found = site.program.run(f"psi run --file names.txt --offer names --peer http://{leader.grpc} --peer-credential officer.credential")
    assert "Ana" in found and "Ben" not in found
    assert site.rows("system", "FOR SYSTEM_TIME ALL MATCH (o:PsiOffer) RETURN DISTINCT o.secret AS secret") == [{"secret": None}]
    site.run("system", "CALL psi.withdraw('names')")
    assert list(folder.glob("?/offers/*")) == []


def test_a_member_that_is_killed_leaves_a_gap_even_if_it_never_returns(cluster):
    cluster.hand_over(first := cluster.members[0])
    site, (_, stopped, killed) = cluster.site, cluster.members
    site.run("system", "CALL graph.issueReceipts('neo4j', 1)")

    def silent():
        return [gap["reason"].split(" has ")[0] for gap in site.program.rows("audit neo4j --report gaps") if "member" in gap["reason"]]

    def is_named():
        killed.kill()
        wait_for("the others to notice", lambda: killed.number not in cluster.roles(first))
        if silent() == [f"member {killed.number}"]:
            return True
        # A member makes its first record within five seconds, or when it starts.
        killed.start()
        cluster.await_members()
        return False

    stopped.stop()
    wait_for("the others to notice", lambda: stopped.number not in cluster.roles(first))
    assert silent() == []
    stopped.start()
    cluster.await_members()
    wait_for("the gap", is_named)
    site.program.run(f"cluster remove {killed.number}")
    assert silent() == [f"member {killed.number}"]
