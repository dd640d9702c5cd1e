#!/usr/bin/env python3
"""Builds the manual as a site with mdBook, and checks the links of the result.

    python3 scripts/manual/build_site.py MDBOOK FOLDER

The pages link to Markdown files outside docs/, such as the README and the changelog. mdBook therefore gets a temporary copy
with the layout of the repository, in which those files are chapters too. Source files are not part of the site, so a link to
one becomes its path.
"""
import posixpath
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path

from check_links import SUMMARY, resolve
from pages import HEADING, LINK, ROOT, prose, read, repository_files


def copy_page(page: str, source: Path, files: set[str]) -> list[str]:
    """Copies a page and its images to `source`, and returns the pages that it links to."""
    text = read(page)
    linked = []
    for link in reversed(list(LINK.finditer(prose(text)))):
        if not (resolved := resolve(page, link["target"])):
            continue
        path, label = resolved[0], text[link.start("text"):link.end("text")]
        readme = posixpath.normpath(f"{path}/README.md")
        replacement = text[link.start():link.end()]
        if path.endswith(".md"):
            linked.append(path)
        elif readme in files:
            linked.append(readme)
            replacement = f"[{label}]({posixpath.relpath(readme, posixpath.dirname(page) or '.')})"
        elif link["image"] or (path.startswith("docs/") and path in files):
            (source / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(ROOT / path, source / path)
        else:
            replacement = f"`{path}`" if path.endswith(label.strip("`/")) else f"{label} (`{path}`)"
        text = text[:link.start()] + replacement + text[link.end():]
    (source / page).parent.mkdir(parents=True, exist_ok=True)
    (source / page).write_text(text, encoding="utf-8")
    return linked[::-1]


def copy_book(source: Path) -> None:
    """Copies the chapters. The README comes first, and pages that docs/SUMMARY.md does not list come last."""
    files = set(repository_files())
    summary = LINK.sub(lambda link: f"[{link['text']}]({posixpath.normpath('docs/' + link['target'])})", read(SUMMARY))
    summary = summary.replace("# Summary\n", "# Summary\n\n[Introduction](README.md)\n", 1) + "\n# Project\n\n"
    chapters = [link["target"] for link in LINK.finditer(summary)]
    for page in chapters:  # The list grows during the loop.
        for linked in copy_page(page, source, files):
            if linked not in chapters and linked != SUMMARY:
                chapters.append(linked)
                heading = HEADING.search(read(linked))
                summary += f"- [{heading[1] if heading else linked}]({linked})\n"
    (source / "SUMMARY.md").write_text(summary, encoding="utf-8")


class Html(HTMLParser):
    """The anchors and the links of a page of the site."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.targets: list[str] = []
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.anchors.update(value for name, value in attrs if name == "id" and value)
        self.targets += [value for name, value in attrs if name in ("href", "src") and value and tag != "base"]


def broken_links(site: Path) -> Iterator[str]:
    """mdBook derives anchors by its own rules, so a link that works in the repository can still fail in the site."""
    pages = {path.relative_to(site).as_posix(): Html(path.read_text(encoding="utf-8")) for path in site.rglob("*.html")}
    for name, page in sorted(pages.items()):
        for target in page.targets:
            if resolved := resolve(name, target):
                path, anchor = resolved
                if not (site / path).is_file() or (anchor and path in pages and anchor not in pages[path].anchors):
                    yield f"{site / name}: the link to {target} is broken"


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    mdbook, site = sys.argv[1], Path(sys.argv[2]).resolve()
    with tempfile.TemporaryDirectory() as book:
        shutil.copy(ROOT / "docs/book.toml", book)
        copy_book(Path(book, "src"))
        built = subprocess.run([mdbook, "build", book, "--dest-dir", site], check=False, capture_output=True, encoding="utf-8")
    # mdBook only warns about mistakes such as an unclosed tag.
    if built.returncode != 0 or re.search(r"\b(WARN|ERROR)\b", built.stderr):
        sys.exit(f"mdBook reported a problem:\n{built.stderr}")
    if broken := list(broken_links(site)):
        sys.exit("\n".join(broken))
    print(f"The manual is at {site / 'index.html'}.")


if __name__ == "__main__":
    main()
