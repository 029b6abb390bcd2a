#!/bin/sh
# generate.sh PROGRAM [--check]: rewrites the COMMANDS section of the man page, and the option tables of
# docs/reference/command-line.md, from the program's help. It keeps all other text, including the paragraph that describes each
# command in the man page. With --check, it only fails if a file is out of date.
set -eu
program=$1
mode=${2:-}
reference=$(dirname "$0")/../reference/command-line.md
page=$(dirname "$0")/rabbitmq-hot-backup.1
generated=$(mktemp)
trap 'rm -f "$generated"' EXIT

commands=$("$program" help | sed -n '/^Commands:/,/^$/s/^  \([a-z][a-z-]*\).*/\1/p')

# update FILE: replaces it with $generated, or compares the two.
update() {
    if [ "$mode" = --check ]; then
        diff -u "$1" "$generated" || { echo "$1 is out of date. Run: sh $0 $program" >&2; exit 1; }
    else
        cat "$generated" > "$1"
    fi
}

# Reads the label and the description of each option in a help text. flush() prints the previous option.
# shellcheck disable=SC2016
read_options='
/^  [^ ]/ { flush(); split(substr($0, 3), columns, /  +/); label = columns[1]; description = columns[2] }
/^   / { sub(/^ +/, ""); description = description (description == "" ? "" : " ") $0 }'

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
/^Options for / { flush(); print ".PP\n" escaped($0) }
END { flush(); if (listed) print ".RE" }'

{
    sed '/^[.]SH COMMANDS$/q' "$page"
    printf '%s\n' '.\" generate.sh writes the usage and the options of each command. Edit only the descriptions here.'
    for command in $commands; do
        paragraph=$(awk -v command="$command" '
            found && /^[.](RS|TP|SH)/ { exit }
            found
            $1 == ".B" && $2 == command { found = 1 }' "$page")
        "$program" help "$command" | details=$paragraph awk "$entry$read_options"
    done
    sed -n '/^[.]SH EXIT STATUS$/,$p' "$page"
} > "$generated"
update "$page"

# Prints a Markdown table for each section of a help text. --node is listed per command, because its meaning varies.
# shellcheck disable=SC2016
tables='
function with_code(text,    parts, count, i) {
    count = split(text, parts, "`")
    for (i = 1; i <= count; i++) {
        if (i % 2) gsub(/(--|[$~]|hot_backup[.]|[][a-z0-9]+:\/\/)[^ ,;)]*[^ ,;).:]/, "`&`", parts[i])
        text = (i > 1 ? text "`" : "") parts[i]
    }
    return text
}
function flush(    shared) {
    shared = common && label !~ /--node[ ,]/
    if (label != "" && (name == "" ? shared : !shared)) {
        gsub(/[|]/, "\\|", label)
        rows[section] = rows[section] "| `" label "` | " with_code(description) " |\n"
    }
    label = ""
}
BEGIN { section = sections = 1; titles[1] = name == "" ? "Option" : "Option of `" name "`" }
/^Options for / { flush(); titles[section = ++sections] = "Option of `" name "`" substr($0, 8, length($0) - 8) }
/^Common options:/ { flush(); section = 1; common = 1 }
/^Examples:/ { exit }
END {
    flush()
    for (n = 1; n <= sections; n++) if (rows[n] != "") printf "\n| %s | Meaning |\n|---|---|\n%s", titles[n], rows[n]
}'

# option_tables COMMAND: an empty name selects the common options.
option_tables() {
    RABBITMQ_NODENAME=rabbit@HOST "$program" help ${1:+"$1"} | awk -v name="$1" "$tables$read_options"
}

begin='<!-- generated options:'
end='<!-- end of generated options -->'
for command in $commands; do
    if ! grep -qxF "$begin $command -->" "$reference" && [ -n "$(option_tables "$command")" ]; then
        printf 'Add these lines to %s:\n%s\n%s\n' "$reference" "$begin $command -->" "$end" >&2
        exit 1
    fi
done
sed "/^$begin/,/^$end/{/^|/d;/^\$/d;}" "$reference" | while IFS= read -r line; do
    printf '%s\n' "$line"
    case $line in
        "$begin common -->") option_tables ""; echo ;;
        "$begin "*) command=${line#"$begin "}; option_tables "${command% -->}"; echo ;;
    esac
done > "$generated"
update "$reference"
