// libFuzzer: whatever the bytes are, they are refused with an Error or parse to a tree whose texts
// survive being escaped and parsed again.
#include "sidecar/base/error.hpp"
#include "sidecar/storage/http/xml.hpp"

#include <cstdint>
#include <cstdlib>

using namespace hot_backup;

namespace {

void check_texts(const XmlElement& element) {
    if (parse_xml("<a>" + xml_escape(element.text) + "</a>").text != element.text) {
        std::abort();
    }
    for (const XmlElement& child : element.children) {
        check_texts(child);
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    XmlElement root;
    try {
        root = parse_xml({reinterpret_cast<const char*>(data), size});
    } catch (const Error&) {
        return 0;
    }
    check_texts(root);
    return 0;
}
