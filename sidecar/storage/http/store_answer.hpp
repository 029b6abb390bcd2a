// Storage responses: parsing that is common to all object storage protocols.
#pragma once

#include "sidecar/storage/http/http_client.hpp"
#include "sidecar/storage/http/xml.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace hot_backup {

// Nothing when the body is not a complete XML document.
std::optional<XmlElement> xml_in(const HttpAnswer& answer);
// Nothing unless the body is the document <Error>.
std::optional<XmlElement> error_document_in(const HttpAnswer& answer);

// Nothing when the text is not a number.
std::optional<std::uint64_t> size_in(const std::string& text);
// Strips the quotes from an ETag, since some servers omit them inconsistently.
std::string tag_in(std::string text);

// Whether the body is the range, clipped to the object's end. Content-Range: bytes FIRST-LAST/SIZE.
bool is_requested_range(const HttpAnswer& answer, std::uint64_t offset, std::size_t size);

// The error for a rejection caused by local clock skew. `is_named`: the server reported the skew.
std::optional<Error> clock_error(const HttpAnswer& answer, bool is_named);

// Formats a server message for embedding in an error: short, on one line, without a full stop.
std::string as_part(const std::string& text);

}  // namespace hot_backup
