"""Turns the code blocks of a page into steps that can be run. test_commands.py describes the conventions."""
import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Literal

from pages import Block, blocks

MARKER = re.compile(r"(not run|run until|setup|setup python):\s*(.*)", re.DOTALL)
PROMPT = re.compile(r"((?:[\w-]+(?: \([^()]*\))?| +)>) (.*)")
CYPHER = re.compile(r"[A-Z]+[ ;\n]|//|:[a-z]")
TABLE = re.compile(r".*\n─[─┼]*\n")


class Failure(Exception):
    """The page and the program disagree, or the page cannot be understood."""


@dataclass
class Step:
    """One command, or some lines for Retrograph's shell, or a Python program."""

    line: int
    language: Literal["bash", "cypher", "python"]
    text: str
    output: list[str] = field(default_factory=list)  # What the page shows as the output.
    prompt: str | None = None  # The prompt that the page shows before a statement.


@dataclass
class Example:
    """A code block, or a comment that prepares for later blocks."""

    line: int
    steps: list[Step]
    is_setup: bool = False
    excuse: str | None = None  # The reason for which it is not run.
    until: str | None = None  # The command that tells when an endless command has done its work.


def is_complete(command: str) -> bool:
    """A command continues on the next line after a backslash or inside quotes."""
    try:
        shlex.split(command, comments=True)
    except ValueError:
        return False
    return True


def steps_of(text: str, first_line: int, language: str) -> list[Step]:
    if language == "python":
        return [Step(first_line, "python", text)]
    steps: list[Step] = []
    for paragraph in re.finditer(r"(?:.*\S.*\n)+", text + "\n"):
        start = first_line + text.count("\n", 0, paragraph.start())
        lines = paragraph[0].splitlines()
        if steps and TABLE.match(paragraph[0]):
            steps[-1].output += lines
        elif CYPHER.match(paragraph[0]):
            steps.append(Step(start, "cypher", "\n".join(lines)))
        else:
            is_transcript = lines[0].startswith("$ ") or PROMPT.match(lines[0])
            for number, line in enumerate(lines, start):
                if steps and steps[-1].language == "bash" and not is_complete(steps[-1].text):
                    steps[-1].text += "\n" + line
                elif not is_transcript or line.startswith("$ "):
                    steps.append(Step(number, "bash", line.removeprefix("$ ")))
                elif prompted := PROMPT.match(line):
                    steps.append(Step(number, "cypher", prompted[2], prompt=prompted[1].strip()))
                else:
                    steps[-1].output.append(line)
    return steps


def examples(text: str) -> Iterator[Example]:
    lines = text.split("\n")
    found = list(blocks(text))

    def marks(comment: Block, block: Block | None) -> bool:
        return block is not None and block.kind == "code" and not "".join(lines[comment.lines.stop:block.lines.start]).strip()

    marked: dict[str, str] = {}
    for block, following in zip(found, [*found[1:], None]):
        if block.kind == "code":
            steps = steps_of(block.text, block.first_line, block.language)
            yield Example(block.first_line, steps, excuse=marked.get("not run"), until=marked.get("run until"))
            marked = {}
        elif marker := MARKER.match(block.text):
            name, value = marker.groups()
            if name.startswith("setup"):
                line = block.first_line + block.text.count("\n", 0, marker.start(2))
                yield Example(line, steps_of(value, line, name.removeprefix("setup ")), is_setup=True)
            elif value and marks(block, following):
                marked = {name: " ".join(value.split())}
            else:
                raise Failure(f"line {block.first_line}: `{name}:` needs a text, and a code block directly after it")


def shows(shown: list[str], output: str) -> bool:
    """Tells whether the lines of a page show this output. `…` stands for any text; spacing and ports are ignored."""

    def normalise(text: str) -> str:
        return " ".join(re.sub(r"─+", "─", re.sub(r"(?<=127\.0\.0\.1:)\d+", "PORT", text)).split())

    pattern = ".*".join(re.escape(part.strip()) for part in normalise("\n".join(shown)).split("…"))
    return re.fullmatch(pattern, normalise(output)) is not None
