"""Checks access as code, reports and the usage record against a real Gitea, a real Mailpit and a cluster."""
