"""Reading a report as a browser and a printer do."""
import html.parser
import pathlib
import subprocess
import tempfile

import pypdf

from tests.harness.processes import SECONDS_MAX

TAGS = {"html", "head", "meta", "title", "style", "body", "h1", "h2", "ul", "li", "section", "table", "tr", "th", "td", "p", "hr"}


class Page(html.parser.HTMLParser):
    """The text of a page, which must have no element that runs or loads anything."""

    def __init__(self, source: str) -> None:
        super().__init__()
        self.text = ""
        self.feed(source)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        assert tag in TAGS and not [name for name, _ in attrs if name.startswith("on")], f"the page has {tag} {attrs}"

    def handle_data(self, data: str) -> None:
        self.text += data


def printed(chromium: pathlib.Path, page: pathlib.Path) -> list[str]:
    """Writes a PDF and a screenshot beside a page, and returns the text of each sheet."""
    pdf = page.with_suffix(".pdf")
    # The browser can find no host, so it calls none.
    options = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking", "--no-proxy-server"]
    options += ["--host-resolver-rules=MAP * ~NOTFOUND", "--no-pdf-header-footer", "--window-size=860,1100"]
    with tempfile.TemporaryDirectory() as profile:
        for output in f"--print-to-pdf={pdf}", f"--screenshot={page.with_suffix('.png')}":
            command = [str(chromium), *options, f"--user-data-dir={profile}", output, page.as_uri()]
            subprocess.run(command, check=True, capture_output=True, timeout=SECONDS_MAX)
    return [sheet.extract_text() for sheet in pypdf.PdfReader(pdf).pages]
