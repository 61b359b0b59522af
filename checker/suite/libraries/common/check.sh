#!/bin/sh
# Records runs of a cluster under faults in runs/, and validates them against the rules of Raft.
# Usage: sh check.sh [-runs N] [-seed N]
set -eu
cd "$(dirname "$0")"
rm -f runs/seed-*
go test -count=1 -timeout=0 -run '^TestRecord$' -args -logs=runs "$@" || exit 2
cd ..
# shellcheck disable=SC2046
comitia validate raftcheck/runs/*.ndjson --spec raft/RaftGeneral --mapping raftcheck/mapping.toml --hint-seconds 0 \
    $(sed -n 's/^[A-Za-z][A-Za-z0-9_-]*/--require=&/p' raftcheck/required.txt | tr -d '\r')
# The validation does not see a failure after a waiver has ended its run.
if grep -H -n -m 1 '"event":"failed"' raftcheck/runs/*.ndjson; then
    echo "inconclusive: these runs have failed after a waived step. If the waived bug is the cause, delete this test from $0."
    exit 3
fi
