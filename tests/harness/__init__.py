"""What the suites share: the program, servers, clusters, and the tools of others."""
