// Runs docs/tutorial.md from its text, on a terminal, and compares the output that it shows.
#include "sidecar/base/pattern.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/s3/stand_in.hpp"
#include "tests/schedule/reader.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace tutorial_cases {
namespace {

using namespace harness;
using namespace schedule_tests;
using hot_backup::Pattern;

constexpr const char* example_identity = "rabbitmq-cluster-id-hgJiUduO8OU1VpWmkN6ANg";
constexpr const char* part_two = "Part 2: A cluster, a bucket and an alert";

std::string identity_of(const Broker& node) {
    return node.eval("rabbit_hot_backup_identity:id().").as<erlang::Binary>()->bytes;
}

std::string steps(const std::string& first, const std::string& next = {}) {
    return passage("tutorial.md", first, next);
}

// The recovery command that `setup` prints in this text.
std::string kept_line(const std::string& text) {
    return Pattern(R"((?m)^  (rabbitmq-hot-backup recover .*))", {}).find_all(text).at(0)[1];
}

}  // namespace

TEST_CASE("the tutorial's first part works on one node") {
    skip_without_undo_log();
    const auto text = steps("Tutorial", part_two);
    CHECK(shows(steps("4. Lose the data, and restore it", part_two), kept_line(text)));
    const TempDir home;
    const Broker node(readers_machine());
    Reader reader;
    reader.examples[example_identity] = identity_of(node);
    reader.follow(text, node, home.path());
    CHECK(identity_of(node) != reader.examples[example_identity]);
    expect_orders(node, "orders", 150);
}

TEST_CASE("the tutorial's second part recovers a cluster from its bucket") {
    skip_without_undo_log();
    S3Server::skip_unless_installed(S3Product::minio);
    const auto protection = steps(part_two, "6. Trigger an alert");
    const auto alert = steps("6. Trigger an alert", "7. Recover on a new machine");
    const auto recovery = steps("7. Recover on a new machine");
    CHECK(shows(recovery, kept_line(protection)));

    const S3Server store(S3Product::minio);
    const StandIn chat([](const auto&) { return StandInAnswer{}; });
    Reader reader;
    reader.examples = {{"https://s3.example.com:9000", store.endpoint()},
                       {"https://chat.example.com", chat.url()},
                       {"YOUR_KEY", S3Server::access_key},
                       {"YOUR_SECRET", S3Server::secret_key}};
    const TempDir kept;
    {
        const TempDir home;
        Cluster cluster(3, readers_machine(store));
        const auto& node = cluster.at(0);
        reader.examples[example_identity] = identity_of(node);
        reader.follow(steps("1. Publish some orders", "2. Protect the node") + protection +
                          steps("3. Undo an accident", "4. Lose the data, and restore it") + alert,
                      node, home.path());

        const auto quotation = Pattern("(?m)^> (.*)", {}).find_all(alert).at(0)[1];
        for (std::size_t number = 0; number < cluster.size(); ++number) {
            const auto expected = reader.adapted(quotation, cluster.at(number), home.path());
            const auto is_quoted = [&](const auto& sent) { return shows(sent.body, expected); };
            wait_for(expected, [&] { return std::ranges::any_of(chat.requests(), is_quoted); });
        }
        const Pattern file_to_keep(R"((?m)^  the .*: (/\S+))", {});
        for (const auto& file : file_to_keep.find_all(reader.printed())) {
            std::filesystem::copy(file[1], kept.path());
        }
        cluster.kill9();
    }
    const Broker replacement(readers_machine(store));
    reader.follow(recovery, replacement, kept.path());
    expect_orders(replacement, "orders", 150);
}

}  // namespace tutorial_cases
