# One run of the tests, for ci.yml and scheduled.yml.
name: Tests

on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true
      cache:
        description: Jobs that build the same share a name.
        type: string
        required: true
      timeout-minutes:
        type: number
        required: true

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.timeout-minutes }}
    container:
      image: debian:12
      # The tests create network and mount namespaces, and need an init that reaps orphans.
      options: --privileged --init
    env:
      XDG_CACHE_HOME: /var/cache/tests
      CCACHE_MAXSIZE: 1G
    steps:
      - name: Install Git and Zstandard
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git zstd
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests/runner/tidy.sh finds new files in the history
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install GCC 16 and CMake 4.4
        run: sh tests/packages.sh toolchain >> "$GITHUB_PATH"
      - name: Cache the builds and the linters' results
        uses: actions/cache@v4
        with:
          path: |
            /var/cache/tests/ccache
            /var/cache/tests/rabbitmq-hot-backup/clang-tidy
            /var/cache/tests/rabbitmq-hot-backup/*.plt
          key: builds-${{ inputs.cache }}-${{ github.sha }}
          restore-keys: |
            builds-${{ inputs.cache }}-
            builds-
      - run: ${{ inputs.command }}
