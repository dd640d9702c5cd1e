"""The example notebook runs, and draws its plots."""

import os
from pathlib import Path
from typing import Any

import nbclient
import nbformat


def test_the_notebook_runs(tmp_path: Path) -> None:
    read: Any = nbformat.read
    notebook = read(os.environ["RETROGRAPH_NOTEBOOK"], as_version=4)
    assert not any(cell.get("outputs") for cell in notebook.cells), "the notebook is kept without outputs"
    nbclient.NotebookClient(notebook, timeout=300, resources={"metadata": {"path": str(tmp_path)}}).execute()
    outputs = [output for cell in notebook.cells for output in cell.get("outputs", [])]
    assert sum("image/png" in output.get("data", {}) for output in outputs) == 2
