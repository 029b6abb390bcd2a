#include "sidecar/rabbitmq/queue/scan_cache.hpp"
#include "tests/rabbitmq/shared_wal.hpp"

#include <catch2/catch.hpp>

namespace wal_scan_cases {

using ra_files::SharedWal;

TEST_CASE("with an index, only the spans of the wanted server are read") {
    SharedWal log;
    CHECK(log.scan("rare") == log.entries["rare"]);
    CHECK(log.directory.bytes_read > 10'000'000);
    log.update_index();
    CHECK(log.scan("rare") == log.entries["rare"]);
    CHECK(log.directory.bytes_read < 3'000'000);
    CHECK(log.scan("busy") == log.entries["busy"]);
    CHECK(log.scan("absent").empty());
}

TEST_CASE("an index has the documented layout") {
    using hot_backup::to_big_endian;
    SharedWal log;
    log.update_index(1);
    const auto last = log.entries["busy"][9] - 27;
    const auto anchor = hot_backup::checksum(log.bytes.substr(last, 256)).bytes;
    const auto binding = [](std::uint64_t writer, std::uint64_t offset, const char* uid) {
        return to_big_endian(writer, 3) + to_big_endian(offset, 5) + to_big_endian(4, 4) + uid;
    };
    CHECK(log.index() == "RHWI\1" + to_big_endian(last + 100'027, 5) + to_big_endian(last, 5) +
                             std::string(anchor.begin(), anchor.end()) + to_big_endian(2, 2) +
                             binding(0, 5, "rare") + binding(1, 100'038, "busy") +
                             to_big_endian(2, 2) + to_big_endian(0, 3) + to_big_endian(1, 3));
}

TEST_CASE("an index is continued where it ended, and is only appended to") {
    SharedWal log;
    log.update_index(6'000'000);
    const auto partial = log.index();
    log.append("late", "entry");
    for (const auto* uid : {"rare", "busy", "late"}) {
        CHECK(log.scan(uid) == log.entries[uid]);
    }
    log.update_index();
    CHECK(log.directory.bytes_read < 4'000'000);
    CHECK(log.index().starts_with(partial));
    const auto continued = std::exchange(log.index(), "");
    log.update_index();
    CHECK(log.index() == continued);
}

TEST_CASE("the index of another log, or a truncated one, is ignored") {
    SharedWal other('b');
    other.update_index();
    SharedWal log;
    log.update_index();
    const auto own = log.index();
    for (const auto& wrong : {other.index(), own.substr(0, own.size() - 1)}) {
        log.index() = wrong;
        CHECK(log.scan("rare") == log.entries["rare"]);
        CHECK(log.directory.bytes_read > 10'000'000);
        log.update_index();
        CHECK(log.index() == own);
    }
}

TEST_CASE("an index does not hide a record that was corrupt on the node") {
    SharedWal log;
    log.bytes[log.entries["busy"][70]] = 'x';
    log.update_index();
    CHECK_THROWS_WITH(log.scan("rare"), Catch::Contains("does not match its checksum"));
}

TEST_CASE("a cached scan continues after a torn record, and starts over for a replaced log") {
    hot_backup::ScanCache scans;
    SharedWal log;
    log.directory.scans = &scans;
    log.bytes.pop_back();
    CHECK(log.scan("rare").size() == 2);
    log.bytes += 'a';
    CHECK(log.scan("rare") == log.entries["rare"]);
    CHECK(log.directory.bytes_read < 200'000);

    SharedWal replaced('b');
    replaced.directory.scans = &scans;
    CHECK(replaced.scan("rare") == replaced.entries["rare"]);
    CHECK(replaced.directory.bytes_read > 10'000'000);
}

}  // namespace wal_scan_cases
