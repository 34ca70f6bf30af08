# The slow steps that test the manifests and the chart, for a change to them.
name: manifests
on:
  pull_request:
    paths: ['manifests/**']
  push:
    branches: [main]
    paths: ['manifests/**']

permissions:
  contents: read

jobs:
  chart:
    uses: ./.github/workflows/steps.yml
    with:
      steps: test-chart
  installations:
    uses: ./.github/workflows/steps.yml
    with:
      steps: test-cluster-rest
