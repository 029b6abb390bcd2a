// Runs docs/tutorial.md from its text, on a terminal, and compares the output that it shows.
#include "sidecar/base/pattern.hpp"
#include "sidecar/base/shell_word.hpp"
#include "tests/compatibility/machine.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/wait.hpp"
#include "tests/s3/stand_in.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace tutorial_cases {
namespace {

using namespace harness;
using hot_backup::Pattern;
using hot_backup::shell_word;
namespace fs = std::filesystem;

std::string substituted(std::string_view text, const std::string& expression,
                        const std::string& replacement) {
    const Pattern pattern(expression, {});
    std::string result;
    while (const auto match = pattern.find(text)) {
        const auto start = static_cast<std::size_t>(match->data() - text.data());
        result.append(text.substr(0, start)).append(replacement);
        text.remove_prefix(start + match->size());
    }
    return result.append(text);
}

// Without colours, line breaks, backup IDs and times.
std::string comparable(const std::string& text) {
    const auto plain = substituted(substituted(text, R"(\e\[[\d;?]*\w)", ""), R"(\s+)", " ");
    return substituted(plain, R"(\d{8}T[\d.]+Z|\d\d:\d\d:\d\d|(\d[\d.]* (ms|s|min)\b ?)+)", "TIME");
}

// Whether the output has the passages between the omissions, in their order.
bool shows(const std::string& output, const std::string& shown) {
    const auto text = comparable(output);
    const auto passages = substituted(comparable(shown), R"(\.\.\.)", "\n");
    std::size_t position = 0;
    for (const auto& passage : Pattern(R"(\S.*\S)", {}).find_all(passages)) {
        position = text.find(passage[0], position);
        if (position == std::string::npos) {
            return false;
        }
        position += passage[0].size();
    }
    return true;
}

struct Reader {
    S3Server store{S3Product::minio};
    StandIn chat{[](const auto&) { return StandInAnswer{}; }};
    std::string printed;
    std::string identity;

    // A machine that trusts the store's CA, and knows nothing else of it.
    BrokerOptions machine() const {
        auto environment = store.environment();
        for (auto& [name, value] : environment) {
            value.reset();
        }
        environment["SSL_CERT_FILE"] = store.ca_file();
        environment["AWS_EC2_METADATA_DISABLED"] = "true";
        environment["TERM"] = "dumb";
        environment["TZ"] = compatibility::zone_at_noon();
        return {.environment = environment};
    }

    std::string adapted(std::string text, const Broker& node, const fs::path& home) const {
        const std::map<std::string, std::string> examples{
            {"https://s3.example.com:9000", store.endpoint()},
            {"https://chat.example.com", chat.url()},
            {"localhost:5672(?!\\d)", "127.0.0.1:" + std::to_string(node.amqp_port())},
            {"YOUR_KEY", S3Server::access_key},
            {"YOUR_SECRET", S3Server::secret_key},
            {"rabbit@a", node.node()},
            {"rabbitmq-cluster-id-hgJiUduO8OU1VpWmkN6ANg", identity},
            {"/home/you", home},
            {"python3 ", "/usr/bin/python3 "},
            {"sudo ", "env "}};
        for (const auto& [example, real] : examples) {
            text = substituted(text, example, real);
        }
        return text;
    }

    void type(const std::string& command, const std::string& shown, const Broker& node,
              const fs::path& home) {
        const auto line = "stty rows 500 cols 200; cd " + shell_word(home) + " && " + command;
        const auto result =
            node.shell("script -qec " + shell_word(line) + " /dev/null", std::chrono::minutes(8));
        INFO("$ " << command << '\n' << result.output << result.error_output);
        REQUIRE((result.exit_code != 0) == (shown.find("ERROR") != std::string::npos));
        CHECK(shows(result.output, shown));
        CHECK((result.output.find("WARNING") == std::string::npos) ==
              (shown.find("WARNING") == std::string::npos));
        CHECK_THAT(result.output, !Catch::Contains("[y/N]"));
        printed += result.output;
    }

    // `cat` shows a file that the reader saves, and a quotation is a notification.
    void follow(const std::string& part, const Broker& node, const fs::path& home) {
        const Pattern step(R"((?m)^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ |```).*\n)*)|^> (.*))", {});
        for (const auto& found : step.find_all(adapted(part, node, home))) {
            if (found[0].starts_with('>')) {
                const auto is_quoted = [&](const auto& sent) { return shows(sent.body, found[3]); };
                wait_for("the alert",
                         [&] { return std::ranges::any_of(chat.requests(), is_quoted); });
            } else if (found[1].starts_with("cat ")) {
                write_file(home / found[1].substr(4), found[2]);
            } else {
                type(found[1], found[2], node, home);
            }
        }
    }
};

}  // namespace

TEST_CASE("the tutorial works as it is written") {
    S3Server::skip_unless_installed(S3Product::minio);
    const auto text = read_file(source_path("docs/tutorial.md"));
    const auto disaster = text.find("## 5. Recover on a new machine");
    REQUIRE(disaster != std::string::npos);
    Reader reader;
    const TempDir kept;
    {
        const TempDir home;
        Cluster cluster(3, reader.machine());
        reader.identity =
            cluster.at(0).eval("rabbit_hot_backup_identity:id().").as<erlang::Binary>()->bytes;
        reader.follow(text.substr(0, disaster), cluster.at(0), home.path());
        for (const auto& file : Pattern(R"((?m)^  the .*: (/\S+))", {}).find_all(reader.printed)) {
            fs::copy(file[1], kept.path());
        }
        cluster.kill9();
    }
    const Broker replacement(reader.machine());
    const auto recovery = text.substr(disaster);
    const auto kept_line = Pattern("AWS_ENDPOINT_URL_S3=.*", {}).find_all(text).at(0)[0];
    CHECK(shows(substituted(recovery, R"(\\\n)", ""), kept_line));
    reader.follow(recovery, replacement, kept.path());

    AmqpClient client(replacement.amqp_port());
    for (int number = 1; number <= 150; ++number) {
        REQUIRE(client.get("orders") == "order " + std::to_string(number));
    }
    CHECK_FALSE(client.get("orders"));
}

}  // namespace tutorial_cases
