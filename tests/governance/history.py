"""A made-up usage history of six weeks, in which acme grows towards its limit."""
import dataclasses
import datetime
import json
import math
import random
import subprocess

from tests.harness.program import Program, Row

HOUR, WEEK = datetime.timedelta(hours=1), datetime.timedelta(weeks=1)
WEEKS = 6
UNITS_PER_SECOND = 400
# Only globex has this rule, so it must not be in anything that acme gets.
FOREIGN_RULE = "policy merger on vault"
RULES = ["write on harbor", "policy informants on harbor", "read-past on harbor"]


def micros(time: datetime.datetime) -> int:
    return int(time.timestamp()) * 1_000_000


@dataclasses.dataclass
class History:
    """It goes on up to the present hour, so that forecasts have a trend."""

    # The start of the last whole week.
    monday: datetime.datetime
    tenants: list[Row]

    @property
    def week(self) -> str:
        return self.monday.strftime("%G-W%V")

    def rows(self, tenant: str, weeks_earlier: int = 0) -> list[Row]:
        """The rows of a tenant in the last whole week, or in one before it."""
        start = self.monday - weeks_earlier * WEEK
        return [row for row in self.tenants if row["tenant"] == tenant and micros(start) <= row["hour"] < micros(start + WEEK)]

    def total(self, tenant: str, figure: str, weeks_earlier: int = 0) -> int:
        return sum(row["figures"][figure] for row in self.rows(tenant, weeks_earlier))


def figures(dice: random.Random, units_per_second: float, rules: list[str]) -> Row:
    queries = int(units_per_second * 3600 / 42 * dice.uniform(0.97, 1.03))
    crowding = max(0.0, units_per_second / UNITS_PER_SECOND - 0.6)
    shares = [0.2, 0.3, 0.25, 0.15, 0.07, 0.022, 0.006, 0.002, 0, 0, 0, 0, 0]
    return {
        "milliunits": int(units_per_second * 3_600_000), "queries": queries, "failed": queries // 900,
        "errors": dice.randint(0, queries // 1500), "rejected": int(crowding * 90), "waitedMicros": int(crowding * 400e6),
        "denials": {rule: dice.randint(0, 9 // place) for place, rule in enumerate(rules, 1)},
        "latency": [int(share * queries) for share in shares], "receipts": queries // 20, "verified": queries // 2000,
        "psiRuns": int(dice.random() < 0.04), "appeals": int(dice.random() < 0.02), "microepsilon": 5_000 * dice.randint(0, 3),
    }


def plant(program: Program) -> History:
    """Writes the history into a new data directory. initech leaves before the last whole week, and hooli comes in it."""
    # The first start makes the data directory. Its own run would lie within the planted one.
    with program.serving("--usage-record=false"):
        pass
    now = datetime.datetime.now(datetime.UTC).replace(minute=0, second=0, microsecond=0)
    monday = now.replace(hour=0) - datetime.timedelta(days=now.weekday()) - WEEK
    start, dice, runs, tenants = now - WEEKS * WEEK, random.Random(1), [], []
    for hour in (start + number * HOUR for number in range((now - start) // HOUR)):
        key = {"hour": micros(hour), "member": 1, "run": micros(start), "until": micros(hour + HOUR)}
        runs.append(key | {"hasEnded": hour + HOUR == now})
        progress = (hour - start) / (now - start)
        rhythm = (0.6 - 0.4 * math.cos((hour.hour - 2) * math.pi / 12)) * (0.55 if hour.weekday() >= 5 else 1)
        loads = {"acme": UNITS_PER_SECOND * (0.4 + 0.52 * progress), "globex": 150 - 60 * progress}
        loads |= {"initech": 30} if hour < monday else {"hooli": 20}
        for tenant, load in loads.items():
            used = figures(dice, load * rhythm, [FOREIGN_RULE] if tenant == "globex" else RULES)
            tenants.append(key | {"tenant": tenant, "figures": used | {"bytes": {"9": int(load * 9e6)}}})
    # A batch that is written twice must count once.
    batch = json.dumps({"runs": runs, "tenants": tenants})
    subprocess.run([program.example("plant"), program.folder / program.data], input=f"{batch}\n{batch}\n", text=True, check=True)
    return History(monday, tenants)
