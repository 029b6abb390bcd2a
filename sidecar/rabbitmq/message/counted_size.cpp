#include "sidecar/rabbitmq/message/counted_size.hpp"

#include "sidecar/base/error.hpp"

#include <algorithm>
#include <vector>

namespace hot_backup {
namespace {

using erlang::TermView;

// What RabbitMQ assumes for a decoded header, and for all annotations of an AMQP 1.0 message.
constexpr std::uint64_t assumed_metadata_size = 100;

std::uint64_t iodata_size(TermView data) {
    std::uint64_t size = 0;
    for (std::vector<TermView> parts{data}; !parts.empty();) {
        const auto part = parts.back();
        parts.pop_back();
        if (part.type() != TermView::Type::list) {
            size += part.type() == TermView::Type::binary ? part.binary().size() : 1;
        } else if (const auto tail = part.for_each([&](TermView one) { parts.push_back(one); })) {
            parts.push_back(*tail);
        }
    }
    return size;
}

// 0 for `undefined`.
std::uint64_t length_of_optional_list(TermView list) {
    std::uint64_t length = 0;
    if (list.type() == TermView::Type::list) {
        list.for_each([&](TermView) { ++length; });
    }
    return length;
}

std::uint64_t content_metadata_size(TermView content) {
    if (content[3].type() == TermView::Type::binary) {
        return content[3].binary().size();
    }
    return content[2].is_record("P_basic")
               ? length_of_optional_list(content[2][3]) * assumed_metadata_size
               : 0;
}

std::uint64_t mqtt_metadata_size(TermView mqtt) {
    std::uint64_t size = iodata_size(mqtt[3]);
    for (const auto* name : {"Content-Type", "Response-Topic", "Correlation-Data"}) {
        if (const auto value = mqtt[7].find(name)) {
            size += iodata_size(*value);
        }
    }
    if (const auto pairs = mqtt[7].find("User-Property")) {
        pairs->for_each(
            [&](TermView pair) { size += iodata_size(pair[0]) + iodata_size(pair[1]); });
    }
    return size;
}

CountedSize counted_size_of_form(const StoredForm& stored) {
    if (stored.encoding == StoredForm::Encoding::record) {
        return {stored.bytes.size(), assumed_metadata_size};
    }
    try {
        return counted_size_of_term(TermView::of_message(stored.bytes)).value_or(CountedSize{});
    } catch (const Error&) {
        return {};  // the target rejects it too
    }
}

}  // namespace

std::optional<CountedSize> counted_size_of_term(TermView message) {
    const auto data = message[message.is_record("mc") ? 2 : 3];
    if (data.is_record("content")) {
        return CountedSize{iodata_size(data[5]), content_metadata_size(data)};
    }
    if (data.is_record("v1")) {
        return CountedSize{iodata_size(data[2]),
                           length_of_optional_list(data[1]) > 0 ? assumed_metadata_size : 0};
    }
    if (data.is_record("mqtt_msg")) {
        return CountedSize{iodata_size(data[6]), mqtt_metadata_size(data)};
    }
    return std::nullopt;
}

std::uint64_t counted_size_bound(const Message& message, bool with_metadata) {
    const CountedSize converted{message.body.size(), message.properties.size()};
    const auto stored = message.stored ? counted_size_of_form(*message.stored) : CountedSize{};
    return std::max(converted.total(with_metadata), stored.total(with_metadata));
}

}  // namespace hot_backup
