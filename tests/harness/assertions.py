"""Assertions for values that are too long to print whole."""


def assert_equal(found: object, expected: object) -> None:
    assert found == expected, f"found {str(found)[:1500]}, expected {str(expected)[:1500]}"
