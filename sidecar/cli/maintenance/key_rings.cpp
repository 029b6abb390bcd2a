#include "sidecar/cli/maintenance/key_rings.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/audit_actor.hpp"
#include "sidecar/broker/local_settings.hpp"
#include "sidecar/cli/node_audit.hpp"
#include "sidecar/repository/encryption/key_text.hpp"
#include "sidecar/repository/open.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

// More than a writer's wait for the schedule's lock.
constexpr std::chrono::hours ring_change_timeout{2};

}  // namespace

std::string listed_keys(const std::set<std::string>& names) {
    return joined({names.begin(), names.end()}, " and ");
}

KeyRings::KeyRings(const RepositoryArguments& repository, std::chrono::seconds retry_lock,
                   Output& output)
    : retry_lock_(retry_lock), output_(output) {
    if (!repository.given) {
        broker_ = BrokerRepositories::of_local_node({}, default_node());
    }
    if (broker_) {
        repositories_ = broker_->survey();
        require_all_reached(repositories_, "Nothing was changed");
    } else {
        single_ = open_repository(repository.path);
        repositories_.push_back(
            {.node = {}, .location = single_->directory().string(), .facts = facts_of(*single_)});
    }
    std::erase_if(repositories_, [](const auto& one) { return one.facts.keys.empty(); });
    if (repositories_.empty()) {
        throw not_encrypted(open_repository(repository.path).directory());
    }
    if (!repository.given && !broker_) {
        output.warning("this changes only one repository, because the node is not running");
    }
}

std::set<std::string> KeyRings::keys_in_use() const {
    std::set<std::string> names;
    for (const auto& repository : repositories_) {
        names.insert_range(repository.facts.keys_in_use);
    }
    return names;
}

ChangedRing KeyRings::add(const OpeningKey& key) {
    return apply("add_key", key_name(key.secret), {.added = key});
}

ChangedRing KeyRings::rotate() {
    return apply("rotate_key", {}, {.rotates = true});
}

ChangedRing KeyRings::remove(const std::string& name) {
    const auto has_it = [&](const auto& one) { return one.facts.keys.contains(name); };
    if (std::ranges::none_of(repositories_, has_it)) {
        throw Error(ErrorCode::usage, "the repository has no key named " + name, "See `key list`.");
    }
    if (broker_ && keys_in_use().contains(name)) {
        throw Error(ErrorCode::failed, "key " + name + " is in use by the nodes",
                    "To replace it, run `rabbitmq-hot-backup key rotate --new-key-file FILE`.");
    }
    if (!broker_ && repositories_.front().facts.keys.size() == 1) {
        throw Error(ErrorCode::failed, "key " + name + " is the repository's only key",
                    "The backups would be unreadable without it. Add another key with `key add` "
                    "first.");
    }
    return apply("remove_key", name, {.removed = {name}});
}

void KeyRings::require_replaceable() const {
    if (!broker_) {
        throw Error(ErrorCode::usage,
                    "`key rotate --new-key-file` changes the key of a running broker",
                    "Run it on a running node, without --repository. For one repository, use `key "
                    "add` and `key remove`.");
    }
    for (const auto& member : broker_->members()) {
        const std::set<std::string> names =
            broker_->ask_member(member, "local_settings").at("configured");
        if (const auto name = std::ranges::find_if(names, is_key_setting); name != names.end()) {
            throw Error(ErrorCode::usage,
                        "hot_backup." + *name + " is set in the configuration file of " + member,
                        "Run `key add --new-key-file FILE`, copy FILE over the configured key file "
                        "on each node, and run `key remove " +
                            listed_keys(keys_in_use()) +
                            "`. That needs no restart. Nothing was changed.");
        }
    }
}

ChangedRing KeyRings::replace(const Secret& key) {
    const auto name = key_name(key);
    auto old = keys_in_use();
    old.erase(name);
    if (old.empty()) {
        throw Error(ErrorCode::usage, "the nodes already use key " + name,
                    "Name a file that does not exist, to generate a key. If `key list` still shows "
                    "an earlier key, remove it with `key remove`.");
    }
    add({key, std::nullopt});
    // The command can be repeated only while some node has an old key.
    try {
        for (const auto& member : broker_.value().members()) {
            broker_->ask_member(member, "replace_key",
                                {{"actor", audit_actor()},
                                 {"key", erlang::binary(name)},
                                 {"content", erlang::binary(key_file_text(key))}});
        }
        const auto ring = apply("remove_key", listed_keys(old), {.removed = old});
        for (const auto& member : broker_->members()) {
            broker_->ask_member(member, "review_recovery");
        }
        return ring;
    } catch (const Error& error) {
        throw Error(error, std::string("the key change is incomplete: ") + error.what(),
                    "Keep both keys, and repeat the command. If it says that the nodes already use "
                    "the new key, run `key remove` for " +
                        listed_keys(old) + '.');
    }
}

ChangedRing KeyRings::apply(const char* action, const std::string& key, RingChange change) {
    change.retry_lock = retry_lock_;
    results_.clear();
    if (single_) {
        NodeAudit audit(single_->directory(), {}, output_);
        results_.push_back(change_ring(*single_, change, output_));
        audit.add(action, key.empty() ? NodeAudit::Subject() : NodeAudit::Subject{{"key", key}});
        return results_.front();
    }
    for (const auto& repository : repositories_) {
        output_.progress("changing the keys of " + printable(repository.describe()), 0, 0);
        results_.push_back(apply_on_node(repository, action, key, change));
    }
    return results_.front();
}

ChangedRing KeyRings::apply_on_node(const BrokerRepository& repository, const char* action,
                                    const std::string& key, const RingChange& change) const try {
    const auto timeout = retry_lock_ + ring_change_timeout;
    const std::chrono::milliseconds worker_timeout = timeout;
    return broker_.value().ask_member(
        repository.node, "change_ring",
        {{"actor", audit_actor()},
         {"action", erlang::atom(action)},
         {"key", erlang::binary(key)},
         {"location", erlang::binary(repository.location)},
         {"change", erlang::binary(ring_change_to_json(change).dump())},
         {"timeout", erlang::integer(static_cast<std::uint64_t>(worker_timeout.count()))}},
        timeout);
} catch (const Error& error) {
    throw_if_interrupted();
    throw Error(error, "cannot change the keys of " + repository.describe() + ": " + error.what(),
                std::to_string(results_.size()) + " of " +
                    plural(repositories_.size(), "repository", "repositories") +
                    " changed. Remove the cause, and repeat the command.");
}

void KeyRings::report(OrderedJson& summary) const {
    if (!broker_) {
        return;
    }
    for (const auto& [repository, result] : std::views::zip(repositories_, results_)) {
        output_.line("  " + printable(repository.describe()) + ": " +
                     plural(result.keys, "key", "keys") + ", master key " +
                     std::to_string(result.master_key));
        summary["repositories"].push_back({{"node", repository.node},
                                           {"location", repository.location},
                                           {"keys", result.keys},
                                           {"master_key", result.master_key}});
    }
}

}  // namespace hot_backup
