#include "sidecar/diagnostics/check.hpp"

#include "erlang_port/shared_port.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/diagnostics/cached_check.hpp"
#include "sidecar/diagnostics/check_keys.hpp"
#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/diagnostics/node_assessment.hpp"
#include "sidecar/diagnostics/protection_rules.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/responsiveness.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <ranges>

namespace hot_backup {
namespace {

// For rabbit_hot_backup_last_copy:rewind/1.
OrderedJson describe_newest_copy(const BackupFacts& facts) {
    const auto milliseconds = [](Timestamp time) {
        return time.time_since_epoch() / std::chrono::milliseconds(1);
    };
    OrderedJson copy{{"id", facts.last_good.id}, {"time", milliseconds(facts.last_good.instant)}};
    if (const auto& point = facts.recovery_point) {
        copy["point"] = {{"id", point.id},
                         {"time", milliseconds(point.time)},
                         {"omits_transient", point.omits_transient}};
    }
    return copy;
}

// The items that test the connection and the storage, in the order in which they run. Later ones
// use what earlier ones have found, and are skipped where that is missing.
class SetupCheck {
public:
    SetupCheck(const CheckRequest& request, ProtectionRules& rules)
        : request_(request), rules_(rules) {}

    CheckResult node() {
        if (request_.offline) {
            return {CheckResult::skipped, "--offline"};
        }
        try {
            rules_.access = node_access(request_.credentials, request_.node);
        } catch (const Error& error) {
            cookie_error_ = error;
            return {CheckResult::skipped, "cannot connect without credentials"};
        }
        try {
            rules_.node.emplace(rules_.access);
        } catch (const Error& error) {
            if (error.cause() != ErrorCause::cookie) {
                throw;
            }
            cookie_error_ = error;
            return {CheckResult::ok, request_.node + " is reachable"};
        }
        if (!rules_.node->runs_rabbitmq()) {
            return {CheckResult::failed,
                    "RabbitMQ is stopped or still booting on " + rules_.node->name(),
                    "Wait for it, or run `rabbitmqctl start_app`."};
        }
        return {CheckResult::ok, rules_.node->name() + " is running"};
    }

    CheckResult cookie() const {
        if (cookie_error_) {
            throw Error(*cookie_error_);
        }
        return rules_.node ? CheckResult{CheckResult::ok, "accepted by the node"}
                           : CheckResult::needs("the node");
    }

    CheckResult settings() {
        const auto running = rules_.settings();
        auto written = check_settings_files(rules_.files(), request_.rabbitmq_home);
        if (written.status == CheckResult::failed) {
            written.code = "settings_invalid";
            return written;
        }
        return running.status == CheckResult::failed ? running : written;
    }

    CheckResult repository() {
        const auto chosen = rules_.plugin_facts() ? ask_for_repository(*rules_.node)
                                                  : choose_configured_repository();
        const auto path = request_.repository.value_or(chosen.path);
        storage_of(path);  // rejects a malformed address before it can be taken for a directory
        rules_.location = absolute_directory(path);
        rules_.is_configured = !request_.repository || *rules_.location == Path(chosen.path);
        require_responsive(*rules_.location);
        if (rules_.is_configured) {
            use_key_of(chosen);
            node_key_file_ = chosen.key_file;
        }
        try {
            const auto id =
                Repository::open(storage_of(*rules_.location), *rules_.location, KeySource{}).id();
            exists_ = true;
            throw_if_replaced(id);
        } catch (const NoKey&) {
            exists_ = true;
        } catch (const Error& error) {
            if (error.code() != ErrorCode::not_found) {
                throw;
            }
            throw_if_replaced({});
            is_new_ = true;
            if (rules_.is_configured && rules_.is_standby()) {
                return {CheckResult::ok,
                        rules_.location->string() + " is initialized after promotion"};
            }
            return {CheckResult::warning, error.what(), chosen.sure ? error.hint() : chosen.hint,
                    "no_backup"};
        }
        return {CheckResult::ok, rules_.location->string()};
    }

    CheckResult key() {
        if (!exists_ && !is_new_) {
            return CheckResult::needs("the repository");
        }
        const auto& keys = keys_at_hand();
        if (exists_) {
            repository_ = open_repository(*rules_.location);
            throw_if_replaced(repository_->id());
            check_keys(*repository_);
        } else if (!keys.key_file.empty()) {
            read_key_file(keys.key_file);
        }
        if (exists_ ? !repository_->master_keys() : !keys.is_given()) {
            return {CheckResult::skipped, copy_key().key_file.empty()
                                              ? "backups are not encrypted"
                                              : "only the off-site copies are encrypted"};
        }
        if (rules_.plugin_facts() && rules_.is_configured &&
            (node_key_file_.empty() || !rules_.node->access(node_key_file_).readable)) {
            return {CheckResult::failed,
                    node_key_file_.empty() ? "the node has no key for its repository"
                                           : "the node cannot read " + node_key_file_,
                    "Set hot_backup.encryption.key_file to a file that RabbitMQ's user can read."};
        }
        return {CheckResult::ok, exists_
                                     ? "opens the repository (" + std::string(encryption_name) + ')'
                                     : "the first backup will be encrypted with it"};
    }

    CheckResult storage() {
        if (!exists_ && !is_new_) {
            return CheckResult::needs("the repository");
        }
        return {CheckResult::ok,
                check_storage(*rules_.location, rules_.is_configured ? node_or_null() : nullptr)};
    }

    // Any failure is that of the item "backup".
    void read_backups() {
        if (!repository_ && !is_new_) {
            rules_.without_backups = CheckResult::needs(exists_ ? "the key" : "the repository");
            return;
        }
        try {
            rules_.is_remote = is_remote_storage(*rules_.location);
            rules_.backups = read_facts(repository_);
        } catch (const Error& error) {
            rules_.without_backups = {CheckResult::failed, error.what(), error.hint()};
        }
    }

    CheckResult copies() {
        return rules_.copies([&](const Path& destination, bool is_manual) {
            if (rules_.plugin_facts()) {
                adopt_settings_for_copies(*rules_.node, destination);
            }
            has_manual_copy_ = is_manual;
            if (is_manual && erlang::is_run_by_plugin()) {
                return JudgedRepository();
            }
            if (is_manual) {
                require_responsive(destination);
                return read_facts(open_if_initialized(destination));
            }
            copy_facts_ = "";
            auto facts = read_scheduled_copies(destination);
            copy_facts_ = encode_backup_facts(facts);
            // The node knows for how long it has stayed as in that backup.
            const auto recorded = recorded_copy();
            if (recorded.is_object() && recorded.at("id") <= facts.last_good.id) {
                add_appended_copies(recorded, facts);
            }
            return facts;
        });
    }

    // Encoded. Empty if the destination could not be read, and nothing if there is none.
    const std::optional<std::string>& copy_facts() const { return copy_facts_; }
    // Null, unless the destination has lost the node's last copy, but has an older one.
    const OrderedJson& remaining_copy() const { return remaining_copy_; }
    // It was made with the user's credentials, so the node cannot test it.
    bool has_manual_copy() const { return has_manual_copy_; }

    CheckResult space() {
        if (!exists_ && !is_new_) {
            return CheckResult::needs("the repository");
        }
        return rules_.space(storage_of(*rules_.location).space(nearest_existing(*rules_.location)));
    }

private:
    NodeInquiry* node_or_null() { return rules_.node ? &*rules_.node : nullptr; }

    // Null unless the node runs the check.
    Json recorded_copy() const {
        return rules_.knows_appends && rules_.evidence ? rules_.evidence->copy : Json();
    }

    void note_lost_copy(const Repository& target, const BackupFacts& facts) {
        const auto recorded = recorded_copy();
        if (recorded.is_object() && facts.last_good && recorded.at("id") > facts.last_good.id &&
            !target.has_backup(recorded.at("id").get<std::string>())) {
            remaining_copy_ = describe_newest_copy(facts);
        }
    }

    void throw_if_replaced(const std::string& id) const {
        if (rules_.plugin_facts()) {
            throw_if_repository_replaced(rules_.access, *rules_.location, id);
        }
    }

    JudgedRepository read_scheduled_copies(const Path& destination) try {
        storage_of(destination);  // rejects a malformed address
        const auto location = absolute_directory(destination);
        rules_.is_destination_responsive = false;
        require_responsive(location);
        rules_.is_destination_responsive = true;
        const auto target = open_if_initialized(location);
        check_storage(location, node_or_null());
        auto facts = read_facts(target);
        if (target) {
            note_lost_copy(*target, facts);
        }
        return facts;
    } catch (const Error& error) {
        if (error.code() != ErrorCode::damaged) {
            throw;
        }
        JudgedRepository corrupt;
        corrupt.damage = {CheckResult::failed, error.what(), error.hint()};
        return corrupt;
    }

    // `repository`: none before the first backup.
    JudgedRepository read_facts(const std::optional<Repository>& repository) const {
        if (!repository) {
            return {};
        }
        const HeldListing held(repository->file_system());
        const auto [origins, node, assessment] = assess_for_node(
            *repository,
            {rules_.node ? rules_.node->name() : request_.node, rules_.node || request_.node_given,
             rules_.plugin_facts() ? std::optional(rules_.access) : std::nullopt});
        return {gather_backup_facts(*repository, origins, assessment, InspectionDepth::thorough),
                node};
    }

    const CheckRequest& request_;
    ProtectionRules& rules_;
    std::optional<Error> cookie_error_;
    std::string node_key_file_;
    bool exists_ = false;
    bool is_new_ = false;  // the first backup will initialize it
    std::optional<Repository> repository_;
    std::optional<std::string> copy_facts_;
    OrderedJson remaining_copy_;
    bool has_manual_copy_ = false;
};

// All items from "repository" on. Returns the outcome.
OrderedJson check_storage_and_backups(SetupCheck& check, ProtectionRules& rules,
                                      const CheckListener& listener) {
    const auto report = rules.with_acceptance(listener);
    const auto run = [&](const char* item, const auto& rule) {
        run_check_item(item, rule, report);
    };
    run("repository", [&] { return check.repository(); });
    run("key", [&] { return check.key(); });
    run("storage", [&] { return check.storage(); });
    rules.ask_members();
    check.read_backups();
    run("copies", [&] { return check.copies(); });
    run("hooks", [&] { return rules.hooks(); });
    run("space", [&] { return check.space(); });
    rules.report_remaining(report);
    rules.report_members(listener);
    return rules.outcome();
}

OrderedJson result_json(const CheckResult& result) {
    auto findings = OrderedJson::array();
    std::ranges::transform(result.findings, std::back_inserter(findings), result_json);
    return {{"status", result.status}, {"message", result.message},
            {"fix", result.fix},       {"code", result.code},
            {"findings", findings},    {"accepted", result.is_accepted},
            {"nodes", result.nodes},   {"inconclusive", result.is_inconclusive}};
}

CheckResult result_in_json(const OrderedJson& json) {
    auto findings = json.at("findings") | std::views::transform(result_in_json) |
                    std::ranges::to<std::vector>();
    return {json.at("status"), json.at("message"),  json.at("fix"),   json.at("code"),
            findings,          json.at("accepted"), json.at("nodes"), json.at("inconclusive")};
}

// Returns the outcome, or nothing if the node has not tested its storage.
std::optional<OrderedJson> check_through_node(const CheckRequest& request, ProtectionRules& rules,
                                              const CheckListener& listener) try {
    if (!rules.plugin_facts() || request.key_given ||
        (request.repository &&
         !is_same_location(*request.repository, rules.plugin_facts()->repository.location))) {
        return std::nullopt;
    }
    const auto text = rules.node->check(request.max_age);
    if (!text) {
        return std::nullopt;
    }
    const auto report = OrderedJson::parse(*text);
    for (const auto& item : report.at("items")) {
        listener(item.at("name").get_ref<const std::string&>().c_str(),
                 result_in_json(item.at("result")));
    }
    return std::optional<OrderedJson>(std::in_place, report.at("outcome"));
} catch (const Error& error) {
    throw_if_interrupted();
    listener("storage", {CheckResult::failed, error.what(), error.hint()});
    return std::optional<OrderedJson>(std::in_place, describe_protection({}));
}

}  // namespace

OrderedJson check_setup(const CheckRequest& request, const CheckListener& listener) {
    ProtectionRules rules;
    const auto report = rules.with_acceptance(listener);
    const auto run = [&](const char* item, const auto& rule) {
        run_check_item(item, rule, report);
    };
    rules.is_offline = request.offline;
    rules.demanded_age = request.max_age;
    SetupCheck check(request, rules);
    run("node", [&] { return check.node(); });
    run("cookie", [&] { return check.cookie(); });
    run("plugin", [&] { return rules.plugin(); });
    run("settings", [&] { return check.settings(); });
    run("applied", [&] { return rules.applied(); });
    if (auto outcome = check_through_node(request, rules, listener)) {
        return std::move(*outcome);
    }
    return check_storage_and_backups(check, rules, listener);
}

OrderedJson check_as_node(const Json& request) {
    CheckRequest own;
    own.node = request.at("node");
    own.node_given = true;
    ProtectionRules rules;
    if (request.at("max_age").is_number()) {
        rules.demanded_age = std::chrono::seconds(request.at("max_age").get<std::int64_t>());
    }
    SetupCheck check(own, rules);
    rules.knows_appends = true;
    check.node();
    // The caller has reported these items. Here they only gather facts.
    const auto ignore = [](const char*, const CheckResult&) {};
    run_check_item(
        "plugin", [&] { return rules.plugin(); }, ignore);
    run_check_item(
        "settings", [&] { return rules.settings(); }, ignore);

    OrderedJson report;
    auto items = OrderedJson::array();
    report["outcome"] =
        check_storage_and_backups(check, rules, [&](const char* item, const CheckResult& result) {
            items.push_back({{"name", item}, {"result", result_json(result)}});
        });
    if (check.has_manual_copy()) {
        return OrderedJson::object();
    }
    report["items"] = items;
    OrderedJson answer{{"report", to_line(report)},
                       {"unreadable", rules.backups && !rules.backups->inspection.problem.empty()}};
    if (check.copy_facts()) {
        answer["copy_facts"] = *check.copy_facts();
        answer["remaining_copy"] = check.remaining_copy();
    }
    return answer;
}

}  // namespace hot_backup
