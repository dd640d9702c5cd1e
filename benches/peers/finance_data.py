"""A graph of accounts, loans and their owners, modelled on the schema of LDBC FinBench and drawn from a seed.

A few accounts are hubs. Some transfers repeat an earlier pair of accounts, and some close a cycle of three. No relationship
leads from a node to itself. Timestamps are milliseconds since 1970, and all `id`s count from 0 within their label.
"""
import csv
from collections.abc import Iterable, Sequence
from pathlib import Path
from random import Random
from typing import Any

from snb_data import DAY
from snb_parameters import Values

BEGIN, DAYS = 18_262 * DAY, 1096  # from 2020 to 2022

# The counts are those of the size 1, which has about 150,000 relationships.
NODES = {"Person": 4000, "Company": 2000, "Account": 10_000, "Loan": 4000, "Medium": 4000}
TRANSFERS, WITHDRAWALS, SIGN_INS, INVESTMENTS, GUARANTEES = 80_000, 20_000, 12_000, 7000, 3000

PAYMENT = ("amount:double", "timestamp:long")

Row = Sequence[Any]


class Bank:
    """Writes the files of a graph, and keeps their rows to draw parameters from."""

    def __init__(self, folder: Path, size: float, seed: int) -> None:
        self.folder, self.size, self.rng = folder, size, Random(seed)
        # The arguments of an import.
        self.files: list[str] = []
        self.rows: dict[str, list[Row]] = {}
        # The ids of each label, from the most to the least active.
        self.ids = {label: self.rng.sample(self.times(count), len(self.times(count))) for label, count in NODES.items()}
        self.cards = [id for id in self.ids["Account"] if id % 5 == 0]
        self.write_nodes()
        self.write_payments()
        self.write_loans()
        self.write_owners()

    def times(self, count: int) -> range:
        """A count of the size 1, at this size."""
        return range(round(count * self.size))

    def active(self, ids: list[int], skew: float = 2) -> int:
        """One of some ids; the larger the skew, the more often one of the first."""
        return ids[int(len(ids) * self.rng.random() ** skew)]

    def other(self, ids: list[int], *excluded: int) -> int:
        while (id := self.active(ids)) in excluded:
            pass
        return id

    def amount(self, scale: float = 1) -> float:
        return round(1 + scale * self.rng.lognormvariate(6, 1.2), 2)

    def timestamp(self) -> int:
        return BEGIN + self.rng.randrange(DAYS * DAY)

    def write(self, name: str, option: str, header: Sequence[str], rows: Iterable[Row]) -> None:
        path = self.folder / f"{name}.csv"
        self.rows[name] = list(rows)
        with path.open("w", newline="", encoding="utf-8") as file:
            csv.writer(file, lineterminator="\n").writerows([header, *self.rows[name]])
        self.files.append(f"{option}={path}")

    def nodes(self, label: str, properties: Sequence[str], rows: Iterable[Row]) -> None:
        self.write(label.lower(), f"--nodes={label}", [f"id:ID({label}){{id-type:long}}", *properties], rows)

    def relationships(self, name: str, pattern: str, properties: Sequence[str], rows: Iterable[Row]) -> None:
        """Writes relationships whose `pattern` is the label of their start, their type, and the label of their end."""
        start, kind, end = pattern.split()
        self.write(name, f"--relationships={kind}", [f":START_ID({start})", f":END_ID({end})", *properties], rows)

    def write_nodes(self) -> None:
        ids = {label: sorted(own) for label, own in self.ids.items()}
        for label in ("Person", "Company"):
            self.nodes(label, ["name"], ((id, f"{label}_{id}") for id in ids[label]))
        self.nodes("Account", ["kind"], ((id, "deposit" if id % 5 else "card") for id in ids["Account"]))
        amounts = ((id, self.amount(50)) for id in ids["Loan"])
        loans = ((id, amount, round(amount * self.rng.random(), 2)) for id, amount in amounts)
        self.nodes("Loan", ["amount:double", "balance:double"], loans)
        kinds = ("phone", "browser", "terminal")
        media = ((id, self.rng.choice(kinds), str(self.rng.random() < 0.05).lower()) for id in ids["Medium"])
        self.nodes("Medium", ["kind", "blocked:boolean"], media)

    def transfers(self) -> list[Row]:
        accounts, rows = self.ids["Account"], list[Row]()
        while len(rows) < len(self.times(TRANSFERS)):
            start, at, luck = self.active(accounts), self.timestamp(), self.rng.random()
            end = self.other(accounts, start)
            pairs = [(start, end)]
            if luck < 0.15:
                pairs *= self.rng.randint(2, 5)
            elif luck < 0.25:
                third = self.other(accounts, start, end)
                pairs += [(end, third), (third, start)]
            for pair in pairs:
                rows.append((*pair, self.amount(), at))
                at += 1 + self.rng.randrange(20 * DAY)
        return sorted(rows, key=lambda row: row[3])

    def write_payments(self) -> None:
        accounts = self.ids["Account"]
        self.relationships("transfer", "Account TRANSFER Account", PAYMENT, self.transfers())
        cards = (self.active(self.cards) for _ in self.times(WITHDRAWALS))
        withdrawals = ((self.other(accounts, card), card, self.amount(), self.timestamp()) for card in cards)
        self.relationships("withdraw", "Account WITHDRAW Account", PAYMENT, withdrawals)
        sign_ins = ((self.active(self.ids["Medium"]), self.active(accounts, 1.5), self.timestamp()) for _ in self.times(SIGN_INS))
        self.relationships("sign_in", "Medium SIGN_IN Account", ["timestamp:long"], sign_ins)

    def write_loans(self) -> None:
        """A loan is paid into one or two accounts, and the first of them repays it in up to four parts."""
        deposits, repayments = list[Row](), list[Row]()
        for loan, amount, _ in self.rows["loan"]:
            accounts, at = [self.active(self.ids["Account"], 1.5) for _ in range(self.rng.randint(1, 2))], self.timestamp()
            deposits += [(loan, account, round(amount / len(accounts), 2), at) for account in accounts]
            parts = range(1, 1 + self.rng.randint(0, 4))
            repayments += [(accounts[0], loan, round(amount / 5, 2), at + part * 30 * DAY) for part in parts]
        self.relationships("deposit", "Loan DEPOSIT Account", PAYMENT, deposits)
        self.relationships("repay", "Account REPAY Loan", PAYMENT, repayments)

    def write_owners(self) -> None:
        """People have two thirds of the accounts, loans, investments and guarantees, and companies have the rest."""
        for label, thirds in (("Person", (0, 1)), ("Company", (2,))):
            owners, name = self.ids[label], label.lower()
            for kind, owned in (("OWN", "Account"), ("APPLY", "Loan")):
                rows = ((self.active(owners, 1.5), id, self.timestamp()) for id in sorted(self.ids[owned]) if id % 3 in thirds)
                self.relationships(f"{name}_{kind.lower()}", f"{label} {kind} {owned}", ["timestamp:long"], rows)
            investors = (self.active(owners) for _ in self.times(INVESTMENTS * len(thirds) // 3))
            investments = ((id, self.other(self.ids["Company"], id), self.timestamp()) for id in investors)
            self.relationships(f"{name}_invest", f"{label} INVEST Company", ["timestamp:long"], investments)
            guarantors = (self.active(owners) for _ in self.times(GUARANTEES * len(thirds) // 3))
            guarantees = ((id, self.other(owners, id), self.timestamp()) for id in guarantors)
            self.relationships(f"{name}_guarantee", f"{label} GUARANTEE {label}", ["timestamp:long"], guarantees)

    def parameters(self) -> Values:
        """Parameters for all queries. Nodes are ends of random relationships, so that active ones are asked about more often."""

        def end(name: str, side: int) -> int:
            return int(self.rng.choice(self.rows[name])[side])

        account, days = end("transfer", 0), self.rng.randrange(180, 540)
        since = BEGIN + self.rng.randrange(DAYS - days) * DAY
        return {
            "account": account,
            "target": self.other(self.ids["Account"], account),
            "card": end("withdraw", 1),
            "loan": end("deposit", 0),
            "owner": end("person_own", 0),
            "guarantor": end("person_guarantee", 0),
            "investor": end("person_invest", 0),
            "since": since,
            "until": since + days * DAY,
            "threshold": float(self.rng.randrange(50, 500)),
        }
