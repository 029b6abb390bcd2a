#include "sidecar/repository/annotations.hpp"

#include "sidecar/base/json_fields.hpp"
#include "sidecar/base/version.hpp"
#include "sidecar/repository/backup_log.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/tags.hpp"

#include <algorithm>
#include <functional>
#include <stdexcept>

namespace hot_backup {
namespace {

struct CheckWords {
    std::string_view annotation;
    std::string_view good;
    std::string_view bad;
};

CheckWords words_of(CheckKind kind) {
    return kind == CheckKind::verified ? CheckWords{"verified", "intact", "damaged"}
                                       : CheckWords{"booted", "same", "differs"};
}

// Most marks are not there, and a list of thousands of backups cannot afford an exception for each.
bool has_annotation(const Repository& repository, std::string_view backup_id,
                    std::string_view annotation) {
    return repository.file_system()
        .status(annotation_path(repository, backup_id, annotation))
        .has_value();
}

// A file that has the name protects, whatever is in it. Throws SystemError when nobody can tell.
std::optional<Protection> read_protection(const Repository& repository,
                                          std::string_view backup_id) {
    try {
        const auto lines = read_annotation(repository, backup_id, protected_annotation);
        const Fields& fields = lines.front();
        return Protection{fields.time("when"), fields.has("reason") ? fields.text("reason") : ""};
    } catch (const SystemError& error) {
        if (error.code() != ErrorCode::not_found) {
            throw;
        }
        return std::nullopt;
    } catch (const std::runtime_error&) {
        return Protection{};  // damaged, or of a newer version
    }
}

Check check_of(const Fields& fields, CheckKind kind) {
    const auto words = words_of(kind);
    Check check;
    check.when = fields.time("when");
    check.findings = fields.number("findings");
    check.duration_us = fields.number("duration_us");
    check.bytes = fields.number("bytes");
    check.program = fields.text("program");
    check.rabbitmq_version = kind == CheckKind::booted ? fields.text("rabbitmq_version") : "";
    check.boot_us = fields.has("boot_us") ? fields.number("boot_us") : 0;
    check.partial = fields.has("partial") && fields.boolean("partial");
    if (fields.text("outcome") != (check.findings == 0 ? words.good : words.bad)) {
        throw BadField("its outcome contradicts its findings");
    }
    return check;
}

// `has`: whether there is a mark of that name.
Annotations read_those(const Repository& repository, std::string_view backup_id,
                       const std::function<bool(std::string_view annotation)>& has) {
    const auto read_check = [&](CheckKind kind) -> std::optional<Check> {
        try {
            if (const auto annotation = words_of(kind).annotation; has(annotation)) {
                return check_of(read_annotation(repository, backup_id, annotation).front(), kind);
            }
        } catch (const std::runtime_error&) {
            // One that cannot be read is none.
        }
        return std::nullopt;
    };
    Annotations annotations{{}, read_check(CheckKind::verified), read_check(CheckKind::booted)};
    try {
        if (has(protected_annotation)) {
            annotations.protection = read_protection(repository, backup_id);
        }
    } catch (const SystemError&) {
        annotations.protection.emplace();
    }
    try {
        if (has(tags_annotation)) {
            annotations.tags = read_tags(repository, backup_id);
        }
    } catch (const std::runtime_error&) {
        // A backup is usable without its tags.
    }
    return annotations;
}

std::string_view backup_of_annotation(std::string_view name) {
    return name.substr(0, name.find('Z') + 1);
}

}  // namespace

Annotations read_annotations(const Repository& repository, std::string_view backup_id) {
    return read_those(repository, backup_id, [&](std::string_view annotation) {
        return has_annotation(repository, backup_id, annotation);
    });
}

bool was_found_damaged(const Repository& repository, std::string_view backup_id) {
    const auto verified = read_annotations(repository, backup_id).verified;
    return verified && verified->findings > 0;
}

bool is_protected(const Repository& repository, std::string_view backup_id) {
    return repository.file_system().probe(
        annotation_path(repository, backup_id, protected_annotation));
}

Error protected_error(const Repository& repository, std::string_view backup_id) {
    const auto protection = read_annotations(repository, backup_id).protection;
    const bool has_reason = protection && !protection->reason.empty();
    return {
        ErrorCode::kept,
        "backup " + std::string(backup_id) + " is protected" +
            (has_reason ? ": " + protection->reason : ""),
        "To delete it, run `rabbitmq-hot-backup unprotect " + std::string(backup_id) + "` first."};
}

void protect(const Repository& repository, std::string_view backup_id,
             const Protection& protection) {
    OrderedJson content{{"when", to_text(protection.when.value_or(now()))}};
    if (!protection.reason.empty()) {
        content["reason"] = protection.reason;
    }
    write_annotation(repository, AnnotationsLock(repository), backup_id, protected_annotation,
                     {content});
}

bool unprotect(const Repository& repository, std::string_view backup_id) {
    const AnnotationsLock lock(repository);
    if (!repository.has_backup(backup_id)) {
        throw repository.no_such_backup(backup_id);
    }
    if (!is_protected(repository, backup_id)) {
        return false;
    }
    repository.file_system().remove(annotation_path(repository, backup_id, protected_annotation));
    repository.file_system().sync_directory(repository.annotations());
    return true;
}

Check finished_check(std::chrono::steady_clock::time_point begin, std::uint64_t findings,
                     std::uint64_t bytes, std::string rabbitmq_version) {
    const auto duration = std::chrono::duration_cast<std::chrono::microseconds>(
        std::chrono::steady_clock::now() - begin);
    return {now(),
            findings,
            static_cast<std::uint64_t>(duration.count()),
            bytes,
            std::string(program_version),
            std::move(rabbitmq_version)};
}

void record_check(const Repository& repository, std::string_view backup_id, CheckKind kind,
                  const Check& check, const std::vector<OrderedJson>& findings) {
    const auto words = words_of(kind);
    OrderedJson content{{"when", to_text(check.when)},
                        {"outcome", check.findings == 0 ? words.good : words.bad},
                        {"findings", check.findings},
                        {"program", check.program},
                        {"duration_us", check.duration_us},
                        {"bytes", check.bytes}};
    if (check.partial) {
        content["partial"] = true;
    }
    if (kind == CheckKind::booted) {
        content["rabbitmq_version"] = check.rabbitmq_version;
        if (check.boot_us > 0) {
            content["boot_us"] = check.boot_us;
        }
    }
    std::vector<OrderedJson> lines{std::move(content)};
    const auto kept = std::min(findings.size(), most_kept_findings);
    lines.insert(lines.end(), findings.begin(),
                 findings.begin() + static_cast<std::ptrdiff_t>(kept));
    const AnnotationsLock lock(repository);
    // A held listing may be older than the lock.
    const bool replaces =
        repository.file_system().probe(annotation_path(repository, backup_id, words.annotation));
    if (!check.partial || check.findings > 0 || !replaces ||
        !was_found_damaged(repository, backup_id)) {
        write_annotation(repository, lock, backup_id, words.annotation, lines);
    }
}

std::optional<Error> try_to_record(const Repository& repository, std::string_view backup_id,
                                   CheckKind kind, const Check& check,
                                   const std::vector<OrderedJson>& findings) {
    try {
        record_check(repository, backup_id, kind, check, findings);
        return std::nullopt;
    } catch (const Error& error) {
        return error;
    }
}

std::vector<Json> read_findings(const Repository& repository, std::string_view backup_id,
                                CheckKind kind) {
    try {
        const auto lines = read_annotation(repository, backup_id, words_of(kind).annotation);
        check_of(lines.front(), kind);
        std::vector<Json> findings;
        for (auto line = lines.begin() + 1; line != lines.end(); ++line) {
            findings.push_back(line->json());
        }
        return findings;
    } catch (const std::runtime_error&) {
        return {};
    }
}

std::vector<std::string> list_annotations(const Repository& repository,
                                          std::string_view backup_id) {
    std::vector<std::string> names;
    for (const std::string_view annotation :
         {words_of(CheckKind::booted).annotation, log_annotation, protected_annotation,
          tags_annotation, words_of(CheckKind::verified).annotation}) {
        if (has_annotation(repository, backup_id, annotation)) {
            names.push_back(annotation_name(backup_id, annotation));
        }
    }
    return names;
}

AnnotationIndex::AnnotationIndex(const Repository& repository) : repository_(repository) {
    // The directory exists from the first mark on.
    if (repository.file_system().status(repository.annotations())) {
        names_ = repository.file_system().list(repository.annotations());
    }
}

Annotations AnnotationIndex::read(std::string_view backup_id) const {
    const auto own = std::ranges::equal_range(names_, backup_id, {}, [&](std::string_view name) {
        return name.substr(0, backup_id.size());
    });
    return read_those(repository_, backup_id, [&](std::string_view annotation) {
        return std::ranges::contains(own, annotation_name(backup_id, annotation));
    });
}

std::vector<std::string> AnnotationIndex::subjects_of(std::string_view annotation) const {
    const auto suffix = annotation_name("", annotation);
    std::vector<std::string> subjects;
    for (const std::string& name : names_) {
        if (name.ends_with(suffix)) {
            subjects.push_back(name.substr(0, name.size() - suffix.size()));
        }
    }
    const auto is_subject = annotation == corrupt_annotation ? is_pack_name : is_backup_id;
    std::erase_if(subjects, std::not_fn(is_subject));
    return subjects;
}

std::vector<std::string> AnnotationIndex::strays(
    const std::vector<std::string_view>& backup_ids) const {
    FileSystem& file_system = repository_.file_system();
    std::vector<std::string> stray;
    std::ranges::copy_if(names_, std::back_inserter(stray), [&](const std::string& name) {
        const auto id = backup_of_annotation(name);
        if (name.ends_with(temporary_suffix) || std::ranges::binary_search(backup_ids, id)) {
            return name.ends_with(temporary_suffix) && is_backup_id(id);
        }
        // A damage record goes with its pack. A protection does not go because of a listing alone.
        return is_backup_id(id) && !name.ends_with(corrupt_annotation) &&
               (!name.ends_with(protected_annotation) ||
                !(file_system.probe(repository_.manifest_path(id)) ||
                  file_system.probe(repository_.cluster_path(id)) ||
                  !repository_.parts_here(id).empty()));
    });
    return stray;
}

}  // namespace hot_backup
