#include "sidecar/diagnostics/setup_check.hpp"
#include "erlang_port/node_channel.hpp"
#include "sidecar/backup/coverage_notices.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/diagnostics/check_backups.hpp"
#include "sidecar/diagnostics/check_cluster.hpp"
#include "sidecar/diagnostics/check_keys.hpp"
#include "sidecar/diagnostics/check_message_log.hpp"
#include "sidecar/diagnostics/check_settings.hpp"
#include "sidecar/diagnostics/check_standby.hpp"
#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/store_address.hpp"

#include <charconv>

namespace hot_backup {
namespace {

// One function for each item, in the order in which they run. Later ones use what earlier ones
// have found, and are skipped where that is missing.
class SetupCheck {
public:
    explicit SetupCheck(const CheckRequest& request) : request_(request) {}

    CheckResult node() {
        if (request_.offline) {
            return {CheckResult::skipped, "--offline"};
        }
        try {
            access_ = node_access(request_.credentials, request_.node);
        } catch (const Error& error) {
            cookie_error_ = error;
            return {CheckResult::skipped, "cannot connect without credentials"};
        }
        try {
            node_.emplace(access_);
        } catch (const Error& error) {
            if (std::string_view(error.what()).find("cookie") == std::string_view::npos) {
                throw;
            }
            cookie_error_ = error;
            return {CheckResult::ok, request_.node + " is reachable"};
        }
        if (!node_->runs_rabbitmq()) {
            return {CheckResult::failed, "RabbitMQ is stopped or still booting on " + node_->name(),
                    "Wait for it, or run `rabbitmqctl start_app`."};
        }
        return {CheckResult::ok, node_->name() + " is running"};
    }

    CheckResult cookie() const {
        if (cookie_error_) {
            throw Error(*cookie_error_);
        }
        return node_ ? CheckResult{CheckResult::ok, "accepted by the node"} : needs("the node");
    }

    CheckResult plugin() {
        if (!node_) {
            return needs("the node");
        }
        Broker broker = connect();
        has_plugin_ = true;
        is_clustered_ = broker.identity().members.size() > 1;
        standby_ = find_active_standby(broker);
        spool_ = ask_for_spool_status(access_);
        if (const auto error = node_->background_error()) {
            throw Error(*error);
        }
        return {CheckResult::ok, "version " + broker.identity().plugin_version + " on RabbitMQ " +
                                     broker.identity().rabbitmq_version};
    }

    CheckResult settings() {
        // The files of a node on another machine are not here. A node in /usr/lib/rabbitmq reports
        // its home as "/usr/lib/rabbitmq/plugins:HOME".
        const auto home = node_ ? node_->boot_path("rabbitmq_home") : "";
        const bool is_local = own_access(home.substr(home.rfind(':') + 1)).exists;
        const auto files = find_settings_files(is_local ? &*node_ : nullptr);
        settings_ = has_plugin_ ? node_->settings() : read_settings(files);
        auto result = check_settings_files(files, request_.rabbitmq_home);
        if (result.status != CheckResult::failed && !settings_.problems.empty()) {
            return {CheckResult::failed, joined(settings_.problems, "; "),
                    "Correct it in the configuration file, or with `rabbitmqctl set_hot_backup`."};
        }
        return result;
    }

    CheckResult repository() {
        const auto answer = has_plugin_ ? ask_for_repository(access_) : std::nullopt;
        const auto chosen = answer ? *answer : choose_configured_repository();
        const auto path = request_.repository.value_or(chosen.path);
        storage_of(path);  // rejects a malformed address before it can be taken for a directory
        location_ = absolute_directory(path);
        is_configured_ = !request_.repository || *location_ == Path(chosen.path);
        if (is_configured_) {
            use_key_of(chosen);
            node_key_file_ = chosen.key_file;
        }
        try {
            const auto id = Repository::open(storage_of(*location_), *location_, KeySource{}).id();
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
            return {CheckResult::warning, error.what(), chosen.sure ? error.hint() : chosen.hint};
        }
        return {CheckResult::ok, location_->string()};
    }

    CheckResult key() {
        if (!exists_ && !is_new_) {
            return needs("the repository");
        }
        const auto& keys = keys_at_hand();
        if (exists_) {
            repository_ = open_repository(*location_);
            throw_if_replaced(repository_->id());
            check_keys(*repository_);
        } else if (!keys.key_file.empty()) {
            read_key_file(keys.key_file);
        }
        if (exists_ ? !repository_->master_keys() : !keys.is_given()) {
            return {CheckResult::skipped, "backups are not encrypted"};
        }
        if (has_plugin_ && is_configured_ &&
            (node_key_file_.empty() || !node_->access(node_key_file_).readable)) {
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
            return needs("the repository");
        }
        return {CheckResult::ok,
                check_storage(*location_, is_configured_ ? node_or_null() : nullptr)};
    }

    CheckResult copies() {
        const auto destination = settings_.value("copy_to");
        if (destination.empty() || !is_configured_) {
            return {CheckResult::skipped, "hot_backup.copy_to is not set for this repository"};
        }
        storage_of(destination);
        const auto location = absolute_directory(destination);
        if (location == location_) {
            return {CheckResult::failed, "hot_backup.copy_to is the repository itself",
                    "Set it to a location on another machine or disk."};
        }
        std::optional<Repository> target;
        try {
            target = open_repository(location);
        } catch (const Error& error) {
            if (error.code() != ErrorCode::not_found) {
                throw;
            }
        }
        check_storage(location, node_or_null());
        auto result = judge_backups(target ? &*target : nullptr,
                                    "Copy now with `rabbitmq-hot-backup copy --to " + destination +
                                        "`, and see `rabbitmqctl hot_backup_status` for errors.")
                          .first;
        result.message = destination + ": " + result.message;
        return result;
    }

    CheckResult hooks() {
        std::vector<std::string> paths;
        for (const std::string name : {"hook.before", "hook.after"}) {
            const auto path = settings_.value(name);
            if (path.empty()) {
                continue;
            }
            const auto access = node_ ? node_->access(path) : own_access(path);
            if (!access.is_regular || !access.executable) {
                return {CheckResult::failed,
                        "hot_backup." + name + ": " + path +
                            (access.exists ? " is not an executable file"
                                           : " does not exist, or is not accessible"),
                        "Correct the path, or make the file executable for RabbitMQ's user."};
            }
            paths.push_back(path);
        }
        return paths.empty()
                   ? CheckResult{CheckResult::skipped, "no hook is set"}
                   : CheckResult{CheckResult::ok, "executable (not run): " + joined(paths, ", ")};
    }

    CheckResult space() {
        if (!exists_ && !is_new_) {
            return needs("the repository");
        }
        const auto space = storage_of(*location_).space(nearest_existing(*location_));
        if (space.total == 0) {
            return {CheckResult::skipped, "the storage reports no limit"};
        }
        const auto minimum = min_free_bytes(space.total);
        const auto free =
            format_bytes(space.available) + " of " + format_bytes(space.total) + " free";
        if (space.available < minimum) {
            return {
                CheckResult::failed, free + "; scheduled backups need " + format_bytes(minimum),
                "Delete old backups with `prune`, add space, or lower hot_backup.min_free_space."};
        }
        return {CheckResult::ok, free};
    }

    CheckResult backup() {
        if (!repository_ && !is_new_) {
            return needs(exists_ ? "the key" : "the repository");
        }
        const bool follows =
            has_plugin_ ? is_standby() : !settings_.value("standby.repository").empty();
        if (is_configured_ && follows && !request_.max_age) {
            return {CheckResult::skipped, "the node is a standby"};
        }
        CheckResult result;
        std::tie(result, assessment_) =
            judge_backups(repository_ ? &*repository_ : nullptr,
                          "Run `rabbitmq-hot-backup create`, and check hot_backup.schedule.");
        return result;
    }

    CheckResult messages() const {
        const auto& newest = assessment_.last_good;
        if (!newest) {
            return needs("a backup");
        }
        const auto& id = newest->origin.id;
        const auto coverage = newest->origin.of_cluster
                                  ? repository_->read_cluster(id).summary.coverage
                                  : repository_->read_manifest(id).summary().coverage;
        if (!coverage) {
            return {CheckResult::skipped, "the backup does not record which messages it omits"};
        }
        const auto notices = coverage_notices(coverage);
        if (notices.empty()) {
            return {CheckResult::ok, "no omitted transient messages or unflushed queues"};
        }
        std::vector<std::string> findings;
        std::vector<std::string> fixes;
        for (const auto& notice : notices) {
            findings.push_back(notice.message);
            fixes.push_back(notice.hint);
        }
        return {notices.front().is_warning ? CheckResult::warning : CheckResult::ok,
                joined(findings, "; "), joined(fixes, " ")};
    }

    CheckResult message_log() const {
        return check_message_log(
            {is_configured_ ? spool_ : std::nullopt, !settings_.next_backups.empty(),
             is_clustered_ && ask_for_member_setup(access_).schedule_needs_all_nodes},
            assessment_);
    }

    CheckResult cluster() const {
        if (!exists_ && !is_new_) {
            return needs("the repository");
        }
        auto setup = ask_for_member_setup(access_);
        setup.has_backups_elsewhere = is_remote_storage(*location_) || is_shared() ||
                                      (is_configured_ && !settings_.value("copy_to").empty());
        return check_member_setup(setup);
    }

    CheckResult standby() const {
        Broker broker = connect();
        return check_active_standby(broker, *standby_, max_age());
    }

    bool has_message_log() const { return (spool_ && is_configured_) || assessment_.message_log; }
    bool is_standby() const { return standby_.has_value(); }
    bool is_clustered() const { return is_clustered_; }

private:
    bool is_shared() const {
        const auto& newest = assessment_.last_good;
        return newest && newest->origin.of_cluster &&
               std::ranges::count(repository_->read_cluster(newest->origin.id).parts,
                                  repository_->id(), &ClusterPart::repository) > 1;
    }

    static CheckResult needs(const std::string& what) {
        return {CheckResult::skipped, "needs " + what};
    }

    NodeInquiry* node_or_null() { return node_ ? &*node_ : nullptr; }

    // `id`: of the repository that is there; empty: none is.
    void throw_if_replaced(const std::string& id) const {
        if (!has_plugin_) {
            return;
        }
        const auto known = connect().describe(location_->string()).repository_id;
        if (!known.empty() && known != id) {
            throw Error(ErrorCode::failed,
                        "the repository that the node used in " + location_->string() +
                            (id.empty() ? " is missing" : " was replaced by another one"),
                        missing_repository_advice(location_->native()) +
                            " If it is lost, run `rabbitmq-hot-backup "
                            "create --new-repository`.");
        }
    }

    std::uint64_t min_free_bytes(std::uint64_t total) {
        if (has_plugin_) {
            return node_->min_free_bytes(total);
        }
        const auto text = settings_.value("min_free_space");
        if (const auto bytes = parse_size(text)) {
            return *bytes;
        }
        std::uint64_t percent = 5;  // the default
        std::from_chars(text.data(), text.data() + text.size(), percent);
        return total / 100 * std::min<std::uint64_t>(percent, 100);
    }

    // A node that is down is judged by the identity and timeline of its newest backup. Another
    // node's backups must not hide that this one has none, but its name may then be only a guess.
    NodeState presumed_state(const std::vector<BackupOrigin>& origins) const {
        const auto name = node_ ? node_->name() : request_.node;
        const auto is_own = [&](const BackupOrigin& origin) { return origin.is_of(name); };
        auto newest = std::find_if(origins.rbegin(), origins.rend(), is_own);
        const bool is_named = newest != origins.rend();
        if (!is_named && (origins.empty() || node_ || request_.node_given)) {
            return {.node = name};
        }
        newest = is_named ? newest : origins.rbegin();
        return {.node = newest->nodes.contains(name) ? name : newest->nodes.begin()->first,
                .data = {newest->identity, newest->supersedes, newest->head}};
    }

    // `repository`: null before the first backup.
    std::pair<CheckResult, Assessment> judge_backups(const Repository* repository,
                                                     const std::string& fix) const {
        const AgeLimit limit{max_age(), request_.max_age.has_value()};
        if (repository == nullptr) {
            return {check_backups({}, {}, limit, fix), {}};
        }
        const HeldListing held(repository->file_system());
        auto origins = read_origins(*repository, few_samples);
        // Asked for after the listing, so that it includes every backup in there.
        const auto state = has_plugin_ ? connect().identity().state : std::nullopt;
        const auto node = state ? *state : presumed_state(origins.readable);
        assign_lineages(*repository, origins.readable, 0, node);
        const auto assessment = assess(*repository, origins, node, BackupJudge(*repository));
        return {check_backups(assessment, node, limit, fix), assessment};
    }

    Broker connect() const {
        return Broker(std::make_unique<erlang::NodeChannel>(access_), throw_if_interrupted);
    }

    // A day, or the longest interval of the schedule, and two hours for the backup itself.
    std::chrono::seconds max_age() const {
        std::chrono::microseconds interval = std::chrono::hours(24);
        const auto& runs = settings_.next_backups;
        for (std::size_t run = 1; run < runs.size(); ++run) {
            interval = std::max(interval, runs[run] - runs[run - 1]);
        }
        return request_.max_age.value_or(
            std::chrono::ceil<std::chrono::seconds>(interval + std::chrono::hours(2)));
    }

    const CheckRequest& request_;
    erlang::NodeOptions access_;
    std::optional<Error> cookie_error_;
    std::optional<NodeInquiry> node_;
    bool has_plugin_ = false;
    bool is_clustered_ = false;
    std::optional<StandbyView> standby_;
    EffectiveSettings settings_;
    std::optional<Path> location_;
    bool is_configured_ = false;  // it is the node's own repository
    std::string node_key_file_;
    bool exists_ = false;
    bool is_new_ = false;  // the first backup will initialize it
    std::optional<Repository> repository_;
    Assessment assessment_;
    std::optional<SpoolStatus> spool_;
};

}  // namespace

void check_setup(const CheckRequest& request,
                 const std::function<void(const char* name, const CheckResult&)>& report) {
    const auto run = [&report](const char* name, const std::function<CheckResult()>& item) {
        CheckResult result;
        try {
            result = item();
        } catch (const Error& error) {
            result = {CheckResult::failed, error.what(), error.hint()};
        }
        throw_if_interrupted();
        report(name, result);
    };
    SetupCheck check(request);
    run("node", [&] { return check.node(); });
    run("cookie", [&] { return check.cookie(); });
    run("plugin", [&] { return check.plugin(); });
    run("settings", [&] { return check.settings(); });
    run("repository", [&] { return check.repository(); });
    run("key", [&] { return check.key(); });
    run("storage", [&] { return check.storage(); });
    run("copies", [&] { return check.copies(); });
    run("hooks", [&] { return check.hooks(); });
    run("space", [&] { return check.space(); });
    run("backup", [&] { return check.backup(); });
    run("messages", [&] { return check.messages(); });
    if (check.has_message_log()) {
        run("message_log", [&] { return check.message_log(); });
    }
    if (check.is_standby()) {
        run("standby", [&] { return check.standby(); });
    }
    if (check.is_clustered()) {
        run("cluster", [&] { return check.cluster(); });
    }
}

}  // namespace hot_backup
