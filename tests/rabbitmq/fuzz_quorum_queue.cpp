// libFuzzer: whatever the files of a quorum queue hold, it is read or refused with an Error, and
// their check never fails.
#include "sidecar/rabbitmq/queue/log_follower.hpp"
#include "sidecar/rabbitmq/salvage/raft_check.hpp"
#include "tests/rabbitmq/ra_file_builders.hpp"

using namespace ra_files;

namespace {

enum class Input { settings, write_ahead_log, segment, snapshot_and_entries, entries, count };

// Removes the first term, which has no version byte, and returns it with one.
std::string take_term(std::string_view& terms) {
    const auto term = terms.substr(0, erlang::check_term(terms, 0).length);
    terms.remove_prefix(term.size());
    return erlang::version_byte + std::string(term);
}

std::string snapshot_file(std::int64_t version, const std::string& state) {
    const auto metadata =
        external(erlang::map({{"index", std::int64_t{1}}, {"machine_version", version}}));
    const auto checked = to_big_endian(metadata.size(), 4) + metadata + state;
    return "RASN\1" + to_big_endian(hot_backup::crc32_of(checked), 4) + checked;
}

void check_and_repair(hot_backup::DataDirectory& directory) noexcept {
    hot_backup::RepairedDirectory repaired(directory);
    hot_backup::NodeCheck check{repaired, "rabbit@a", {}};
    hot_backup::check_raft_systems(check);
}

// Terms get valid checksums. In the files of the log, a checksum of 0 is not compared.
void read_queue(Input input, std::int64_t version, std::string_view content) {
    Member member(version, input == Input::settings ? std::string(content) : "");
    auto& files = member.directory.files;
    if (input == Input::write_ahead_log) {
        files[wal_path] += content;
    } else if (input == Input::segment) {
        files["quorum/rabbit@a/UID/1.segment"] = "RASG" + std::string(content);
    } else if (input == Input::snapshot_and_entries) {
        files["quorum/rabbit@a/UID/snapshots/1_1/snapshot.dat"] =
            snapshot_file(version, take_term(content));
    }
    while (input >= Input::snapshot_and_entries && !content.empty()) {
        member.append(take_term(content));
    }
    check_and_repair(member.directory);
    const auto queue = member.open();
    for (std::uint64_t position = 0; position < queue->counts().messages; ++position) {
        queue->read(position);
    }
    hot_backup::LogFollower follower({}, 0, [](auto, const auto&) {});
    for (int backup = 0; backup < 2; ++backup) {
        hot_backup::MergedLog log;
        log.add(std::make_shared<hot_backup::RaLog>(member.log()));
        follower.begin({log, backup, {}});
        while (follower.next()) {
        }
    }
}

}  // namespace

// The input is a byte for the kind of content, one for the machine version, and the content.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size < 2) {
        return 0;
    }
    try {
        read_queue(static_cast<Input>(data[0] % static_cast<int>(Input::count)), data[1] % 11,
                   {reinterpret_cast<const char*>(data) + 2, size - 2});
    } catch (const hot_backup::Error&) {
        return 0;
    }
    return 0;
}
