#include "sidecar/rabbitmq/queue/ra_config.hpp"

#include "erlang_port/external_term.hpp"
#include "erlang_port/term_view.hpp"
#include "sidecar/rabbitmq/erlang_text.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"

#include <charconv>

namespace hot_backup {
namespace {

// The characters of a string are in UTF-8. Without /utf8, each stands for one byte of a binary.
std::string latin1_bytes(std::string_view text) {
    std::string bytes;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const auto first = static_cast<unsigned char>(text[at]);
        const bool two_bytes = first >= 0x80 && at + 1 < text.size();
        bytes += two_bytes ? static_cast<char>(first << 6U | (text[++at] & 0x3F)) : text[at];
    }
    return bytes;
}

class ConfigParser {
public:
    explicit ConfigParser(std::string_view text) : parts_(parts_of_erlang_text(text)) {}

    erlang::Term whole() {
        auto config = term(0);
        expect(".");
        return config;
    }

private:
    static constexpr unsigned deepest = 50;

    erlang::Term term(unsigned depth) {
        if (depth > deepest) {
            refuse();
        }
        const auto& part = next();
        if (part.string) {
            return erlang::list({erlang::binary(*part.string)});
        }
        if (part.text == "{") {
            return erlang::tuple(elements("}", depth));
        }
        if (part.text == "[") {
            return erlang::list(elements("]", depth));
        }
        if (part.text == "#") {
            return map(depth);
        }
        if (part.text == "<") {
            return binary();
        }
        if (part.text == "-") {
            return -number(next());
        }
        if (part.text.front() >= '0' && part.text.front() <= '9') {
            return number(part);
        }
        return erlang::atom(name_of_atom(part.text));
    }

    std::vector<erlang::Term> elements(std::string_view end, unsigned depth) {
        std::vector<erlang::Term> terms;
        for (; !accept(end); accept(",")) {
            terms.push_back(term(depth + 1));
        }
        return terms;
    }

    erlang::Term map(unsigned depth) {
        erlang::Map result;
        for (expect("{"); !accept("}"); accept(",")) {
            auto key = term(depth + 1);
            expect("=>");
            result.pairs.emplace_back(std::move(key), term(depth + 1));
        }
        return result;
    }

    erlang::Term binary() {
        std::string bytes;
        for (expect("<"); !accept(">"); accept(",")) {
            const auto& part = next();
            if (!part.string) {
                bytes += static_cast<char>(number(part));
            } else if (accept("/")) {
                expect("utf8");
                bytes += *part.string;
            } else {
                bytes += latin1_bytes(*part.string);
            }
        }
        expect(">");
        return erlang::binary(bytes);
    }

    static std::int64_t number(const ErlangPart& part) {
        std::int64_t value = 0;
        const char* const end = part.text.data() + part.text.size();
        const auto [rest, error] = std::from_chars(part.text.data(), end, value);
        if (error != std::errc() || rest != end) {
            refuse();
        }
        return value;
    }

    const ErlangPart& next() {
        if (at_ == parts_.size()) {
            refuse();
        }
        return parts_[at_++];
    }

    bool accept(std::string_view text) {
        const bool found = at_ < parts_.size() && parts_[at_].text == text;
        at_ += found ? 1 : 0;
        return found;
    }

    void expect(std::string_view text) {
        if (!accept(text)) {
            refuse();
        }
    }

    [[noreturn]] static void refuse() {
        throw UnsupportedQueue("its Ra configuration has an unknown format");
    }

    std::vector<ErlangPart> parts_;
    std::size_t at_ = 0;
};

}  // namespace

std::string parse_ra_config(std::string_view text) {
    std::string external;
    erlang::encode_message(ConfigParser(text).whole(), external);
    return external;
}

std::optional<QueueName> queue_of_ra_config(std::string_view config) {
    const auto machine = erlang::TermView::of_message(config).find("machine");
    const auto resource = machine ? (*machine)[2].find("queue_resource") : std::nullopt;
    if (!resource) {
        return std::nullopt;
    }
    return QueueName{std::string((*resource)[1].binary()), std::string((*resource)[3].binary())};
}

}  // namespace hot_backup
