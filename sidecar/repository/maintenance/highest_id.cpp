#include "sidecar/repository/maintenance/highest_id.hpp"

#include "sidecar/base/json_fields.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"

namespace hot_backup {
namespace {

constexpr std::string_view highest_id_format = "rabbitmq-hot-backup highest ID";

}  // namespace

std::string read_highest_id(const Repository& repository) {
    const Path path = repository.directory() / highest_id_file;
    try {
        if (repository.file_system().status(path)) {
            ChecksummedTextReader text(repository.file_system(), path);
            const std::string id =
                parse_object(read_format_line(text, highest_id_format, 1)).text("backup");
            return is_backup_id(id) ? id : "";
        }
    } catch (const BadField&) {
        // The next deletion replaces it.
    } catch (const Error& error) {
        if (error.code() != ErrorCode::damaged) {
            throw;
        }
    }
    return {};
}

void remember_id(const Repository& repository, const Lock& lock, const std::string& id) {
    if (id.empty() || id <= read_highest_id(repository)) {
        return;
    }
    try {
        const auto file =
            repository.file_system().new_file(repository.directory() / highest_id_file);
        file->append(seal(
            to_line(OrderedJson{{"format", highest_id_format}, {"version", 1}, {"backup", id}}) +
            '\n'));
        file->commit([&] { lock.throw_unless_held(); });
    } catch (const SystemError& error) {
        if (!error.no_space()) {
            throw;
        }
    }
}

}  // namespace hot_backup
