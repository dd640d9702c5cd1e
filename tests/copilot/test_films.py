"""Asks the questions of DATA_DIR/film-questions with only its examples declared.

Every row of every answer must have a citation that holds. The scores and times are printed, and not asserted.
With the option --misses, the questions that were answered or refused wrongly are listed.
"""
import dataclasses
import json
import math
import pathlib
import time
from typing import Any

import neo4j

from tests.harness.program import Row
from tests.harness.tools import data_set


@dataclasses.dataclass(frozen=True)
class Outcome:
    """A line of questions.jsonl, and what `copilot.ask` made of it."""

    question: Row
    answer: Row
    seconds: float

    @property
    def names(self) -> list[str]:
        return sorted({row[0] for row in self.answer["rows"]}) if self.answer["answerable"] else []

    @property
    def is_right(self) -> bool:
        """Whether it gives exactly the expected names, or refuses a question that has none."""
        return bool(self.names == sorted(self.question["answers"]))


def read_lines(path: pathlib.Path) -> list[Row]:
    return [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()]


def query_of(start: str, path: list[str]) -> str:
    """One MATCH never uses a relationship twice. That loses none of the published answers of this data set."""
    pattern, conditions = f"(s:{start})", [f"s = ${start}"]
    for number, step in enumerate(path, 1):
        pattern += f"<-[:{step[1:]}]-(n{number})" if step.startswith("<") else f"-[:{step[:-1]}]->(n{number})"
        conditions.append(f"n{number} <> s")
    return f"MATCH {pattern} WHERE {' AND '.join(conditions)} RETURN DISTINCT n{len(path)}.name"


def name_of(start: str, path: list[str]) -> str:
    steps = [f"from_{step[1:]}" if step.startswith("<") else f"to_{step[:-1]}" for step in path]
    return "_".join([start, *steps]).lower()


def single(session: neo4j.Session, text: str, /, **parameters: Any) -> Row:
    return dict(session.run(text, parameters).single(strict=True))


def declare(session: neo4j.Session, examples: list[Row]) -> None:
    for example in examples:
        start, path = example["start"], example["path"]
        wordings = [wording.replace("{}", f"{{{start}}}") for wording in example["wordings"]]
        parameters = {"name": name_of(start, path), "wordings": wordings, "query": query_of(start, path)}
        session.run("CALL copilot.define($name, $wordings, $query)", parameters).consume()
    assert len(list(session.run("CALL copilot.list()"))) == len(examples), "copilot.list does not list each definition once"


def ask(session: neo4j.Session, question: Row) -> Outcome:
    begin = time.perf_counter()
    answer = single(session, "CALL copilot.ask($question)", question=question["question"])
    return Outcome(question, answer, time.perf_counter() - begin)


def names_by_element(session: neo4j.Session) -> dict[str, list[str]]:
    """The name of each node, and the names at both ends of each relationship."""
    nodes = "MATCH (n) WHERE n.name IS NOT NULL RETURN collect([elementId(n), n.name]) AS all"
    relationships = "MATCH (a)-[r]->(b) RETURN collect([elementId(r), a.name, b.name]) AS all"
    return {element: names for query in (nodes, relationships) for element, *names in single(session, query)["all"]}


def faults_of(session: neo4j.Session, answer: Row, names: dict[str, list[str]]) -> list[str]:
    """What is wrong with the evidence of an answer, whether or not it answers the question that was meant."""
    if not answer["answerable"]:
        return [] if answer["cause"] and answer["reason"] else ["the refusal lacks its cause or its reason"]
    faults = [] if answer["rows"] and answer["query"] else ["the answer lacks its rows or its query"]
    supported = set()
    for citation in answer["citations"]:
        verdict = single(session, "CALL copilot.check($id)", id=citation["id"])
        if (verdict["status"], verdict["held"], verdict["holds"]) != ("holds", True, True):
            faults.append(f"the citation {citation['id']} does not hold: {verdict}")
        # `copilot.check` is the product's own word. A path that supports a row must also reach the name in that row.
        cited = {name for element in citation["elements"] for name in names.get(element, [])}
        supported |= {index for index in citation["rows"] if answer["rows"][index][0] in cited}
    return faults + [f"no citation supports the row {row}" for index, row in enumerate(answer["rows"]) if index not in supported]


def share(part: list[Outcome], whole: list[Outcome]) -> str:
    return f"{100 * len(part) / len(whole):.1f} %" if whole else "-"


def scores(outcomes: list[Outcome]) -> dict[str, str]:
    """An answer to an unanswerable question counts against the precision."""
    answerable = [each for each in outcomes if each.question["answers"]]
    unanswerable = [each for each in outcomes if not each.question["answers"]]
    right = [each for each in answerable if each.is_right]
    seconds = sorted(each.seconds for each in outcomes)
    return {
        "answerable": str(len(answerable)),
        "right": share(right, answerable),
        "wrong": share([each for each in answerable if each.names and not each.is_right], answerable),
        "precision": share(right, [each for each in outcomes if each.names]),
        "unanswerable": str(len(unanswerable)),
        "refused": share([each for each in unanswerable if each.is_right], unanswerable),
        "p95 of ask": f"{1000 * seconds[math.ceil(0.95 * len(seconds)) - 1]:.1f} ms" if seconds else "-",
    }


def print_scores(outcomes: list[Outcome]) -> None:
    table = [
        {"wording": wording} | scores([each for each in outcomes if each.question["wording"] == wording])
        for wording in ("template", "human")
    ]
    for cells in (list(table[0]), *(list(row.values()) for row in table)):
        print("".join(f"{cell:>14}" for cell in cells))


def print_miss(outcome: Outcome) -> None:
    question, answer = outcome.question, outcome.answer
    meant = name_of(question["entity"][0], question["path"]) if question.get("entity") and question.get("path") else "-"
    given = f"answered by {answer['definition']}" if answer["answerable"] else f"refused ({answer['cause']})"
    detail = outcome.names[:3] if answer["answerable"] else answer["reason"]
    print(question["wording"], question["kind"], question["question"], meant, given, detail, sep="\t")


def test_every_row_of_every_answer_has_a_citation_that_holds(driver, pytestconfig):
    source, every = data_set("film-questions", ("examples.jsonl", "questions.jsonl")), pytestconfig.option.every
    assert every >= 1, "--every must be at least 1"
    with driver.session(database="films") as session:
        declare(session, read_lines(source / "examples.jsonl"))
        outcomes = [ask(session, question) for question in read_lines(source / "questions.jsonl")[::every]]
        for outcome in outcomes:
            if pytestconfig.option.misses and not outcome.is_right:
                print_miss(outcome)
        print_scores(outcomes)
        names = names_by_element(session)
        faults = [
            f"{each.question['question']}: {fault}" for each in outcomes for fault in faults_of(session, each.answer, names)
        ]
    assert not faults, f"{len(faults)} faults, which begin with:\n" + "\n".join(faults[:20])
    citations = sum(len(each.answer["citations"]) for each in outcomes if each.answer["answerable"])
    assert citations, "no question was answered, so no citation was checked"
    print(f"films: {len(outcomes)} questions were asked, and all {citations} citations hold")
