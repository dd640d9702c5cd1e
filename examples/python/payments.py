"""Payments that take place once each, also while the server that takes them dies. Makes those whose ids it reads, one a
line, and prints each id once the payment is certain.

    seq 100 | BOLT_URI=neo4j+s://graph.example:7687 BOLT_USER=ana BOLT_PASSWORD=… python payments.py

MEMBERS may name several members of a cluster, such as `one.example:7687 two.example:7687`, to connect while one is down.
"""

import os
import sys
from urllib.parse import urlsplit

from neo4j import Address, Driver, GraphDatabase, ManagedTransaction, unit_of_work
from neo4j.exceptions import DatabaseError, IncompleteCommit

URI = os.environ["BOLT_URI"]
AUTH = (os.environ["BOLT_USER"], os.environ["BOLT_PASSWORD"])
GRAPH = os.environ.get("GRAPH", "neo4j")
MEMBERS = [Address.parse(member) for member in os.environ.get("MEMBERS", "").split()]


def pay(driver: Driver, payment: str) -> None:
    # However often this is run, the token has it take place once.
    @unit_of_work(metadata={"token": f"payment {payment}"})
    def create(tx: ManagedTransaction) -> None:
        tx.run("CREATE (:Payment {id: $id})", id=payment).consume()

    # Without a database, the driver may go back to the address of the URI for a routing table, even if that member hangs.
    with driver.session(database=GRAPH) as session:
        while True:
            try:
                return session.execute_write(create)
            except (IncompleteCommit, DatabaseError) as error:
                # The driver leaves it to us to run again what may have taken place.
                if getattr(error, "code", None) not in (None, "Neo.DatabaseError.Transaction.TransactionCommitFailed"):
                    raise
                print(f"{payment} once more: {error}", file=sys.stderr)


def resolve(address: Address) -> list[Address]:
    # The driver also passes the addresses of the routing table. Replacing those would send everything to one member.
    if not MEMBERS or address != Address.parse(urlsplit(URI).netloc, default_port=7687):
        return [address]
    # If the URI names a member, its address is in the routing table too, and has to lead to that member first.
    return sorted(MEMBERS, key=lambda member: member != address)


def main() -> None:
    with GraphDatabase.driver(URI, auth=AUTH, resolver=resolve) as driver:
        for line in sys.stdin:
            payment = line.strip()
            pay(driver, payment)
            print(payment, flush=True)


if __name__ == "__main__":
    main()
