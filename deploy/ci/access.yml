# A workflow for the repository with the access file. Copy it to .gitea/workflows/ or .github/workflows/.
# The runner needs the program `retrograph`, and has to reach the server's gRPC address, the variable RETROGRAPH_SERVER.
#
# The secret RETROGRAPH_PLAN_KEY is a key of a user of the tenant main with `GRANT PLAN ON GRAPH *`. It can change nothing.
# Whoever can push a branch can change this file there and read that secret, and that includes the user of `access propose`.
# A plan shows its impact only if the user also has the role auditor, with which the key reads the data.
#
# The secret RETROGRAPH_API_KEY is a key of a user with the role admin, and is used only to apply. On GitHub, keep it in the
# environment `production`, and let only the branch main use that environment. Gitea has no environments, so let only
# administrators push there, or remove the last step and apply by hand.
name: access

on:
  pull_request:
    paths: ["access/**"]
  push:
    branches: [main]
    paths: ["access/**"]

permissions:
  contents: read

env:
  RETROGRAPH_SERVER: ${{ vars.RETROGRAPH_SERVER }}

jobs:
  access:
    runs-on: self-hosted
    # A pull request runs without the environment, and so without the administrator's key.
    environment: ${{ github.event_name == 'push' && 'production' || '' }}
    concurrency: access-${{ github.ref }}
    steps:
      - uses: actions/checkout@v4
      - name: Run the policy tests
        run: find access -path '*.tests/*.toml' -exec retrograph policy test {} +
      - name: Show the changes and their impact
        run: retrograph access plan access/prod.toml --since 30d
        env:
          RETROGRAPH_API_KEY: ${{ secrets.RETROGRAPH_PLAN_KEY }}
      # This also undoes any drift that the file has not adopted. It refuses if the rules have changed since the plan above.
      - name: Apply the file
        if: github.event_name == 'push'
        run: retrograph access apply access/prod.toml
        env:
          RETROGRAPH_API_KEY: ${{ secrets.RETROGRAPH_API_KEY }}
