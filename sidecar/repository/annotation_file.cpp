#include "sidecar/repository/annotation_file.hpp"

#include "sidecar/repository/format/identifier.hpp"

#include <thread>

namespace hot_backup {
namespace {

constexpr std::string_view annotation_format = "rabbitmq-hot-backup mark";
constexpr unsigned annotation_version = 1;

std::string annotation_text(std::string_view backup_id, std::string_view annotation,
                            const std::vector<OrderedJson>& lines) {
    std::string text = to_line(OrderedJson{{"format", annotation_format},
                                           {"version", annotation_version},
                                           {"backup", backup_id},
                                           {"mark", annotation}}) +
                       '\n';
    for (const auto& line : lines) {
        text += to_line(line) + '\n';
    }
    return seal(std::move(text));
}

}  // namespace

AnnotationsLock::AnnotationsLock(const Repository& repository, std::chrono::milliseconds patience)
    : file_(repository.file_system().open(repository.directory() / "repository.json",
                                          OpenMode::lock)) {
    const auto deadline = std::chrono::steady_clock::now() + patience;
    while (!file_->try_lock()) {
        if (std::chrono::steady_clock::now() >= deadline) {
            throw Error(ErrorCode::locked,
                        "the annotations of repository " + repository.directory().string() +
                            " are locked by another process",
                        "Try again. If the error persists, look for a suspended "
                        "rabbitmq-hot-backup process.");
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
}

std::string annotation_name(std::string_view backup_id, std::string_view annotation) {
    return std::string(backup_id).append(".").append(annotation);
}

Path annotation_path(const Repository& repository, std::string_view backup_id,
                     std::string_view annotation) {
    return repository.annotations() / annotation_name(backup_id, annotation);
}

void write_mark_file(const Repository& repository, const std::string& name,
                     std::string_view content, Writers writers) {
    FileSystem& file_system = repository.file_system();
    file_system.make_directory(repository.annotations());
    file_system.inherit_owner(repository.annotations());
    file_system.sync_directory(repository.directory());
    const auto file = file_system.new_file(repository.annotations() / name, writers);
    file->append(content);
    file->commit();
}

void write_annotation(const Repository& repository, const AnnotationsLock& /*held*/,
                      std::string_view backup_id, std::string_view annotation,
                      const std::vector<OrderedJson>& lines) {
    if (!is_pack_name(backup_id) && !repository.has_backup(backup_id)) {
        throw repository.no_such_backup(backup_id);
    }
    write_mark_file(repository, annotation_name(backup_id, annotation),
                    annotation_text(backup_id, annotation, lines));
}

std::vector<Fields> read_annotation(const Repository& repository, std::string_view backup_id,
                                    std::string_view annotation) {
    ChecksummedTextReader text(repository.file_system(),
                               annotation_path(repository, backup_id, annotation));
    try {
        const Fields header =
            parse_object(read_format_line(text, annotation_format, annotation_version));
        if (header.text("backup") != backup_id || header.text("mark") != annotation) {
            throw BadField("it belongs to another backup or annotation");
        }
        std::vector<Fields> lines;
        while (const auto line = text.next_line()) {
            lines.push_back(parse_object(*line));
        }
        if (lines.empty()) {
            throw BadField("it has no content");
        }
        return lines;
    } catch (const BadField& bad) {
        throw text.damaged(bad.what());
    }
}

}  // namespace hot_backup
