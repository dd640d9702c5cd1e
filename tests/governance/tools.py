"""Where the other programs of the suite are."""
import dataclasses
import pathlib
import shutil

from tests.harness.skips import skip

CONDA_FORGE = "Install micromamba, with which `make governance` gets it from conda-forge."


@dataclasses.dataclass(frozen=True)
class Tools:
    plant: pathlib.Path
    # The folder of install_tools.sh.
    installed: pathlib.Path | None
    # Where the planted report is kept.
    pages: pathlib.Path | None

    def find(self, remedy: str, *names: str) -> str | None:
        """The path of a program that has one of these names. If there is none, a skipped check is noted."""
        for folder in self.installed and self.installed.resolve() / "bin", None:
            for name in names:
                if path := shutil.which(name, path=folder):
                    return path
        skip(f"governance-{names[0]}", f"{names[0]} is missing.", remedy)
        return None

    def can_sign_commits(self) -> bool:
        return bool(self.find("Install git.", "git") and self.find("Install openssh-client.", "ssh-keygen"))
