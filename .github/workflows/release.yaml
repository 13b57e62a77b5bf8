# A tag v1.2.3 becomes a release with the archives, their checksums, the krew manifest, the Homebrew formula, the Kubernetes manifests and the image.
name: release
on:
  push:
    tags: ["v*.*.*"]
permissions:
  contents: write
  packages: write
jobs:
  ci:
    permissions:
      contents: read
    uses: ./.github/workflows/ci.yaml
  long:
    permissions:
      contents: read
    uses: ./.github/workflows/long.yaml
  release:
    needs: [ci, long]
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      - name: Check that action.yaml downloads this release
        run: grep -F "inputs.version || '$GITHUB_REF_NAME'" action.yaml
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/install --long "$RUNNER_TEMP/tools" && echo "$RUNNER_TEMP/tools/bin" >> "$GITHUB_PATH"
      - name: Build twice, compare, and test the installation methods
        run: |
          make dist VERSION="$GITHUB_REF_NAME" IMAGE=mesh-audit:test
          cp dist/checksums.txt "$RUNNER_TEMP/first.txt"
          go clean -cache
          make dist-check VERSION="$GITHUB_REF_NAME"
          diff "$RUNNER_TEMP/first.txt" dist/checksums.txt
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - name: Test the image on a Git revision
        run: docker run --rm -v "$PWD:/repo:ro" mesh-audit:test diff --base HEAD -f e2e/release/testdata/mesh.yaml
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io -u "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          make image VERSION="$GITHUB_REF_NAME" BUILDER='docker buildx' IMAGE_FLAGS='--push --platform linux/amd64,linux/arm64'
          prerelease=false
          if [[ "$GITHUB_REF_NAME" == *-* ]]; then prerelease=true; fi
          gh release create "$GITHUB_REF_NAME" --prerelease="$prerelease" --verify-tag --generate-notes dist/*.tar.gz dist/*.zip dist/checksums.txt dist/mesh-audit.{yaml,rb} dist/mesh-audit-{check,alerts}.yaml
