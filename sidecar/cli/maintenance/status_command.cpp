#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/maintenance/check_report.hpp"
#include "sidecar/cli/maintenance/verdict_text.hpp"
#include "sidecar/cli/output/verdict_output.hpp"
#include "sidecar/diagnostics/backup_description.hpp"
#include "sidecar/diagnostics/check_standby.hpp"
#include "sidecar/diagnostics/node_assessment.hpp"
#include "sidecar/diagnostics/protection_report.hpp"
#include "sidecar/repository/maintenance/doubtful_parts.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/store_settings.hpp"

namespace hot_backup {
namespace {

struct StatusArguments {
    RepositoryArguments repository;
    NodeArguments node;
    bool node_given = false;
};

void bind_status(CLI::App& command, StatusArguments& arguments) {
    add_repository(command, arguments.repository);
    add_inspected_node(command, arguments.node, arguments.node_given);
}

// A brief report holds its lines back, because the verdict is known last and printed first.
class StatusReport {
public:
    explicit StatusReport(Output& output) : output_(output) {}

    void line(const char* label, const std::string& text) {
        held_.emplace_back(pad(label, 13), printable(text));
        if (!output_.is_brief()) {
            print_held();
        }
    }

    void verdict(const Json& protection) {
        print_protection(protection, output_);
        has_verdict_ = true;
        suggests_setup_ = output_.is_brief() && is_unconfigured(protection);
    }

    bool suggests_setup() const { return suggests_setup_; }

    void finish() {
        if (!output_.is_brief()) {
            return;
        }
        if (!has_verdict_) {
            output_.paragraph("Status unknown. The node has given no verdict on this repository.");
        }
        print_held();
    }

private:
    void print_held() {
        for (const auto& [label, text] : held_) {
            output_.labelled(label, text);
        }
        held_.clear();
    }

    Output& output_;
    std::vector<std::pair<std::string, std::string>> held_;
    bool has_verdict_ = false;
    bool suggests_setup_ = false;
};

OrderedJson report_repository_status(const Repository& repository, const AssessedNode& node,
                                     StatusReport& report) {
    auto& file_system = repository.file_system();
    const HeldListing held(file_system);
    const bool encrypted = repository.master_keys() != nullptr;
    const auto count = repository.list().size();
    const auto used = file_system.used(repository.packs());
    const auto space = file_system.space(repository.directory());
    const auto newest = assess_for_node(repository, node).assessment;

    report.line("repository", repository.directory().string());
    report.line("encryption", encrypted ? std::string(encryption_name) : "none");
    report.line("backups",
                std::to_string(count) + ", using " + format_bytes(used) +
                    (space.total > 0 ? "; " + format_bytes(space.available) + " free" : ""));
    report.line("last good",
                newest.last_good ? describe_sketch(sketch_of(*newest.last_good)) : "none");
    if (!newest.newer_bad.empty()) {
        report.line("corrupt", joined(newest.newer_bad, ", "));
    }
    OrderedJson json{{"repository", repository.directory().string()},
                     {"encrypted", encrypted},
                     {"backups", count},
                     {"used_bytes", used},
                     {"last_good", nullptr},
                     {"newer_corrupt", newest.newer_bad}};
    if (const auto& period = newest.message_log) {
        report.line("message log", describe_logged_period(*period, moment_text));
        json["message_log"] = to_json(*period);
    }
    json["in_doubt"] = OrderedJson::array();
    for (const auto& [id, parts] : parts_in_doubt(repository)) {
        report.line("in doubt", id + ", " + plural(parts.size(), "part", "parts") +
                                    " of an unfinished cluster backup");
        json["in_doubt"].push_back(id);
    }
    if (space.total > 0) {
        json["free_bytes"] = space.available;
    }
    if (const auto& good = newest.last_good) {
        json["last_good"] = {
            {"backup", good->origin.id},
            {"instant", to_text(good->origin.instant)},
            {"age_seconds",
             std::chrono::floor<std::chrono::seconds>(now() - good->origin.instant).count()},
            {"verified", good->condition.checked}};
        add_verdict(json["last_good"], good->condition);
    }
    return json;
}

Json protection_without_plugin(NodeInquiry& node, const Error& absence) {
    ProtectionReport report;
    report.verdict.add(
        "plugin",
        {CheckResult::failed, absence.what(),
         node.runs_rabbitmq() ? absence.hint()
                              : "Wait for RabbitMQ to boot, or run `rabbitmqctl start_app`."});
    return protection_json(report);
}

// A node that is down is a state to report, not a failure of the command.
OrderedJson report_node_status(const StatusArguments& arguments, StatusReport& report) {
    const auto unavailable = [&](const std::string& reason) -> OrderedJson {
        report.line("node", "unavailable: " + reason);
        return {{"name", arguments.node.name}, {"reachable", false}, {"reason", reason}};
    };
    try {
        NodeInquiry node(node_access(arguments.node.credentials, arguments.node.name));
        try {
            node.require_plugin();
        } catch (const PluginAbsent& absence) {
            const auto protection = protection_without_plugin(node, absence);
            auto json = unavailable(absence.what());
            report.verdict(protection);
            json["protection"] = protection;
            return json;
        }
        const auto status = node.status();
        const auto& settings = status.settings;
        const auto& jobs = status.running_jobs;
        const auto& next = settings.next_backups;
        report.line("node", node.name() + ", " +
                                (jobs.empty() ? "idle" : "running: " + joined(jobs, ", ")));
        report.line("schedule", next.empty() ? "none"
                                             : settings.value("schedule") + ", next at " +
                                                   moment_text(next.front()));
        const auto protection =
            is_same_location(settings.value("repository"), arguments.repository.path)
                ? node.protection()
                : Json();
        if (protection.is_object()) {
            report.verdict(protection);
        }
        return {{"name", node.name()},
                {"protection", protection},
                {"reachable", true},
                {"jobs", jobs},
                {"next_backup", next.empty() ? OrderedJson() : OrderedJson(to_text(next.front()))}};
    } catch (const Error& error) {
        if (error.code() != ErrorCode::unreachable) {
            throw;
        }
        return unavailable(error.what());
    }
}

// Returns whether the node is a standby. Records in `assessed` how far it could be reached.
bool report_standby_status(const StatusArguments& arguments, AssessedNode& assessed,
                           StatusReport& report, Output& output) {
    try {
        const auto access = node_access(arguments.node.credentials, arguments.node.name);
        assessed = {NodeInquiry(access).name(), true};
        Broker node = connect_to_plugin(access);
        assessed.plugin = access;
        if (const auto view = find_active_standby(node)) {
            const auto result = check_active_standby(node, *view, std::chrono::seconds::max());
            report.line("standby", result.message);
            output.message({{"message_type", "standby"},
                            {"failing", result.status == CheckResult::failed},
                            {"message", result.message}});
            return true;
        }
    } catch (const Error&) {
        throw_if_interrupted();  // the node's own line says why it is unavailable
    }
    return false;
}

ExitCode status_command(const StatusArguments& arguments, Output& output) {
    AssessedNode node{arguments.node.name, arguments.node_given};
    StatusReport report(output);
    // First, because a standby usually has no repository of its own yet.
    const bool is_standby = report_standby_status(arguments, node, report, output);
    OrderedJson json;
    try {
        json = report_repository_status(open_repository(arguments.repository.path), node, report);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found) {
            report.finish();
            throw;
        }
        report.line("repository", arguments.repository.path);
        report.line("backups", "none");
        report_node_status(arguments, report);
        report.finish();
        if (report.suggests_setup()) {
            return exit_code(error.code());
        }
        if (!is_standby) {
            throw;
        }
        // If it were thrown, it would get the advice to create a backup.
        output.error(Error(error, error.what(),
                           "A standby creates no backups until it is promoted. See "
                           "`rabbitmq-hot-backup standby status`."));
        return exit_code(error.code());
    }
    json["node"] = report_node_status(arguments, report);
    report.finish();
    output.summary(std::move(json));
    return exit_done;
}

}  // namespace

void define_status(Commands& commands) {
    commands.add<StatusArguments>({
        .name = "status",
        .description = "Show the verdict, repository, last backup and schedule.",
        .examples = "  sudo rabbitmq-hot-backup status\n",
        .bind = bind_status,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = true,
                    .leads_with_verdict = true,
                    .cache = CacheUse::routine,
                    .node = arguments.node};
        },
        .run = status_command,
    });
}

}  // namespace hot_backup
