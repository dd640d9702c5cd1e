"""A Gitea with a robot that proposes, and an owner who reviews and merges."""
import base64
import os
import pathlib
import pwd
import re
import shutil
import subprocess
import urllib.error
import urllib.parse
import urllib.request
from typing import Any

from tests.harness.processes import SECONDS_MAX, wait_for
from tests.harness.program import Row
from tests.harness.sites import PASSWORD

from .services import Service

OWNER, ROBOT = "owner", "robot"
EMAIL = f"{ROBOT}@example.org"

SETTINGS = """
RUN_MODE = prod
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {port}
ROOT_URL = http://127.0.0.1:{port}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
[repository.signing]
SIGNING_KEY = none
[picture]
DISABLE_GRAVATAR = true
ENABLE_FEDERATED_AVATAR = false
[cron]
ENABLED = false
[cron.update_checker]
ENABLED = false
[actions]
ENABLED = false
[indexer]
ISSUE_INDEXER_TYPE = db
[log]
LEVEL = warn
"""


def new_key(path: pathlib.Path) -> None:
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", ROBOT, "-f", path], check=True)


class Gitea(Service):
    """Its folder must be one that every user can reach, because Gitea refuses to run as root."""

    def __init__(self, program: str, folder: pathlib.Path) -> None:
        super().__init__(folder, "/api/healthz")
        settings = folder / "app.ini"
        settings.write_text(SETTINGS.format(port=self.port))
        if os.geteuid() == 0:
            nobody = pwd.getpwnam("nobody")
            # The program may lie below a folder that only root can enter.
            program = str(shutil.copy(program, folder / "gitea"))
            for path in folder, settings:
                os.chown(path, nobody.pw_uid, nobody.pw_gid)
            self.how |= {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
        git = pathlib.Path(shutil.which("git") or "git").parent
        user = pwd.getpwuid(self.how.get("user", os.geteuid())).pw_name
        self.how["env"] = {"HOME": str(folder), "USER": user, "PATH": f"{git}:{os.defpath}"}
        self.program = [program, "--work-path", str(folder), "--config", str(settings)]
        self.command = [*self.program, "web"]
        self.administer("migrate")
        self.tokens = {OWNER: self.add_user(OWNER, "all"), ROBOT: self.add_user(ROBOT, "write:repository")}

    def administer(self, *arguments: str) -> str:
        done = subprocess.run([*self.program, *arguments], capture_output=True, text=True, check=False, **self.how)
        assert done.returncode == 0, done
        return str(done.stdout)

    def await_background_work(self) -> None:
        """Gitea closes the requests of a deleted branch a little later, also one of a new branch with the same name."""
        self.administer("manager", "flush-queues")

    def add_user(self, name: str, scopes: str) -> str:
        """Returns a token of the user."""
        options = [f"--email={name}@example.org", f"--password={PASSWORD}", "--must-change-password=false"]
        options += ["--access-token", f"--access-token-scopes={scopes}", *["--admin"] * (name == OWNER)]
        [token] = re.findall(r"\b[0-9a-f]{40}\b", self.administer("admin", "user", "create", f"--username={name}", *options))
        return str(token)

    def api(self, method: str, path: str, body: object = None) -> Any:
        return self.call(method, f"/api/v1{path}", body, self.tokens[OWNER])

    def add_signing_key(self, key: pathlib.Path) -> None:
        """Gitea trusts a signature only after the user has proved to hold the key, for which there is a form but no API."""
        added = self.api("POST", f"/admin/users/{ROBOT}/keys", {"title": ROBOT, "key": key.with_suffix(".pub").read_text()})
        cookies = urllib.request.HTTPCookieProcessor()
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), cookies)

        def visit(path: str, **form: str) -> str:
            guard = {cookie.name: cookie.value for cookie in cookies.cookiejar if cookie.name == "_csrf"}
            with browser.open(self.url + path, urllib.parse.urlencode(form | guard).encode() if form else None) as page:
                return str(page.read().decode())

        visit("/user/login")
        visit("/user/login", user_name=ROBOT, password=PASSWORD)
        page = visit(f"/user/settings/keys?verify_ssh={urllib.parse.quote(added['fingerprint'], safe='')}")
        challenge = re.findall(r'value="([0-9a-f]{64})"', page)[0]
        sign = ["ssh-keygen", "-Y", "sign", "-n", "gitea", "-f", str(key)]
        signature = subprocess.run(sign, input=challenge, capture_output=True, text=True, check=True).stdout
        form = {"title": ROBOT, "content": added["key"], "fingerprint": added["fingerprint"], "signature": signature}
        visit("/user/settings/keys", type="verify_ssh", **form)


class Repository:
    """A private repository, whose branch `main` changes only by approved pull requests."""

    def __init__(self, gitea: Gitea, name: str, files: dict[str, str]) -> None:
        self.gitea, self.path, self.url = gitea, f"/repos/{OWNER}/{name}", f"{gitea.url}/{OWNER}/{name}"
        gitea.api("POST", "/user/repos", {"name": name, "private": True, "auto_init": True, "default_branch": "main"})
        self.api("PUT", f"/collaborators/{ROBOT}", {"permission": "write"})
        for path, text in files.items():
            self.api("POST", f"/contents/{path}", {"content": base64.b64encode(text.encode()).decode()})
        self.api("POST", "/branch_protections", {"rule_name": "main", "required_approvals": 1})

    def api(self, method: str, path: str, body: object = None) -> Any:
        return self.gitea.api(method, self.path + path, body)

    def requests(self, state: str = "open") -> list[Row]:
        """The latest pull requests, newest first."""
        return list(self.api("GET", f"/pulls?state={state}&limit=50"))

    def head(self, branch: str) -> str:
        [reference] = self.api("GET", f"/git/refs/heads/{branch}")
        return str(reference["object"]["sha"])

    def merge(self, request: Row) -> None:
        path, commit = f"/pulls/{request['number']}", self.head(request["head"]["ref"])
        # Gitea looks at a push in the background.
        wait_for("Gitea to see the commit", lambda: self.api("GET", path)["head"]["sha"] == commit)
        self.api("POST", f"{path}/reviews", {"event": "APPROVED"})

        def is_merged() -> bool:
            try:
                self.api("POST", f"{path}/merge", {"Do": "merge", "head_commit_id": commit})
            except urllib.error.HTTPError as error:
                reason = error.read().decode()
                assert "try again later" in reason, reason
                return False
            return True

        wait_for("the merge", is_merged)

    def close(self, request: Row) -> None:
        self.api("PATCH", f"/pulls/{request['number']}", {"state": "closed"})

    def download(self, branch: str, folder: pathlib.Path) -> None:
        """Makes a folder a copy of a branch."""
        shutil.rmtree(folder, ignore_errors=True)
        login = base64.b64encode(f"{OWNER}:{self.gitea.tokens[OWNER]}".encode()).decode()
        git = ["git", "-c", f"http.extraHeader=Authorization: Basic {login}"]
        subprocess.run([*git, "clone", "-q", "--depth=1", "-b", branch, self.url, folder], check=True, timeout=SECONDS_MAX)
