// `fingerprint`: what the plugin runs on the node of a queue's leader. It reads a description of
// each queue from standard input: docs/internals/protocol.md, "Reading a live queue".
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/contents/node/live_queue.hpp"
#include "sidecar/transfer/messages/fingerprint.hpp"

#include <iostream>

namespace hot_backup {
namespace {

// Returns whether the plugin may ask about another queue.
bool fingerprint_next_queue(ScanCache& scans, Output& output) {
    constexpr std::size_t batch_size = 4096 * Fingerprint::encoded_size;
    Json request;
    // Names need not be UTF-8.
    const auto decoded = [&](const char* key) {
        return from_base64(request.at(key).get<std::string>()).value();
    };
    std::string transient;
    for (std::string line; std::getline(std::cin, line);) {
        request = Json::parse(line);
        if (!request.contains("transient")) {
            break;
        }
        transient += decoded("transient");
    }
    if (request.is_null()) {
        // To the plugin, exit status 0 would mean that the next queue is empty.
        throw_if_interrupted();
        return false;
    }
    const LiveQueue queue{{decoded("vhost"), decoded("queue")},
                          AnyQueueType::from_name(request.at("type").get<std::string>()),
                          request.at("node").get<std::string>(),
                          request.at("roots").get<LiveDirectory::Roots>(),
                          request.contains("max_priority")
                              ? std::optional(request.at("max_priority").get<std::int64_t>())
                              : std::nullopt,
                          request.value("directory", std::string()),
                          request.value("applied_index", std::uint64_t{0}),
                          std::move(transient)};
    const auto version = RabbitmqVersion::of(request.at("source_version").get<std::string>());

    std::optional<IdentityRules> rules;
    if (const auto text = request.at("identity_rules").get<std::string>(); !text.empty()) {
        rules = decode_identity_rules(text);
    }

    std::string batch;
    const auto print_batch = [&] {
        output.message({{"message_type", "fingerprints"}, {"data", to_base64(batch)}});
        batch.clear();
    };
    read_live_queue(
        queue, {version.value_or(RabbitmqVersion{}), decoded("source_queue")}, scans,
        [&](Message message) {
            const auto fingerprint = rules ? Fingerprint::of(stable_identity_of(message, *rules))
                                           : fingerprint_of(message);
            fingerprint.append_to(batch);
            if (batch.size() >= batch_size) {
                print_batch();
            }
        },
        [&] {
            batch.clear();
            output.message({{"message_type", "restart"}});
        });
    print_batch();
    return request.value("stay", false);
}

ExitCode fingerprint_command(Output& output) {
    ScanCache scans;
    while (fingerprint_next_queue(scans, output)) {
        output.message({{"message_type", "complete"}});
        output.finish();
    }
    return exit_done;
}

}  // namespace

// For the plugin: identifies the messages in a live queue on this machine.
void define_fingerprint(Commands& commands) {
    commands.add(plugin_command<fingerprint_command>("fingerprint"));
}

}  // namespace hot_backup
