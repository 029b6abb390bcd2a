#!/bin/sh
# What quickstart.sh does within its own system.
set -eu
export LC_ALL=C.UTF-8 HOME=/root
cd "$1"
fail() { cat /tmp/output >&2; echo "FAILED: $*" >&2; exit 1; }

# It says by itself when the orders do not come back as they were.
mkfifo /tmp/enter
sh tests/quickstart.sh --keep < /tmp/enter > /tmp/output 2>&1 &
quickstart=$!
exec 3> /tmp/enter
until grep -q '^Enter or' /tmp/output; do
    kill -0 "$quickstart" 2> /dev/null || fail "the quickstart"
    sleep 0.1
done
[ "$(wc -l < /tmp/output)" -lt 80 ] || fail "who shall read all that?"
if ! grep -Eq '^RabbitMQ 3[.]([89]|1[0-2])[.]' /tmp/output; then
    for expected in 'the classic queue order' '^verdict *protected' '^The consumer has processed' \
        '^The new broker has all 100 invoices'; do
        grep -q "$expected" /tmp/output || fail "the output lacks: $expected"
    done
fi

# One can look at the page that it names.
page=$(sed -n 's/^The page: \([^ #]*\)#.*/\1/p' /tmp/output)
curl --silent --fail --user guest:guest "${page}api/hot-backup/backups" | grep -q '"messages"' || fail "there is no page at $page"

# Enter.
echo >&3
wait "$quickstart" || fail "it does not end well"
[ -z "$(find /tmp -name 'hot-backup-*')" ] || fail "left behind: $(find /tmp -name 'hot-backup-*')"
! pgrep -l 'beam|epmd' || fail "the broker runs on"
cat /tmp/output
