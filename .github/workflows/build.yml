name: build

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      script:
        description: The script in .ci to run
        type: string
        default: run

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        java: [17, 21, 25]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: ${{ matrix.java }}
          cache: maven
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Install the programs that the tests need
        run: |
          sudo .ci/install-programs
          # The scripts install actionlint, Redis and Valkey with the runner's conda.
          echo "$CONDA/condabin" >>"$GITHUB_PATH"
      - if: matrix.java == 25 || inputs.script == 'full'
        run: .ci/"$SCRIPT"
        env:
          SCRIPT: ${{ inputs.script || 'run' }}
      - name: Run the tests of .ci/run, whose linters need JDK 25
        if: matrix.java != 25 && inputs.script != 'full'
        run: mvn -B -ntp verify -Pthorough -Dtest.groups= -Dtest.excludedGroups=full
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: ${{ inputs.script || 'run' }}-test-reports-jdk-${{ matrix.java }}
          path: '**/target/surefire-reports'
