#include "sidecar/repository/encryption/master_keys.hpp"

#include "sidecar/base/text.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::string id_of_master(const MasterKeys::value_type& master) {
    constexpr std::size_t fingerprint_bytes = 16;
    const std::string number = std::to_string(master.first);
    const Secret derived =
        derive_key(master.second.bytes(), number, "rabbitmq-hot-backup fingerprint");
    return number + ':' + to_hex(derived.bytes().substr(0, fingerprint_bytes));
}

}  // namespace

std::string newest_master_id(const MasterKeys& masters) {
    return id_of_master(*masters.rbegin());
}

bool has_master(const MasterKeys& masters, std::string_view id) {
    return std::ranges::any_of(masters,
                               [&](const auto& master) { return id_of_master(master) == id; });
}

}  // namespace hot_backup
