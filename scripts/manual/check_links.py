#!/usr/bin/env python3
"""Checks the Markdown files of the repository, without using the network.

    python3 scripts/manual/check_links.py

Every relative link must lead to a file or folder of the repository, and every anchor to a heading. Every page under docs/
must be listed in docs/SUMMARY.md. Text such as <name> must be written as code, because a browser hides it as an unknown tag.
"""
import posixpath
import re
import sys
from collections.abc import Iterator
from pathlib import PurePosixPath
from urllib.parse import unquote, urlsplit

from pages import DEFINITION, LINK, anchors, prose, read, repository_files

SUMMARY = "docs/SUMMARY.md"
TAG = re.compile(r"(?<!\\)</?([A-Za-z][A-Za-z0-9-]*)(?:\s[^<>]*)?/?>")
ALLOWED_TAGS = {"br", "details", "kbd", "sub", "summary", "sup"}


def resolve(page: str, target: str) -> tuple[str, str] | None:
    """Returns the path and the anchor that a link on this page leads to, or None if it leads to another site."""
    url = urlsplit(target)
    if url.scheme or url.netloc:
        return None
    path = posixpath.normpath(posixpath.join(posixpath.dirname(page), unquote(url.path))) if url.path else page
    return path, unquote(url.fragment)


def links(text: str) -> list[re.Match[str]]:
    return [*LINK.finditer(text), *DEFINITION.finditer(text)]


def problems(text: str, page: str, paths: set[str], headings: dict[str, set[str]]) -> Iterator[tuple[int, str]]:
    """Yields the offset and the description of each problem in the prose of a page."""
    for link in links(text):
        if resolved := resolve(page, link["target"]):
            path, anchor = resolved
            if path not in paths:
                yield link.start(), f"the link to {link['target']} is broken: there is no {path}"
            elif anchor and path in headings and anchor not in headings[path]:
                yield link.start(), f"the link to {link['target']} is broken: {path} has no such heading"
    for tag in TAG.finditer(text):
        if tag[1] not in ALLOWED_TAGS:
            yield tag.start(), f"{tag[0]} would be read as HTML; put it in backquotes"


def main() -> None:
    files = repository_files()
    paths = {*files, *(str(folder) for name in files for folder in PurePosixPath(name).parents)}
    texts = {name: prose(read(name)) for name in files if name.endswith(".md")}
    headings = {page: anchors(read(page)) for page in texts}
    found = []
    for page, text in texts.items():
        for offset, problem in problems(text, page, paths, headings):
            line = text.count("\n", 0, offset) + 1
            found.append(f"{page}:{line}: {problem}")
    listed = {resolved[0] for link in links(texts[SUMMARY]) if (resolved := resolve(SUMMARY, link["target"]))}
    unlisted = sorted(texts.keys() - listed - {SUMMARY})
    found += [f"{page}: {SUMMARY} does not list it" for page in unlisted if page.startswith("docs/")]
    if found:
        sys.exit("\n".join(found))
    print(f"The {sum(len(links(text)) for text in texts.values())} links of {len(texts)} Markdown files were checked.")


if __name__ == "__main__":
    main()
