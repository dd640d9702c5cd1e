"""One fault of each kind, and the checks that have to notice it."""
import dataclasses
import pathlib
from collections.abc import Callable

CASE = "cases/passports"
SET_UP = "the case can be set up"
PROOF = "no analyst can read a passport"
RECEIPT = "the receipt receipts/names.cose replays"

Edit = Callable[[bytes], bytes]


@dataclasses.dataclass(frozen=True)
class Fault:
    name: str
    file: str
    edit: Edit
    # All checks that fail, each with a part of its message.
    fails: dict[str, str]
    case: str = CASE

    def plant(self, folder: pathlib.Path) -> None:
        path = folder / self.file
        path.write_bytes(self.edit(path.read_bytes()))


def replace(old: str, new: str) -> Edit:
    def edit(content: bytes) -> bytes:
        assert content.count(old.encode()) == 1, f"`{old}` is not in the file exactly once"
        return content.replace(old.encode(), new.encode())

    return edit


def append(text: str) -> Edit:
    return lambda content: content + text.encode()


def flip_last_bit(content: bytes) -> bytes:
    return content[:-1] + bytes([content[-1] ^ 1])


def finds_nothing(query: str) -> str:
    return f'query = "{query}"\nrows = "[]"'


CANNOT_READ = 'role = "statistician"\nalone = true\ncannot = "read"'
# Checks that hold, but are about a name that the data lacks: that name, and the section and the fields of the check.
VACUOUS = {
    "Traveler": ("queries", finds_nothing("MATCH (t:Traveler) RETURN t")),
    "BOOKED": ("queries", finds_nothing("MATCH ()-[b:BOOKED]->() RETURN b")),
    "pasport": ("queries", finds_nothing("MATCH (t:Traveller) WHERE t.pasport IS NOT NULL RETURN t")),
    "citty": ("queries", finds_nothing("MATCH (t:Traveller {citty: 'Riga'}) RETURN t")),
    "Fair": ("queries", finds_nothing("MATCH (t:Traveller) WHERE EXISTS { (:Fair) } RETURN t")),
    "Travler": ("queries", finds_nothing("AS OF datetime('2026-01-20T00:00:00Z') MATCH (t:Travler) RETURN t")),
    "pass": ("queries", 'user = "an_analyst"\n' + finds_nothing("MATCH (t:Traveller) WHERE t.pass IS NOT NULL RETURN t")),
    "traveller": ("proofs", f'{CANNOT_READ}\nlabel = "traveller"\nproperty = "name"'),
    "PAID": ("proofs", f'{CANNOT_READ}\ntype = "PAID"\nproperty = "price"'),
    "Passport": ("proofs", f'{CANNOT_READ}\nlabel = "Traveller"\nproperty = "Passport"'),
    "rank": ("proofs", f'{CANNOT_READ}\nlabel = "Traveller"\nproperties = "{{rank: 1}}"\nproperty = "name"'),
}
# The missing name is also the name of its check.
ADD_VACUOUS = append("".join(f'\n[[{section}]]\nname = "{name}"\n{fields}\n' for name, (section, fields) in VACUOUS.items()))

FAULTS = [
    Fault(
        "wrong data",
        "case.toml",
        replace("SET t.city = 'Varna'", "SET t.city = 'Bergen'"),
        {"where the travellers live now": 'found [[1,"Bergen"], [2,"Bergen"], [3,"Riga"]]'},
    ),
    Fault(
        "a wrong time",
        "case.toml",
        replace("at = 2026-02-01", "at = 2026-01-15"),
        {"where they lived, as known on 20 January": 'found [[1,"Bergen"], [2,"Varna"], [3,"Riga"]]'},
    ),
    # Every traveller of the case has an id below 100, so no query sees a difference.
    Fault(
        "a weakened policy",
        "policy.cypher",
        replace("NODES Traveller TO analyst", "FOR (t:Traveller) WHERE t.id < 100 TO analyst"),
        {PROOF: "can, for an element that"},
    ),
    Fault(
        "a larger budget",
        "policy.cypher",
        replace("epsilon: 1,", "epsilon: 1.25,"),
        {"the budget pays for four counts": "5 queries were answered"},
    ),
    Fault(
        "data that only a receipt covers",
        "travellers.csv",
        replace("Traveller Three", "Traveller Four"),
        {RECEIPT: "other rows than the receipt states"},
    ),
    Fault(
        "a migration that changes an earlier answer",
        "case.toml",
        replace("# Rows are a Cypher", '[[data]]\ncypher = "MATCH (t:Traveller {id: 3}) SET t.name = null"\n\n# Rows are a Cypher'),
        {RECEIPT: "rows removed: 1, added: 1"},
    ),
    Fault("a tampered receipt", "receipts/names.cose", flip_last_bit, {RECEIPT: "signature"}),
    Fault("a tampered opening", "receipts/names.open", replace("t.name", "t.city"), {RECEIPT: "proves nothing: the query text"}),
    Fault(
        "a broken mapping",
        "modifications.cypher",
        replace("[:OF]", "[:TO]"),
        {"expected result 3": "Example Boats BV"},
        case="adapters/gleif",
    ),
    Fault("a misspelt proof", "case.toml", replace('property = "passport"', 'property = "pasport"'), {PROOF: "`pasport`"}),
    Fault("unknown names", "case.toml", ADD_VACUOUS, {name: f"`{name}`" for name in VACUOUS}),
    Fault("a case file that is not TOML", "case.toml", replace("[[proofs]]", "[[proofs]"), {SET_UP: "case.toml"}),
    Fault("a misspelt section", "case.toml", replace("[[proofs]]", "[[proof]]"), {SET_UP: "unknown field `proof`"}),
]
