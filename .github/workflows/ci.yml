# The gate. scheduled.yml runs the other suites.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/tests.yml
    with:
      command: sh .ci/run
      cache: gate
      timeout-minutes: 90
