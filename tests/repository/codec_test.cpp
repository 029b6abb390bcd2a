// Compressed extents: what comes back is what was stored, or it is called damaged.
#include "sidecar/repository/format/codec.hpp"

#include "tests/repository/memory_file_system.hpp"
#include "tests/repository/old_manifest.hpp"
#include "tests/repository/sample.hpp"

#include <catch2/catch.hpp>
#include <random>
#include <thread>

namespace codec_cases {

using namespace hot_backup;
using namespace repository_test;

namespace {

constexpr std::size_t mebibyte = std::size_t{1} << 20;

// Runs of one byte, of text that repeats, and of bytes without order.
std::string mixed_bytes(std::mt19937& random, std::size_t size) {
    std::string bytes;
    while (bytes.size() < size) {
        const std::size_t run = 1 + random() % 5000;
        switch (random() % 3) {
            case 0:
                bytes.append(run, static_cast<char>(random()));
                break;
            case 1:
                bytes += sample_bytes(run, static_cast<unsigned>(random()));
                break;
            default:
                for (std::size_t n = 0; n < run / 50; ++n) {
                    bytes += R"({"order":)" + std::to_string(random() % 100'000) +
                             R"(,"state":"paid","items":[1,2,3]})";
                }
        }
    }
    bytes.resize(size);
    return bytes;
}

std::size_t any_size(std::mt19937& random) {
    return 1 + random() % (std::size_t{1} << (random() % 19));
}

// A backup of one compressed file.
struct Compressed {
    MemoryFileSystem disk;
    Repository repository = Repository::open_or_create(disk, "/r");
    std::string content = std::string(100'000, 'x') + sample_bytes(5000);
    std::string id;
    Summary summary;

    Compressed() {
        const Lock lock(disk, "/r", "create");
        BackupWriter writer(repository, lock, sample_time(), {.compression = Compression::zstd});
        id = writer.id();
        FileEntry entry;
        entry.path = "data/file";
        entry.kind = "data";
        entry.size = content.size();
        entry.extents = {writer.store(content)};
        writer.add_entry(entry);
        summary = writer.publish(sample_summary());
    }

    // Writes the manifest anew with this extent for the file.
    void replace(const Extent& extent) {
        FileEntry entry = repository.find_file(id, "data/file");
        entry.extents = {extent};
        entry.size = summary.bytes = extent.size;
        summary.stored_bytes = extent.stored_size();
        disk.remove(repository.manifest_path(id));
        const auto file = disk.create(repository.manifest_path(id));
        OldManifestWriter writer(*file, id, summary);
        writer.write_file(entry);
        writer.finish();
    }
};

}  // namespace

TEST_CASE("what is compressed comes back, and is never longer") {
    std::mt19937 random(19);
    std::string decoded;
    std::size_t compressed = 0;
    for (int round = 0; round < 2000; ++round) {
        const std::string content = mixed_bytes(random, any_size(random));
        const std::string stored(compress(content));
        CAPTURE(round, content.size(), stored.size());
        REQUIRE(stored.size() < content.size());
        if (!stored.empty()) {
            ++compressed;
            REQUIRE(decompress(stored, content.size(), decoded));
            REQUIRE((decoded == content));
        }
    }
    CHECK(compressed > 500);
    const std::string largest(max_extent_size, 'x');
    REQUIRE(decompress(std::string(compress(largest)), largest.size(), decoded));
    CHECK((decoded == largest));
}

TEST_CASE("what compression gains nothing of stays as it is") {
    CHECK(compress("").empty());
    CHECK(compress("x").empty());
    CHECK(compress(std::string(100, 'x')).empty());
    CHECK(compress(sample_bytes(mebibyte)).empty());
    CHECK_FALSE(compress(std::string(1000, 'x')).empty());
}

TEST_CASE("bytes that nobody compressed are refused, and write nothing beyond the size") {
    std::mt19937 random(20);
    std::string decoded;
    for (int round = 0; round < 3000; ++round) {
        const std::string content = std::string(300, 'x') + mixed_bytes(random, any_size(random));
        std::string stored(compress(content));
        if (stored.empty()) {
            continue;
        }
        CAPTURE(round, content.size(), stored.size());
        // Another size than that of the content.
        REQUIRE_FALSE(decompress(stored, content.size() - 1, decoded));
        REQUIRE_FALSE(decompress(stored, content.size() + 1, decoded));
        // A part of it.
        REQUIRE_FALSE(decompress(std::string_view(stored).substr(0, random() % stored.size()),
                                 content.size(), decoded));
        // Changed bytes: some make other content, which has another digest.
        for (int change = 0; change < 3; ++change) {
            stored[random() % stored.size()] = static_cast<char>(random());
        }
        decompress(stored, content.size(), decoded);
        REQUIRE(decoded.size() == content.size());
    }
    for (int round = 0; round < 3000; ++round) {
        decompress(sample_bytes(any_size(random), static_cast<unsigned>(round)), 1000, decoded);
        REQUIRE(decoded.size() == 1000);
    }
    // A few hundred bytes that would be 16 MiB.
    CHECK_FALSE(
        decompress(std::string(compress(std::string(max_extent_size, '\0'))), 1000, decoded));
}

TEST_CASE("threads compress and decompress side by side") {
    std::vector<std::thread> threads;
    std::vector<int> wrong(4);
    for (unsigned thread = 0; thread < 4; ++thread) {
        threads.emplace_back([&, thread] {
            std::mt19937 random(thread);
            std::string decoded;
            for (int round = 0; round < 200; ++round) {
                const std::string content = std::string(500, 'x') + mixed_bytes(random, 20'000);
                const std::string stored(compress(content));
                const bool same = stored.empty() || (decompress(stored, content.size(), decoded) &&
                                                     decoded == content);
                wrong[thread] += same ? 0 : 1;
            }
        });
    }
    for (std::thread& thread : threads) {
        thread.join();
    }
    CHECK(wrong == std::vector<int>(4));
}

TEST_CASE("a compressed backup takes less, and is read and verified like any other") {
    Compressed backup;
    CHECK(backup.summary.bytes == 105'000);
    CHECK(backup.summary.stored_bytes < 6000);
    CHECK(new_bytes(backup.summary) > backup.summary.stored_bytes);  // and the list of files
    CHECK(new_bytes(backup.summary) < backup.summary.stored_bytes + 1000);
    CHECK((read_backup(backup.repository, backup.id).at("data/file") == backup.content));
    const VerifyReport report = verify_backup(backup.repository, backup.id);
    CHECK(report.whole());
    CHECK(report.bytes == backup.summary.stored_bytes);
    const Extent extent = backup.repository.find_file(backup.id, "data/file").extents.at(0);
    REQUIRE(extent.encoding);
    CHECK(extent.encoding->codec == "zstd");
    CHECK(extent.digest == checksum(backup.content));
}

TEST_CASE("a compressed extent that is not its content is damage with file, pack and offset") {
    Compressed backup;
    const Extent good = backup.repository.find_file(backup.id, "data/file").extents.at(0);
    const auto check_damaged = [&](const char* what) {
        CAPTURE(what);
        const Error error = error_of([&] { read_backup(backup.repository, backup.id); });
        CHECK(error.code() == ErrorCode::damaged);
        CHECK(has(error.what(), "data/file is corrupt"));
        CHECK(has(error.what(), backup.repository.pack_path(good.pack.text()).string()));
        CHECK(has(error.what(), "at offset 128"));
        const VerifyReport report = verify_backup(backup.repository, backup.id);
        REQUIRE(report.findings.size() == 1);
        CHECK(report.findings[0].name == "data/file");
        CHECK(report.findings[0].offset == 128);
    };
    Extent wrong = good;
    wrong.size -= 1;
    backup.replace(wrong);
    check_damaged("shorter than it is");
    wrong.size += 2;
    backup.replace(wrong);
    check_damaged("longer than it is");
    wrong = good;
    wrong.digest = checksum("other content");
    backup.replace(wrong);
    check_damaged("another digest");
    wrong = good;
    auto encoding = *good.encoding;
    encoding.stored -= 1;
    encoding.stored_digest = checksum(
        std::string_view(backup.disk.content(backup.repository.pack_path(good.pack.text())))
            .substr(good.offset, encoding.stored));
    wrong.encoding = std::make_shared<const Extent::Encoding>(encoding);
    backup.replace(wrong);
    check_damaged("cut short");
    backup.replace(good);
    CHECK((read_backup(backup.repository, backup.id).at("data/file") == backup.content));
    backup.disk.content(backup.repository.pack_path(good.pack.text())).at(good.offset + 7) ^= 1;
    check_damaged("a changed byte");
}

}  // namespace codec_cases
