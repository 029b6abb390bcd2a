#include "sidecar/base/subprocess.hpp"

#include <catch2/catch.hpp>

namespace subprocess_cases {

TEST_CASE("a child gets an empty argument in its place") {
    auto command =
        hot_backup::shell_command(R"([ $# -eq 2 ] && [ -z "$1" ] && [ "$2" = "last word" ])");
    command.insert(command.end(), {"", "last word"});
    hot_backup::Subprocess child({.command = command});
    CHECK(child.wait([] {}) == 0);
}

}  // namespace subprocess_cases
