#include "sidecar/rabbitmq/salvage/classic_shutdown.hpp"

#include "erlang_port/term_view.hpp"
#include "sidecar/base/error.hpp"

namespace hot_backup::classic_salvage {
namespace {

// The file has no checksums, so the count of messages is believed only as far as the counts of the
// segments bear it out.
std::optional<ShutdownState> shutdown_state_of(erlang::TermView properties) {
    ShutdownState state;
    std::uint64_t entries = 0;
    const auto add_segment = [&](erlang::TermView number, erlang::TermView count) {
        const auto unacknowledged = static_cast<std::uint32_t>(count.integer());
        state.segments[static_cast<std::uint64_t>(number.integer())] = unacknowledged;
        entries += unacknowledged;
    };
    properties.for_each([&](erlang::TermView property) {
        if (property.is_record("persistent_count")) {
            state.persistent_messages = static_cast<std::uint64_t>(property[1].integer());
        } else if (property.is_record("v2_index_state")) {
            state.is_version_2 = true;
            property[1][1].for_each_pair(add_segment);
        } else if (property.is_record("segments")) {
            property[1].for_each([&](erlang::TermView pair) { add_segment(pair[0], pair[1]); });
        }
    });
    return state.persistent_messages <= entries ? std::optional(state) : std::nullopt;
}

}  // namespace

bool proves_clean_shutdown(DataDirectory& data, const DataFile& file) {
    return file.path.ends_with("/clean.dot") &&
           data.read(file, 0, restored_shutdown_comment.size()) != restored_shutdown_comment;
}

std::map<std::string, ShutdownState> read_shutdown_states(DataDirectory& data,
                                                          const std::string& vhost_directory) {
    // An object {"DIRECTORY", Properties}, up to the low byte of the string's length.
    constexpr std::string_view prefix("\x83h\2k\0", 5);
    std::map<std::string, ShutdownState> states;
    const auto file = data.find(vhost_directory + "/recovery.dets");
    const auto marker = data.find(vhost_directory + "/msg_store_persistent/clean.dot");
    if (!file || !marker || !proves_clean_shutdown(data, *marker)) {
        return states;
    }
    const auto content = data.read(*file, 0, file->size);
    for (auto at = content.find(prefix); at != std::string_view::npos;) {
        const auto next = content.find(prefix, at + 1);
        try {
            const auto object = erlang::TermView::of_message(content.substr(at, next - at));
            if (const auto state = shutdown_state_of(object[1])) {
                states.emplace(object[0].bytes().substr(3), *state);
            }
        } catch (const Error&) {
            // A damaged object is no evidence.
        }
        at = next;
    }
    return states;
}

}  // namespace hot_backup::classic_salvage
