#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/maintenance/backup_verification.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/open.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// It is encrypted as this one is, if nothing else was said.
KeySource keys_of_target(const CopyArguments& copy) {
    KeySource keys = keys_at_hand();
    if (copy.plain) {
        keys = {};
    } else if (!copy.key_file.empty()) {
        keys = {copy.key_file, {}, {}};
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
        throw Error(error.code(), error.what(), hint);
    }
}

Repository open_target(const Repository& source, const CopyArguments& copy) {
    auto& file_system = storage_of(copy.to);
    const KeySource keys = keys_of_target(copy);
    // What was encrypted does not become plain because nobody thought of it.
    const bool needs_key = source.master_keys() && !copy.plain && !keys.is_given();
    if (!copy.existing && !needs_key) {
        return Repository::open_or_create(file_system, copy.to, {}, keys);
    }
    auto target = open_existing(
        file_system, copy, keys,
        copy.existing
            ? "Check that its disk is mounted. Omit --existing to initialize a new repository "
              "there."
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

// The oldest first.
std::vector<std::string> choose(const Repository& source, const Arguments& arguments,
                                Output& output) {
    if (arguments.all) {
        return source.list();
    }
    std::vector<std::string> ids;
    for (const auto& text : arguments.backups) {
        ids.push_back(resolve_whole(source, choose_backup(source, text, output)));
    }
    std::ranges::sort(ids);
    ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
    return ids;
}

struct Outcome {
    std::vector<std::string> copied;
    std::vector<std::string> not_copied;
    std::optional<Error> first_error;
    std::string last_damaged;
    std::size_t there = 0;
    std::uint64_t bytes = 0;
    RepairResult repairs;
};

void report_not_copied(const std::string& id, const NotCopied& error, Outcome& outcome,
                       Output& output) {
    output.line(id + "  NOT COPIED: " + printable(error.what()));
    output.message({{"message_type", "not_copied"},
                    {"backup", id},
                    {"damaged", error.code() == ErrorCode::damaged},
                    {"reason", error.what()}});
    outcome.not_copied.push_back(id);
    if (error.code() == ErrorCode::damaged) {
        outcome.last_damaged = id;
    }
    if (!outcome.first_error || error.code() == ErrorCode::damaged) {
        outcome.first_error = outcome.first_error.value_or(error);
    }
}

Outcome copy_all(const Repository& source, const Repository& target, const Lock& lock,
                 const std::vector<std::string>& ids, Output& output) {
    Outcome outcome;
    std::string phase;
    BackupCopy copy(
        source, target, lock,
        {[&](std::uint64_t done, std::uint64_t total) { output.progress(phase, done, total); },
         throw_if_interrupted});
    copy.repair();
    for (const auto& id : ids) {
        throw_if_interrupted();
        if (has_copy(source, target, id)) {
            copy.repair_missing(id);
            ++outcome.there;
            continue;
        }
        phase = "copy " + id;
        try {
            const auto bytes = copy.add(id);
            output.line("copied " + id + ", " + format_bytes(bytes));
            outcome.copied.push_back(id);
            outcome.bytes += bytes;
        } catch (const NotCopied& error) {
            // Who asked for all of them has all that are left.
            if (error.code() != ErrorCode::not_found || ids.size() == 1) {
                report_not_copied(id, error, outcome, output);
            }
        }
    }
    copy.finish();
    if (const auto warning = copy.cleanup_warning()) {
        output.warning(*warning);
    }
    for (const auto& [pack, result] : copy.repairs()) {
        output.warning(target.pack_path(pack).string() +
                       " was missing or corrupt (extents repaired from the source: " +
                       std::to_string(result.repaired) + ", still corrupt: " +
                       std::to_string(result.left) + "). Run `verify --all` in that repository");
        outcome.repairs.repaired += result.repaired;
        outcome.repairs.left += result.left;
    }
    return outcome;
}

void throw_if_incomplete(const Outcome& outcome, const Repository& target) {
    if (!outcome.first_error) {
        return;
    }
    const auto count = outcome.not_copied.size();
    const auto& error = *outcome.first_error;
    throw Error(error.code(),
                (count == 1 ? "backup " + outcome.not_copied.front() + " is"
                            : std::to_string(count) + " backups are") +
                    " not copied to " + target.directory().string() + ": " + error.what(),
                error.code() == ErrorCode::damaged
                    ? "Run `verify` to list all corrupt data, and create a new backup."
                    : error.hint());
}

}  // namespace

ExitCode copy_command(const Arguments& arguments, Output& output) {
    const auto source = open_repository(arguments.repository);
    refuse_same_directory(source, arguments.copy);
    auto ids = choose(source, arguments, output);
    const auto target = open_target(source, arguments.copy);
    const auto lock = lock_for_writing(target, "copy", arguments.retry_lock, output);
    if (arguments.copy.newer) {
        keep_newer(source, target, ids);
    }
    const auto outcome = copy_all(source, target, *lock, ids, output);
    output.line(
        plural(outcome.copied.size(), "backup", "backups") + " copied to " +
        target.directory().string() + ", " + format_bytes(outcome.bytes) +
        (outcome.there > 0 ? "; " + std::to_string(outcome.there) + " already present" : ""));
    output.summary({{"to", target.directory().string()},
                    {"to_id", target.id()},
                    {"copied", outcome.copied},
                    {"there", outcome.there},
                    {"not_copied", outcome.not_copied},
                    {"bytes", outcome.bytes},
                    {"repaired_extents", outcome.repairs.repaired},
                    {"corrupt_extents", outcome.repairs.left}});
    if (!outcome.last_damaged.empty()) {
        locate_damage({source}, outcome.last_damaged);
    }
    throw_if_incomplete(outcome, target);
    return exit_done;
}

}  // namespace hot_backup
