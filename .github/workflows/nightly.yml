# All tests: every night, on demand, and before a release.
name: nightly
on:
  schedule:
  - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  full:
    uses: ./.github/workflows/steps.yml
    with:
      steps: full
  release:
    uses: ./.github/workflows/steps.yml
    with:
      steps: release
  soak:
    uses: ./.github/workflows/steps.yml
    with:
      steps: soak
  # Fails if a released program calls code with a known vulnerability, also in Go itself.
  # All of them are in the root module; the other modules hold only tests and tools.
  vulnerabilities:
    runs-on: ubuntu-24.04
    env:
      # As in the Makefile.
      GOFLAGS: -tags=nomsgpack
      CGO_ENABLED: '0'
    steps:
    - uses: actions/checkout@v4
      with:
        persist-credentials: false
    - uses: actions/setup-go@v5
      with:
        # The newest patch, as in a release.
        go-version: '1.26'
        check-latest: true
    - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./agent ./aggregator ./aggregator/kubectl-rollcall
