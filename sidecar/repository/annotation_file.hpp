// Annotation file: the stored form of an annotation. docs/internals/format.md, "Marks".
// annotations.hpp and backup_log.hpp define their meaning.
#pragma once

#include "sidecar/base/json_fields.hpp"
#include "sidecar/repository/repository.hpp"

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// The flock of repository.json: who writes or removes a mark holds it, and who takes away a
// manifest while it looks whether the backup is protected.
class AnnotationsLock {
public:
    // Waits for at most `patience`; then Error locked. Error failed: the repository may only be
    // read. The file is neither made nor changed.
    explicit AnnotationsLock(const Repository& repository,
                             std::chrono::milliseconds patience = std::chrono::seconds(10));

private:
    std::unique_ptr<OpenFile> file_;
};

// The one annotation that belongs to a pack: there `backup_id` is the name of the pack.
inline constexpr std::string_view corrupt_annotation = "corrupt";

// The name of the file: "ID.protected".
std::string annotation_name(std::string_view backup_id, std::string_view annotation);
Path annotation_path(const Repository& repository, std::string_view backup_id,
                     std::string_view annotation);

// Creates or replaces any file in marks/, durably. A network file system may not share the flock,
// so by default each writer has its own temporary file.
void write_mark_file(const Repository& repository, const std::string& name,
                     std::string_view content, Writers writers = Writers::several);
// Replaces the mark, for who holds the lock; of a mark that was there before, the old or the new
// one survives a power cut. It is on stable storage when this returns. Error not_found: there is no
// such backup.
void write_annotation(const Repository& repository, const AnnotationsLock& lock,
                      std::string_view backup_id, std::string_view annotation,
                      const std::vector<OrderedJson>& lines);
// The lines of a mark, at least one. Error not_found: there is none; damaged, failed: it cannot be
// read.
std::vector<Fields> read_annotation(const Repository& repository, std::string_view backup_id,
                                    std::string_view annotation);

}  // namespace hot_backup
