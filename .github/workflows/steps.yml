# Runs .ci/run for the other workflows.
name: steps
on:
  workflow_call:
    inputs:
      steps:
        description: The argument of .ci/run
        type: string
        required: true

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    # This only ends a hang. A tier must not fail because it is slow.
    timeout-minutes: 360
    container:
      # Debian, as .ci/run expects, with the newest patch of Go.
      image: golang:1.26-bookworm
      # Clusters create namespaces, mounts and cgroups.
      options: --privileged --cgroupns=host --init
    steps:
    - uses: actions/checkout@v4
      with:
        persist-credentials: false
        # e2e/live/releases builds earlier commits.
        fetch-depth: 0
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
        generate-run-shell: false
    - name: Prepare
      id: prepare
      # The checkout belongs to the runner's user, not to root.
      run: |
        git config --global --add safe.directory "$PWD"
        echo "go=$(go env GOVERSION)" >>"$GITHUB_OUTPUT"
    - uses: actions/cache@v4
      with:
        path: |
          /var/cache/rollcall
          /go/pkg/mod
          ~/.cache
        key: ${{ inputs.steps }}-${{ steps.prepare.outputs.go }}-${{ hashFiles('**/go.sum', '.ci/install') }}
        restore-keys: ${{ inputs.steps }}-${{ steps.prepare.outputs.go }}-
    # A cache is never updated, so each run saves the records of .ci/run under a new key.
    - uses: actions/cache@v4
      with:
        path: |
          /var/cache/rollcall/results
          /var/cache/rollcall/durations.json
        key: records-${{ inputs.steps }}-${{ github.run_id }}
        restore-keys: records-${{ inputs.steps }}-
    - name: Test
      env:
        STEPS: ${{ inputs.steps }}
      run: .ci/run "$STEPS"
    - name: Keep the logs, and the inputs that fuzzing found
      if: failure()
      uses: actions/upload-artifact@v4
      with:
        name: ${{ inputs.steps }}
        path: |
          bin/ci
          **/testdata/fuzz
