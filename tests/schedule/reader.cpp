#include "tests/schedule/reader.hpp"

#include "sidecar/base/pattern.hpp"
#include "sidecar/base/shell_word.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/time_zone.hpp"

#include <catch2/catch.hpp>

namespace schedule_tests {
namespace {

using hot_backup::Pattern;
using hot_backup::shell_word;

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

std::string comparable(const std::string& text) {
    const auto plain = substituted(substituted(text, R"(\e\[[\d;?]*\w|\\\n)", ""), R"(\s+)", " ");
    return substituted(plain, R"(\d{8}T[\d.]+Z|\d\d:\d\d:\d\d|(\d[\d.]* (ms|s|min)\b ?)+)", "TIME");
}

bool mentions(const std::string& text, const char* word) {
    return text.find(word) != std::string::npos;
}

}  // namespace

std::string passage(const std::string& page, const std::string& heading,
                    const std::string& next_heading) {
    const auto text = harness::read_file(harness::source_path("docs/" + page));
    const auto position_of = [&](const std::string& title) {
        const auto position = text.find("# " + title + '\n');
        INFO(page << ": " << title);
        REQUIRE(position != std::string::npos);
        return position;
    };
    const auto end = next_heading.empty() ? text.size() : position_of(next_heading);
    return text.substr(0, end).substr(position_of(heading));
}

bool shows(const std::string& output, const std::string& shown) {
    const auto text = comparable(output);
    const auto passages = substituted(comparable(shown), R"(\.\.\.)", "\n");
    std::size_t position = 0;
    for (const auto& expected : Pattern(R"(\S.*\S)", {}).find_all(passages)) {
        position = text.find(expected[0], position);
        if (position == std::string::npos) {
            return false;
        }
        position += expected[0].size();
    }
    return true;
}

harness::BrokerOptions readers_machine() {
    return {.environment = {{"AWS_EC2_METADATA_DISABLED", "true"},
                            {"TERM", "dumb"},
                            {"TZ", harness::zone_at_noon()}}};
}

harness::BrokerOptions readers_machine(const harness::S3Server& store) {
    auto machine = readers_machine();
    machine.environment["SSL_CERT_FILE"] = store.ca_file();
    for (const auto& variable : store.environment()) {
        machine.environment.try_emplace(variable.first, std::nullopt);
    }
    return machine;
}

void Reader::follow(const std::string& text, const harness::Broker& node,
                    const std::filesystem::path& home) {
    const Pattern step(R"((?m)^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ |```).*\n)*))", {});
    const auto steps = step.find_all(text);
    REQUIRE_FALSE(steps.empty());
    for (const auto& found : steps) {
        const auto& command = found[1];
        const auto shown = adapted(found[2], node, home);
        if (const auto stand_in = stand_ins.find(command); stand_in != stand_ins.end()) {
            stand_in->second();
        } else if (command.starts_with("cat ")) {
            harness::write_file(home / command.substr(4), shown);
        } else {
            type(adapted(command, node, home), shown, node, home);
        }
    }
}

std::string Reader::adapted(std::string text, const harness::Broker& node,
                            const std::filesystem::path& home) const {
    const std::map<std::string, std::string> on_this_machine{
        {R"(localhost:5672(?!\d))", "127.0.0.1:" + std::to_string(node.amqp_port())},
        {R"(rabbit@\w+)", node.node()},
        {"/var/lib/rabbitmq/mnesia", node.data_base()},
        {"/var/backups/rabbitmq", node.repository()},
        {"/home/you", home},
        {"python3 ", "/usr/bin/python3 "},
        {"sudo ", "env "}};
    for (const auto* replacements : {&on_this_machine, &examples}) {
        for (const auto& [example, real] : *replacements) {
            text = substituted(text, example, real);
        }
    }
    return text;
}

void Reader::type(const std::string& command, const std::string& shown, const harness::Broker& node,
                  const std::filesystem::path& home) {
    // A test machine's packages must never be changed, even if a guide's command changes.
    REQUIRE_FALSE(Pattern(R"(\b(apt|systemctl) )", {}).matches(command));
    const auto line = "stty rows 500 cols 200; cd " + shell_word(home) + " && " + command;
    const auto result =
        node.shell("script -qec " + shell_word(line) + " /dev/null", std::chrono::minutes(8));
    INFO("$ " << command << '\n' << result.output << result.error_output);
    REQUIRE((result.exit_code != 0) == mentions(shown, "ERROR"));
    CHECK(shows(result.output, shown));
    CHECK(mentions(result.output, "WARNING") == mentions(shown, "WARNING"));
    CHECK_FALSE(mentions(result.output, "[y/N]"));
    printed_ += result.output;
}

void expect_orders(const harness::Broker& node, const std::string& queue, int count) {
    INFO(queue << " on " << node.node());
    harness::AmqpClient client(node.amqp_port());
    for (int number = 1; number <= count; ++number) {
        REQUIRE(client.get(queue) == "order " + std::to_string(number));
    }
    CHECK_FALSE(client.get(queue));
}

void publish_orders(const harness::Broker& node, const std::string& queue, int first, int last) {
    harness::AmqpClient client(node.amqp_port());
    for (int number = first; number <= last; ++number) {
        client.publish("", queue, "order " + std::to_string(number));
    }
}

}  // namespace schedule_tests
