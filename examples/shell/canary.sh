#!/bin/sh
# Changes a value for the canaries, runs ./smoke-test, and then changes it for all instances.
# See "A few instances first" in docs/rollout.md.
#
# - Lengthen --bake to the time that your program needs to use a new value.
# - Set CANARIES and INSTANCES to how many of each must run. INSTANCES includes the canaries. It should exceed CANARIES,
#   or the last step can succeed with only the canaries left.
# - The user needs the role billing-operators of "Users and permissions" in docs/deployment.md, with both billing and
#   billing-canary in place of api.
# - After SIGKILL, the script cannot empty the overlay.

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

# The overlay is emptied in any case, or it would hide later changes.
empty_overlay() {
    trap '' HUP INT TERM
    # 66: it is empty already, or nobody reports.
    gocore-etcd config unset billing-canary limit --wait-timeout 10s || [ $? = 66 ]
}

trap empty_overlay EXIT
trap cancel HUP INT TERM
run gocore-etcd config set billing-canary limit 200 --rollback-if-refused --bake 5s --min-instances "${CANARIES:-1}"
run ./smoke-test
run gocore-etcd config status billing-canary --wait --min-instances "${CANARIES:-1}"    # they have survived the test
run gocore-etcd config set billing limit 200 --rollback-if-refused --bake 5s --min-instances "${INSTANCES:-1}"
