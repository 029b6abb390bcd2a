#include "sidecar/transfer/messages/decoded_body.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/unicode.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/rabbitmq/queue/batch_codecs.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

struct BodyCompression {
    std::string_view label;
    std::string_view signature;                                // empty: it has none
    std::string (*decompress)(std::string_view, std::size_t);  // null: not supported
};

template <BatchCodec Codec>
std::string decompress_body_as(std::string_view body, std::size_t limit) {
    return decompress_batch(Codec, body, limit);
}

constexpr std::array<BodyCompression, 9> body_compressions{{
    // Celery labels the zlib format as gzip.
    {"gzip", "\x1F\x8B\x08", decompress_deflate},
    {"deflate", "", decompress_deflate},
    {"zlib", "\x78\x9C", decompress_deflate},
    {"zstd", "\x28\xB5\x2F\xFD", decompress_body_as<BatchCodec::zstd>},
    {"lz4", "\x04\x22\x4D\x18", decompress_body_as<BatchCodec::lz4>},
    {"snappy", {"\xFF\x06\0\0sNaPpY", 10}, decompress_body_as<BatchCodec::snappy>},
    {"bzip2", "BZh", nullptr},
    {"xz", "\xFD\x37zXZ", nullptr},
    {"zip", "PK\x03\x04", nullptr},
}};

// The encodings that the publisher declared, in lower case, except those that need no decoding.
class EncodingLabels {
public:
    explicit EncodingLabels(std::string_view properties) {
        constexpr unsigned has_content_encoding = 1U << 14U;
        // Most messages declare nothing, and decoding their properties would slow a search down.
        if ((FieldReader(properties).number(2) & has_content_encoding) == 0 &&
            !properties.contains(celery_header) && !properties.contains(charset_key)) {
            return;
        }
        auto basic = BasicProperties::decode(properties);
        for (const auto& [name, value] : std::move(basic.headers).value_or(MessageHeaders())) {
            if (name == celery_header && value.starts_with('S')) {
                add(FieldReader(std::string_view(value).substr(1)).long_string());
            }
        }
        add(basic.content_encoding.value_or(""));
        const auto type = basic.content_type.value_or("");
        if (const auto at = type.find(charset_key); at != std::string::npos) {
            const auto charset = std::string_view(type).substr(at + charset_key.size());
            add(charset.substr(0, charset.find(';')));
        }
    }

    bool has(std::string_view label) const { return std::ranges::contains(labels_, label); }
    void remove(std::string_view label) { std::erase(labels_, label); }
    const std::vector<std::string>& all() const noexcept { return labels_; }

private:
    static constexpr std::string_view celery_header = "compression";
    static constexpr std::string_view charset_key = "charset=";

    // Spring AMQP writes "gzip:UTF-8" or "gzip, UTF-8", and Celery "application/x-gzip".
    void add(std::string_view list) {
        constexpr std::array<std::string_view, 9> plain{
            "", "utf-8", "utf8", "ascii", "us-ascii", "binary", "8bit", "identity", "none"};
        const auto lower = to_ascii_lower(list.substr(0, longest_short_string));
        for (std::string_view rest = lower; !rest.empty();) {
            const auto item = rest.substr(0, rest.find_first_of(",:"));
            rest.remove_prefix(std::min(item.size() + 1, rest.size()));
            auto label = trimmed(item, " \"");
            for (const std::string_view prefix : {"application/", "x-"}) {
                label.remove_prefix(label.starts_with(prefix) ? prefix.size() : 0);
            }
            if (!std::ranges::contains(plain, label) && !has(label)) {
                labels_.emplace_back(label);
            }
        }
    }

    std::vector<std::string> labels_;
};

const BodyCompression* compression_by_signature(std::string_view body) {
    const auto* found = std::ranges::find_if(body_compressions, [&](const auto& format) {
        return !format.signature.empty() && body.starts_with(format.signature);
    });
    return found == body_compressions.end() ? nullptr : found;
}

// Removes the labels of all compression formats.
const BodyCompression* detect_compression(std::string_view body, EncodingLabels& labels) {
    const auto* found = compression_by_signature(body);
    for (const auto& format : body_compressions) {
        if (labels.has(format.label)) {
            labels.remove(format.label);
            found = found == nullptr ? &format : found;
        }
    }
    return found;
}

// Spares most messages the search for a signature, a byte order mark and the zeros of UTF-16.
bool starts_like_plain_text(std::string_view body) {
    static constexpr auto is_special = [] {
        std::array<bool, 256> special{true};
        for (const auto& format : body_compressions) {
            special[format.signature.empty() ? 0
                                             : static_cast<unsigned char>(format.signature[0])] =
                true;
        }
        for (const auto mark :
             {utf8_byte_order_mark, utf16be_byte_order_mark, utf16le_byte_order_mark}) {
            special[static_cast<unsigned char>(mark[0])] = true;
        }
        return special;
    }();
    return body.size() > 1 && !is_special[static_cast<unsigned char>(body[0])] && body[1] != 0;
}

bool is_plain_body_text(std::string_view bytes) {
    return !bytes.contains('\0') && is_utf8(bytes);
}

// .NET writes UTF-16 without a byte order mark. Two leading Latin characters reveal the order.
std::optional<std::string> body_from_utf16(std::string_view bytes, const EncodingLabels& labels) {
    const auto has_zeros_at = [&](std::size_t at) {
        return bytes.size() >= 4 && bytes[at] == 0 && bytes[at + 2] == 0 && bytes[1 - at] != 0 &&
               bytes[3 - at] != 0;
    };
    if (bytes.starts_with(utf16be_byte_order_mark) || bytes.starts_with(utf16le_byte_order_mark)) {
        return utf16_to_utf8(bytes.substr(2), bytes.starts_with(utf16be_byte_order_mark));
    }
    if (labels.has("utf-16be") || labels.has("utf-16le")) {
        return utf16_to_utf8(bytes, labels.has("utf-16be"));
    }
    if (has_zeros_at(0) || has_zeros_at(1) || labels.has("utf-16")) {
        return utf16_to_utf8(bytes, has_zeros_at(0));
    }
    return std::nullopt;
}

std::optional<std::string> body_to_utf8(std::string_view bytes, const EncodingLabels& labels) {
    if (bytes.starts_with(utf8_byte_order_mark)) {
        return decode_text_file(bytes);
    }
    if (labels.has("iso-8859-1") || labels.has("latin1") || labels.has("latin-1")) {
        std::string text;
        for (const char byte : bytes) {
            append_utf8(text, static_cast<std::uint8_t>(byte));
        }
        return text;
    }
    return body_from_utf16(bytes, labels);
}

std::string unsupported_body_encoding(std::string_view label) {
    return "the body has the unsupported encoding \"" + replace_invalid_utf8(label) + "\"";
}

}  // namespace

DecodedBody::DecodedBody(const Message& message, std::size_t limit) : body_(message.body) {
    EncodingLabels labels(message.properties);
    if (labels.all().empty() && starts_like_plain_text(body_)) {
        return;
    }
    const auto* format = detect_compression(body_, labels);
    if (format != nullptr && format->decompress == nullptr) {
        problem_ = unsupported_body_encoding(format->label);
    } else if (format != nullptr) {
        try {
            decompressed_ = format->decompress(body_, limit);
            if (compression_by_signature(*decompressed_) != nullptr) {
                problem_ = "the body is compressed more than once";
            }
        } catch (const Error& error) {
            problem_ = "the body is " + std::string(format->label) + ", but " + error.what();
        }
    }
    converted_ = body_to_utf8(bytes(), labels);
    // A conversion accounts for one label.
    if (problem_.empty() && labels.all().size() > (converted_ ? 1U : 0U)) {
        problem_ = unsupported_body_encoding(joined(labels.all(), ", "));
    }
    if (labels.has("base64")) {
        problem_ = unsupported_body_encoding("base64");
    } else if (!problem_.empty() && is_plain_body_text(bytes())) {
        problem_.clear();
    }
}

}  // namespace hot_backup
