#!/usr/bin/env python3
"""Exchanges the program of three members one after the other, while clients write and read through the driver. No request may
fail, beyond what the driver tries again by itself, and nothing acknowledged may be lost. After each exchange a file is imported, and
every member must have its rows.

    scripts/python.sh scripts/test_upgrade.py --old path/to/released/retrograph --new target/release/retrograph
"""
import argparse
import csv
import io
import pathlib
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterable

from neo4j import Address, Driver, GraphDatabase, RoutingControl

CLIENTS = 6
PATIENCE_SECONDS = 60

# Enough for a bulk batch, whose files the members send to each other.
IMPORTED_ROWS = 100_000


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port: int = probe.getsockname()[1]
        return port


class Member:
    """A member of the cluster, and the program that runs it."""

    def __init__(self, place: pathlib.Path, number: int) -> None:
        self.data = place / str(number)
        self.log = place / f"{number}.log"
        self.address = f"127.0.0.1:{free_port()}"
        self.port = free_port()
        self.grpc = f"127.0.0.1:{free_port()}"
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, program: str) -> None:
        listen = ["--listen", f"127.0.0.1:{self.port}", "--grpc-listen", self.grpc]
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([program, "serve", "--data", str(self.data), *listen], stdout=log, stderr=log)

    def stop(self) -> None:
        if self.process is not None:
            self.process.terminate()
            self.process.wait(PATIENCE_SECONDS)


class Cluster:
    """Three members."""

    def __init__(self, place: pathlib.Path, program: str) -> None:
        self.members = [Member(place, number) for number in (1, 2, 3)]
        first = self.members[0]
        self.credential = first.data / "admin.credential"
        for member in self.members:
            join = ["join", first.address, "--authority", str(first.data / "cluster/authority.pem")]
            how = ["init"] if member is first else join
            command = [program, "cluster", *how, "--data", str(member.data), "--address", member.address]
            subprocess.run(command, check=True, capture_output=True)
            member.start(program)
            self.await_members(program, self.members[: self.members.index(member) + 1])

    def run(self, program: str, member: Member, *arguments: str) -> str:
        """What a command about the cluster prints; nothing if it fails."""
        command = [program, "cluster", *arguments, "--data", str(member.data), "--credential", str(self.credential)]
        return subprocess.run(command, check=False, capture_output=True, text=True).stdout

    def status(self, program: str, member: Member) -> dict[str, dict[str, str]]:
        """The members as one of them tells, by their addresses."""
        rows = csv.DictReader(io.StringIO(self.run(program, member, "status", "--output", "csv")))
        return {row["address"]: row for row in rows}

    def await_members(self, program: str, members: Iterable[Member]) -> None:
        """Waits until each of them knows that all are up and who leads."""
        begun = time.monotonic()
        for member in members:
            while True:
                known = [self.status(program, member).get(other.address, {}) for other in members]
                if all(row.get("isUp") == "true" for row in known) and any(row["role"] == "leader" for row in known):
                    break
                if time.monotonic() - begun > PATIENCE_SECONDS:
                    sys.exit(f"the members do not come together: {known}; {member.log.read_text()[-500:]}")
                time.sleep(0.2)

    def leader(self, program: str) -> Member:
        known = self.status(program, self.members[0])
        return next(member for member in self.members if known[member.address]["role"] == "leader")

    def auth(self) -> tuple[str, str]:
        name, password = self.credential.read_text().strip().split(":")
        return name, password

    def connect(self) -> Driver:
        addresses = [Address(("127.0.0.1", member.port)) for member in self.members]
        return GraphDatabase.driver(f"neo4j://{addresses[0]}", auth=self.auth(), resolver=lambda _: addresses)


class Client(threading.Thread):
    """Writes and reads in turns."""

    def __init__(self, driver: Driver, is_over: threading.Event) -> None:
        super().__init__()
        self.driver, self.is_over = driver, is_over
        self.written = 0
        self.failures: list[str] = []

    def run(self) -> None:
        while not self.is_over.wait(0.005):
            try:
                self.driver.execute_query("CREATE (:Event)")
                self.written += 1
                self.driver.execute_query("MATCH (e:Event) RETURN count(e)", routing_=RoutingControl.READ)
            except Exception as failure:  # noqa: BLE001, any that reaches a program is one too many
                self.failures.append(f"{type(failure).__name__}: {failure}")


def check_import(cluster: Cluster, program: str, label: str) -> None:
    """Imports nodes at the leader, and ends the program unless each member answers with all of them."""
    leader = cluster.leader(program)
    file = leader.data.parent / f"{label}.csv"
    file.write_text("id:ID,number:int\n" + "".join(f"{label}{row},{row}\n" for row in range(IMPORTED_ROWS)))
    with cluster.connect() as driver:
        graph = str(driver.execute_query("RETURN 1").summary.database)
    server = ["--server", f"http://{leader.grpc}", "--credential", str(cluster.credential)]
    command = [program, "import", "csv", "--graph", graph, "--nodes", f"{label}={file}", *server]
    imported = subprocess.run(command, check=False, capture_output=True, text=True)
    if imported.returncode:
        sys.exit(f"the import fails: {imported.stderr}")
    expected = [IMPORTED_ROWS, sum(range(IMPORTED_ROWS))]
    for member in cluster.members:
        with GraphDatabase.driver(f"bolt://127.0.0.1:{member.port}", auth=cluster.auth()) as driver:
            answer = driver.execute_query("MATCH (n:$($label)) RETURN count(n), sum(n.number)", label=label, routing_=RoutingControl.READ)
        if (found := answer.records[0].values()) != expected:
            sys.exit(f"member {member.data.name} has {found} as count and sum of the imported nodes, not {expected}")
    print(f"all have what was imported at member {leader.data.name}")


def upgrade(cluster: Cluster, new: str) -> None:
    """As docs/operations/cluster.md says."""
    for member in cluster.members:
        known = cluster.status(new, member)
        if known[member.address]["role"] == "leader":
            other = next(row["id"] for address, row in known.items() if address != member.address)
            cluster.run(new, member, "transfer-leader", other)
            time.sleep(1)
        member.stop()
        member.start(new)
        cluster.await_members(new, cluster.members)
        print(f"member {known[member.address]['id']} runs the new program")
        check_import(cluster, new, f"Imported{member.data.name}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--old", required=True, help="the program that the members run at first")
    parser.add_argument("--new", required=True, help="the program that they run in the end")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as place:
        cluster = Cluster(pathlib.Path(place), arguments.old)
        try:
            with cluster.connect() as driver:
                is_over = threading.Event()
                clients = [Client(driver, is_over) for _ in range(CLIENTS)]
                for client in clients:
                    client.start()
                try:
                    upgrade(cluster, arguments.new)
                finally:
                    is_over.set()
                    for client in clients:
                        client.join()
                found = driver.execute_query("MATCH (e:Event) RETURN count(e) AS events").records[0]["events"]
        finally:
            for member in cluster.members:
                member.stop()
    written = sum(client.written for client in clients)
    failures = [failure for client in clients for failure in client.failures]
    print(f"{written} writes acknowledged, {found} found, {len(failures)} requests failed")
    if failures or found != written:
        sys.exit("\n".join(failures[:10]) or "that is not the same")


if __name__ == "__main__":
    main()
