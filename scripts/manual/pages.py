"""Reads the Markdown files of the repository: their code blocks, comments, links and headings.

This is not a full Markdown parser. It knows the constructs that the manual uses, and needs only the standard library.
"""
import re
import subprocess
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

ROOT = Path(__file__).resolve().parents[2]

LIST_ITEM = re.compile(r" *([-*+]|\d+[.)]) +")
FENCE = re.compile(r" *(`{3,}|~{3,}) *([^`\s]*)[^`]*$")
CODE_SPAN = re.compile(r"(?<![`\\])(`+)(?!`)(?:(?!\n\n).)+?(?<!`)\1(?!`)", re.DOTALL)
LINK = re.compile(r"(?<!\\)(?P<image>!?)\[(?P<text>(?:[^\[\]]|\[[^\[\]]*\])*)\]\((?P<target>[^()\s]*)(?:\s+\"[^\"]*\")?\)")
DEFINITION = re.compile(r"^ {0,3}\[[^\]^]+\]: +(?P<target>\S+)", re.MULTILINE)
HEADING = re.compile(r"^ {0,3}#{1,6} +(.+?)(?: +#+)? *$", re.MULTILINE)


@dataclass(frozen=True)
class Block:
    """A code block or an HTML comment, without its indentation and delimiters."""

    kind: Literal["code", "comment"]
    lines: range  # The indexes of its lines in the file, including the delimiters.
    first_line: int  # The number of the line on which `text` begins.
    text: str
    language: str = ""


def repository_files() -> list[str]:
    """Lists the files that are tracked or could be added, relative to the root of the repository."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout.split("\0")
    return sorted({name for name in names if (ROOT / name).is_file()})


def read(name: str) -> str:
    return (ROOT / name).read_text(encoding="utf-8")


def indentation(line: str) -> int:
    return len(line) - len(line.lstrip(" "))


def blocks(text: str) -> Iterator[Block]:
    """Finds the fenced and indented code blocks, also in lists, and the comments that begin a line."""
    lines = text.split("\n")
    margins = [0]  # The columns at which the contents of the open list items begin.
    in_paragraph = False
    start = 0
    while start < len(lines):
        line, end = lines[start], start + 1
        if not line.strip():
            in_paragraph, start = False, end
            continue
        if not in_paragraph or LIST_ITEM.match(line):
            margins = [margin for margin in margins if margin <= indentation(line)]
        rest = range(end, len(lines))
        if not in_paragraph and indentation(line) >= margins[-1] + 4:
            end = next((i for i in rest if lines[i].strip() and indentation(lines[i]) < margins[-1] + 4), len(lines))
            yield Block("code", range(start, end), start + 1, "\n".join(each[margins[-1] + 4:] for each in lines[start:end]))
        elif fence := FENCE.match(line):
            last = next((i for i in rest if lines[i].lstrip().startswith(fence[1])), len(lines))
            yield Block("code", range(start, last + 1), start + 2, textwrap.dedent("\n".join(lines[end:last])), fence[2])
            in_paragraph, end = False, last + 1
        elif line.lstrip().startswith("<!--"):
            end = next((i + 1 for i in range(start, len(lines)) if "-->" in lines[i]), len(lines))
            comment = textwrap.dedent("\n".join(lines[start:end])).removeprefix("<!--").partition("-->")[0]
            yield Block("comment", range(start, end), start + 1, comment.strip())
            in_paragraph = False
        else:
            if item := LIST_ITEM.match(line):
                margins.append(item.end())
            in_paragraph = not HEADING.match(line)
        start = end


def without_blocks(text: str) -> str:
    """Replaces code blocks and comments with spaces, so that everything else keeps its offset."""
    hidden = {index for block in blocks(text) for index in block.lines}
    return "\n".join(" " * len(line) if index in hidden else line for index, line in enumerate(text.split("\n")))


def prose(text: str) -> str:
    """Like `without_blocks`, and also hides inline code."""
    return CODE_SPAN.sub(lambda span: re.sub(r"[^\n]", " ", span[0]), without_blocks(text))


def anchors(text: str) -> set[str]:
    """Returns the anchors that GitHub gives to the headings of a page."""
    found: set[str] = set()
    for heading in HEADING.findall(without_blocks(text)):
        anchor = slug = re.sub(r"[^\w\- ]", "", LINK.sub(r"\g<text>", heading).lower()).replace(" ", "-")
        repeats = 0
        while anchor in found:
            repeats += 1
            anchor = f"{slug}-{repeats}"
        found.add(anchor)
    return found
