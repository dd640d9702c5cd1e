"""The receipts of steps and of queries, which are checked when the releases are over."""
import dataclasses

from tests.harness.assertions import assert_equal
from tests.harness.program import Row
from tests.harness.sites import Site

from .tenant import Tenant, failing


@dataclasses.dataclass
class Receipts:
    site: Site
    # The file of each step, the start of its commit's activity, and the version that the command has printed.
    steps: list[tuple[str, str, int | None]] = dataclasses.field(default_factory=list)
    queries: list[str] = dataclasses.field(default_factory=list)

    def take(self, tenant: Tenant, step: str, activity: str) -> Row:
        file = f"step-{len(self.steps)}.cose"
        row = tenant.take(f"{step} --receipt {file}")
        self.steps.append((file, f"release {row['release']} of `{tenant.name}`: {activity}", row["version"]))
        return row

    def check(self, tenant: Tenant, code: int, options: str, verdict: str) -> set[str]:
        """Checks a release, and returns the measures that fail."""
        file = f"step-{len(self.steps)}.cose"
        measures = tenant.scorecard(code, f"{options} --receipt {file}")
        self.steps.append((file, f"release {tenant.latest_release()['release']} of `{tenant.name}`: check: {verdict}", None))
        return failing(measures)

    def ask(self, tenant: Tenant) -> None:
        """Has the tenant's user ask a query whose answer every change of this suite alters."""
        file = f"query-{len(self.queries)}.cose"
        text = "MATCH (a:Account) WHERE a.id < 9 RETURN a.id, a.balance, a.tier, a.passport"
        self.site.program.run(f"query {tenant.name} --receipt {file} {self.site.credential(tenant.user)}", text)
        self.queries.append(file)

    def verify(self) -> None:
        program = self.site.program
        keys = self.site.rows("system", "CALL graph.receiptKeys() YIELD key")
        (program.folder / "keys.pub").write_text("".join(f"{row['key']}\n" for row in keys))

        def verified(file: str) -> dict[str, str]:
            facts = {row["what"]: row["value"] for row in program.rows(f"verify {file} --log-key keys.pub")}
            # The number of leaves after it is that of the time when the receipt was made.
            return facts | {"leaf": facts["leaf"].split(" of ")[0]}

        commits = {row["version"]: row for row in self.site.rows("system", "CALL graph.commits()")}
        for file, activity, printed in self.steps:
            facts = verified(file)
            version = int(facts["version"])
            assert printed in (None, version), f"the receipt of `{activity}` is of version {version}, not {printed}"
            assert commits[version]["activity"].startswith(activity), f"the receipt of `{activity}` is of {commits[version]}"
            assert_equal(commits[version]["actorName"], "admin")
            program.run(f"receipts get system --commit {version} --to fetched-{file}")
            assert_equal(facts, verified(f"fetched-{file}"))
        for file in self.queries:
            verified(file)
            replayed = program.attempt(f"replay {file}")
            assert replayed.returncode == 0 and "identical" in replayed.stdout + replayed.stderr, replayed
