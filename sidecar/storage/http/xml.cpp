#include "sidecar/storage/http/xml.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"

#include <pugixml.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <utility>

namespace hot_backup {
namespace {

[[noreturn]] void refuse_xml(const std::string& what) {
    throw Error(ErrorCode::damaged, "the response is not valid XML: " + what);
}

// Expands an entity or character reference. `name` is the text between & and ;.
void append_reference(std::string& text, std::string_view name) {
    static constexpr std::array<std::pair<std::string_view, char>, 5> entities{
        {{"amp", '&'}, {"lt", '<'}, {"gt", '>'}, {"quot", '"'}, {"apos", '\''}}};
    for (const auto& [entity, letter] : entities) {
        if (name == entity) {
            text += letter;
            return;
        }
    }
    if (!name.starts_with('#')) {
        refuse_xml("it has an unknown entity");
    }
    name.remove_prefix(1);
    const bool is_hexadecimal = name.starts_with('x');
    name.remove_prefix(is_hexadecimal ? 1 : 0);
    std::uint32_t code = 0;
    const char* end = name.data() + name.size();
    const auto read = std::from_chars(name.data(), end, code, is_hexadecimal ? 16 : 10);
    if (read.ec != std::errc() || read.ptr != end || code > 0x10ffff) {
        refuse_xml("it has an invalid character reference");
    }
    append_utf8(text, code);
}

// pugixml would keep an invalid reference as text, and end the text at &#0;. Either changes a key.
void append_unescaped(std::string& text, std::string_view escaped) {
    for (auto at = escaped.find('&'); at != escaped.npos; at = escaped.find('&')) {
        const auto end = escaped.find(';', at);
        if (end == escaped.npos) {
            refuse_xml("a reference has no semicolon");
        }
        text += escaped.substr(0, at);
        append_reference(text, escaped.substr(at + 1, end - at - 1));
        escaped.remove_prefix(end + 1);
    }
    text += escaped;
}

XmlElement element_of(const pugi::xml_node& node, unsigned depth) {
    static constexpr unsigned most_depth = 32;
    if (depth > most_depth) {
        refuse_xml("it is nested too deeply");
    }
    const std::string_view full_name = node.name();
    XmlElement element;
    element.name = full_name.substr(full_name.rfind(':') + 1);
    for (const pugi::xml_node& child : node) {
        if (child.type() == pugi::node_element) {
            element.children.push_back(element_of(child, depth + 1));
        } else if (child.type() == pugi::node_cdata) {
            element.text += child.value();
        } else {
            append_unescaped(element.text, child.value());
        }
    }
    return element;
}

}  // namespace

const XmlElement* XmlElement::find(std::string_view child) const {
    const auto found = std::find_if(children.begin(), children.end(),
                                    [child](const auto& one) { return one.name == child; });
    return found == children.end() ? nullptr : &*found;
}

const std::string& XmlElement::operator[](std::string_view child) const {
    static const std::string nothing;
    const XmlElement* found = find(child);
    return found == nullptr ? nothing : found->text;
}

XmlElement parse_xml(std::string_view document) {
    // In a fragment, pugixml keeps the text around the root, which it would otherwise ignore.
    constexpr unsigned options = pugi::parse_cdata | pugi::parse_ws_pcdata | pugi::parse_fragment;
    pugi::xml_document tree;
    const auto parsed =
        tree.load_buffer(document.data(), document.size(), options, pugi::encoding_utf8);
    if (!parsed) {
        refuse_xml(to_ascii_lower(parsed.description()));
    }
    XmlElement whole = element_of(tree, 0);
    if (whole.children.size() != 1 || !trimmed(whole.text, " \t\r\n").empty()) {
        refuse_xml("it is not a single element");
    }
    return std::move(whole.children.front());
}

std::string xml_escape(std::string_view text) {
    std::string escaped;
    for (const char letter : text) {
        switch (letter) {
            case '&':
                escaped += "&amp;";
                break;
            case '<':
                escaped += "&lt;";
                break;
            case '>':
                escaped += "&gt;";
                break;
            case '\r':  // which a reader of XML would take for the end of a line
                escaped += "&#13;";
                break;
            case '\0':  // and this for the end of the document
                escaped += "&#0;";
                break;
            default:
                escaped += letter;
        }
    }
    return escaped;
}

}  // namespace hot_backup
