# A workflow for the repository with the access file. Copy it to .gitea/workflows/ or .github/workflows/.
# The runner needs the program `retrograph`, and has to reach the server's gRPC address, the variable RETROGRAPH_SERVER.
#
# The secret RETROGRAPH_API_KEY is a key of a user with the role admin, which a plan needs too. Whoever can push a branch can
# change this file there and read the secret, and that includes the user of `access propose`. On GitHub, keep the secret in the
# environment `production` and require a reviewer for it. Gitea has no environments, so let only administrators push there.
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
  plan:
    if: github.event_name == 'pull_request'
    runs-on: self-hosted
    environment: production
    steps:
      - uses: actions/checkout@v4
      - name: Run the policy tests
        run: find access -path '*.tests/*.toml' -exec retrograph policy test {} +
      - name: Show the changes and their impact
        run: retrograph access plan access/prod.toml --since 30d
        env:
          RETROGRAPH_API_KEY: ${{ secrets.RETROGRAPH_API_KEY }}

  apply:
    if: github.event_name == 'push'
    runs-on: self-hosted
    environment: production
    concurrency: access-prod
    steps:
      - uses: actions/checkout@v4
      # This also undoes any drift that the file has not adopted. The plan in the log lists it.
      - name: Apply the file
        run: retrograph access plan access/prod.toml && retrograph access apply access/prod.toml
        env:
          RETROGRAPH_API_KEY: ${{ secrets.RETROGRAPH_API_KEY }}
