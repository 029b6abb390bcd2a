#include "sidecar/storage/http/xml.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <utility>

namespace hot_backup {
namespace {

constexpr std::string_view blanks = " \t\r\n";

[[noreturn]] void refuse_xml(const char* what) {
    throw Error(ErrorCode::damaged, std::string("the response is not valid XML: ") + what);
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

class XmlParser {
public:
    explicit XmlParser(std::string_view document) : rest_(document) {}

    XmlElement document() {
        take("\xEF\xBB\xBF");  // the byte order mark, which Azure sends
        skip_markup();
        if (!take("<")) {
            refuse_xml("it does not begin with an element");
        }
        XmlElement root = element(0);
        skip_markup();
        if (!rest_.empty()) {
            refuse_xml("it has trailing content");
        }
        return root;
    }

private:
    bool take(std::string_view expected) {
        if (!rest_.starts_with(expected)) {
            return false;
        }
        rest_.remove_prefix(expected.size());
        return true;
    }

    // What comes before `end`, which is taken, too.
    std::string_view take_until(std::string_view end) {
        const auto at = rest_.find(end);
        if (at == rest_.npos) {
            refuse_xml("it is truncated");
        }
        const auto before = rest_.substr(0, at);
        rest_.remove_prefix(at + end.size());
        return before;
    }

    // Instructions, comments and the document type. Whether there was one.
    bool skip_instruction() {
        if (take("<?")) {
            take_until("?>");
        } else if (take("<!--")) {
            take_until("-->");
        } else if (take("<!DOCTYPE")) {
            take_until(">");
        } else {
            return false;
        }
        return true;
    }

    // All that may stand outside of the root.
    void skip_markup() {
        do {
            rest_.remove_prefix(std::min(rest_.find_first_not_of(blanks), rest_.size()));
        } while (skip_instruction());
    }

    // Behind its <.
    XmlElement element(unsigned depth) {
        static constexpr unsigned most_depth = 32;
        if (depth == most_depth) {
            refuse_xml("it is nested too deeply");
        }
        std::string_view tag = start_tag();
        const bool is_empty = tag.ends_with('/');
        tag.remove_suffix(is_empty ? 1 : 0);
        const std::string_view full_name = tag.substr(0, tag.find_first_of(blanks));
        if (full_name.empty()) {
            refuse_xml("an element has no name");
        }
        XmlElement found;
        found.name = full_name.substr(full_name.find(':') + 1);
        if (!is_empty) {
            content(found, full_name, depth);
        }
        return found;
    }

    // Up to its >, which may also stand in the value of an attribute.
    std::string_view start_tag() {
        char quote = '\0';
        for (std::size_t at = 0; at < rest_.size(); ++at) {
            const char letter = rest_[at];
            if (quote != '\0') {
                quote = letter == quote ? '\0' : quote;
            } else if (letter == '"' || letter == '\'') {
                quote = letter;
            } else if (letter == '>') {
                const auto tag = rest_.substr(0, at);
                rest_.remove_prefix(at + 1);
                return tag;
            }
        }
        refuse_xml("it ends within an element");
    }

    void content(XmlElement& parent, std::string_view full_name, unsigned depth) {
        for (;;) {
            parent.text += rest_.substr(0, rest_.find_first_of("<&"));
            rest_.remove_prefix(std::min(rest_.find_first_of("<&"), rest_.size()));
            if (take("&")) {
                append_reference(parent.text, take_until(";"));
            } else if (take("<![CDATA[")) {
                parent.text += take_until("]]>");
            } else if (take("</")) {
                std::string_view name = take_until(">");
                name = name.substr(0, name.find_first_of(blanks));
                if (name != full_name) {
                    refuse_xml("a closing tag has no opening tag");
                }
                return;
            } else if (!skip_instruction()) {
                if (!take("<")) {
                    refuse_xml("it ends within an element");
                }
                parent.children.push_back(element(depth + 1));
            }
        }
    }

    std::string_view rest_;
};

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
    return XmlParser(document).document();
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
            default:
                escaped += letter;
        }
    }
    return escaped;
}

}  // namespace hot_backup
