"""Commands that take two persons."""

from .program import Program


def run_approved(program: Program, command: str, ombudsperson: str) -> None:
    """Runs a guarded command again after an ombudsperson, who has the file `NAME.credential`, has approved it."""
    program.refuses("two persons", command)
    request = program.rows("approval list")[0]["id"]
    program.run(f"approval approve {request} --credential {ombudsperson}.credential")
    program.run(command)
