#include "sidecar/repository/copy/annotation_sync.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/backup_log.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/tags.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {
namespace {

// The new content of an annotation. Nothing: it stays as it is; no lines: it is removed.
using MarkUpdate = std::optional<std::vector<OrderedJson>>;

// No lines if it is missing or corrupt.
std::vector<Fields> intact_lines(const Repository& repository, const std::string& id,
                                 std::string_view annotation) {
    try {
        if (repository.file_system().status(annotation_path(repository, id, annotation))) {
            return read_annotation(repository, id, annotation);
        }
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found && error.code() != ErrorCode::damaged) {
            throw;
        }
    }
    return {};
}

bool is_copied_from(const Fields& line, const Repository& source) {
    return line.has("copied_from") && line.text("copied_from") == source.id();
}

MarkUpdate updated_protection(const Repository& source, const Repository& target,
                              const std::string& id) {
    if (const auto protection = read_annotations(source, id).protection) {
        if (target.file_system().status(annotation_path(target, id, protected_annotation))) {
            return std::nullopt;
        }
        const OrderedJson line{{"when", to_text(protection->when.value_or(now()))},
                               {"reason", protection->reason},
                               {"copied_from", source.id()}};
        return std::vector<OrderedJson>(1, line);
    }
    const auto lines = intact_lines(target, id, protected_annotation);
    const auto withdraws = [&](const LogEvent& event) {
        return event.event == "unprotected" && event.when > lines.front().time("when");
    };
    if (!lines.empty() && is_copied_from(lines.front(), source) &&
        std::ranges::any_of(read_later_log(source, id), withdraws) && !is_protected(source, id)) {
        return std::vector<OrderedJson>();
    }
    return std::nullopt;
}

MarkUpdate updated_tags(const Repository& source, const Repository& target, const std::string& id) {
    const auto original = intact_lines(source, id, tags_annotation);
    if (original.empty()) {
        return std::nullopt;
    }
    const Timestamp changed = original.front().time("when");
    std::set<std::string> missing;
    for (std::size_t index = 1; index < original.size(); ++index) {
        missing.insert(original[index].text("tag"));
    }
    const auto copied = intact_lines(target, id, tags_annotation);
    std::vector<OrderedJson> lines;
    lines.push_back({{"when", to_text(now())}});
    bool removes = false;
    for (std::size_t index = 1; index < copied.size(); ++index) {
        const Fields& line = copied[index];
        if (missing.erase(line.text("tag")) == 0 && is_copied_from(line, source) &&
            line.time("when") < changed) {
            removes = true;
        } else {
            lines.emplace_back(line.json());
        }
    }
    for (const std::string& tag : missing) {
        lines.push_back({{"tag", tag}, {"copied_from", source.id()}, {"when", to_text(changed)}});
    }
    return removes || !missing.empty() ? MarkUpdate(std::move(lines)) : std::nullopt;
}

// Returns whether the annotation changed.
bool sync_annotation(const Repository& source, const Repository& target, const std::string& id,
                     std::string_view annotation) {
    const auto updated = annotation == tags_annotation ? updated_tags : updated_protection;
    if (!target.has_backup(id) || !updated(source, target, id) || !has_copy(source, target, id)) {
        return false;
    }
    FileSystem& file_system = target.file_system();
    const Path path = annotation_path(target, id, annotation);
    const AnnotationsLock lock(target);
    file_system.probe(path);  // the held listing is older than the lock
    const auto lines = updated(source, target, id);
    if (!lines || !target.has_backup(id)) {
        return false;
    }
    if (lines->empty()) {
        file_system.remove(path);
    } else {
        write_annotation(target, lock, id, annotation, *lines);
    }
    return true;
}

}  // namespace

std::vector<std::string> sync_annotations(const Repository& source, const Repository& target) {
    const HeldListing source_listing(source.file_system());
    const HeldListing target_listing(target.file_system());
    std::set<std::string> changed;
    const auto sync_all = [&](const AnnotationIndex& marks, std::string_view annotation) {
        for (const std::string& id : marks.subjects_of(annotation)) {
            throw_if_interrupted();
            if (source.has_backup(id) && sync_annotation(source, target, id, annotation)) {
                changed.insert(id);
            }
        }
    };
    const AnnotationIndex source_marks(source);
    sync_all(source_marks, protected_annotation);
    sync_all(source_marks, tags_annotation);
    sync_all(AnnotationIndex(target), protected_annotation);
    return {changed.begin(), changed.end()};
}

}  // namespace hot_backup
