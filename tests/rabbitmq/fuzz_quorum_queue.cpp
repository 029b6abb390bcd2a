// libFuzzer: whatever the files of a quorum queue hold, it is read or refused with an Error.
#include "tests/rabbitmq/ra_file_builders.hpp"

using namespace ra_files;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size < 2) {
        return 0;
    }
    // The input is the kind of file, the machine version, and content that gets valid checksums.
    const std::int64_t version = data[1] % 10;
    const std::string content(reinterpret_cast<const char*>(data) + 2, size - 2);
    Member member(version, data[0] % 5 == 0 ? content : "");
    auto& files = member.directory.files;
    if (data[0] % 5 == 1) {
        files[wal_path] += content;
    } else if (data[0] % 5 == 2) {
        files["quorum/rabbit@a/UID/1.segment"] = "RASG" + content;
    } else if (data[0] % 5 == 3) {
        const auto facts =
            external(erlang::map({{"index", std::int64_t{1}}, {"machine_version", version}}));
        const auto checked = to_big_endian(facts.size(), 4) + facts + content;
        files["quorum/rabbit@a/UID/snapshots/1_1/snapshot.dat"] =
            "RASN\1" + to_big_endian(hot_backup::crc32_of(checked), 4) + checked;
    }
    try {
        for (std::size_t at = 0; data[0] % 5 == 4 && at < content.size();) {
            const auto length = erlang::check_term(content, at).length;
            member.append(erlang::version_byte + content.substr(at, length));
            at += length;
        }
        const auto queue = member.open();
        for (std::uint64_t position = 0; position < queue->counts().messages; ++position) {
            queue->read(position);
        }
    } catch (const hot_backup::Error&) {
        return 0;
    }
    return 0;
}
