// Tags: labels that the operator puts on backups to find them again.
//
// They are an annotation, `ID.tags` (docs/internals/format.md). They affect retention only through
// `prune --keep-tag`, and `undo_tag`.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

inline constexpr std::string_view tags_annotation = "tags";
// Marks a backup that was created for an undo. Retention keeps it for a day, in addition to the
// others.
inline constexpr std::string_view undo_tag = "auto:undo";
// Marks the backup of the survivors that `recover-cluster` begins with.
inline constexpr std::string_view recovery_tag = "auto:recovery";
inline constexpr std::size_t max_tag_length = 64;  // in characters
inline constexpr std::size_t max_tags = 32;        // of one backup

// Why the text is not a valid tag; empty if it is one.
std::string tag_problem(const std::string& text);
// Error usage: one is invalid, or there are too many.
void validate_tags(const std::vector<std::string>& tags);

// Sorted. Throws like read_annotation(), or BadField.
std::vector<std::string> read_tags(const Repository& repository, std::string_view backup_id);

// Removes and adds in one atomic step, and returns the resulting tags. A corrupt annotation is
// replaced. Throws like validate_tags() and write_annotation().
std::vector<std::string> change_tags(const Repository& repository, std::string_view backup_id,
                                     const std::vector<std::string>& add,
                                     const std::vector<std::string>& remove = {});

// For a backup that was just published, which a failure must not undo: it becomes a warning.
void tag_new_backup(const Repository& repository, std::string_view backup_id,
                    const std::vector<std::string>& tags, std::vector<std::string>& warnings);

}  // namespace hot_backup
