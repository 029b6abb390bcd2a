#include "sidecar/rabbitmq/message/message_properties.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <algorithm>
#include <cstdint>

namespace hot_backup {
namespace {

// Flags of the first two bytes: amq0-9-1.xml, class basic. The headers come third.
constexpr unsigned content_type_flag = 1U << 15U;
constexpr unsigned content_encoding_flag = 1U << 14U;
constexpr unsigned headers_flag = 1U << 13U;

// The rows of a table but for those with these names.
std::string filter_table(std::string_view table, const std::vector<std::string_view>& names) {
    std::string kept;
    for (FieldReader rows(table); !rows.at_end();) {
        const auto before = rows.rest();
        const auto name = rows.short_string();
        rows.field_value();
        if (!std::ranges::contains(names, name)) {
            kept += before.substr(0, before.size() - rows.rest().size());
        }
    }
    return kept;
}

}  // namespace

std::string without_headers(std::string_view properties,
                            const std::vector<std::string_view>& headers) {
    FieldReader reader(properties);
    const auto flags = reader.number(2);
    if ((flags & headers_flag) == 0) {
        return std::string(properties);
    }
    const auto fields = reader.rest();
    for (const auto flag : {content_type_flag, content_encoding_flag}) {
        if ((flags & flag) != 0) {
            reader.short_string();
        }
    }
    const auto before = fields.substr(0, fields.size() - reader.rest().size());
    const auto table = reader.long_string();
    const auto kept = filter_table(table, headers);
    if (kept.size() == table.size()) {
        return std::string(properties);
    }
    std::string result;
    append_big_endian(result, kept.empty() ? flags & ~std::uint64_t{headers_flag} : flags, 2);
    result += before;
    if (!kept.empty()) {
        append_long_string(result, kept);
    }
    result += reader.rest();
    return result;
}

}  // namespace hot_backup
