#include "sidecar/rabbitmq/queue/classic_store_v2.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/stored_messages.hpp"

namespace hot_backup {

SqsRecord sqs_record_at(std::string_view rest) {
    using enum SqsRecord::Kind;
    constexpr char byte_hole_type = 1;
    constexpr char hole_type = 2;
    constexpr std::size_t term = SqsRecord::term_offset;
    const char type = rest.front();
    if (type == byte_hole_type) {
        return {hole, 1};
    }
    if (type != hole_type && type != SqsRecord::message_type) {
        return {invalid};
    }
    if (rest.size() < SqsRecord::id_offset) {
        return {torn};
    }
    const std::uint64_t size = load_big_endian<4>(&rest[1]);
    if (type == hole_type) {
        // Holes are never appended, so none is torn.
        return {size >= SqsRecord::id_offset && size <= rest.size() ? hole : invalid, size};
    }
    if (size <= term || (rest.size() > term && rest[term] != erlang::version_byte)) {
        return {invalid};
    }
    if (size > rest.size()) {
        return {torn};
    }
    return {is_whole_term(rest.substr(term, size - term)) ? message : invalid, size};
}

}  // namespace hot_backup
