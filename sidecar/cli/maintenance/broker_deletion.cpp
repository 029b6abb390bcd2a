#include "sidecar/cli/maintenance/broker_deletion.hpp"

#include "sidecar/cli/node_audit.hpp"

#include <ranges>

namespace hot_backup {
namespace {

BrokerRepositories broker_that_uses(const Repository& own, const NodeArguments& node) {
    auto broker = BrokerRepositories::of_local_node(node.credentials, node.name);
    if (!broker || !broker->find_local(own.directory().string())) {
        throw Error(ErrorCode::usage,
                    "--everywhere needs a running node that uses " + own.directory().string(),
                    "Run it on a running node, without --repository. Nothing was deleted.");
    }
    return std::move(*broker);
}

}  // namespace

BrokerDeletion::BrokerDeletion(const Repository& own, NodeArguments node, std::set<std::string> ids,
                               Command command, Output& output)
    : own_(own),
      node_(std::move(node)),
      ids_(std::move(ids)),
      command_(std::move(command)),
      output_(output),
      broker_(broker_that_uses(own, node_)),
      repositories_(broker_.survey(ids_)) {
    require_all_reached(repositories_, "Nothing was deleted");
    for (const auto& id : ids_) {
        const auto holders = holders_of(id);
        if (holders.empty()) {
            throw Error(ErrorCode::not_found, "no repository of the broker has backup " + id,
                        "`list` shows the backups. Nothing was deleted.");
        }
        for (const auto& repository : holders) {
            delete_from(repository, id, true);
        }
    }
}

std::vector<BrokerRepository> BrokerDeletion::holders_of(const std::string& id) const {
    const auto has_it = [&](const BrokerRepository& one) { return one.facts.backups.contains(id); };
    return repositories_ | std::views::filter(has_it) | std::ranges::to<std::vector>();
}

void BrokerDeletion::delete_from(const BrokerRepository& repository, const std::string& id,
                                 bool dry_run) const {
    if (const auto error = broker_.run(repository, command_(id, dry_run)).error) {
        throw Error(*error,
                    (dry_run ? "nothing was deleted: " : "the deletion is incomplete: ") +
                        repository.describe() + ": " + error->what(),
                    error->hint());
    }
}

void BrokerDeletion::report(const std::string& id, bool is_deleted) const {
    OrderedJson summary{{"backup", id}, {"deleted", is_deleted}};
    output_.line((is_deleted ? "deleted " : "would delete ") + id);
    for (const auto& repository : holders_of(id)) {
        output_.line("  from " + printable(repository.describe()));
        summary["repositories"].push_back(
            {{"node", repository.node}, {"location", repository.location}});
    }
    output_.summary(std::move(summary));
}

void BrokerDeletion::report_plan() const {
    for (const auto& id : ids_) {
        report(id, false);
    }
}

std::string BrokerDeletion::question() const {
    return "Delete " + joined({ids_.begin(), ids_.end()}, ", ") +
           " from all nodes and from the off-site copies?";
}

void BrokerDeletion::run() const {
    NodeAudit audit(own_.directory(), node_, output_);
    audit.include_copies();
    for (const auto& id : ids_) {
        audit.add("delete", {{"backup", id}, {"scope", "everywhere"}});
        for (const auto& repository : holders_of(id)) {
            delete_from(repository, id, false);
        }
        report(id, true);
    }
}

}  // namespace hot_backup
