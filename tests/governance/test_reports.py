"""Reports on a planted history reach a real Mailpit and webhooks, once."""
import base64
import concurrent.futures
import dataclasses
import json
import pathlib
import secrets

import pytest
import standardwebhooks

from tests.harness import sites
from tests.harness.assertions import assert_equal
from tests.harness.processes import wait_for
from tests.harness.sites import PASSWORD, Single, Site

from . import metering
from .history import FOREIGN_RULE, UNITS_PER_SECOND, History, plant
from .mailpit import Mailpit
from .pages import Page, printed
from .receiver import Answer, Request, receiving
from .tools import CONDA_FORGE, find

HOSTILE_JOBS = ["<script>alert(1)</script>", "\"><img src=x onerror=alert(1)>", "<!channel> &amp; {{7*7}}", "x\r\nBcc: eve@example.org"]
OK: Answer = 200, "text/plain", b"ok"


@dataclasses.dataclass
class Office:
    site: Site
    history: History
    mailpit: Mailpit

    def report(self, options: str) -> str:
        return f"report {options} --week {self.history.week} {self.mailpit.options}"

    def queries(self, tenant: str) -> str:
        """The sentence of a tenant's report, as far as the planted history gives it."""
        return f"{self.history.total(tenant, 'queries'):,} queries"


@pytest.fixture(scope="module")
def history(shared_program):
    (shared_program.folder / "prices.toml").write_text(metering.PRICES)
    return plant(shared_program)


@pytest.fixture(scope="module")
def site(shared_program, history):
    """The history is planted before the server starts."""
    with sites.server(shared_program) as running:
        begin(running)
        yield running


@pytest.fixture(scope="module")
def office(site, history):
    with Mailpit(find(CONDA_FORGE, "mailpit"), site.program.folder) as mailpit:
        yield Office(site, history, mailpit)


def begin(site: Single) -> None:
    for tenant, graph in ("acme", "harbor"), ("globex", "vault"):
        site.run(
            "system",
            f"CREATE DATABASE {graph}",
            f"CALL tenant.create('{tenant}')",
            f"CALL tenant.assignGraph('{tenant}', '{graph}')",
        )
    for user, role in ("sam", "auditor"), ("ana", "reader"):
        site.run(
            "system",
            f"CREATE USER {user} SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED",
            f"GRANT ROLE {role} TO {user}",
            f"CALL tenant.assignUser('acme', '{user}')",
        )
    site.run(
        "system",
        f"CALL tenant.setLimits('acme', {{unitsPerSecond: {UNITS_PER_SECOND}, timeMs: 2000}})",
        "CALL flag.set('main', 'upgrade-hints', true, 'trial')",
    )
    # Each export stops after its first step. It is at rest a minute later, when the last check needs it.
    with site.connect() as driver:
        for job in HOSTILE_JOBS:
            step = "CALL graph.recordStep($job, 'export', 1, 0, 'jsonl', 1, $sha256, false)"
            driver.execute_query(step, sha256="0" * 64, job=job, database_="harbor")


@pytest.mark.parametrize("check", metering.CHECKS)
def test_metering(site, history, check):
    check(site, history)


def test_archived_receipts_verify(site: Site, history: History) -> None:
    program, folder = site.program, site.program.folder / "kept" / "acme" / history.week
    program.run(f"report acme --week {history.week} --archive kept")
    keys = site.rows("system", "CALL graph.receiptKeys() YIELD key")
    (program.folder / "keys.pub").write_text("".join(f"{row['key']}\n" for row in keys))
    receipts = sorted(folder.glob("*.cose"))
    assert_equal([receipt.stem for receipt in receipts], ["days", "forecast", "gaps", "hints", "jobs", "total"])
    for receipt in receipts:
        program.run(f"verify {receipt} --log-key keys.pub --rows {receipt.with_suffix('.jsonl')}")
    total, queries = folder / "total.jsonl", history.total("acme", "queries")
    total.write_text(total.read_text().replace(str(queries), str(queries + 1)))
    assert_equal(program.attempt(f"verify {folder / 'total.cose'} --log-key keys.pub --rows {total}").returncode, 1)
    print(f"{len(receipts)} receipts")


def test_the_webhook_is_signed_and_keeps_its_id(site: Site, history: History) -> None:
    secret = f"whsec_{base64.b64encode(secrets.token_bytes(32)).decode()}"
    (site.program.folder / "secret").write_text(f"{secret}\n")
    answers = [(503, "text/plain", b"later"), OK]
    with receiving(lambda _: answers.pop(0)) as (url, requests):
        for _ in range(2):
            site.program.run(f"report acme --week {history.week} --archive hooked --webhook {url}/hook --webhook-secret secret")
    first, second = requests
    assert_equal(first.headers["webhook-id"], second.headers["webhook-id"])
    payload = standardwebhooks.Webhook(secret).verify(second.body, second.headers)
    assert_equal(payload["data"]["html"], (site.program.folder / "hooked/acme" / history.week / "report.html").read_text())
    try:
        standardwebhooks.Webhook(secret).verify(second.body.replace(b"acme", b"acne"), second.headers)
    except standardwebhooks.WebhookVerificationError:
        return
    raise AssertionError("a changed body verifies")


def slack_text(requests: list[Request]) -> str:
    [request] = requests
    body = json.loads(request.body)
    assert_equal((request.headers["content-type"].split(";")[0], body["mrkdwn"]), ("application/json", False))
    return str(body["text"])


def test_slack_gets_the_summary(site: Site, history: History) -> None:
    with receiving(lambda _: OK) as (url, requests):
        site.program.run(f"report acme --week {history.week} --slack {url}/services/T/B/x")
    assert f"{history.total('acme', 'queries'):,} queries" in slack_text(requests), requests


def test_a_stopped_import_is_among_the_jobs(site: Site, history: History) -> None:
    (site.program.folder / "rows.csv").write_text("id:ID,x:int\n1,1\n2,x\n")
    assert site.program.attempt("import csv --graph vault --nodes Row=rows.csv --batch 1 --job nightly").returncode != 0
    jobs = site.rows("system", "CALL usage.jobs('2000-01-01', '2999-01-01', 'globex') YIELD kind, job")
    assert_equal(jobs, [{"kind": "import", "job": "nightly"}])


def test_no_tenant_sees_the_figures_of_another(site: Site, history: History) -> None:
    program, week, auditor = site.program, f"--week {history.week}", site.credential("sam")
    assert FOREIGN_RULE in program.run(f"report globex {week}")
    own = [f"report acme {week}", "forecast", *[f"usage {week} --output {form}" for form in ("json", "csv", "cloudevents")]]
    for command in own:
        output = program.run(f"{command} {auditor}")
        assert "acme" in output or command == "forecast", output
        assert not [word for word in ("globex", "hooli", "vault") if word in output], f"{command}: {output[:1000]}"
        assert program.attempt(f"{command} {site.credential('ana')}").returncode != 0, f"a reader may run {command}"
    foreign = [f"report globex {week}", f"usage {week} --tenant globex", "forecast --tenant globex", "why --tenant globex"]
    foreign += [f"usage {week} --tenant globex --output cloudevents", f"usage movements {week}", "usage digest", "usage hints"]
    for command in [*foreign, "access export"]:
        done = program.attempt(f"{command} {auditor}")
        assert done.returncode != 0 and not done.stdout, done


def test_a_report_is_one_page(site: Site, history: History, pytestconfig: pytest.Config) -> None:
    chromium = pathlib.Path(find("Install the package chromium.", "chromium", "chromium-browser"))
    folder = (pytestconfig.option.pages or site.program.folder).resolve()
    folder.mkdir(parents=True, exist_ok=True)
    site.program.run(f"report acme --week {history.week} --saved-per-query 2s --archive printed --to", str(folder / "acme.html"))
    sheets = printed(chromium, folder / "acme.html")
    assert_equal(len(sheets), 1)
    text = " ".join(sheets[0].split())
    parts = [f"{history.total('acme', 'queries'):,} queries", "Error budget", "informants", "Forecast", "upgrade", "assumption"]
    assert_equal([part for part in parts if part not in text], [])


def test_a_mail_arrives_once(office: Office) -> None:
    for _ in range(2):
        office.site.program.run(office.report("acme --archive once --mail once@example.org"))
    [message] = office.mailpit.messages("once@example.org")
    assert_equal(message["Subject"], f"acme: week {office.history.week}")
    assert office.queries("acme") in message["Text"] and office.queries("acme") in Page(message["HTML"]).text, message


def test_a_mail_server_that_is_down_is_tried_again(office: Office) -> None:
    program, mailpit = office.site.program, office.mailpit
    with receiving(lambda _: OK) as (url, requests), concurrent.futures.ThreadPoolExecutor() as pool:
        command = office.report(f"acme --archive late --mail late@example.org --slack {url}")
        mailpit.stop()
        try:
            program.refuses("late@example.org", command)
            running = pool.submit(program.run, command)
        finally:
            mailpit.start()
        running.result()
        program.run(command)
    assert_equal((len(mailpit.messages("late@example.org")), len(requests)), (1, 1))


def test_each_tenant_of_a_file_gets_its_own(office: Office) -> None:
    lines = [f'[{tenant}]\nmail = ["{tenant}@example.org"]\n' for tenant in ("acme", "erased", "globex")]
    (office.site.program.folder / "recipients.toml").write_text("".join(lines))
    for _ in range(2):
        office.site.program.refuses("1 of 3", office.report("--recipients recipients.toml --archive each"))
    assert_equal(office.mailpit.messages("erased@example.org"), [])
    for tenant, other in ("acme", "globex"), ("globex", "acme"):
        [message] = office.mailpit.messages(f"{tenant}@example.org")
        assert office.queries(tenant) in message["Text"] and other not in message["HTML"] + message["Text"], message


def test_the_digest_has_the_net_retention(office: Office) -> None:
    command = f"usage digest --prices prices.toml --archive digests --mail board@example.org {office.mailpit.options}"
    for _ in range(2):
        office.site.program.run(f"{command} --week {office.history.week}")
    [message] = office.mailpit.messages("board@example.org")
    assert f"Net revenue retention is {100 * metering.net_retention(office.history):.1f}" in message["Text"], message["Text"]
    assert all(tenant in Page(message["HTML"]).text for tenant in metering.TENANTS), message["HTML"]


def test_hostile_names_stay_text(office: Office) -> None:
    program, source = office.site.program, "CALL usage.jobs('2000-01-01', '2999-01-01', 'acme') YIELD job, state, started"
    listing = f"{source} RETURN job, state, toString(date(started)) AS day"
    wait_for("the jobs to be at rest", lambda: all(row["state"] == "at rest" for row in office.site.rows("system", listing)))
    jobs = office.site.rows("system", listing)
    assert_equal(sorted(job["job"] for job in jobs), sorted(HOSTILE_JOBS))
    with receiving(lambda _: OK) as (url, requests):
        program.run(f"report acme --week {jobs[0]['day']} {office.mailpit.options} --mail odd@example.org --slack {url}")
    [message] = office.mailpit.messages("odd@example.org")
    text = Page(message["HTML"]).text
    assert_equal([job for job in jobs if job["job"].splitlines()[0] not in text], [])
    assert_equal((message["Bcc"], message["Cc"]), ([], []))
    assert "<" not in slack_text(requests), requests
    program.refuses("address", f"report acme {office.mailpit.options} --mail", "odd@example.org\r\nBcc: eve@example.org")
    assert program.attempt("report", "../acme", "--archive", "outside").returncode != 0
    print(f"{len(jobs)} names of jobs")
