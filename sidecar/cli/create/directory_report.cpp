#include "sidecar/cli/create/directory_report.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/output/damage_report.hpp"
#include "sidecar/contents/backup_queues.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr const char* salvage_hint =
    "No backup was created. Add --salvage to back up everything that can be read.";

std::string queue_label(const QueueName& queue) {
    return printable(queue.name) + " in virtual host " + printable(queue.vhost);
}

std::string short_list(const std::vector<std::string>& names) {
    constexpr std::size_t most = 10;
    if (names.size() <= most) {
        return joined(names, ", ");
    }
    return joined({names.begin(), names.begin() + most}, ", ") + " and " +
           std::to_string(names.size() - most) + " more";
}

// A boot forwards dead letters to their targets.
std::uint64_t without_dead_letters(const QueueCounts& counts) {
    return counts.messages - counts.dead_letters;
}

std::optional<QueueCounts> counts_in_backup(BackupQueues& backup, const QueueName& queue) {
    try {
        return backup.open(queue)->counts();
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
        return std::nullopt;
    }
}

}  // namespace

void throw_if_damaged(const NodeDirectory& directory, CheckedNode& checked, Output& output) {
    const auto& damage = checked.findings().damage;
    if (damage.empty()) {
        return;
    }
    for (const auto& warning : damage_warnings(checked.findings())) {
        output.warning(warning);
    }
    auto report = DirectoryReport(checked, false).json();
    report["message_type"] = "directory_damage";
    output.message(report);
    auto first = damage.front();
    first.path = directory.path / first.path;
    throw Error(
        ErrorCode::damaged,
        describe_damage(first) +
            (damage.size() > 1
                 ? " (and " + plural(damage.size() - 1, "more location", "more locations") + ")"
                 : ""),
        salvage_hint);
}

DirectoryReport::DirectoryReport(CheckedNode& checked, bool salvage)
    : findings_(checked.findings()), salvage_(salvage) {
    for (const auto& found : findings_.queues) {
        Queue queue{.type = found.type,
                    .in_files = checked.counts(found),
                    .loss = found.loss,
                    .has_files = true,
                    .name_is_derived = found.name_is_derived};
        if (queue.in_files) {
            queue.messages = queue.in_files->messages;
            // A crash leaves such entries too, so they count only where damage is suspected.
            queue.loss.possible |= salvage && queue.in_files->incomplete > 0;
        } else {
            queue.fate = Fate::unreadable;
        }
        queue.one_member = found.members.size() > 1;
        queues_.emplace(found.name, std::move(queue));
    }
}

DirectoryReport::DirectoryReport(CheckedNode& checked, const RevivedNode& revived, bool salvage)
    : DirectoryReport(checked, salvage) {
    std::set<QueueName> known = revived.undeclared();
    for (const auto& name : known) {
        auto& queue = queues_.at(name);
        queue.declared_anew = salvage;
        queue.fate = salvage ? Fate::not_started : Fate::undeclared;
    }
    for (const auto& queue : revived.queues()) {
        add_served(queue);
        known.insert({queue.served.vhost, queue.served.name});
    }
    // The others are exclusive queues, which end with their connection.
    std::erase_if(queues_, [&](const auto& queue) { return !known.contains(queue.first); });
}

void DirectoryReport::add_served(const RevivedQueue& revived) {
    const auto& served = revived.served;
    const QueueName name{served.vhost, served.name};
    auto& queue = queues_[name];
    if (queue.type != served.type) {
        // Files of a deleted queue with the same name.
        queue = {.type = served.type};
    }
    queue.state = revived.out_of_reach ? "out_of_reach" : served.state;
    queue.one_member = revived.alone;
    if (revived.out_of_reach) {
        queue.fate = queue.has_files ? Fate::needs_others : Fate::elsewhere;
        return;
    }
    queue.fate = served.running() ? Fate::recovered : Fate::not_started;
    if (!queue.messages && served.running() && served.ready) {
        queue.messages = *served.ready + served.unacknowledged.value_or(0);
    }
    // A classic queue may be without files until its first message is written.
    queue.loss.possible |= !queue.has_files && served.type.is_replicated();
}

void DirectoryReport::throw_if_queues_need_salvage() const {
    // An undeclared classic queue may have been transient, and a stream deleted. But metadata
    // without any queue is damaged.
    const bool all_undeclared = names_with(Fate::undeclared).size() == queues_.size();
    const auto lost = names_where([&](const Queue& queue) {
        return queue.fate == Fate::not_started ||
               (queue.fate == Fate::undeclared &&
                (all_undeclared || queue.type == QueueType::quorum));
    });
    if (lost.empty() || salvage_) {
        return;
    }
    throw Error(ErrorCode::damaged,
                "the directory is corrupt: " + plural(lost.size(), "queue", "queues") +
                    " cannot be started from it: " + short_list(lost),
                std::string(lost.size() > names_with(Fate::not_started).size()
                                ? "The node's metadata lacks queues whose files exist. It is "
                                  "corrupt, or they were declared in the node's last seconds. "
                                : "") +
                    salvage_hint);
}

std::vector<std::string> DirectoryReport::compare_with_backup(Repository repository,
                                                              const std::string& backup) {
    std::vector<Repository> repositories;
    repositories.push_back(std::move(repository));
    const auto nodes = find_backup_set(repositories, backup);
    BackupQueues stored(nodes, [](std::uint64_t) { throw_if_interrupted(); });
    std::vector<std::string> lines;
    for (auto& [name, queue] : queues_) {
        if (!queue.in_files || queue.in_files->messages == 0 ||
            (queue.fate != Fate::recovered && queue.fate != Fate::not_started)) {
            continue;
        }
        const auto counts = counts_in_backup(stored, name);
        if (!counts && queue.fate == Fate::recovered) {
            continue;  // the readers decline it, and a boot serves it
        }
        const auto kept = counts ? without_dead_letters(*counts) : 0;
        if (const auto had = without_dead_letters(*queue.in_files); kept < had) {
            queue.messages = counts ? counts->messages : 0;
            queue.loss.known += had - kept;
            lines.push_back("RabbitMQ dropped " + plural(had - kept, "message", "messages") +
                            " of " + queue_label(name) + " when it booted");
        }
    }
    return lines;
}

std::vector<std::string> DirectoryReport::warnings() const {
    auto lines = damage_warnings(findings_);
    const auto add = [&](const std::vector<std::string>& names, std::string_view one,
                         std::string_view many, const std::string& text) {
        if (!names.empty()) {
            lines.push_back(plural(names.size(), one, many) + " " + text + ": " +
                            short_list(names));
        }
    };
    add(names_with(Fate::elsewhere), "queue was", "queues were",
        "on other nodes of the cluster, so the backup has the definition but no message");
    add(names_with(Fate::needs_others), "queue needs", "queues need",
        "other nodes of the cluster to start. The backup has this node's files; to read them "
        "without the others, add --no-boot");
    add(names_where([](const Queue& queue) { return queue.one_member; }), "quorum queue",
        "quorum queues",
        "had members on other nodes. The backup has all that this node had, but the others may "
        "have had later messages");
    add(names_with(Fate::undeclared), "queue has", "queues have",
        "files, but no entry in the node's metadata. If they were durable, add --salvage to "
        "recover them");
    add(names_where([](const Queue& queue) { return queue.declared_anew; }), "queue was",
        "queues were",
        "missing from the node's metadata and declared again, without arguments and bindings");
    add(names_where([](const Queue& queue) { return queue.name_is_derived; }), "queue has",
        "queues have", "a name derived from its directory, because no file has the original");
    add(names_where([](const Queue& queue) { return !queue.has_files && queue.loss.possible; }),
        "queue has", "queues have", "no files on this node, so messages are possibly lost");
    add(names_where(
            [](const Queue& queue) { return queue.in_files && queue.in_files->incomplete > 0; }),
        "queue has", "queues have",
        "index entries without a stored message. After a crash these were not confirmed yet, "
        "unless the message store has lost data");
    add(names_with(Fate::not_started), "queue is", "queues are", "corrupt and cannot be started");
    add(names_with(Fate::unreadable), "queue", "queues", "cannot be read without RabbitMQ");
    return lines;
}

std::string DirectoryReport::totals() const {
    return plural(queues_.size() - names_with(Fate::undeclared).size(), "queue", "queues") +
           " with " + plural(messages(), "message", "messages");
}

void DirectoryReport::print_affected_queues(Output& output) const {
    bool has_heading = false;
    for (const auto& [name, queue] : queues_) {
        if (describe_loss(queue.loss).empty()) {
            continue;
        }
        if (!std::exchange(has_heading, true)) {
            output.line("  RECOVERED  KNOWN LOST  POSSIBLY LOST  QUEUE");
        }
        output.line("  " + pad(queue.messages ? std::to_string(*queue.messages) : "unknown", 11) +
                    pad(std::to_string(queue.loss.known), 12) +
                    pad(queue.loss.possible ? "yes" : "no", 15) + queue_label(name));
    }
}

OrderedJson DirectoryReport::json() const {
    auto queues = OrderedJson::array();
    for (const auto& [name, queue] : queues_) {
        if (queue.fate == Fate::undeclared) {
            continue;
        }
        OrderedJson entry{{"vhost", name.vhost},
                          {"name", name.name},
                          {"type", queue.type.name()},
                          {"state", queue.state}};
        if (queue.messages) {
            entry["messages"] = *queue.messages;
        }
        entry.update({{"known_lost", queue.loss.known},
                      {"possibly_lost", queue.loss.possible},
                      {"possible_duplicates", queue.loss.duplicates}});
        for (const auto& [key, is_set] : {std::pair("one_member", queue.one_member),
                                          std::pair("declared_anew", queue.declared_anew),
                                          std::pair("derived_name", queue.name_is_derived)}) {
            if (is_set) {
                entry[key] = true;
            }
        }
        queues.push_back(std::move(entry));
    }
    return {{"messages_found", messages()},
            {"queues_found", std::move(queues)},
            {"damage", damage_json(findings_.damage)},
            {"metadata_loss", findings_.metadata_loss}};
}

void DirectoryReport::throw_if_incomplete() const {
    const auto affected = names_where([](const Queue& queue) {
        return queue.loss.known > 0 || queue.loss.possible || queue.fate == Fate::not_started ||
               queue.fate == Fate::unreadable;
    });
    const std::string hint = salvage_ ? "The backup has everything else."
                                      : "The backup was created. --salvage may recover more.";
    if (!affected.empty()) {
        throw Error(ErrorCode::damaged,
                    plural(affected.size(), "queue is", "queues are") +
                        " incomplete, or may be: " + short_list(affected),
                    hint);
    }
    if (findings_.metadata_loss) {
        throw Error(ErrorCode::damaged,
                    "the node's metadata is corrupt, so definitions may be missing",
                    "The backup has the messages. Check its definitions with `definitions`.");
    }
}

std::vector<std::string> DirectoryReport::names_where(
    const std::function<bool(const Queue&)>& matches) const {
    std::vector<std::string> names;
    for (const auto& [name, queue] : queues_) {
        if (matches(queue)) {
            names.push_back(queue_label(name));
        }
    }
    return names;
}

std::vector<std::string> DirectoryReport::names_with(Fate fate) const {
    return names_where([fate](const Queue& queue) { return queue.fate == fate; });
}

std::uint64_t DirectoryReport::messages() const {
    std::uint64_t sum = 0;
    for (const auto& [name, queue] : queues_) {
        sum += queue.fate == Fate::undeclared ? 0 : queue.messages.value_or(0);
    }
    return sum;
}

}  // namespace hot_backup
