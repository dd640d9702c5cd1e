"""The suites that test the built programs from outside. Each folder is a suite, and `harness` is what they share."""
