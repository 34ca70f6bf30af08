# The release tier's installations, for a change of the manifests or the chart.
name: manifests
on:
  pull_request:
    paths: ['manifests/**']

permissions:
  contents: read

jobs:
  installations:
    uses: ./.github/workflows/steps.yml
    with:
      steps: test-cluster-rest
