// The encrypted file system against a plain one: whatever is done to a file, it has the same
// content.
#include "sidecar/repository/encryption/encrypted_block.hpp"
#include "sidecar/repository/encryption/encrypted_file_system.hpp"
#include "tests/repository/faulty_file_system.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/repository/sample.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <random>

namespace encrypted_file_cases {

using namespace hot_backup;
using namespace repository_test;

namespace {

#ifdef HOT_BACKUP_SANITIZE
constexpr unsigned file_rounds = 40;
#else
constexpr unsigned file_rounds = 400;
#endif

const Path file_path = "/r/packs/file.pack";

std::shared_ptr<const MasterKeys> some_masters() {
    return std::make_shared<const MasterKeys>(MasterKeys{{1, Secret::random()}});
}

struct Disk {
    MemoryFileSystem plain;
    std::shared_ptr<const MasterKeys> masters = some_masters();
    EncryptedFileSystem encrypted{plain, "/r", masters};

    Disk() {
        plain.make_directory("/r");
        for (const char* name : {"packs", "manifests", "writers"}) {
            plain.make_directory(Path("/r") / name);
        }
    }

    std::string read(std::uint64_t offset = 0, std::size_t size = std::size_t{4} << 20) {
        std::string content(size, '?');
        content.resize(encrypted.open(file_path)->read_at(offset, content));
        return content;
    }
};

// Around the borders of blocks more often than not.
std::uint64_t some_size(std::mt19937& random) {
    const std::uint64_t near = random() % 4 * block_content;
    switch (random() % 4) {
        case 0:
            return near + random() % 3;
        case 1:
            return near - std::min<std::uint64_t>(near, random() % 3);
        case 2:
            return random() % 100;
        default:
            return random() % (3 * block_content);
    }
}

void write(std::string& model, std::uint64_t offset, std::string_view bytes) {
    model.resize(std::max<std::size_t>(model.size(), offset + bytes.size()), '\0');
    model.replace(offset, bytes.size(), bytes);
}

void punch_holes(Disk& disk, std::string& model, std::mt19937& random) {
    const std::uint64_t offset = std::min<std::uint64_t>(some_size(random), model.size());
    const std::uint64_t size = std::min<std::uint64_t>(some_size(random), model.size() - offset);
    REQUIRE(disk.encrypted.punch_holes(file_path, {{offset, size}}));
    for (std::size_t begin = 0; begin < model.size(); begin += block_content) {
        const auto end = std::min<std::size_t>(model.size(), begin + block_content);
        if (offset <= begin && end <= offset + size) {
            std::fill(model.begin() + static_cast<std::ptrdiff_t>(begin),
                      model.begin() + static_cast<std::ptrdiff_t>(end), '\0');
        }
    }
}

void write_some(OpenFile& file, std::string& model, std::mt19937& random) {
    for (auto count = 1 + random() % 6; count > 0; --count) {
        const auto bytes = sample_bytes(some_size(random), static_cast<unsigned>(random()));
        const auto offset = std::min<std::uint64_t>(some_size(random), model.size() + 100'000);
        if (!bytes.empty()) {
            file.write_at(offset, bytes);
            write(model, offset, bytes);
        }
        if (random() % 4 == 0) {
            file.sync();
        }
        std::string part(some_size(random), '?');
        const auto from = some_size(random);
        part.resize(file.read_at(from, part));
        REQUIRE((part == (from < model.size() ? model.substr(from, part.size()) : "")));
        REQUIRE(file.status().size == model.size());
    }
    file.sync();
}

}  // namespace

TEST_CASE("an encrypted file has the content that a plain one would have") {
    for (unsigned seed = 0; seed < file_rounds; ++seed) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        Disk disk;
        std::string model;
        {
            const auto file = disk.encrypted.create(file_path);
            for (auto count = random() % 8; count > 0; --count) {
                const auto bytes = sample_bytes(some_size(random), static_cast<unsigned>(random()));
                file->append(bytes);
                model += bytes;
            }
            file->sync();
            if (random() % 3 == 0) {
                write_some(*file, model, random);
            }
        }
        for (unsigned step = 0; step < 4; ++step) {
            CAPTURE(step);
            REQUIRE(disk.encrypted.status(file_path)->size == model.size());
            REQUIRE((disk.read() == model));
            const auto from = some_size(random);
            const auto size = some_size(random);
            REQUIRE(
                (disk.read(from, size) == (from < model.size() ? model.substr(from, size) : "")));
            if (random() % 2 == 0) {
                punch_holes(disk, model, random);
            } else {
                write_some(*disk.encrypted.open(file_path, OpenMode::write), model, random);
            }
        }
        REQUIRE((disk.read() == model));
        CHECK(disk.plain.list("/r/packs").size() == 1);
    }
}

TEST_CASE("what is appended is written in order, each block once") {
    Disk disk;
    FaultyFileSystem counting(disk.plain, {.calls = {Call::append}});
    EncryptedFileSystem encrypted(counting, "/r", disk.masters);
    const auto file = encrypted.create(file_path);
    std::string model;
    while (model.size() < 3 * block_content) {
        const auto bytes = sample_bytes(1000, static_cast<unsigned>(model.size()));
        file->append(bytes);
        model += bytes;
        CHECK(disk.plain.content(file_path).size() % block_size == 0);
    }
    file->sync();
    CHECK(counting.counted() == 4);
    CHECK((disk.read() == model));
}

TEST_CASE("only what is in the directories of backups is encrypted") {
    Disk disk;
    for (const char* path : {"/r/lock", "/r/repository.json", "/r/writers/x", "/elsewhere"}) {
        disk.encrypted.open(path, OpenMode::write)->append("plain");
        CHECK(disk.plain.content(path) == "plain");
        CHECK(disk.encrypted.status(path)->size == 5);
    }
    disk.encrypted.create("/r/manifests/x")->append("secret");
    CHECK_FALSE(has(disk.plain.content("/r/manifests/x"), "secret"));
}

TEST_CASE("blocks that are exchanged, left out, added or cut off are found") {
    Disk disk;
    const auto content = sample_bytes(3 * block_content + 10);
    for (const Path& path : {file_path, Path("/r/packs/other.pack")}) {
        const auto file = disk.encrypted.create(path);
        file->append(content);
        file->sync();
    }
    const std::string good = disk.plain.content(file_path);
    const std::string other = disk.plain.content("/r/packs/other.pack");
    const auto block = [&](const std::string& from, std::size_t number) {
        return from.substr(number * block_size, block_size);
    };
    const auto problem = [&](const std::string& stored) {
        disk.plain.content(file_path) = stored;
        const Error error = error_of([&] { disk.read(); });
        CHECK(error.code() == ErrorCode::damaged);
        CHECK(has(error.what(), file_path.string()));
        return std::string(error.what());
    };
    CHECK(has(problem(block(good, 0) + block(good, 2) + block(good, 1) + block(good, 3)),
              "authentication failed"));
    CHECK(has(problem(block(good, 0) + block(good, 2) + block(good, 3)), "authentication failed"));
    CHECK(has(problem(block(good, 0) + block(other, 1) + block(good, 2) + block(good, 3)),
              "another file"));
    CHECK(has(problem(block(good, 0) + block(good, 1)), "ends too early"));
    CHECK(has(problem(good + "more"), "checksum does not match"));
    CHECK(has(problem(block(good, 0) + block(good, 1) + block(good, 2) + block(good, 3) +
                      std::string(block_size, '\0')),
              "checksum does not match"));

    // Of a part of the file, too, and the rest is there.
    disk.plain.content(file_path) =
        block(good, 0) + block(other, 1) + block(good, 2) + block(good, 3);
    CHECK_THROWS_AS(disk.read(block_content, 1), Error);
    CHECK((disk.read(2 * block_content, 100) == content.substr(2 * block_content, 100)));
}

TEST_CASE("a file that is written to again stays as it was until it is synced") {
    Disk disk;
    const auto old = sample_bytes(2 * block_content);
    const auto first = disk.encrypted.create(file_path);
    first->append(old);
    first->sync();
    const auto reader = disk.encrypted.open(file_path);
    {
        const auto file = disk.encrypted.open(file_path, OpenMode::write);
        file->write_at(10, "new");
        CHECK((disk.read() == old));
    }
    CHECK((disk.read() == old));
    const auto file = disk.encrypted.open(file_path, OpenMode::write);
    file->write_at(10, "new");
    file->sync();
    CHECK(disk.read(10, 3) == "new");
    std::string part(3, '?');
    reader->read_at(10, part);
    CHECK(part == old.substr(10, 3));
}

TEST_CASE("a block that is lost is written anew without the others") {
    Disk disk;
    const auto content = sample_bytes(2 * block_content);
    const auto first = disk.encrypted.create(file_path);
    first->append(content);
    first->sync();
    disk.plain.content(file_path)[100] ^= 1;
    CHECK_THROWS_AS(disk.read(0, 10), Error);
    const auto file = disk.encrypted.open(file_path, OpenMode::write);
    file->write_at(5, content.substr(5, 10));
    file->sync();
    CHECK(disk.read(0, 20) == std::string(5, '\0') + content.substr(5, 10) + std::string(5, '\0'));
    CHECK((disk.read(block_content, block_content) == content.substr(block_content)));
}

}  // namespace encrypted_file_cases
