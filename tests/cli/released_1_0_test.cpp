// The repositories that version 1.0.0 wrote: be909c6.tar.xz, described in released.hpp.
#include "tests/cli/released.hpp"

#include <catch2/catch.hpp>

#include <sstream>

namespace released_1_0_cases {

using cli_test::ReleasedSample;
using nlohmann::json;

// In the form of list.jsonl.
std::string listed_marks(const ReleasedSample& repository) {
    std::string text;
    for (json backup : repository.run(repository.with_key({"list"})).lines) {
        if (backup["message_type"] != "summary") {
            continue;
        }
        json marks{{"booted", backup["booted"]["outcome"]},
                   {"verified", backup["verified"]["outcome"]}};
        for (const char* key :
             {"backup", "bootable", "identity", "kind", "protected", "supersedes", "tags"}) {
            marks[key] = backup[key];
        }
        text += marks.dump() + '\n';
    }
    return text;
}

TEST_CASE("the backups of version 1.0.0 are listed, read, verified and restored") {
    const std::string name = GENERATE(as<std::string>(), "chain", "identities", "damaged",
                                      "salvage", "cluster", "encrypted", "3.13.7");
    CAPTURE(name);
    const ReleasedSample repository(name, "be909c6");
    const auto run = [&](std::vector<std::string> arguments) {
        arguments.insert(arguments.end(), {"--repository", repository.path()});
        return harness::run_cli(repository.with_key(arguments));
    };
    CHECK(listed_marks(repository) == repository.expected("list.jsonl"));

    std::string backup;
    std::istringstream(repository.expected("read")) >> backup;
    for (const std::string queue : {"classic", "quorum", "stream"}) {
        const auto printed = run({"messages", backup, "--queue", "//" + queue, "--rabbitmq-home",
                                  repository / "absent"});
        CAPTURE(queue, printed.error_output);
        CHECK(printed.exit_code == 0);
        CHECK(printed.output == repository.expected(queue + ".jsonl"));
    }
    CHECK(run({"verify", "--all"}).exit_code == (name == "damaged" ? 3 : 0));
    const auto restored = run({"restore", backup, "--target-dir", repository / "node"});
    CAPTURE(restored.error_output);
    CHECK((restored.exit_code == 0) == (name != "salvage"));
}

TEST_CASE("pruning a chain of version 1.0.0 keeps the protected backup intact") {
    const ReleasedSample repository("chain", "be909c6");
    CHECK(repository.summary({"prune", "--keep-last", "1"})["removed"] ==
          json{"20261228T111610.424Z"});
    repository.run({"verify", "--all"});
}

}  // namespace released_1_0_cases
