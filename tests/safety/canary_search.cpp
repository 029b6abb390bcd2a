#include "tests/safety/canary_search.hpp"

#include "sidecar/base/random_uuid.hpp"
#include "sidecar/base/text.hpp"
#include "tests/harness/temp_dir.hpp"

#include <cstring>

namespace canaries {

namespace fs = std::filesystem;

std::vector<std::string> spellings_of(const std::string& value) {
    std::vector<std::string> numbers;
    for (const char character : value) {
        const auto byte = static_cast<unsigned char>(character);
        numbers.push_back(std::to_string(byte));
    }
    std::vector<std::string> spellings{value, hot_backup::to_hex(value),
                                       hot_backup::to_hex(value, hot_backup::LetterCase::upper),
                                       hot_backup::joined(numbers, ",")};
    for (std::size_t skipped = 0; skipped < 3; ++skipped) {
        const auto whole_groups = (value.size() - skipped) / 3 * 3;
        spellings.push_back(hot_backup::to_base64(value.substr(skipped, whole_groups)));
    }
    return spellings;
}

std::string Search::plant(const std::string& kind) {
    auto canary = "canary" + hot_backup::random_uuid();
    std::erase(canary, '-');
    canary.resize(24);
    watch(kind, canary);
    return canary;
}

void Search::watch(const std::string& kind, const std::string& value) {
    sightings_.try_emplace(kind);
    for (auto& spelling : spellings_of(value)) {
        spellings_.emplace(kind, std::move(spelling));
    }
}

void Search::scan(const std::string& place, std::string_view text, const std::string& source) {
    constexpr std::size_t context = 150;
    for (const auto& [kind, spelling] : spellings_) {
        const auto* found = static_cast<const char*>(
            ::memmem(text.data(), text.size(), spelling.data(), spelling.size()));
        if (found != nullptr) {
            const auto at = static_cast<std::size_t>(found - text.data());
            const auto around = text.substr(at - std::min(at, context), 2 * context);
            sightings_[kind].emplace(place,
                                     source + ": " + hot_backup::replace_invalid_utf8(around));
        }
    }
}

void Search::scan_files(const std::string& place, const fs::path& root,
                        const std::set<fs::path>& except) {
    std::error_code error;
    const auto status = fs::symlink_status(root, error);
    if (except.contains(root)) {
        return;
    }
    scan(place, root.filename().native(), root);
    if (fs::is_regular_file(status)) {
        scan(place, harness::read_file(root), root);
    } else if (fs::is_directory(status)) {
        for (fs::directory_iterator entry(root, error), end; !error && entry != end;
             entry.increment(error)) {
            scan_files(place, entry->path(), except);
        }
    }
}

}  // namespace canaries
