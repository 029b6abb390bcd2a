#include "sidecar/repository/copy/pack_alias.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"

namespace hot_backup {
namespace {

// The numbers with ten digits that fit into 32 bits. No writer of backups counts that far.
constexpr unsigned first_alias = 1'000'000'000;
constexpr unsigned alias_count = 3'000'000'000;

}  // namespace

std::string pack_alias(const Repository& source, const std::string& pack) {
    const auto hash = load_big_endian<8>(checksum(source.id() + ' ' + pack).bytes.data());
    return pack_name(backup_of_pack(pack), first_alias + static_cast<unsigned>(hash % alias_count));
}

std::string pack_behind(const Repository& source, const std::string& name) {
    const bool may_be_alias = name.size() == pack_name(backup_of_pack(name), first_alias).size();
    if (!may_be_alias) {
        return name;
    }
    for (const auto& pack : list_by_suffix(source.file_system(), source.packs(), pack_suffix)) {
        if (pack.starts_with(backup_of_pack(name)) && pack_alias(source, pack) == name) {
            return pack;
        }
    }
    return name;
}

}  // namespace hot_backup
