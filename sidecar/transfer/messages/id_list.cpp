#include "sidecar/transfer/messages/id_list.hpp"

#include "sidecar/base/json_value.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/text_file.hpp"
#include "sidecar/base/unicode.hpp"
#include "sidecar/transfer/messages/field_json.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

// Concatenated files have byte order marks inside, and text from web pages has invisible spaces.
std::string_view trim_id_line(std::string_view line) {
    constexpr std::array<std::string_view, 5> blanks{" ", "\t", "\xC2\xA0", "\xE2\x80\x8B",
                                                     utf8_byte_order_mark};
    for (std::size_t before = 0; before != line.size();) {
        before = line.size();
        for (const auto blank : blanks) {
            line.remove_prefix(line.starts_with(blank) ? blank.size() : 0);
            line.remove_suffix(line.ends_with(blank) ? blank.size() : 0);
        }
    }
    return line;
}

std::string parse_id_line(std::string_view line, std::size_t number, const std::string& path) {
    const auto invalid = [&](const std::string& problem, const char* hint) {
        return Error(ErrorCode::usage,
                     "line " + std::to_string(number) + " of the ID file " + path + " " + problem +
                         ": " + json_excerpt(replace_invalid_utf8(line)),
                     hint);
    };
    if (!is_utf8(line) || line.contains('\0')) {
        throw invalid("is not UTF-8 text", "Save the file as UTF-8.");
    }
    if (line.find_first_of("\",;\t") == std::string_view::npos) {
        return std::string(line);
    }
    const auto json = JsonValue::parse(line);
    if (const auto id = json ? json->text() : std::nullopt) {
        return std::string(*id);
    }
    throw invalid("is not a single ID",
                  "Write one ID per line. If an ID contains a comma, semicolon, tab or quote, "
                  "write it as a JSON string: \"a,b\".");
}

}  // namespace

IdList::IdList(std::vector<std::string> ids) {
    std::ranges::sort(ids);
    ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
    matched_ = std::make_shared<std::vector<std::atomic<bool>>>(ids.size());
    ids_ = std::make_shared<const std::vector<std::string>>(std::move(ids));
}

bool IdList::contains(const std::string& id) const {
    const auto found = std::ranges::lower_bound(*ids_, id);
    if (found == ids_->end() || *found != id) {
        return false;
    }
    (*matched_)[static_cast<std::size_t>(found - ids_->begin())] = true;
    return true;
}

std::size_t IdList::matched() const {
    return static_cast<std::size_t>(std::count(matched_->begin(), matched_->end(), true));
}

std::vector<std::string> read_id_file(const std::string& path) try {
    constexpr std::size_t max_bytes = 500'000'000;
    return parse_id_file(read_text_file(path, max_bytes), path);
} catch (const UnreadableText& reason) {
    throw Error(ErrorCode::usage, "cannot read the ID file " + path + ": " + reason.what(),
                "Name a text file with one ID per line.");
}

std::vector<std::string> parse_id_file(std::string_view text, const std::string& path) {
    std::vector<std::string> ids;
    std::string_view rest = text;
    for (std::size_t number = 1; !rest.empty(); ++number) {
        const auto line = rest.substr(0, rest.find_first_of("\r\n"));
        if (const auto id = trim_id_line(line); !id.empty()) {
            ids.push_back(parse_id_line(id, number, path));
        }
        rest.remove_prefix(line.size());
        rest.remove_prefix(rest.starts_with("\r\n") ? 2 : std::min<std::size_t>(rest.size(), 1));
    }
    return ids;
}

std::vector<std::string> with_trimmed_ids(std::vector<std::string> ids) {
    for (auto left = ids.size(); left-- > 0;) {
        if (std::string bare(trim_id_line(ids[left])); !bare.empty() && bare != ids[left]) {
            ids.push_back(std::move(bare));
        }
    }
    return ids;
}

}  // namespace hot_backup
