# All suites, in parallel jobs. The test runner.tiers checks that the patterns divide tests/suites.txt.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        suites:
          - '^[a-h]'
          - '^i'
          - '^[j-r]'
          - '^(s[^a]|safety|sandbox)'
          - '^sanitized/'
          - '^[t-z]'
    uses: ./.github/workflows/tests.yml
    with:
      command: sh tests/run.sh --strict -R '${{ matrix.suites }}'
      cache: job-${{ strategy.job-index }}
      timeout-minutes: 90
