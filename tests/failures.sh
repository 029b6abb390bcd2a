#!/bin/sh
# Repeats in short what failed in a run of ctest, whose own output has thousands of lines: sh tests/failures.sh LOG
set -eu

awk -v most=40 '
/^[0-9]+\/[0-9]+ Test: / { test = $3; lines = 0; last_assertion = -most }
/^Output:$/ { inside = 1; next }
/^<end of output>$/ { inside = 0 }
# Progress lines would crowd out the cause.
inside && /"message_type":"status"|^  "bytes_total"/ { next }
inside {
    output[++lines] = $0
    # What Catch2 says from there on: the place, what was compared, what the test knew.
    if (/FAILED:/) last_assertion = lines
    told[lines] = lines < last_assertion + most
    if (told[lines]) assertions = test
    # What repeats the failure.
    if (/^HOT_BACKUP_(SEED|TEST_TURN)=/) told[lines] = 1
}
/^Test (Failed|timeout|not run)/ || /^Test .*xception/ {
    printf "\n== %s\n", test
    for (line = 1; line <= lines; ++line)
        if (told[line] || assertions != test && line > lines - most) print output[line]
}
' "$1"
