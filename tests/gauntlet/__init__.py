"""Shows that `retrograph check` fails for each kind of fault, and only in the checks that the fault concerns."""
