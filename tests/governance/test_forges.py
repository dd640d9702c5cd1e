"""The requests to GitHub and GitLab, against a mock. It knows the paths and fields of their documentation, and no more."""
import dataclasses
import email.parser
import json
import os
import pathlib
import subprocess
import urllib.parse

import pytest

from tests.harness.assertions import assert_equal
from tests.harness.program import Row
from tests.harness.sites import Site

from .gitea import EMAIL, new_key
from .receiver import Answer, Request, receiving
from .test_proposals import BRANCH, FILE
from .tools import require_signing

TOKEN = "token-of-the-mock"


@dataclasses.dataclass(frozen=True)
class Dialect:
    repository: str
    api: str
    # The method that changes a request.
    change: str
    # The fields of the branch, the base and the text.
    fields: tuple[str, str, str]
    # The state of an open request.
    state: str
    # The parameter by which requests are found, and the body by which one is closed.
    search: dict[str, str]
    closing: Row


DIALECTS = {
    "github": Dialect(
        "ops/access", "/api/v3/repos/ops/access/pulls", "PATCH", ("head", "base", "body"), "open",
        {"head": f"ops:{BRANCH}"}, {"state": "closed"},
    ),
    "gitlab": Dialect(
        "ops/team/access", "/api/v4/projects/ops%2Fteam%2Faccess/merge_requests", "PUT",
        ("source_branch", "target_branch", "description"), "opened", {"source_branch": BRANCH}, {"state_event": "close"},
    ),
}


@dataclasses.dataclass
class Mock:
    """Serves the repositories of a folder with git itself. It loses its answer to the request that opens a pull request."""

    folder: pathlib.Path
    dialect: Dialect
    states: list[str] = dataclasses.field(default_factory=list)

    def answer(self, request: Request) -> Answer:
        url = urllib.parse.urlsplit(request.path)
        if not url.path.startswith("/api/"):
            return self.serve_git(request, url)
        status, body = self.serve_api(request, url.path, dict(urllib.parse.parse_qsl(url.query)))
        return status, "application/json", json.dumps(body).encode()

    def serve_git(self, request: Request, url: urllib.parse.SplitResult) -> Answer:
        # GitLab redirects such a request, and git is not allowed to follow.
        if ".git/" not in url.path:
            return 301, "text/plain", b""
        variables = {
            "GIT_PROJECT_ROOT": str(self.folder), "GIT_HTTP_EXPORT_ALL": "1", "REMOTE_USER": "robot", "PATH_INFO": url.path,
            "QUERY_STRING": url.query, "REQUEST_METHOD": request.method, "CONTENT_TYPE": request.headers.get("content-type", ""),
        }
        output = subprocess.check_output(["git", "http-backend"], input=request.body, env=os.environ | variables)
        head, content = output.split(b"\r\n\r\n", 1)
        return 200, email.parser.BytesParser().parsebytes(head)["Content-Type"], content

    def serve_api(self, request: Request, path: str, query: dict[str, str]) -> tuple[int, object]:
        dialect, (branch, base, text) = self.dialect, self.dialect.fields
        body = json.loads(request.body or "{}")
        if request.headers.get("authorization") != f"Bearer {TOKEN}" or "user-agent" not in request.headers:
            return 401, {}
        if (request.method, path) == ("GET", dialect.api) and dialect.search.items() <= query.items():
            return 200, [self.item(number) for number, state in enumerate(self.states, 1) if state == query["state"]]
        if (request.method, path) == ("POST", dialect.api) and set(body) == {"title", branch, base, text}:
            assert_equal((body[branch], body[base]), (BRANCH, "main"))
            self.states.append(dialect.state)
            return 502, {}
        if (request.method, path) == (dialect.change, f"{dialect.api}/1"):
            if body == dialect.closing:
                self.states[0] = "closed"
            if body == dialect.closing or set(body) == {"title", text}:
                return 200, self.item(1)
        return 400, {"unknown": f"{request.method} {request.path}"}

    def item(self, number: int) -> Row:
        state, page, own = self.states[number - 1], f"page/{number}", {"repo": {"id": 7}}
        if self.dialect is DIALECTS["github"]:
            return {"id": 900, "number": number, "state": state, "html_url": page, "head": own | {"ref": BRANCH}, "base": own}
        projects = {"source_project_id": 7, "target_project_id": 7}
        return {"id": 900, "iid": number, "state": state, "web_url": page, "source_branch": BRANCH, **projects}


@pytest.fixture(scope="module", autouse=True)
def secrets(shared_program):
    require_signing()
    new_key(shared_program.folder / "key")
    (shared_program.folder / "token").write_text(TOKEN)


@pytest.mark.parametrize("kind", DIALECTS)
def test_a_request_is_opened_once_updated_and_closed(site: Site, kind: str) -> None:
    program, mock = site.program, Mock(site.program.folder / kind, DIALECTS[kind])
    work = mock.folder / f"{mock.dialect.repository}.git"
    (work / FILE).parent.mkdir(parents=True)
    (work / FILE).write_text(program.run("access export"))
    for words in "init -b main", "add .", f"-c user.name=Owner -c user.email={EMAIL} commit -m Begin":
        subprocess.run(["git", *words.split()], cwd=work, check=True, capture_output=True)
    with receiving(mock.answer) as (url, _):

        def propose() -> tuple[str, str]:
            options = f"--forge {kind} --token-file token --signing-key key --email {EMAIL}"
            [row] = program.rows(f"access propose --repo {url}/{mock.dialect.repository} {options}")
            return row["result"], row["pullRequest"]

        for rows in 10, 20:
            site.run("system", f"CALL tenant.setLimits('main', {{queued: {rows}}})")
            assert_equal((propose(), mock.states), (("updated", "page/1"), [mock.dialect.state]))
        program.run(f"access apply {work / FILE} --yes")
        assert_equal((propose(), mock.states), (("closed", "page/1"), ["closed"]))
