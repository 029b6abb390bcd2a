#!/bin/sh
# Sourced by functions.sh: runs commands from the text of the manual. PAGE is relative to the
# project, and HEADING has no leading "#".

# list_commands PAGE HEADING WITH_SUBSECTIONS: prints the names of files with one command each.
list_commands() (
    directory=$(mktemp -d "$STATE/commands.XXXXXX")
    cd "$PROJECT" || exit
    awk -v directory="$directory" -v section="$2" -v with_subsections="$3" \
        -f tests/install/commands.awk "$1"
    [ -e "$directory/001" ] || fail "$1 has no command under \"$2\""
    printf '%s\n' "$directory"/*
)
commands_of() { list_commands "$1" "$2" 0; }  # PAGE HEADING

# run_command FILE [SHELL...]: by default in this shell, so that `cd` has an effect. SHELL gets the
# command as its last argument.
run_command() {
    command_text=$(sed 1d "$1")
    head -n 1 "$1" >> "$STATE/commands-run"
    shift
    [ $# -gt 0 ] || set -- eval
    printf '$ %s\n' "$command_text"
    quietly "$@" "$command_text" < /dev/null
}

run_section() {  # PAGE HEADING [SHELL...]
    section_files=$(commands_of "$1" "$2")
    shift 2
    for section_file in $section_files; do
        run_command "$section_file" "$@"
    done
}

# all_commands_ran PAGE HEADING [REGEX]: including subsections, except commands that match.
all_commands_ran() {
    section_files=$(list_commands "$1" "$2" 1)
    for section_file in $section_files; do
        if [ $# -eq 3 ] && grep -Eq "$3" "$section_file"; then
            continue
        fi
        grep -qxF "$(head -n 1 "$section_file")" "$STATE/commands-run" ||
            fail "no test runs this command: $(cat "$section_file")"
    done
}
