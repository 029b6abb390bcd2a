// Decoded body: a message body as its consumer reads it, decompressed and converted to UTF-8.
#pragma once

#include "sidecar/rabbitmq/message/message.hpp"

#include <string_view>

namespace hot_backup {

inline constexpr std::size_t max_decoded_body_bytes = std::size_t{64} << 20U;

// Publishers often mislabel bodies, so a format's signature takes precedence over the labels.
class DecodedBody {
public:
    // The message must outlive this object. Error failed: the properties are malformed.
    explicit DecodedBody(const Message& message, std::size_t limit = max_decoded_body_bytes);

    // The body, decompressed if possible.
    std::string_view bytes() const { return decompressed_ ? *decompressed_ : body_; }
    // The bytes as UTF-8, if they are or may be in another character set.
    const std::optional<std::string>& converted() const noexcept { return converted_; }
    // Why the body could not be decoded; empty on success.
    const std::string& problem() const noexcept { return problem_; }

private:
    const std::string& body_;
    std::optional<std::string> decompressed_;
    std::optional<std::string> converted_;
    std::string problem_;
};

}  // namespace hot_backup
