"""The jobs of one server, where they meet renames, restarts and failures."""
import dataclasses
import json

from tests.harness.assertions import assert_equal
from tests.harness.processes import wait_for
from tests.harness.program import Program, Row, Server
from tests.harness.sites import PASSWORD

from .doors import background


def await_job(program: Program, kind: str, state: str) -> Row:
    def found() -> list[Row]:
        return [job for job in program.rows("job list") if job["id"].startswith(f"{kind}:") and job["state"] == state]

    wait_for(f"a job of the kind `{kind}` that is {state}", found)
    return found()[0]


def test_a_job_follows_its_graph_and_not_the_name(program):
    program.run("graph create harbor")
    with program.serving():
        program.run(f"backup create {program.folder / 'copy'}")
        program.run(f"restore {program.folder / 'copy'} harbor --into first")
        await_job(program, "backup", "complete")
        job = await_job(program, "restore", "complete")["id"]
        program.run("graph rename first second")
        program.run("graph create first")
        assert_equal([[row["id"] for row in program.rows(f"job list {graph}")] for graph in ("first", "second")], [[], [job]])
        program.run("query system", "DROP DATABASE second")
        program.run("graph create second")
        assert_equal(program.rows("job list second"), [])

        # The versions in the steps are those of `system`.
        entities = json.loads(program.run(f"job manifest {job} --as prov"))["entity"].values()
        assert_equal({entity["prov:label"].split()[0] for entity in entities}, {"system"})
        (program.folder / "spaced.manifest").write_text(program.run(f"job manifest {job}").replace("\n", "\r\n\r\n"))
        program.run(f"verify --manifest spaced.manifest --log-key {program.data}/signing.pub")


def test_a_scheduled_backup_that_cannot_begin_is_a_failed_job(program):
    (program.folder / "file").touch()
    program.run("graph create harbor")
    program.run("backup key backup.key")
    with program.serving("--backup-repository", f"file://{program.folder}/file/below", "--backup-key-file", "backup.key"):
        assert await_job(program, "backup", "failed")["trouble"]


def test_the_job_of_a_killed_server_is_at_rest_after_the_restart(program):
    program = dataclasses.replace(program, settings={"RETROGRAPH_BACKUP_BANDWIDTH": "1"})
    program.run("graph create harbor")
    with Server(program) as server, background(program, f"backup create {program.url('repository')} --data {program.data}"):
        job = await_job(program, "backup", "running")["id"]
        server.kill()
    with program.serving():
        [shown] = program.rows(f"job show {job}")
        assert_equal(shown["state"], "at rest")
        program.refuses("does not run", f"job cancel {job}")


def test_watching_an_import_fails_if_the_import_has_stopped(program):
    rows = "".join(f"{number},{number}\n" for number in range(20))
    (program.folder / "good.csv").write_text(f"id:ID,n:int\n{rows}")
    (program.folder / "bad.csv").write_text(f"id:ID,n:int\n{rows}last,many\n")
    program.run("graph create harbor")
    with program.serving():
        program.run("import csv --graph harbor --nodes Good=good.csv --batch 5")
        assert program.attempt("import csv --graph harbor --nodes Bad=bad.csv --batch 5").returncode == 4
        program.run("job watch import:harbor:good")
        program.refuses("before the end of its input", "job watch import:harbor:bad")


def test_a_policy_hides_the_jobs_of_its_graph_after_a_rename(program):
    program.run("graph create harbor")
    program.run("query harbor", "CREATE (:Informant)")
    (program.folder / "olga.credential").write_text(f"olga:{PASSWORD}\n")
    with program.serving():
        program.run(f"backup create {program.folder / 'copy'}")
        program.run(f"restore {program.folder / 'copy'} harbor --into first")
        job = await_job(program, "restore", "complete")["id"]
        for text in f"CREATE USER olga SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED", "GRANT ROLE admin TO olga":
            program.run("query system", text)
        program.run(f"job show {job} --credential olga.credential")
        for text in "CREATE ROLE limited", "GRANT ROLE limited TO olga", "DENY TRAVERSE ON GRAPH first NODES Informant TO limited":
            program.run("query system", text)
        for action in "show", "manifest", "cancel":
            program.refuses("there is no job", f"job {action} {job} --credential olga.credential")
        program.run("graph rename first second")
        for action in "show", "manifest", "cancel":
            program.refuses("there is no job", f"job {action} {job} --credential olga.credential")
