// Journal directory: names, lists and discards the journals in a scratch directory.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/storage/file_system.hpp"
#include "sidecar/transfer/restore/journal.hpp"

#include <functional>

namespace hot_backup {

using WarningSink = std::function<void(const std::string&)>;

// `key` contains everything that determines which messages go where.
std::string journal_name(const std::string& label, const Json& key);

// Nothing if the file is absent, unreadable or not a journal.
std::optional<Journal> try_inspect_journal(const Path& path);
// The journals that this user can read, most recently written first.
std::vector<Journal> list_journals(const Path& directory);

// For work that is possible without a journal: if none can be created, it warns and returns one
// that has no file.
Journal open_optional_journal(const std::string& path, const RestoreIdentity& identity,
                              const WarningSink& warn);

// Removes a journal from Journal::claim(), and releases its pins or warns that they remain.
void discard_journal(Journal& journal, const WarningSink& warn);

}  // namespace hot_backup
