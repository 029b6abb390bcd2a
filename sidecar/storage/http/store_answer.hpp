// Store answers: reads what the answers of all object storage protocols have in common.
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
// A tag without its quotes, which some stores leave out here or there.
std::string tag_in(std::string text);

// Whether the body is all that the object has of the range. Content-Range: bytes FIRST-LAST/SIZE.
bool is_requested_range(const HttpAnswer& answer, std::uint64_t offset, std::size_t size);

// The error for a refusal that this machine's clock explains; `is_named`: the store says so itself.
std::optional<Error> clock_error(const HttpAnswer& answer, bool is_named);

// A sentence of the store's as a part of ours: short, on one line, without its full stop.
std::string as_part(const std::string& text);

}  // namespace hot_backup
