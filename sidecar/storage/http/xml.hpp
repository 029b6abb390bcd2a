// XML parser: reads the few XML responses of object storage, as elements and their text only.
//
// Attributes, comments, processing instructions and the document type are skipped, and names lose
// their namespace. Only XML's five predefined entities and numeric references are expanded, so a
// response never grows beyond its own size. Character references may name characters that XML
// forbids, because some servers write keys that way.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct XmlElement {
    std::string name;
    std::string text;  // excludes the text of child elements
    std::vector<XmlElement> children;

    // The text of the first child of that name; empty when there is none.
    const std::string& operator[](std::string_view child) const;
    // Null when there is none.
    const XmlElement* find(std::string_view child) const;
};

// Throws Error (damaged) for invalid XML, or nesting deeper than 32 levels.
XmlElement parse_xml(std::string_view document);

// Escapes text for use as element content.
std::string xml_escape(std::string_view text);

}  // namespace hot_backup
