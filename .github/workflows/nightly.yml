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
