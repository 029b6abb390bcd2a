name: Extended tier, soak and matrix

on:
  schedule:
    - cron: 17 2 * * 6
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        option: [--extended, --soak, --matrix]
    uses: ./.github/workflows/tests.yml
    with:
      command: sh tests/run.sh ${{ matrix.option }}
      cache: weekly
      timeout-minutes: 360
