#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

namespace hot_backup {

void refuse_properties() {
    throw Error(ErrorCode::failed, "a message has properties that AMQP 0-9-1 does not have",
                "Please report this: the source broker sent them.");
}

std::string_view FieldReader::take(std::size_t count) {
    if (count > rest_.size()) {
        refuse_properties();
    }
    const auto taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
}

std::uint64_t FieldReader::number(std::size_t bytes) {
    return from_big_endian(take(bytes));
}

void append_long_string(std::string& out, std::string_view bytes) {
    append_big_endian(out, bytes.size(), 4);
    out += bytes;
}

}  // namespace hot_backup
