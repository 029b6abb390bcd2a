# shellcheck shell=sh
# For the tests of the runner: enters a small project that has our runner, and suites that pass,
# fail, skip or hang on request. Each suite appends its name and its turn to $work/ran.
project=$(cd "$(dirname "$0")/../.." && pwd -P)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset HOT_BACKUP_SEED HOT_BACKUP_SOAK HOT_BACKUP_TEST_RABBITMQ HOT_BACKUP_TEST_TURN
export XDG_CACHE_HOME="$work/cache" work

mkdir -p "$work/project/tests/harness"
cd "$work/project" || exit
cp -R "$project/.ci" .
cp -R "$project/tests/runner" "$project"/tests/*.sh "$project/tests/watched_test.cmake" tests
echo '[ "$1" != path ] || echo "$PATH"; [ "${FAILS:-}" != "packages.$1" ]' > tests/packages.sh
echo build > .gitignore
cat > tests/suites.txt << 'END'
first            default  1 0 0
always           core     1 0 0
always.debian    core     1 0 0
short            extended 6 0 9
long             extended 6 0 1
sanitized/first  extended 1 0 0
END
cat > CMakePresets.json << 'END'
{"version": 3, "configurePresets": [
    {"name": "release", "generator": "Ninja", "binaryDir": "build/release"},
    {"name": "debug", "generator": "Ninja", "binaryDir": "build/debug", "cacheVariables": {"HOT_BACKUP_SANITIZE": "ON"}}]}
END
cat > CMakeLists.txt << 'END'
cmake_minimum_required(VERSION 4.4)
project(sample LANGUAGES NONE)
enable_testing()
include(tests/watched_test.cmake)
add_custom_target(product ALL COMMAND sh -c [[test "$FAILS" != build]] VERBATIM)
if(HOT_BACKUP_SANITIZE)
    add_watched_test(first unit 60 sh ${PROJECT_SOURCE_DIR}/case.sh sanitized/first)
else()
    foreach(name first always always.debian short long)
        add_watched_test(${name} script 600 sh ${PROJECT_SOURCE_DIR}/case.sh ${name})
    endforeach()
endif()
END
cat > case.sh << 'END'
echo "$1 $HOT_BACKUP_TEST_TURN" >> "$work/ran"
echo "HOT_BACKUP_SEED=${HOT_BACKUP_SEED:-$$}"
[ "$1" != "${HANGS:-}" ] || { echo $$ > "$work/hanging"; exec sleep 600; }
case " ${SKIPS:-} " in
    *" $1 "*) printf '[case skipped] a case\tanother broker\n' ;;
    *) echo '[case passed] a case' ;;
esac
[ "$1" != "${FAILS:-}" ]
END
git init --quiet
git add .
git -c user.name=test -c user.email=test@example.com commit --quiet --message sample

fail() {
    cat "$work/output"
    echo "FAILED: $command: $1"
    exit 1
}

# expect STATUS SUITES COMMAND: the command runs exactly these suites, which are sorted.
expect() {
    command=$3 status=0
    : > "$work/ran"
    sh -c "$command" > "$work/output" 2>&1 || status=$?
    [ "$status" -eq "$1" ] || fail "exit status $status"
    ran=$(cut -d ' ' -f 1 "$work/ran" | LC_ALL=C sort | paste -sd ' ')
    [ "$ran" = "$2" ] || fail "it ran '$ran', expected '$2'"
}

expect_line() {
    grep -Fxq -e "$1" "$work/output" || fail "no line '$1'"
}

# The turns of the suites that the last command ran.
turns() {
    cut -d ' ' -f 2 "$work/ran" | sort -u | paste -sd ' '
}

# The command with which the last output ends.
repeating_command() {
    tail -n 1 "$work/output" | sed 's/.*To repeat this stage: //; s/^  //'
}
