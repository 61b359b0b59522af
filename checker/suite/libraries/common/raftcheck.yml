name: raftcheck

on: [push, pull_request]

permissions:
  contents: read

jobs:
  raftcheck:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: stable
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
      - run: pip install "${COMITIA:?set the repository variable COMITIA to the URL of a wheel, or to git+URL}"
        env:
          COMITIA: ${{ vars.COMITIA }}
      - run: go mod tidy
      - run: sh raftcheck/check.sh
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: raft-runs
          path: raftcheck/runs
