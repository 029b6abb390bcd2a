// What an earlier backup of the node has of a streamed file is not stored again.
#include "sidecar/repository/maintenance/removal.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/repository/sample.hpp"
#include "tests/repository/upon_newest.hpp"

#include <catch2/catch.hpp>

namespace earlier_cases {

using namespace hot_backup;
using namespace repository_test;

namespace {

constexpr std::size_t extent_size = 1000;

// What a backup stored of its files; the list of them is small and compressed.
std::uint64_t new_content(const Repository& repository, const std::string& id) {
    std::uint64_t bytes = 0;
    ManifestReader manifest = repository.read_manifest(id);
    while (const auto entry = manifest.next_file()) {
        for (const Extent& extent : entry->extents) {
            bytes += extent.pack.text().starts_with(id) ? extent.stored_size() : 0;
        }
    }
    return bytes;
}

struct Place {
    MemoryFileSystem disk;
    Repository repository = Repository::open_or_create(disk, "/r");
    Lock lock{disk, "/r", "create"};

    // A backup of this file upon the newest one. It comes in pieces that fit no extent.
    std::uint64_t write(const std::string& path, const std::string& content,
                        Compression compression = Compression::none) {
        BackupWriter writer(repository, lock, sample_time(),
                            {.extent_size = extent_size, .compression = compression});
        build_upon_newest(repository, writer, "rabbit@here");
        auto file = writer.add_file(path, "metadata");
        for (std::size_t at = 0; at < content.size(); at += 777) {
            file.append(std::string_view(content).substr(at, 777));
        }
        CHECK(file.size() == content.size());
        file.close();
        writer.publish(sample_summary());
        CHECK((read_backup(repository, writer.id()) ==
               std::map<std::string, std::string>{{path, content}}));
        CHECK(verify_backup(repository, writer.id()).whole());
        return new_content(repository, writer.id());
    }
};

}  // namespace

TEST_CASE("only what changed of a streamed file is stored") {
    Place place;
    std::string content = sample_bytes(10 * extent_size + 50);
    CHECK(place.write("metadata/snapshot", content) == content.size());
    CHECK(place.write("metadata/snapshot", content) == 0);

    content.front() ^= 1;
    content.at(5 * extent_size) ^= 1;
    CHECK(place.write("metadata/snapshot", content) == 2 * extent_size);
    // It grows: only the last extent had another length.
    content += "more";
    CHECK(place.write("metadata/snapshot", content) == 54);
    // It becomes shorter.
    content.resize(3 * extent_size);
    CHECK(place.write("metadata/snapshot", content) == 0);
    // It is another file.
    CHECK(place.write("statistics/queues", content) == content.size());
}

TEST_CASE("compressed extents are taken over as they are") {
    Place place;
    std::string content(10 * extent_size, 'x');
    const auto first = place.write("metadata/snapshot", content);
    CHECK(first == content.size());
    // What an earlier program did not compress is taken over, too.
    CHECK(place.write("metadata/snapshot", content, Compression::zstd) == 0);
    content.replace(0, extent_size, extent_size, 'y');
    const auto changed = place.write("metadata/snapshot", content, Compression::zstd);
    CHECK(changed < 100);
    CHECK(place.write("metadata/snapshot", content) == 0);
}

TEST_CASE("the earlier backup may be deleted") {
    Place place;
    const std::string content = sample_bytes(5 * extent_size);
    place.write("metadata/snapshot", content);
    place.write("metadata/snapshot", content);
    const auto ids = place.repository.list();
    REQUIRE(ids.size() == 2);
    delete_backup(place.repository, place.lock, ids.front());
    CHECK(read_backup(place.repository, ids.back()).at("metadata/snapshot") == content);
    CHECK(verify_backup(place.repository, ids.back()).whole());
    CHECK(place.write("metadata/snapshot", content) == 0);
}

}  // namespace earlier_cases
