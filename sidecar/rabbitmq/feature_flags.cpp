#include "sidecar/rabbitmq/feature_flags.hpp"

#include "sidecar/base/text.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <set>

namespace hot_backup {
namespace {

using FlagNames = std::set<std::string_view>;

constexpr std::string_view khepri_flag = "khepri_db";
// From 4.0 on, each release has a flag named after it.
constexpr std::string_view release_flag_prefix = "rabbitmq_";

struct ReleaseFlag {
    std::string_view name;
    RabbitmqVersion series;
};
constexpr std::array flags_of_version_3{
    ReleaseFlag{"quorum_queue", {3, 8, 0}},
    ReleaseFlag{"stream_queue", {3, 9, 0}},
    ReleaseFlag{"classic_mirrored_queue_version", {3, 10, 0}},
    ReleaseFlag{"feature_flags_v2", {3, 11, 0}},
    ReleaseFlag{"restart_streams", {3, 12, 0}},
    ReleaseFlag{"message_containers", {3, 13, 0}},
};
// Each requires the one before it.
constexpr std::array<std::string_view, 4> flags_of_version_4{"rabbitmq_4.0.0", "rabbitmq_4.1.0",
                                                             "rabbitmq_4.2.0", "rabbitmq_4.3.0"};

// Returns the atom's name without quotes.
std::optional<std::string_view> flag_name_of(std::string_view atom) {
    const bool quoted = atom.size() > 2 && atom.front() == '\'' && atom.back() == '\'';
    const auto name = quoted ? atom.substr(1, atom.size() - 2) : atom;
    const bool begins_well =
        !name.empty() && (quoted || (name.front() >= 'a' && name.front() <= 'z'));
    const bool valid =
        begins_well && std::ranges::all_of(name, [&](unsigned char c) {
            return quoted ? std::isprint(c) != 0 && c != '\'' : std::isalnum(c) != 0 || c == '_';
        });
    return valid ? std::optional(name) : std::nullopt;
}

// `[atom, ...].`, each atom once.
std::optional<FlagNames> flag_names_in(std::string_view text) {
    constexpr std::string_view space = " \t\r\n";
    text = trimmed(text, space);
    if (!text.starts_with('[') || !text.ends_with("].")) {
        return std::nullopt;
    }
    text = trimmed(text.substr(1, text.size() - 3), space);
    FlagNames names;
    for (std::size_t begin = 0; !text.empty() && begin <= text.size();) {
        const auto end = std::min(text.find(',', begin), text.size());
        const auto name = flag_name_of(trimmed(text.substr(begin, end - begin), space));
        if (!name || !names.insert(*name).second) {
            return std::nullopt;
        }
        begin = end + 1;
    }
    return names;
}

std::optional<RabbitmqVersion> series_of_flag(std::string_view name) {
    const auto known = std::ranges::find(flags_of_version_3, name, &ReleaseFlag::name);
    if (known != flags_of_version_3.end()) {
        return known->series;
    }
    if (!name.starts_with(release_flag_prefix)) {
        return std::nullopt;
    }
    const auto version = RabbitmqVersion::of(name.substr(release_flag_prefix.size()));
    return version && version->major >= 4
               ? std::optional(RabbitmqVersion{version->major, version->minor, 0})
               : std::nullopt;
}

bool resembles_flag(std::string_view name, std::string_view flag) {
    constexpr std::size_t most_changed_bytes = 4;
    if (name.size() != flag.size()) {
        return false;
    }
    std::size_t changed = 0;
    for (std::size_t n = 0; n < name.size(); ++n) {
        changed += name[n] != flag[n] ? 1U : 0U;
    }
    return changed <= most_changed_bytes;
}

bool is_misspelled_flag(std::string_view name, const FlagNames& names) {
    const auto replaces = [&](std::string_view flag) {
        return !names.contains(flag) && resembles_flag(name, flag);
    };
    return !series_of_flag(name) &&
           (replaces(khepri_flag) || resembles_flag(name, flags_of_version_4.front()) ||
            std::ranges::any_of(flags_of_version_3, replaces, &ReleaseFlag::name));
}

}  // namespace

std::optional<FeatureFlags> parse_feature_flags(std::string_view text) {
    const auto names = flag_names_in(text);
    if (!names || !std::ranges::is_partitioned(flags_of_version_4,
                                               [&](auto flag) { return names->contains(flag); })) {
        return std::nullopt;
    }
    FeatureFlags flags{names->contains(khepri_flag)};
    for (const auto name : *names) {
        if (is_misspelled_flag(name, *names)) {
            return std::nullopt;
        }
        flags.series = std::max(flags.series, series_of_flag(name));
    }
    return flags;
}

}  // namespace hot_backup
