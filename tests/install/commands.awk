# Takes the commands out of documents: writes each into a file of its own, in DIRECTORY (-v), named by its number.
#
# A command is a line of a fenced block that begins, at the margin, with a word in lower-case letters or with a parenthesis. The next line
# belongs to it when it ends in a backslash or a pipe. A block that begins with "#!" is one command as a whole. The first line of each file
# says where it was found. A block of type `text` is output, and has no commands.
#
# SECTION (-v) selects the commands under one heading, and WITH_SUBSECTIONS also those under its subheadings.
function begin(text) {
    close(file)
    file = sprintf("%s/%03d", directory, ++count)
    printf "# %s:%d\n%s\n", FILENAME, FNR, text > file
}
/^```/ { inside = !inside; first = inside; output = /^```text/; script = continued = 0; next }
!inside && /^#+ / {
    if (substr($0, length($1) + 2) == section) section_level = length($1)
    else if (!with_subsections || length($1) <= section_level) section_level = 0
}
!inside || output || (section && !section_level) { next }
first && /^#!/ { script = 1; first = 0; begin($0); next }
{ first = 0 }
script || continued { print > file; continued = /(\\|\|)$/; next }
/^(\(|[a-z][a-z-]*( |$))/ { begin($0); continued = /(\\|\|)$/ }
