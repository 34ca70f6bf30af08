# Publishes a tag such as v0.2.0: a GitHub release with all that make release builds, the
# images, and the chart. All tests must pass first.
name: release
on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/nightly.yml
  release:
    needs: tests
    runs-on: ubuntu-24.04
    permissions:
      contents: write # the release
      packages: write # images and chart
    env:
      VERSION: ${{ github.ref_name }}
      GH_TOKEN: ${{ github.token }}
    steps:
    - uses: actions/checkout@v4
    - uses: actions/setup-go@v5
      with:
        # The newest patch. go.mod names the oldest one that works.
        go-version: '1.26'
        check-latest: true
        cache-dependency-path: '**/go.sum'
    - name: Where images and chart go
      run: echo "REGISTRY=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_ENV"
    - name: Build and try it
      # As root, for buildah's images.
      run: |
        sudo env "PATH=$PATH" "HOME=$HOME" git config --global --add safe.directory "$PWD"
        sudo env "PATH=$PATH" "HOME=$HOME" make test-release VERSION="$VERSION" IMAGE_PREFIX="$REGISTRY/"
        sudo chown -R "$USER" dist bin "$HOME"
    - name: Push the images and the chart
      run: |
        skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
        make push IMAGE_PREFIX="$REGISTRY/" VERSION="$VERSION"
        bin/tools/helm registry login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
        bin/tools/helm push dist/rollcall-[0-9]*.tgz "oci://$REGISTRY/charts"
    - name: Publish the release
      run: gh release create "$VERSION" --generate-notes --verify-tag dist/*
