#include "sidecar/transfer/restore/journal_directory.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/relay/relay_session.hpp"

#include <algorithm>
#include <filesystem>

namespace hot_backup {
namespace {

constexpr const char* journal_prefix = "rabbitmq-hot-backup-";
constexpr const char* journal_suffix = ".journal";

}  // namespace

std::string journal_name(const std::string& label, const Json& key) {
    return journal_prefix + label + "-" + checksum(to_line(key)).hex().substr(0, 16) +
           journal_suffix;
}

std::optional<Journal> try_inspect_journal(const Path& path) {
    try {
        return Journal::inspect(path);
    } catch (const Error&) {
        return std::nullopt;
    }
}

std::vector<Journal> list_journals(const Path& directory) {
    std::vector<Journal> journals;
    std::error_code error;
    for (std::filesystem::directory_iterator file(directory, error), end; !error && file != end;
         file.increment(error)) {
        const auto name = file->path().filename().string();
        if (name.starts_with(journal_prefix) && name.ends_with(journal_suffix)) {
            if (auto journal = try_inspect_journal(file->path())) {
                journals.push_back(std::move(*journal));
            }
        }
    }
    std::ranges::sort(journals, std::greater(), &Journal::modified);
    return journals;
}

Journal open_optional_journal(const std::string& path, const RestoreIdentity& identity,
                              const WarningSink& warn) {
    try {
        return {path, identity};
    } catch (const Error& error) {
        if (error.code() != ErrorCode::failed || try_inspect_journal(path)) {
            throw;
        }
        warn(std::string(error.what()) + ": continuing without a journal");
        return {};
    }
}

void discard_journal(Journal& journal, const WarningSink& warn) {
    const std::string still_pinned = "the backup stays pinned for up to 7 days: ";
    if (const auto& context = journal.context()) {
        for (const auto& repository : context->repositories) {
            try {
                release_task_pins_at(repository, context->pin_task);
            } catch (const Error& error) {
                if (error.code() == ErrorCode::interrupted) {
                    throw;
                }
                warn(still_pinned + error.what());
            }
        }
    } else if (!journal.identity().backup.empty()) {
        warn(still_pinned + "a journal of an older version does not name its repository");
    }
    journal.remove();
}

}  // namespace hot_backup
