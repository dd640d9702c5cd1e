"""Prometheus, Alertmanager and a webhook on loopback, with the shipped files and shorter waits."""
import contextlib
import dataclasses
import http.server
import json
import pathlib
import re
import threading
import urllib.parse
from collections.abc import Iterator
from typing import Any

from tests.harness.processes import DIRECT, Process, answers, free_port, wait_for

from .test_files import ROUTES

# Alerts of one cause must begin within this time to arrive together.
GROUP_SECONDS = 8


@dataclasses.dataclass(frozen=True)
class Notification:
    receiver: str
    group: dict[str, str]
    # The labels of the alerts that fire.
    alerts: list[dict[str, str]]


@dataclasses.dataclass
class Monitor:
    prometheus_port: int
    alertmanager_port: int
    notifications: list[Notification]

    def query(self, expression: str) -> list[tuple[dict[str, str], float]]:
        answer = get(self.prometheus_port, f"/api/v1/query?query={urllib.parse.quote(expression)}")
        return [(series["metric"], float(series["value"][1])) for series in answer["data"]["result"]]

    def await_series(self, expression: str) -> list[tuple[dict[str, str], float]]:
        wait_for(expression, lambda: bool(self.query(expression)))
        return self.query(expression)

    def inhibited(self) -> list[dict[str, str]]:
        return [alert["labels"] for alert in get(self.alertmanager_port, "/api/v2/alerts") if alert["status"]["inhibitedBy"]]

    def naming(self, **labels: str) -> list[Notification]:
        """The notifications so far that hold an alert with these labels."""
        return [sent for sent in self.notifications if any(labels.items() <= alert.items() for alert in sent.alerts)]

    def await_notification(self, **labels: str) -> Notification:
        wait_for(f"a notification of {labels}", lambda: bool(self.naming(**labels)))
        return self.naming(**labels)[0]


def get(port: int, path: str) -> Any:
    with DIRECT.open(f"http://127.0.0.1:{port}{path}", timeout=30) as answer:
        return json.load(answer)


@contextlib.contextmanager
def webhook(notifications: list[Notification]) -> Iterator[int]:
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            firing = [alert["labels"] for alert in body["alerts"] if alert["status"] == "firing"]
            notifications.append(Notification(self.path.strip("/"), body["groupLabels"], firing))
            self.send_response(200)
            self.end_headers()

        def log_message(self, *_: Any) -> None:
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


def serving(folder: pathlib.Path, port: int, status_path: str, program: str, *options: str) -> Process:
    command = [program, f"--web.listen-address=127.0.0.1:{port}", *options]
    return Process(command, folder / f"{program}.log", lambda: answers(f"http://127.0.0.1:{port}{status_path}"), cwd=folder)


@contextlib.contextmanager
def watching(folder: pathlib.Path, metrics_port: int, rules: str) -> Iterator[Monitor]:
    prometheus, alertmanager = free_port(), free_port()
    monitor = Monitor(prometheus, alertmanager, [])
    configuration = {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": ["rules.yml"],
        "alerting": {"alertmanagers": [{"static_configs": [{"targets": [f"127.0.0.1:{alertmanager}"]}]}]},
        "scrape_configs": [{"job_name": "retrograph", "static_configs": [{"targets": [f"127.0.0.1:{metrics_port}"]}]}],
    }
    with contextlib.ExitStack() as stack:
        port = stack.enter_context(webhook(monitor.notifications))
        routes = re.sub(r"url: http://[^/]+", f"url: http://127.0.0.1:{port}", ROUTES.read_text())
        routes = re.sub(r"(group_wait|group_interval): \w+", rf"\1: {GROUP_SECONDS}s", routes)
        (folder / "alertmanager.yml").write_text(routes)
        (folder / "rules.yml").write_text(re.sub(r"for: \w+", "for: 2s", rules))
        # JSON is YAML.
        (folder / "prometheus.yml").write_text(json.dumps(configuration))
        options = ["--config.file=alertmanager.yml", "--storage.path=alertmanager", "--cluster.listen-address="]
        stack.enter_context(serving(folder, alertmanager, "/api/v2/status", "prometheus-alertmanager", *options))
        # Each alert is sent again every second, which Alertmanager must not pass on.
        options = ["--config.file=prometheus.yml", "--storage.tsdb.path=metrics", "--rules.alert.resend-delay=1s"]
        stack.enter_context(serving(folder, prometheus, "/api/v1/query?query=up", "prometheus", *options))
        monitor.await_series("up == 1")
        yield monitor
