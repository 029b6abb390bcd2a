#include "tests/exactness/listing.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/contents/backup_directory.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/rabbitmq/queue/quorum_queue.hpp"
#include "sidecar/rabbitmq/queue/stream_queue.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/stored_statistics.hpp"
#include "tests/exactness/message.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <algorithm>
#include <array>

namespace exactness {

namespace {

using MessageIds = Messages::mapped_type;

// A queue that was being declared or deleted may lack files, and owes no message.
std::vector<QueueName> established_queues(const Ledger& ledger, const Standstill& standstill) {
    const auto deletions = ledger.deletions();
    const auto owed = [&](const auto& message) { return is_owed(message.second, standstill); };
    std::vector<QueueName> queues;
    for (const auto& [queue, records] : ledger.records()) {
        const auto deletion = deletions.find(queue);
        if ((deletion == deletions.end() || deletion->second > standstill.end) &&
            std::ranges::any_of(records, owed)) {
            queues.push_back(queue);
        }
    }
    return queues;
}

MessageIds listed_ids(const StoredBackup& backup, const QueueName& queue, bool boots = false) {
    const harness::TempDir scratch;
    const std::filesystem::path bodies = scratch / "bodies";
    const harness::CliResult listed =
        harness::run_cli({"messages", backup.id, "--queue", queue.vhost + "/" + queue.name,
                          "--body-dir", bodies, "--repository", backup.repository});
    if (listed.exit_code != 0 ||
        boots != (listed.error_output.find("booted broker") != std::string::npos)) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                to_string(queue) + ": " + listed.error_output);
    }
    MessageIds ids;
    for (auto left = std::ranges::count(listed.output, '\n'); left > 0; --left) {
        ids.push_back(id_of(harness::read_file(bodies / std::to_string(ids.size() + 1))));
    }
    return ids;
}

// A stream's directory is VHOST_NAME_TIME, with underscores for special characters.
std::unique_ptr<hot_backup::QueueContents> open_replica(hot_backup::DataDirectory& files,
                                                        const QueueName& stream) {
    std::string prefix = stream.vhost + "_" + stream.name + "_";
    std::ranges::replace_if(
        prefix, [](char c) { return c == '/' || c == ' '; }, '_');
    for (const auto& file : files.list("stream")) {
        const std::string directory = std::filesystem::path(file.path).parent_path().filename();
        if (directory.starts_with(prefix)) {
            return hot_backup::open_stream(std::array{&files}, directory);
        }
    }
    throw hot_backup::Error(hot_backup::ErrorCode::failed, "no replica of " + to_string(stream));
}

// What a quorum queue or a stream has if the member in this part is elected.
MessageIds ids_of_member(const hot_backup::Repository& repository, const std::string& part,
                         const QueueName& queue, bool is_stream) {
    hot_backup::BackupDirectory files(repository, part, [](std::uint64_t) {});
    hot_backup::RaSystem member(files, repository.read_manifest(part).summary().node);
    const auto contents =
        is_stream ? open_replica(files, queue)
                  : hot_backup::open_quorum_queue(std::array{&member}, queue.vhost, queue.name);
    const auto version = harness::tested_version();
    MessageIds ids;
    for (std::uint64_t position = 0; position < contents->counts().messages; ++position) {
        const auto bytes = contents->read(position).bytes;
        const auto message = is_stream ? hot_backup::message_of_record(bytes, queue.name, version)
                                       : hot_backup::message_of_term(bytes, version);
        ids.push_back(id_of(message.body));
    }
    return ids;
}

// A boot returns the messages that consumers of a quorum queue held in an order of its own.
MessageIds comparable(MessageIds ids, const std::string& type) {
    if (type == "quorum") {
        std::ranges::sort(ids);
    }
    return ids;
}

// The readers take the member with the newest log. A boot may elect any member whose log is as new
// as a majority's, and drops what the others have beyond it, which was never confirmed.
bool is_of_another_member(const StoredBackup& backup, const QueueName& queue,
                          const std::string& type, const MessageIds& served) {
    const auto repository = hot_backup::open_repository(backup.repository);
    const auto has_the_same = [&](const std::string& part) {
        return comparable(ids_of_member(repository, part, queue, type == "stream"), type) == served;
    };
    return type != "classic" && std::ranges::any_of(repository.parts_here(backup.id), has_the_same);
}

bool changes_at_boot(const QueueName& queue, const std::vector<Pipeline>& pipelines) {
    return std::ranges::any_of(pipelines, [&](const Pipeline& pipeline) {
        return pipeline.runs_at_boot && (queue == pipeline.from || queue == pipeline.to);
    });
}

void compare_with_boot(const StoredBackup& backup, const QueueName& queue, const MessageIds& ids,
                       const Examination& boot, Listing& listing) {
    if (!boot.served.contains(queue)) {
        listing.differences.push_back(to_string(queue) + " was not served");
        return;
    }
    const std::string type = boot.type_of(queue);
    const MessageIds listed = comparable(ids, type);
    const MessageIds served = comparable(boot.served.at(queue), type);
    if (listed == served) {
        return;
    }
    const auto equal = std::ranges::mismatch(listed, served).in1 - listed.begin();
    auto& findings =
        is_of_another_member(backup, queue, type, served) ? listing.elections : listing.differences;
    findings.push_back(to_string(queue) + ": " + std::to_string(listed.size()) + " listed, " +
                       std::to_string(served.size()) + " served, the first " +
                       std::to_string(equal) + " equal");
}

// In a backup that the ledger proves exact, a shortfall is a false alarm of the product.
void compare_with_own_counts(const StoredBackup& backup, const Messages& messages,
                             Listing& listing) {
    const auto compare = [&](const hot_backup::QueueStatistics& counts) {
        if (!counts.expected) {
            return;
        }
        const QueueName queue{counts.vhost, counts.name};
        const std::size_t found =
            messages.contains(queue) ? messages.at(queue).size() : listed_ids(backup, queue).size();
        listing.expected += *counts.expected;
        if (found < *counts.expected) {
            listing.differences.push_back(to_string(queue) + ": " + std::to_string(found) +
                                          " listed, " + std::to_string(*counts.expected) +
                                          " expected by its own counts");
        }
    };
    const auto repository = hot_backup::open_repository(backup.repository);
    for (const auto& part : repository.has_cluster(backup.id) ? repository.parts_here(backup.id)
                                                              : std::vector{backup.id}) {
        hot_backup::read_statistics(repository, part, compare);
    }
}

}  // namespace

std::string Listing::summary() const {
    std::string text =
        "readers: " + std::to_string(verdict.checks) + " checks, " + std::to_string(expected) +
        " messages expected; " + std::to_string(verdict.late_dead_letters) +
        " at-most-once dead letters in the " + std::to_string(time_to_pause.count()) +
        " ms before the pause, in neither queue:";
    for (const auto& [source, count] : verdict.missed_dead_letters) {
        text += " " + std::to_string(count) + " (" + source.name + ")";
    }
    text += verdict.missed_dead_letters.empty() ? " 0" : "";
    for (const std::string& election : elections) {
        text += "; another member was elected for " + election;
    }
    return text;
}

std::string Listing::problems() const {
    std::string text;
    for (const auto* list : {&verdict.examples, &differences}) {
        for (const std::string& problem : *list) {
            text += "readers: " + problem + "\n";
        }
    }
    return text;
}

Listing examine_listing(const StoredBackup& backup, const Examination& boot, const Load& load,
                        const Standstill& standstill) {
    Listing listing;
    listing.time_to_pause =
        std::chrono::ceil<std::chrono::milliseconds>(standstill.begin - standstill.backup_began);
    const Messages served = without_repeated_dead_letters(boot.served, load.pipelines());
    Messages messages;
    for (const QueueName& queue : established_queues(load.ledger(), standstill)) {
        // Before 3.10, each read of a quorum queue boots a sandbox, so only one is read.
        if (!harness::has_quorum_reader() && boot.type_of(queue) == "quorum") {
            messages[queue] = queue == load.pipelines().front().to ? listed_ids(backup, queue, true)
                                                                   : served.at(queue);
            continue;
        }
        messages[queue] = listed_ids(backup, queue);
        if (!changes_at_boot(queue, load.pipelines())) {
            compare_with_boot(backup, queue, messages[queue], boot, listing);
        }
    }
    compare_with_own_counts(backup, messages, listing);
    listing.verdict = judge(load.ledger().records(), load.pipelines(),
                            boot.without_resent_messages(messages), standstill);
    return listing;
}

}  // namespace exactness
