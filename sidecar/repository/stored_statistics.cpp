#include "sidecar/repository/stored_statistics.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/file_reader.hpp"

namespace hot_backup {
namespace {

std::optional<FileEntry> find_statistics(const Repository& repository, const std::string& backup_id,
                                         std::string_view path) {
    ManifestReader manifest = repository.read_manifest(backup_id);
    while (auto entry = manifest.next_file()) {
        if (entry->path == path) {
            return entry;
        }
    }
    return std::nullopt;
}

}  // namespace

void read_statistics(const Repository& repository, const std::string& backup_id,
                     const QueueStatisticsReader::Consume& consume) {
    auto entry = find_statistics(repository, backup_id, statistics_path);
    if (!entry) {
        return;
    }
    FileReader content(repository, std::move(*entry), backup_id);
    QueueStatisticsReader lines(consume);
    while (const auto piece = content.next()) {
        throw_if_interrupted();
        lines.add(*piece);
    }
    lines.finish();
}

std::string read_statistics_file(const Repository& repository, const std::string& backup_id,
                                 std::string_view path) {
    std::string content;
    if (auto entry = find_statistics(repository, backup_id, path)) {
        FileReader reader(repository, std::move(*entry), backup_id);
        while (const auto piece = reader.next()) {
            content += *piece;
        }
    }
    return content;
}

}  // namespace hot_backup
