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
options=$(mktemp)
trap 'rm -f "$generated" "$options"' EXIT

commands=$("$program" help | sed -n '/^Commands:/,/^Common options:/s/^  \([a-z][a-z-]*\).*/\1/p')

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

# Prints a line for each option of a help text, with tabs between the command, the title of its table, its label and its meaning.
# --node is not listed as a common option, because its meaning varies.
# shellcheck disable=SC2016
rows='
function with_code(text,    parts, count, i) {
    count = split(text, parts, "`")
    for (i = 1; i <= count; i++) {
        if (i % 2) gsub(/(--|[$~]|hot_backup[.]|[][a-z0-9]+:\/\/)[^ ,;)]*[^ ,;).:]/, "`&`", parts[i])
        text = (i > 1 ? text "`" : "") parts[i]
    }
    return text
}
function flush(    is_common) {
    is_common = in_common && label !~ /--node[ ,]/
    if (label != "" && (name == "common" ? is_common : !is_common)) {
        gsub(/[|]/, "\\|", label)
        print name "\t" title "\t" label "\t" with_code(description)
    }
    label = ""
}
BEGIN { title = main_title = name == "common" ? "Option" : "Option of `" name "`" }
/^Options for / { flush(); title = main_title substr($0, 8, length($0) - 8) }
/^Common options:/ { flush(); title = main_title; in_common = 1 }
/^Examples:/ { exit }
END { flush() }'

# Reads those lines, and then prints the reference with new tables. An option that is the same in several commands has one row,
# in the table "shared", and those commands only name it.
# shellcheck disable=SC2016
tables='
function is_shared(n) { return labels[n] ~ /^-/ && uses[rows[n]] > 1 }
function print_shared_table(    n, printed) {
    print "\n| Option | Meaning | Commands |\n|---|---|---|"
    for (n = 1; n <= count; n++) if (is_shared(n) && !printed[rows[n]]++) print rows[n] " " users[rows[n]] " |"
}
function print_tables(command,    n, order, tables, body, names) {
    for (n = 1; n <= count; n++) {
        if (commands[n] != command) continue
        if (is_shared(n)) {
            match(labels[n], /--[a-z-]+/)
            names = names (names == "" ? "" : ", ") "`" substr(labels[n], RSTART, RLENGTH) "`"
        } else {
            if (!(titles[n] in body)) order[++tables] = titles[n]
            body[titles[n]] = body[titles[n]] rows[n] "\n"
        }
    }
    for (n = 1; n <= tables; n++) printf "\n| %s | Meaning |\n|---|---|\n%s", order[n], body[order[n]]
    if (names != "") print "\n[Shared options](#shared-options) of `" command "`: " names "."
}
NR == FNR {
    commands[++count] = $1; titles[count] = $2; labels[count] = $3
    row = rows[count] = "| `" $3 "` | " $4 " |"
    separator = uses[row]++ ? ", " : ""
    users[row] = users[row] separator "`" $1 "`"
    next
}
$0 == end { is_generated = 0 }
!is_generated { print }
index($0, begin) == 1 {
    is_generated = 1
    split(substr($0, length(begin) + 1), words, " ")
    if (words[1] == "shared") print_shared_table(); else print_tables(words[1])
    print ""
}'

export RABBITMQ_NODENAME=rabbit@HOST
{
    "$program" help | awk -v name=common "$rows$read_options"
    for command in $commands; do
        "$program" help "$command" | awk -v name="$command" "$rows$read_options"
    done
} > "$options"

begin='<!-- generated options:'
end='<!-- end of generated options -->'
for command in $(cut -f 1 "$options" | uniq) shared; do
    if ! grep -qxF "$begin $command -->" "$reference"; then
        printf 'Add these lines to %s:\n%s\n%s\n' "$reference" "$begin $command -->" "$end" >&2
        exit 1
    fi
done
awk -F '\t' -v begin="$begin" -v end="$end" "$tables" "$options" "$reference" > "$generated"
update "$reference"
