// Annotations: facts recorded about a backup after it was published, stored beside its immutable
// manifest. docs/internals/format.md, "Marks".
//
// Each annotation is a small file that is replaced atomically; the last writer wins. Writing one
// does not need the Lock: a backup can be protected, and a verification can record its result,
// while another backup runs for an hour. Protecting and deleting the same backup must not overlap,
// so both take an AnnotationsLock, which is held only briefly.
#pragma once

#include "sidecar/repository/annotation_file.hpp"

namespace hot_backup {

inline constexpr std::string_view protected_annotation = "protected";

// A protected backup is not deleted.
struct Protection {
    std::optional<Timestamp> when;  // none: the mark cannot be read, and protects all the same
    std::string reason;             // may be empty
    bool operator==(const Protection&) const = default;
};

// The last time somebody looked whether the backup is good.
struct Check {
    Timestamp when;                 // its end
    std::uint64_t findings = 0;     // 0: it is
    std::uint64_t duration_us = 0;  // how long it took
    std::uint64_t bytes = 0;        // read and compared; of a drill, restored
    std::string program;            // its version
    std::string rabbitmq_version;   // of the broker that a drill booted; else empty
    std::uint64_t boot_us = 0;      // of a drill: what RabbitMQ's recovery took; 0: not known
    bool partial = false;           // `verify --new` skipped bytes that an earlier check had read
    bool operator==(const Check&) const = default;
};

// A Check that ends now, by this program.
Check finished_check(std::chrono::steady_clock::time_point begin, std::uint64_t findings,
                     std::uint64_t bytes, std::string rabbitmq_version = {});

enum class CheckKind {
    verified,  // by checksums
    booted,    // by a restore drill
};

struct Annotations {
    std::optional<Protection> protection;
    std::optional<Check> verified;
    std::optional<Check> booted;
    std::vector<std::string> tags = {};  // sorted
    bool operator==(const Annotations&) const = default;
};

// What is known of a backup. A check that cannot be read, because it is damaged or a newer version
// wrote it, is none; a protection that cannot be read protects.
Annotations read_annotations(const Repository& repository, std::string_view backup_id);
// Whether its last verification had findings.
bool was_found_damaged(const Repository& repository, std::string_view backup_id);
// For a deletion: throws the Error of the system when its mark may be there and cannot be opened.
bool is_protected(const Repository& repository, std::string_view backup_id);
// The Error for a deletion of a protected backup.
Error protected_error(const Repository& repository, std::string_view backup_id);

// Each is on stable storage when its function returns. Error not_found: there is no such backup.
// Error locked: another process held the AnnotationsLock for ten seconds.
void protect(const Repository& repository, std::string_view backup_id,
             const Protection& protection);
// Returns whether it was protected.
bool unprotect(const Repository& repository, std::string_view backup_id);
// `findings`: what was found, as `--json` prints it; the first most_kept_findings of it are kept. A
// partial check without findings never replaces one that has some.
void record_check(const Repository& repository, std::string_view backup_id, CheckKind kind,
                  const Check& check, const std::vector<OrderedJson>& findings = {});
// The same, but it returns the Error.
std::optional<Error> try_to_record(const Repository& repository, std::string_view backup_id,
                                   CheckKind kind, const Check& check,
                                   const std::vector<OrderedJson>& findings);
inline constexpr std::size_t most_kept_findings = 1000;
// Those of the last check; none when its mark cannot be read.
std::vector<Json> read_findings(const Repository& repository, std::string_view backup_id,
                                CheckKind kind);

// Older versions wrote it for a backup in which a verification had found damage.
inline constexpr std::string_view damaged_annotation = "damaged";

// The names of the marks that a backup has, such as "ID.protected".
std::vector<std::string> list_annotations(const Repository& repository, std::string_view backup_id);

// The marks that there were at one moment, by one listing: for work on all backups.
class AnnotationIndex {
public:
    explicit AnnotationIndex(const Repository& repository);

    // All files in marks/, sorted.
    const std::vector<std::string>& names() const noexcept { return names_; }
    // The backups or packs that have this annotation, sorted.
    std::vector<std::string> subjects_of(std::string_view annotation) const;
    // As read_annotations(), without asking for those that are not there. Safe in any thread.
    Annotations read(std::string_view backup_id) const;
    // The backups that have the `damaged_annotation`.
    std::vector<std::string> once_damaged() const { return subjects_of(damaged_annotation); }
    // The packs that have a damage record.
    std::vector<std::string> damaged_packs() const { return subjects_of(corrupt_annotation); }
    // The names of unfinished marks, and of marks of backups other than `backup_ids`, which are in
    // order.
    std::vector<std::string> strays(const std::vector<std::string_view>& backup_ids) const;

private:
    const Repository& repository_;
    std::vector<std::string> names_;
};

}  // namespace hot_backup
