#include "tests/exactness/examination.hpp"

#include "sidecar/base/error.hpp"
#include "tests/exactness/contents.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/soak.hpp"
#include "tests/integration/broker_definitions.hpp"
#include "tests/integration/support.hpp"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <set>

namespace exactness {

namespace {

// What is wrong with the logs, but for those of queues that may have been about to be deleted: of
// these a part can be gone already, as after any crash.
std::vector<std::string> problems_of(const tools::RaReport& raft, const Ledger& ledger,
                                     const Standstill& standstill) {
    std::set<std::string> deleted;
    for (const auto& [queue, time] : ledger.deletions()) {
        if (time <= standstill.end) {
            deleted.insert((queue.vhost == "/" ? "%2F" : queue.vhost) + "_" + queue.name);
        }
    }
    std::vector<std::string> problems = raft.problems;
    for (const tools::RaServer& server : raft.servers) {
        if (!deleted.contains(server.name)) {
            problems.insert(problems.end(), server.problems.begin(), server.problems.end());
        }
    }
    return problems;
}

// By default, an at-least-once dead letter whose target was not up yet waits for three minutes.
harness::BrokerOptions boot_options() {
    return {.hot_backup = false,
            .application_settings = {
                {"rabbit", {"{dead_letter_worker_publisher_confirm_timeout,2000}"}}}};
}

void remove_duplicates(Messages::mapped_type& ids) {
    std::ranges::sort(ids);
    ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
}

// Empties the queues and gives the verdict.
void try_messages(const harness::Broker& booted, const Ledger& ledger,
                  const std::vector<Pipeline>& pipelines, const Standstill& standstill,
                  Examination& examination) {
    // In its definitions, too, they are missing until then.
    integration::wait_for_streams(booted);
    examination.definitions = integration::exported_definitions(booted);
    const Contents contents = take_contents(booted, examination.definitions);
    examination.served = contents.messages;
    examination.unavailable = contents.unavailable;
    const Messages messages = examination.without_resent_messages(contents.messages);
    examination.verdict = judge(ledger.records(), pipelines,
                                without_repeated_dead_letters(messages, pipelines), standstill);
}

void add(tools::RaReport& sum, tools::RaReport report) {
    std::ranges::move(report.servers, std::back_inserter(sum.servers));
    std::ranges::move(report.problems, std::back_inserter(sum.problems));
    sum.entries_in_wal += report.entries_in_wal;
    sum.entries_in_segments += report.entries_in_segments;
}

void add(tools::StreamReport& sum, tools::StreamReport report) {
    sum.segments += report.segments;
    sum.records += report.records;
    std::ranges::move(report.problems, std::back_inserter(sum.problems));
}

}  // namespace

Messages without_repeated_dead_letters(Messages messages, const std::vector<Pipeline>& pipelines) {
    for (const Pipeline& pipeline : pipelines) {
        if (pipeline.runs_at_boot) {
            remove_duplicates(messages[pipeline.to]);
        }
    }
    return messages;
}

int cut_count(int by_default) {
    if (const char* count = std::getenv("HOT_BACKUP_TEST_CUTS")) {
        return std::stoi(count) * (harness::is_soak() ? 10 : 1);
    }
    return harness::is_soak() ? 50 : by_default;
}

bool expects_clean_start() {
    const std::set<hot_backup::RabbitmqVersion> releases{{4, 1, 3}, {4, 2, 5}};
    return releases.contains(harness::tested_version());
}

std::vector<std::string> cleanly_started_vhosts(const harness::Broker& broker) {
    const erlang::Term found = broker.eval(
        "[V || V <- lists:sort(rabbit_vhost:list_names()), true =:="
        " (catch rabbit_vhost_msg_store:successfully_recovered_state(V, msg_store_persistent))].");
    std::vector<std::string> names;
    for (const erlang::Term& name : found.as<erlang::List>()->elements) {
        names.push_back(name.as<erlang::Binary>()->bytes);
    }
    return names;
}

nlohmann::json without_deleted_queues(nlohmann::json definitions, const Ledger& ledger,
                                      const Standstill& standstill) {
    const auto deletions = ledger.deletions();
    const auto is_of_one = [&](const nlohmann::json& definition) {
        const char* key = definition.contains("destination") ? "destination" : "name";
        const auto found = deletions.find({definition.at("vhost"), definition.at(key)});
        return found != deletions.end() && found->second <= standstill.end;
    };
    for (const char* category : {"queues", "bindings"}) {
        auto& all = definitions.at(category);
        all.erase(std::remove_if(all.begin(), all.end(), is_of_one), all.end());
    }
    return definitions;
}

std::string Examination::type_of(const QueueName& queue) const {
    for (const nlohmann::json& definition : definitions.at("queues")) {
        if (definition.at("vhost") == queue.vhost && definition.at("name") == queue.name) {
            return definition.at("arguments").value("x-queue-type", "classic");
        }
    }
    return {};
}

Messages Examination::without_resent_messages(Messages messages) const {
    const bool repeats_resent_messages =
        is_cluster && harness::tested_version() < hot_backup::RabbitmqVersion{3, 9, 0};
    for (auto& [queue, ids] : messages) {
        if (repeats_resent_messages && type_of(queue) == "quorum") {
            remove_duplicates(ids);
        }
    }
    return messages;
}

bool Examination::exact() const {
    return boot_failure.empty() && trespass.empty() && raft_problems.empty() &&
           streams.problems.empty() && verdict.exact();
}

std::string Examination::summary() const {
    std::string text = std::to_string(verdict.checks) + " checks";
    for (const Fault fault : {Fault::lost, Fault::neither, Fault::damaged}) {
        text += ", " + std::to_string(verdict.count(fault)) + " " + to_string(fault);
    }
    for (const auto& [fault, count] : verdict.faults) {
        if (fault != Fault::lost && fault != Fault::neither && fault != Fault::damaged) {
            text += ", " + std::to_string(count) + " " + to_string(fault);
        }
    }
    text += "; Raft: " + std::to_string(raft.servers.size()) + " logs, " +
            std::to_string(raft.entries_in_wal) + " + " + std::to_string(raft.entries_in_segments) +
            " entries, " + std::to_string(raft_problems.size()) +
            " problems; streams: " + std::to_string(streams.records) + " records, " +
            std::to_string(streams.problems.size()) + " problems";
    return text + (boot_failure.empty() ? "" : "; it does not serve");
}

std::string Examination::problems() const {
    std::string text = boot_failure;
    for (const auto* list :
         {&raft_problems, &streams.problems, &verdict.examples, &trespass, &unavailable}) {
        for (const std::string& problem : *list) {
            text += (text.empty() ? "" : "\n") + problem;
        }
    }
    return text;
}

Examination examine(const tools::Image& image, const harness::Broker& original, const Load& load,
                    const Standstill& standstill) {
    Examination examination;
    examination.raft = tools::read_ra_logs(image.data_directory());
    examination.streams = tools::read_streams(image.data_directory());
    examination.raft_problems = problems_of(examination.raft, load.ledger(), standstill);
    try {
        harness::BrokerOptions options = boot_options();
        options.data = image.base;
        options.node = image.node;
        const harness::Broker booted(options);
        examination.clean_starts = cleanly_started_vhosts(booted).size();
        try_messages(booted, load.ledger(), load.pipelines(), standstill, examination);
        // Every queue was used by now.
        examination.trespass = tools::open_below(booted.pid(), original.data_base());
    } catch (const hot_backup::Error& error) {
        examination.boot_failure = error.what();
    }
    return examination;
}

Examination examine(const std::vector<tools::Image>& images, const Ledger& ledger,
                    const std::vector<Pipeline>& pipelines, const Standstill& standstill) {
    Examination examination;
    examination.is_cluster = true;
    std::vector<harness::NodeImage> nodes;
    for (const auto& image : images) {
        add(examination.raft, tools::read_ra_logs(image.data_directory()));
        add(examination.streams, tools::read_streams(image.data_directory()));
        nodes.push_back({image.base, image.node});
    }
    examination.raft_problems = problems_of(examination.raft, ledger, standstill);
    try {
        const harness::Cluster booted(nodes, boot_options());
        for (std::size_t node = 0; node < nodes.size(); ++node) {
            examination.clean_starts += cleanly_started_vhosts(booted.at(node)).size();
        }
        try_messages(booted.at(0), ledger, pipelines, standstill, examination);
    } catch (const hot_backup::Error& error) {
        examination.boot_failure = error.what();
    }
    return examination;
}

}  // namespace exactness
