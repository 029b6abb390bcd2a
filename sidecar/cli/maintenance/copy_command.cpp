#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/maintenance/backup_verification.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/repository/copy/annotation_sync.hpp"
#include "sidecar/repository/copy/copy_ledger.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/maintenance/evidence.hpp"
#include "sidecar/repository/maintenance/missing_data.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/store_address.hpp"

#include <algorithm>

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
    bool plain = false;     // --unencrypted
    bool annotations_only = false;
};

void bind_copy(CLI::App& command, CopyArguments& arguments) {
    add_repository(command, arguments.repository);
    auto* id = command.add_option("ID", arguments.backup.ids,
                                  "Backups, each as an ID, an ID prefix or latest. Default: all.");
    add_backup_criteria(command, arguments.backup);
    add_value(command, "--to", "DIR", arguments.to,
              "The destination repository: a directory or an object storage URL. It is "
              "initialized if it does not exist.")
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
    command.add_flag(
        "--existing", arguments.existing,
        "Fail if the destination is not a repository yet, as when its disk is not mounted.");
    auto* key_file = add_value(command, "--to-key-file", "FILE", arguments.to_key_file,
                               "Key file of the destination. Default: the source's key.");
    command
        .add_flag("--unencrypted", arguments.plain,
                  "Copy an encrypted repository to an unencrypted destination.")
        ->excludes(key_file);
    add_retry_lock(command, arguments.retry_lock);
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
    KeySource keys = keys_at_hand();
    if (copy.plain) {
        keys = {};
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

Repository open_target(const Repository& source, const CopyArguments& copy) {
    auto& file_system = storage_of(copy.to);
    const KeySource keys = keys_of_target(copy);
    // What was encrypted does not become plain because nobody thought of it.
    const bool needs_key = source.master_keys() && !copy.plain && !keys.is_given();
    const bool must_exist = copy.existing || copy.annotations_only;
    if (!must_exist && !needs_key) {
        return Repository::open_or_create(file_system, copy.to, {}, keys);
    }
    auto target = open_existing(
        file_system, copy, keys,
        must_exist
            ? missing_repository_advice(copy.to) +
                  " To initialize a new repository there, run "
                  "`rabbitmq-hot-backup copy --repository " +
                  shell_word(source.directory().string()) + " --to " + shell_word(copy.to) +
                  key_option(copy) + "` once."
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

std::vector<std::string> update_copies(const Repository& source, const Repository& target,
                                       Output& output) {
    auto updated = sync_annotations(source, target);
    for (const std::string& id : updated) {
        output.line("updated the protection or tags of " + id);
    }
    return updated;
}

// One run of the command.
class CopyRun {
public:
    CopyRun(const Repository& source, const CopyArguments& arguments, Output& output)
        : source_(source),
          arguments_(arguments),
          output_(output),
          listed_(source.list()),
          requested_(arguments.all ? listed_ : choose_named(source, arguments, output)),
          target_(open_target(source, arguments)),
          ledger_(source, target_, listed_),
          pins_("copy", output) {}

    void run() {
        const auto ids = arguments_.newer ? choose_outstanding() : requested_;
        pin_absent(ids);
        updated_ = update_copies(source_, target_, output_);
        const auto lock = lock_for_writing(target_, "copy", arguments_.retry_lock, output_);
        // First too: without a ledger, the gaps of an interrupted run would look like deletions.
        ledger_.save(*lock);
        BackupCopy copy(source_, target_, *lock,
                        {[&](std::uint64_t done, std::uint64_t total) {
                             output_.progress_in("copy", series_, phase_, done, total);
                         },
                         throw_if_interrupted});
        copy.repair();
        try {
            copy_each(copy, ids);
            copy_successors(copy);
        } catch (const Error&) {
            save_progress(*lock);
            throw;
        }
        // Otherwise the next run can reuse what was uploaded.
        if (!lost_all() && (!first_error_ || first_error_->code() == ErrorCode::damaged)) {
            copy.finish();
        }
        ledger_.save(*lock);
        pins_.complete();
        report(copy);
        if (!last_damaged_.empty()) {
            locate_damage({source_}, last_damaged_);
        }
        throw_unless_complete();
        // The plugin keeps its own record.
        if (!copied_.empty() && !environment_value("HOT_BACKUP_PORT_NODE")) {
            record_copy(copied_.back());
        }
    }

private:
    void record_copy(const std::string& id) const {
        const HeldListing held(target_.file_system());
        record_evidence(
            source_, EvidenceKind::copy,
            {id, target_.read_summary(id).instant, backups_with_missing_packs(target_).empty(),
             target_.directory().string()});
    }

    std::vector<std::string> choose_outstanding() {
        auto ids = ledger_.outstanding(requested_);
        std::vector<std::string> presumed;
        for (const std::string& id : requested_) {
            if (!ledger_.is_present(id) && !std::ranges::binary_search(ids, id)) {
                ++skipped_;
                if (std::ranges::binary_search(ledger_.presumed_deleted(), id)) {
                    presumed.push_back(id);
                }
            }
        }
        if (!presumed.empty()) {
            output_.warning(
                "the destination has no record of earlier copies, so these older backups are "
                "assumed to have been deleted there: " +
                joined(presumed, ", ") + ". To copy them, run `copy` without --newer");
        }
        return ids;
    }

    void save_progress(const Lock& lock) {
        try {
            ledger_.save(lock);
        } catch (const Error&) {
            // The next run records the copies that it finds.
        }
    }

    // Pinning all backups would starve the retention that the schedule runs at the same time.
    void pin_absent(std::vector<std::string> ids) {
        if (!arguments_.newer && arguments_.all) {
            std::erase_if(ids, [&](const std::string& id) { return ledger_.is_present(id); });
        }
        pins_.add({source_}, ids);
    }

    void copy_each(BackupCopy& copy, const std::vector<std::string>& ids) {
        series_.total += static_cast<std::uint64_t>(std::ranges::count_if(
            ids, [&](const std::string& id) { return !ledger_.is_present(id); }));
        for (const auto& id : ids) {
            throw_if_interrupted();
            if (has_copy(source_, target_, id)) {
                copy.repair_missing(id);
                ledger_.record(id);
                ++present_;
            } else if (ledger_.is_present(id) && !source_.has_backup(id)) {
                ++present_;
            } else {
                copy_one(copy, id);
                ++series_.done;
            }
        }
    }

    void copy_one(BackupCopy& copy, const std::string& id) {
        phase_ = "copy " + id;
        try {
            const auto bytes = copy.add(id);
            ledger_.record(id);
            output_.line("copied " + id + ", " + format_bytes(bytes));
            copied_.push_back(id);
            bytes_ += bytes;
        } catch (const NotCopied& error) {
            if (error.code() == ErrorCode::not_found && arguments_.all) {
                output_.warning("backup " + id + " was deleted before it could be copied");
                vanished_.push_back(id);
            } else {
                report_not_copied(id, error);
            }
        }
    }

    // Backups that are not pinned may age out during the copy. Their successors share most of the
    // data that was uploaded, so each pass is shorter.
    void copy_successors(BackupCopy& copy) {
        constexpr int most_passes = 5;
        std::size_t replaced = 0;
        for (int pass = 0; pass < most_passes && vanished_.size() > replaced; ++pass) {
            replaced = vanished_.size();
            const auto known = std::exchange(listed_, source_.list());
            std::vector<std::string> ids;
            std::ranges::set_difference(listed_, known, std::back_inserter(ids));
            pin_absent(ids);
            copy_each(copy, ids);
        }
    }

    bool lost_all() const { return !vanished_.empty() && copied_.empty(); }

    void report_not_copied(const std::string& id, const NotCopied& error) {
        output_.line(id + "  NOT COPIED: " + printable(error.what()));
        output_.message({{"message_type", "not_copied"},
                         {"backup", id},
                         {"damaged", error.code() == ErrorCode::damaged},
                         {"reason", error.what()}});
        not_copied_.push_back(id);
        if (error.code() == ErrorCode::damaged) {
            last_damaged_ = id;
        }
        first_error_ = first_error_.value_or(error);
    }

    void report(const BackupCopy& copy) const {
        if (const auto warning = copy.cleanup_warning()) {
            output_.warning(*warning);
        }
        RepairResult repairs;
        for (const auto& [pack, result] : copy.repairs()) {
            output_.warning(target_.pack_path(pack).string() +
                            " was missing or corrupt (extents repaired from the source: " +
                            std::to_string(result.repaired) +
                            ", still corrupt: " + std::to_string(result.left) +
                            "). Run `verify --all` in that repository");
            repairs.repaired += result.repaired;
            repairs.left += result.left;
        }
        if (requested_.empty()) {
            output_.warning("the source repository has no backups");
        }
        output_.line(
            plural(copied_.size(), "backup", "backups") + " copied to " +
            target_.directory().string() + ", " + format_bytes(bytes_) +
            (present_ > 0 ? "; " + std::to_string(present_) + " already present" : "") +
            (skipped_ > 0 ? "; " + std::to_string(skipped_) + " skipped (deleted there)" : ""));
        output_.summary({{"to", target_.directory().string()},
                         {"to_id", target_.id()},
                         {"copied", copied_},
                         {"there", present_},
                         {"not_copied", not_copied_},
                         {"vanished", vanished_},
                         {"skipped", skipped_},
                         {"updated", updated_},
                         {"bytes", bytes_},
                         {"repaired_extents", repairs.repaired},
                         {"corrupt_extents", repairs.left},
                         {"warnings", output_.warnings()}});
    }

    void throw_unless_complete() const {
        if (first_error_) {
            const auto count = not_copied_.size();
            throw Error(*first_error_,
                        (count == 1 ? "backup " + not_copied_.front() + " is"
                                    : std::to_string(count) + " backups are") +
                            " not copied to " + target_.directory().string() + ": " +
                            first_error_->what(),
                        first_error_->code() == ErrorCode::damaged
                            ? "Run `verify` to list all corrupt data, and create a new backup. "
                              "Each copy retries a corrupt backup until it is repaired or deleted."
                            : first_error_->hint());
        }
        if (lost_all()) {
            throw Error(ErrorCode::not_found,
                        "nothing was copied to " + target_.directory().string() + ": " +
                            plural(vanished_.size(), "backup was", "backups were") +
                            " deleted from the source during the copy",
                        "Run the command again. It reuses the data that was transferred.");
        }
    }

    const Repository& source_;
    const CopyArguments& arguments_;
    Output& output_;
    std::vector<std::string> listed_;  // all backups of the source
    const std::vector<std::string> requested_;
    const Repository target_;
    CopyLedger ledger_;
    ReaderPins pins_;
    WorkDone series_ = WorkDone::backups(0, 0);
    std::string phase_;
    std::vector<std::string> copied_;
    std::vector<std::string> not_copied_;
    std::vector<std::string> vanished_;
    std::vector<std::string> updated_;
    std::optional<Error> first_error_;
    std::string last_damaged_;
    std::size_t present_ = 0;
    std::size_t skipped_ = 0;
    std::uint64_t bytes_ = 0;
};

ExitCode copy_command(const CopyArguments& arguments, Output& output) {
    const auto source = open_repository(arguments.repository.path);
    refuse_same_directory(source, arguments);
    if (arguments.annotations_only) {
        const auto target = open_target(source, arguments);
        const auto updated = update_copies(source, target, output);
        output.line(plural(updated.size(), "copy", "copies") + " updated in " +
                    target.directory().string());
        output.summary(
            {{"to", target.directory().string()}, {"to_id", target.id()}, {"updated", updated}});
    } else {
        CopyRun(source, arguments, output).run();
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
