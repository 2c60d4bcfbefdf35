name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180  # For a run with an empty cache.
    container:
      # Debian 12, with git and a current Rust for the test of etcd's Rust client.
      image: rust:1-bookworm
      # Tests mount file systems, create namespaces, and keep their data in /dev/shm.
      options: --privileged --init --shm-size=8g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # The upgrade test builds an earlier release.
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: tests/bench/etcd/go.mod
          cache-dependency-path: '**/go.sum'
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25}
      - uses: actions/setup-node@v5
        with: {node-version: 26}
      # ./dev fetches GCC, Python and Helm with it.
      - uses: mamba-org/setup-micromamba@v2
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/metastore
          key: compiled-${{ github.sha }}
          restore-keys: compiled-
      # ./dev installs its other packages. It only looks for these, and CI counts a skipped test as a failure.
      - name: Install the optional toolchains
        run: |
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update
          apt-get install -y --no-install-recommends maven postgresql tzdata
          mvn -q dependency:unpack -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin -DoutputDirectory=/opt
          echo /opt/apache-maven-3.10.3/bin >>"$GITHUB_PATH"
      # Docker mounts it with noexec, and the tests would then use the slower disk.
      - run: mount -o remount,exec /dev/shm
      - run: .ci/run
        env:
          METASTORE_ALLOWED_SKIP: no cgroup can be made.*  # Those tests need cgroup v1.
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: build/log
