"""Where the other programs of the suite are."""
import shutil

from tests.harness.program import TARGET
from tests.harness.tools import require, skip

CONDA_FORGE = "Install micromamba, with which `make governance` gets it from conda-forge."


def find(remedy: str, *names: str) -> str:
    """The path of a program that has one of these names, in the folder of install_tools.sh or on the path."""
    for folder in TARGET / "governance-tools/bin", None:
        for name in names:
            if path := shutil.which(name, path=folder):
                return path
    skip(f"{names[0]} is missing.", remedy)


def require_signing() -> None:
    require("Install git and openssh-client.", "git", "ssh-keygen")
