// Reading a backup on several cores gives the same bytes and errors as on one.
#include "sidecar/contents/backup_directory.hpp"
#include "sidecar/contents/message_screen.hpp"
#include "sidecar/contents/replay/rejected_ranges.hpp"
#include "sidecar/repository/maintenance/verify.hpp"
#include "sidecar/repository/write/backup_writer.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace read_ahead_cases {
namespace {

using namespace hot_backup;

constexpr std::uint64_t extent_size = std::uint64_t{1} << 20;
constexpr std::uint64_t extents_per_file = 4;
constexpr std::uint64_t all_extents = 40;

std::string extent_content(std::uint64_t number) {
    return std::to_string(number).append(extent_size, '.').substr(0, extent_size);
}

DataFile file_with(std::uint64_t extent) {
    return {"store/" + std::to_string(extent / extents_per_file) + ".rdq",
            extents_per_file * extent_size};
}

// Extent 20 has wrong stored bytes, and extent 30 decompresses to the wrong content.
struct NumberedFiles {
    harness::TempDir directory;
    Repository repository = Repository::open_or_create(posix_file_system(), directory / "r");
    std::string id = write();
    std::uint64_t extents_read = 0;
    BackupDirectory data{repository, id, [this](std::uint64_t) { ++extents_read; }};

    std::string write() const {
        const Lock lock(posix_file_system(), repository.directory(), "create");
        BackupWriter writer(repository, lock, now(), {.compression = Compression::zstd});
        std::vector<Extent> extents;
        for (std::uint64_t number = 0; number < all_extents; ++number) {
            auto& extent = extents.emplace_back(writer.store(extent_content(number)));
            extent.offset += number == 20 ? 1 : 0;
            extent.digest = number == 30 ? checksum("other") : extent.digest;
            if (const auto file = file_with(number); extents.size() == extents_per_file) {
                writer.add_entry(
                    {"data/" + file.path, "data", file.size, {}, std::exchange(extents, {}), {}});
            }
        }
        Summary summary;
        summary.node = "n";
        writer.publish(summary);
        return writer.id();
    }

    void check(std::uint64_t number) {
        CAPTURE(number);
        const auto read = [&] {
            return data.read(file_with(number), number % extents_per_file * extent_size, 9);
        };
        if (number == 20 || number == 30) {
            REQUIRE_THROWS_WITH(read(), Catch::Contains(file_with(number).path + " is corrupt"));
        } else {
            REQUIRE(read() == extent_content(number).substr(0, 9));
        }
    }
};

}  // namespace

TEST_CASE("a decompressor returns extents in order, with any number of threads") {
    Decompressor decompressor(GENERATE(0U, 1U, 7U));
    for (std::uint64_t number = 0; number < 30; ++number) {
        const auto content = extent_content(number);
        decompressor.push({{}, 0, content.size(), checksum(content), {}},
                          number == 5 ? "corrupt" : compress(content));
        if (number >= 8) {
            auto oldest = decompressor.pop().value_or("");
            REQUIRE((oldest == (number - 8 == 5 ? "" : extent_content(number - 8))));
            decompressor.recycle(std::move(oldest));
        }
    }
}

TEST_CASE("reading ahead reports a corrupt extent only when it is needed") {
    NumberedFiles backup;
    for (std::uint64_t number = 0; number < all_extents; ++number) {
        backup.check(number);
        if (number == 3 || number == 10) {
            CHECK((backup.extents_read > number + 1) == (number == 10 && spare_cores() > 0));
        }
        if (number == 19) {
            CHECK(backup.extents_read == (spare_cores() > 0 ? 21 : 20));
        }
    }
    // An error ends the run, so what was ahead of it may be read again.
    CHECK(backup.extents_read <= all_extents + 10);
    std::mt19937 random(54);
    for (std::uint64_t step = 0, number = 0; step < 300; ++step) {
        number = (random() % 10 == 0 ? random() : number + 1) % all_extents;
        backup.check(number);
    }
}

TEST_CASE("verify finds what fails on another core") {
    const NumberedFiles backup;
    const auto findings = verify_backup(backup.repository, backup.id).findings;
    REQUIRE(findings.size() == 2);
    CHECK_THAT(findings[0].reason, Catch::Contains("does not match its digest"));
    CHECK_THAT(findings[1].reason, Catch::Contains("does not decompress"));
    CHECK(findings[1].name == "data/store/7.rdq");
}

TEST_CASE("a screen rules out only what the test rejects, and nothing that is unreadable") {
    struct Numbers final : QueueContents {
        std::string text;
        QueueCounts counts() const override { return {.messages = 40'000}; }
        MessageLocation locate(std::uint64_t /*position*/) override { return {}; }
        StoredMessage read(std::uint64_t position) override {
            return {position == 9001 ? throw Error(ErrorCode::damaged, "corrupt")
                                     : text = std::to_string(position)};
        }
    } numbers;
    const auto test = [](const Message& message) {
        return message.body == "39001" ? throw Error(ErrorCode::usage, "too slow")
                                       : message.body.ends_with("00");
    };
    MessageScreen screen(
        numbers,
        [](std::string_view body) {
            return Message{"", "", "", std::string(body)};
        },
        [&] { return test; }, GENERATE(1U, 7U));
    std::uint64_t ruled_out = 0;
    for (std::uint64_t position = 0; position < 40'000; position += position == 20'000 ? 700 : 1) {
        if (screen.rules_out(position)) {
            ++ruled_out;
            REQUIRE((position % 100 != 0 && position != 9001 && position != 39'001));
        }
    }
    CHECK(ruled_out > 0);
}

TEST_CASE("rejected ranges never cover a message that was not tested") {
    RejectedRanges ranges;
    ranges.select(checksum("a"));
    ranges.add({300, 400});
    ranges.add({0, 100});
    ranges.add({127, 200});
    ranges.begin_pass();
    ranges.select(checksum("b"));
    CHECK_FALSE(ranges.contains({0, 100}));
    ranges.select(checksum("a"));
    CHECK(ranges.contains({127, 200}));
    CHECK(ranges.contains({300, 400}));
    CHECK_FALSE(ranges.contains({200, 300}));
    CHECK_FALSE(ranges.contains({400, 500}));
}

}  // namespace read_ahead_cases
