// The few answers in XML that a store gives: elements and their text, nothing else.
//
// Attributes, comments, instructions and a document type are skipped, names lose their namespace.
// No entity is followed but the five of XML itself and numbers, so no answer grows beyond its own
// size. Character references may name what XML forbids: some stores write keys like that.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct XmlElement {
    std::string name;
    std::string text;  // its own, without that of the elements in it
    std::vector<XmlElement> children;

    // The text of the first child of that name; empty when there is none.
    const std::string& operator[](std::string_view child) const;
    // Null when there is none.
    const XmlElement* find(std::string_view child) const;
};

// Throws Error (damaged) for what is no XML, or nested more than 32 times.
XmlElement parse_xml(std::string_view document);

// For text in an element.
std::string xml_escape(std::string_view text);

}  // namespace hot_backup
