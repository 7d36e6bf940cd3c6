#!/bin/sh
# Registers ./billing, and hides it while the configuration billing-drained lists its id.
# See "Draining an instance" in docs/reference/recipes.md. Run it in a writable directory.

export ID=billing-1

# register shows no output of a check that passes. So the check gets a copy of standard error, as descriptor 3.
exec 3>&2

cat > "$ID.check" <<'END'
ids=$(timeout 3 gocore-etcd config get billing-drained ids --json 2> "$ID.error")
status=$?
if [ $status = 0 ] || [ $status = 66 ]; then    # 66: there is no list
    echo "$ids" > "$ID.drained"
else
    cat "$ID.error" >&3    # the last list stays
fi
if grep -qsF "\"$ID\"" "$ID.drained"; then
    exit 1
fi
END

exec gocore-etcd register billing "$ID" 10.0.0.5:8080 --lazy --check-command "sh $ID.check" --check-timeout 10s -- ./billing
