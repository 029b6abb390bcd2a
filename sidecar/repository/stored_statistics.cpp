#include "sidecar/repository/stored_statistics.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/file_reader.hpp"
#include "sidecar/repository/find_file.hpp"

namespace hot_backup {

void read_statistics(const Repository& repository, const std::string& backup_id,
                     const QueueStatisticsReader::Consume& consume) {
    auto entry = find_optional_file(repository, backup_id, statistics_path);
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

std::string read_small_file(const Repository& repository, const std::string& backup_id,
                            std::string_view path) {
    std::string content;
    if (auto entry = find_optional_file(repository, backup_id, path)) {
        FileReader reader(repository, std::move(*entry), backup_id);
        while (const auto piece = reader.next()) {
            content += *piece;
        }
    }
    return content;
}

}  // namespace hot_backup
