// What a restore drill finds in backups that are not what they say.
#include "tests/harness/administration.hpp"
#include "tests/harness/skip.hpp"
#include "tests/sandbox/support.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace findings_cases {

using namespace harness;
using namespace sandbox_test;

namespace {

// Directories of queues tell in a file whose they are.
std::string directory_of(const BackedUpNode& node, const std::string& queue) {
    constexpr std::string_view file = ".queue_name";
    for (auto path :
         paths_of(node.repository(), node.backup, "data/msg_stores/", std::string(file))) {
        if (content_of(node.repository(), node.backup, path).find("QUEUE: " + queue + "\n") !=
            std::string::npos) {
            return path.substr(0, path.size() - file.size());
        }
    }
    throw hot_backup::Error(hot_backup::ErrorCode::failed, "no directory of the queue " + queue);
}

Contents without(const BackedUpNode& node, const std::string& begin, const std::string& end) {
    Contents contents;
    for (const auto& path : paths_of(node.repository(), node.backup, begin, end)) {
        contents[path] = std::nullopt;
    }
    return contents;
}

// What a drill finds in the node's backup once its files are these.
std::vector<nlohmann::json> findings_with(const BackedUpNode& node, const Contents& contents) {
    const auto changed = rewrite_backup(node.repository(), node.backup, contents);
    const TempDir scratch;
    const auto result = drill(node.repository(), changed, scratch.path());
    UNSCOPED_INFO(result.output);
    auto found = lines_of(result, "difference");
    CHECK(result.exit_code == 3);
    CHECK(result.line("summary").at("differences") == found.size());
    CHECK(result.line("error").at("message").get<std::string>().starts_with(
        std::to_string(found.size()) + " difference"));
    CHECK(names_in(scratch.path()).empty());
    // A job of the node, such as the drill of `setup`, passes on only the error.
    CHECK_THAT(result.line("error").at("hint"),
               Catch::StartsWith("`show " + changed + " --list findings`"));
    const auto listed =
        run_cli({"show", changed, "--list", "findings", "-r", node.repository(), "--json"});
    CHECK(lines_of(listed, "finding").size() == found.size());
    std::ranges::sort(found, {}, [](const auto& line) {
        return line.at("kind").template get<std::string>() +
               line.at("name").template get<std::string>();
    });
    return found;
}

// The broker does not notice that the last chunk is cut off.
Contents with_truncated_stream(const BackedUpNode& node) {
    Contents contents;
    for (const auto& path : paths_of(node.repository(), node.backup, "data/stream/", ".segment")) {
        auto content = content_of(node.repository(), node.backup, path);
        if (content.size() > 1000) {  // the other one is empty
            content.pop_back();
            contents[path] = content;
        }
    }
    REQUIRE(contents.size() == (has_streams() ? 1 : 0));
    return contents;
}

}  // namespace

TEST_CASE("a queue's lost files, lost quorum logs and a truncated stream are found, and no more") {
    auto& node = backed_up_node();
    auto contents = without(node, directory_of(node, "lazy"), "");
    contents.merge(without(node, "data/quorum/", ".wal"));
    contents.merge(without(node, "data/quorum/", ".segment"));
    contents.merge(with_truncated_stream(node));
    const auto found = findings_with(node, contents);
    REQUIRE(found.size() == (has_streams() ? 4 : 3));

    CHECK(found[0].at("kind") == "queue");
    CHECK(found[0].at("vhost") == "/");
    CHECK(found[0].at("name") == "lazy");
    CHECK(found[0].at("aspect") == "messages");
    CHECK(found[0].at("expected") == 300);
    CHECK(found[0].at("found") == 0);

    CHECK(found[1].at("name") == "quorum");
    CHECK(found[1].at("vhost") == awkward_vhost);
    CHECK(found[2].at("name") == "quorum ✓");
    for (const auto& difference : {found[1], found[2]}) {
        CHECK(difference.at("aspect") == "files");
        CHECK(difference.at("found") == "missing");
    }

    if (can_check_streams()) {
        CHECK(found[3].at("name") == "stream");
        CHECK(found[3].at("aspect") == "last_offset");
        CHECK(found[3].at("expected") < node.load.stream_records - 1);
        CHECK(found[3].at("found") == node.load.stream_records - 1);
    }
}

TEST_CASE("definitions that are not those of the files are found one by one") {
    auto& node = backed_up_node();
    import_definitions(node.broker, R"({"policies": [
        {"vhost": "/", "name": "länge", "pattern": "^never", "apply-to": "queues", "priority": 1,
         "definition": {"max-length": 999}}]})");
    harness::add_user(node.broker, "newcomer", "secret");
    node.broker.eval(R"(rabbit_runtime_parameters:clear_global(<<"site">>, <<"tests">>).)");
    const auto created = create_backup(node.broker, node.repository());
    REQUIRE(created.exit_code == 0);
    const auto later = created.line("summary").at("backup").get<std::string>();
    const auto found = findings_with(
        node, {{"metadata/snapshot", content_of(node.repository(), later, "metadata/snapshot")}});
    REQUIRE(found.size() == 3);
    CHECK(found[0].at("kind") == "global parameter");
    CHECK(found[0].at("name") == "site");
    CHECK(found[0].at("expected").is_null());
    CHECK(found[0].at("found").at("value") == nlohmann::json{{"rack", 7}});
    CHECK(found[1].at("kind") == "policy");
    CHECK(found[1].at("name") == "länge");
    CHECK(found[1].at("vhost") == "/");
    CHECK(found[1].at("expected") == nlohmann::json{{"definition", {{"max-length", 999}}}});
    CHECK(found[1].at("found") == nlohmann::json{{"definition", {{"max-length", 1000000}}}});
    CHECK(found[2].at("kind") == "user");
    CHECK(found[2].at("name") == "newcomer");
    CHECK(found[2].at("found").is_null());
}

}  // namespace findings_cases
