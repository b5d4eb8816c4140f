# Builds the packages of a tag for both architectures, tests them, and drafts a release (CONTRIBUTING.md).
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  version:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - name: Check the tag and the changelog
        run: |
          if [[ $GITHUB_REF_NAME != "v$(tools/version)" ]]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but CMakeLists.txt has the version $(tools/version)"
            exit 1
          fi
          tools/version --check
          tools/version --notes

  packages:
    name: packages for ${{ matrix.architecture }}
    needs: version
    strategy:
      fail-fast: false
      matrix:
        include:
          - {architecture: x86_64, runner: ubuntu-24.04}
          - {architecture: aarch64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    container:
      image: debian:12
      options: --init --privileged  # the tests create chroots and network namespaces
    timeout-minutes: 240
    steps:
      - name: Update the base image, and install what it lacks
        run: |
          apt-get update
          apt-get upgrade -y
          apt-get install -y --no-install-recommends ca-certificates curl git procps
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v5
      - run: ./dev package
      # The virtual machine and the Kubernetes control plane are left to `./dev qualify`.
      - name: Install and start the packages
        run: |
          ./dev install test java clients
          PATH=$PWD/build/toolchains/bin:$PATH
          tests/install python java helm
          export MOLDAU_BINARY=$PWD/build/package/moldau
          build/clients/python/bin/pytest -c tests/pytest.ini -n 2 --qualify tests/clients/packages \
            --ignore tests/clients/packages/kubernetes --ignore tests/clients/packages/test_machine.py
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.architecture }}
          path: build/packages
          if-no-files-found: error
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-results-${{ matrix.architecture }}
          path: build/test-results
          if-no-files-found: ignore

  draft:
    needs: packages
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v4
        with:
          pattern: packages-*
          path: build/downloads
      # Both architectures bring the chart. The check fails if they differ in that, or in any other file of one name.
      - name: Merge the packages and their checksums
        run: |
          mkdir build/release
          for directory in build/downloads/*; do cp "$directory"/* build/release; done
          sort --unique build/downloads/*/SHA256SUMS | sort --key 2 >build/release/SHA256SUMS
          cd build/release
          sha256sum --check --strict SHA256SUMS
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          pages=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME
          tools/version --notes | sed -E "s|\]\(([^):]+)\)|]($pages/\1)|g" >build/notes.md
          options=(--draft --verify-tag --title "Moldau $(tools/version)" --notes-file build/notes.md)
          if [[ $GITHUB_REF_NAME == *-rc.* ]]; then options+=(--prerelease); fi
          gh release create "$GITHUB_REF_NAME" "${options[@]}" build/release/*
