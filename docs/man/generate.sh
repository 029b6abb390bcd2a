#!/bin/sh
# generate.sh PROGRAM [--check]: rewrites the COMMANDS section of the man page from the program's help.
# It keeps the paragraph that describes each command. With --check, it only fails if the page is out of date.
set -eu
program=$1
page=$(dirname "$0")/rabbitmq-hot-backup.1
generated=$(mktemp)
trap 'rm -f "$generated"' EXIT

# Prints the entry of one command from its help. $details replaces the help's description.
# shellcheck disable=SC2016
entry='
function escaped(text) {
    gsub(/\\/, "\\e", text); gsub(/-/, "\\-", text); gsub(/~/, "\\(ti", text)
    return text
}
function sentences(text) {
    text = escaped(text)
    while (sub(/`/, "\\fB", text)) sub(/`/, "\\fR", text)
    gsub(/[.] /, ".\n", text); gsub(/\n[.]/, "\n\\\\\\&.", text)
    return text
}
function flush(    names) {
    if (label == "") return
    names = match(label, /^(-[^ ,]+, )*-[^ ,]+/) ? escaped(substr(label, 1, RLENGTH)) : ""
    if (names != "") label = substr(label, RLENGTH + 2)
    gsub(/[^ ,]+/, "\\fB&\\fR", names)
    if (!listed++) print ".RS"
    print ".TP\n" names (names != "" && label != "" ? " " : "") (label == "" ? "" : "\\fI" escaped(label) "\\fR")
    print sentences(description)
    label = ""
}
/^Usage: / {
    name = $3; $1 = $2 = $3 = ""; sub(/^ +/, ""); gsub(/[A-Z]+/, "\\fI&\\fR")
    print ".TP\n.B " name " \\fR" $0 "\n" (ENVIRON["details"] != "" ? ENVIRON["details"] : sentences(summary))
    next
}
name == "" { if ($0 != "") summary = summary (summary == "" ? "" : " ") $0; next }
/^Common options:/ { exit }
/^Options for / { flush(); print ".PP\nOptions for \\fB" escaped(substr($3, 1, length($3) - 1)) "\\fR:" }
/^  [^ ]/ { flush(); split(substr($0, 3), columns, /  +/); label = columns[1]; description = columns[2] }
/^   / { sub(/^ +/, ""); description = description (description == "" ? "" : " ") $0 }
END { flush(); if (listed) print ".RE" }'

{
    sed '/^[.]SH COMMANDS$/q' "$page"
    printf '%s\n' '.\" generate.sh writes the usage and the options of each command. Edit only the descriptions here.'
    "$program" help | sed -n '/^Commands:/,/^$/s/^  \([a-z][a-z-]*\) .*/\1/p' | while read -r command; do
        paragraph=$(awk -v command="$command" '
            found && /^[.](RS|TP|SH)/ { exit }
            found
            $1 == ".B" && $2 == command { found = 1 }' "$page")
        "$program" help "$command" | details=$paragraph awk "$entry"
    done
    sed -n '/^[.]SH EXIT STATUS$/,$p' "$page"
} > "$generated"

if [ "${2:-}" = --check ]; then
    diff -u "$page" "$generated" || { echo "The man page is out of date. Run: sh $0 $program" >&2; exit 1; }
else
    cat "$generated" > "$page"
fi
