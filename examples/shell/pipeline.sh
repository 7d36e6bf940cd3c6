#!/bin/sh
# Imports billing.yaml, runs ./smoke-test, and rolls the import back if anything fails.
# See "A pipeline for a configuration" in docs/rollout.md.
#
# - Lengthen --bake to the time that your program needs to use a new value.
# - Set INSTANCES to how many instances must run.
# - The user needs the role billing-operators of "Users and permissions" in docs/deployment.md, with billing in place
#   of api.
# - After SIGKILL, the script cannot roll back.

set -e

# sh runs a trap at once only while it waits for a command in the background.
run() {
    "$@" &
    wait $!
}

cancel() {
    kill $! || true
    wait
    exit 1
}

# Prints the version that the import has saved, unless it has changed nothing or has undone its change itself.
saved_version() {
    python3 - <<'END'
import json

result = json.load(open("result.json"))
if result["changed"] and result["version"] and "rollback" not in result:
    print(result["version"])
END
}

undo() {
    trap '' HUP INT TERM
    if [ ! -s result.json ]; then
        return 0
    fi
    version=$(saved_version)
    if [ -n "$version" ]; then
        # The job keeps the exit code of its first failure.
        gocore-etcd config rollback billing --if-version "$version" --wait-timeout 10s -m "the job has failed" >&2 || true
    fi
}

gocore-etcd config import billing billing.yaml --dry-run
rm -f result.json
trap undo EXIT
trap cancel HUP INT TERM
run gocore-etcd config import billing billing.yaml --rollback-if-refused --bake 5s --min-instances "${INSTANCES:-1}" --json > result.json
run ./smoke-test
trap - EXIT
