#include "erlang_port/shared_port.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/node_audit.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/repository/copy/annotation_sync.hpp"
#include "sidecar/repository/copy/copy_run.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/evidence.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/privacy.hpp"
#include "sidecar/repository/ring_rollback.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/store_address.hpp"

#include <set>

namespace hot_backup {
namespace {

struct CopyArguments {
    RepositoryArguments repository;
    BackupArguments backup;
    std::chrono::seconds retry_lock{0};
    std::string to;
    std::string to_key_file;  // empty: the source's key
    bool all = false;
    bool newer = false;     // only backups that were never copied
    bool existing = false;  // do not initialize the destination
    bool new_repository = false;
    bool plain = false;  // --unencrypted
    bool annotations_only = false;
    bool follows_appends = false;
    bool is_upkeep = false;
    std::vector<std::string> unchanged;
};

void bind_copy(CLI::App& command, CopyArguments& arguments) {
    add_repository(command, arguments.repository);
    auto* id = command.add_option("ID", arguments.backup.ids,
                                  "Backups, each as an ID, an ID prefix or latest. Default: all.");
    add_backup_criteria(command, arguments.backup);
    add_value(command, "--to", "DIR", arguments.to,
              "The destination repository: a directory or an object storage URL. It is "
              "initialized on first use.")
        ->required();
    command.add_flag("--all", arguments.all, "Copy all backups. Default without an ID.")
        ->excludes(id);
    command.add_flag(
        "--newer", arguments.newer,
        "Copy only backups that were never copied, so that pruned copies are not copied again.");
    command
        .add_flag("--annotations-only", arguments.annotations_only,
                  "Only update the protection and tags of existing copies.")
        ->excludes(id)
        ->excludes("--newer");
    auto* existing = command.add_flag(
        "--existing", arguments.existing,
        "Fail if the destination is not a repository, as when its disk is not mounted. Default "
        "for a destination that was used before.");
    command
        .add_flag("--new-repository", arguments.new_repository,
                  "Initialize a new repository to replace a lost destination. Not needed for the "
                  "first copy.")
        ->excludes(existing);
    auto* key_file =
        add_value(command, "--to-key-file", "FILE", arguments.to_key_file,
                  "Key file of the destination. Default: hot_backup.copy_to.encryption.key_file "
                  "for the node's destination, then the source's key.");
    command
        .add_flag("--unencrypted", arguments.plain,
                  "Do not encrypt the copies. Needed if the source is encrypted, and for a new "
                  "destination in a bucket or on a share that ignores file modes.")
        ->excludes(key_file);
    add_retry_lock(command, arguments.retry_lock);
    command.add_flag("--frequent", arguments.follows_appends)->group("");
    command.add_flag("--upkeep", arguments.is_upkeep)->group("");
    command.add_option("--unchanged", arguments.unchanged)->allow_extra_args(false)->group("");
    command.callback([&arguments, id] {
        arguments.all = id->count() == 0 && !arguments.backup.moment;
        if (arguments.all && !arguments.backup.tags.empty()) {
            throw Error(ErrorCode::usage, "copy --tag needs latest or --at",
                        "`copy latest --tag TAG` copies the newest backup with the tag.");
        }
    });
}

// It is encrypted as this one is, if nothing else was said.
KeySource keys_of_target(const CopyArguments& copy) {
    KeySource keys = keys_for(copy.to);
    if (copy.plain) {
        keys = {};
        keys.may_create_unencrypted = true;
    } else if (!copy.to_key_file.empty()) {
        keys = {copy.to_key_file, {}, {}};
    }
    return keys;
}

// `hint`: what to do where there is none.
Repository open_existing(FileSystem& file_system, const CopyArguments& copy, const KeySource& keys,
                         const std::string& hint) {
    try {
        return Repository::open(file_system, copy.to, keys);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found) {
            throw;
        }
        throw Error(error, error.what(), hint);
    }
}

std::string key_option(const CopyArguments& copy) {
    return copy.plain                 ? " --unencrypted"
           : copy.to_key_file.empty() ? ""
                                      : " --to-key-file " + shell_word(copy.to_key_file);
}

std::string encryption_hint(const CopyArguments& copy) {
    if (erlang::is_run_by_plugin()) {
        return node_encryption_hint("copy_to", copy.to);
    }
    return "Run `rabbitmq-hot-backup key generate --key-file hot-backup.key`, keep that file, and "
           "add `--to-key-file hot-backup.key`. If you trust the storage, add --unencrypted "
           "instead.";
}

Repository open_target(const Repository& source, const CopyArguments& copy) {
    auto& file_system = storage_of(copy.to);
    const KeySource keys = keys_of_target(copy);
    // What was encrypted does not become plain because nobody thought of it.
    const bool needs_key = source.master_keys() && !copy.plain && !keys.is_given();
    const bool must_exist =
        copy.existing || copy.annotations_only ||
        (!copy.new_repository && was_copied_to(source, absolute_directory(copy.to)));
    if (!must_exist && !needs_key) {
        return open_or_create_private(file_system, copy.to, keys, encryption_hint(copy));
    }
    auto target = open_existing(
        file_system, copy, keys,
        must_exist
            ? missing_repository_advice(copy.to) +
                  " To initialize a new repository there, run "
                  "`rabbitmq-hot-backup copy --repository " +
                  shell_word(source.directory().string()) + " --to " + shell_word(copy.to) +
                  key_option(copy) + " --new-repository` once."
            : "Specify its key with --to-key-file FILE, or initialize it with `key create`.");
    target.refuse_if_plain(keys);
    if (source.master_keys() && !copy.plain && !target.master_keys()) {
        throw Error(ErrorCode::failed, copy.to + " is not encrypted, but the source repository is",
                    "Choose another destination, or add --unencrypted to copy without encryption.");
    }
    return target;
}

void refuse_same_directory(const Repository& source, const CopyArguments& copy) {
    const auto there = storage_of(copy.to).status(copy.to);
    if (there && there->identity == source.file_system().status(source.directory())->identity) {
        throw Error(
            ErrorCode::usage, copy.to + " is the source repository",
            "Specify another destination with --to, preferably on another machine or disk.");
    }
}

// Sorted by ID.
std::vector<std::string> choose_named(const Repository& source, const CopyArguments& arguments,
                                      Output& output) {
    std::set<std::string> ids;
    for (const auto& text : arguments.backup.ids) {
        ids.insert(resolve_whole(source, choose_backup(source, text, output)));
    }
    return {ids.begin(), ids.end()};
}

class CopyPrinter final : public CopyListener {
public:
    explicit CopyPrinter(Output& output) : output_(output) {}

    void presumed_deleted(const std::vector<std::string>& ids) override {
        output_.warning(
            "the destination has no record of earlier copies, so these older backups are "
            "assumed to have been deleted there: " +
            joined(ids, ", ") + ". To copy them, run `copy` without --newer");
    }

    void updated(const std::vector<std::string>& ids) override {
        for (const std::string& id : ids) {
            output_.line("updated the protection or tags of " + id);
        }
    }

    void progress(const WorkDone& backups, const std::string& phase, std::uint64_t done,
                  std::uint64_t total) override {
        output_.progress_in("copy", backups, phase, done, total);
    }

    void copied(const std::string& id, std::uint64_t bytes) override {
        output_.line("copied " + id + ", " + format_bytes(bytes));
    }

    void vanished(const std::string& id) override {
        output_.warning("backup " + id + " was deleted before it could be copied");
    }

    void passed_over(const std::string& id) override {
        output_.warning("backup " + id +
                        " is not copied, because another broker's backup has its ID in the "
                        "destination. A later backup takes its place");
    }

    void not_copied(const std::string& id, const NotCopied& error) override {
        output_.line(id + "  NOT COPIED: " + printable(error.what()));
        output_.message({{"message_type", "not_copied"},
                         {"backup", id},
                         {"damaged", error.code() == ErrorCode::damaged},
                         {"reason", error.what()}});
    }

private:
    Output& output_;
};

// A member has only its own part, unless the cluster shares one repository.
void warn_of_absent_parts(const Repository& target, const std::vector<std::string>& copied,
                          Output& output) {
    std::set<std::string> nodes;
    for (const auto& id : copied) {
        if (!target.has_cluster(id)) {
            continue;
        }
        for (const auto& part : target.read_cluster(id).parts) {
            if (!target.has_part(part)) {
                nodes.insert(part.node);
            }
        }
    }
    if (!nodes.empty()) {
        output.warning("the copies are incomplete until `copy` has also run on " +
                       joined({nodes.begin(), nodes.end()}, ", "));
    }
}

void print_copy_result(const CopyRequest& request, const CopyResult& result,
                       const Repository& target, Output& output) {
    if (result.cleanup_warning) {
        output.warning(*result.cleanup_warning);
    }
    RepairResult repairs;
    for (const auto& [pack, repair] : result.repairs) {
        output.warning(target.pack_path(pack).string() +
                       " was missing or corrupt (extents repaired from the source: " +
                       std::to_string(repair.repaired) + ", still corrupt: " +
                       std::to_string(repair.left) + "). Run `verify --all` in that repository");
        repairs.repaired += repair.repaired;
        repairs.left += repair.left;
    }
    // Under the schedule, the other members are copying their parts now.
    if (!erlang::is_run_by_plugin()) {
        warn_of_absent_parts(target, result.copied, output);
    }
    if (request.requested.empty()) {
        output.warning("the source repository has no backups");
    }
    output.line(
        plural(result.copied.size(), "backup", "backups") + " copied to " +
        target.directory().string() + ", " + format_bytes(result.bytes) +
        (result.present > 0 ? "; " + std::to_string(result.present) + " already present" : "") +
        (result.skipped > 0 ? "; " + std::to_string(result.skipped) + " skipped (deleted there)"
                            : ""));
    output.summary({{"to", target.directory().string()},
                    {"to_id", target.id()},
                    {"copied", result.copied},
                    {"there", result.present},
                    {"not_copied", result.not_copied},
                    {"vanished", result.vanished},
                    {"id_taken", result.id_taken},
                    {"skipped", result.skipped},
                    {"updated", result.updated},
                    {"bytes", result.bytes},
                    {"repaired_extents", repairs.repaired},
                    {"corrupt_extents", repairs.left},
                    {"warnings", output.warnings()}});
}

void copy_backups(const Repository& source, const CopyArguments& arguments, Output& output) {
    CopyRequest request;
    request.listed = source.list();
    request.requested = arguments.all ? request.listed : choose_named(source, arguments, output);
    request.all = arguments.all;
    request.newer = arguments.newer;
    request.follows_appends = arguments.follows_appends;
    request.defers_recent = arguments.is_upkeep;
    request.unchanged = arguments.unchanged;
    // The plugin keeps its own record.
    request.records_evidence = !erlang::is_run_by_plugin();
    const auto target = open_target(source, arguments);
    request.lock_target = [&] {
        return arguments.follows_appends
                   ? lock_for_writing(target, "copy", arguments.retry_lock, output,
                                      frequent_lock_pause)
                   : lock_for_writing(target, "copy", arguments.retry_lock, output);
    };
    ReaderPins pins("copy", output);
    CopyPrinter printer(output);
    CopyRun run(source, target, request, pins, printer);
    print_copy_result(request, run.copy(), target, output);
    run.conclude();
}

ExitCode copy_command(const CopyArguments& arguments, Output& output) {
    const auto source = open_repository(arguments.repository.path);
    refuse_same_directory(source, arguments);
    NodeAudit audit(absolute_directory(arguments.to), {}, output);
    audit.add("copy", {{"source", source.directory().string()}});
    if (arguments.annotations_only) {
        const auto target = open_target(source, arguments);
        const auto updated = sync_annotations(source, target);
        CopyPrinter(output).updated(updated);
        output.line(plural(updated.size(), "copy", "copies") + " updated in " +
                    target.directory().string());
        output.summary(
            {{"to", target.directory().string()}, {"to_id", target.id()}, {"updated", updated}});
        return exit_done;
    }
    try {
        copy_backups(source, arguments, output);
    } catch (const OutdatedRing&) {
        // The copy may have waited for the lock of a key rotation.
        copy_backups(open_repository(arguments.repository.path), arguments, output);
    }
    return exit_done;
}

}  // namespace

void define_copy(Commands& commands) {
    commands.add<CopyArguments>({
        .name = "copy",
        .description = "Copy backups to another repository, incrementally.",
        .examples = "  sudo rabbitmq-hot-backup copy --to /mnt/offsite\n"
                    "  sudo rabbitmq-hot-backup copy latest --to /mnt/offsite\n",
        .bind = bind_copy,
        .validate = validate_backup_choice,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.cache = CacheUse::routine, .copy_destination = arguments.to};
        },
        .prepare = resolve_criteria,
        .run = copy_command,
    });
}

}  // namespace hot_backup
