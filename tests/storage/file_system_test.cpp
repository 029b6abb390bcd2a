// What a store of objects makes of files.
#include "sidecar/storage/object/object_file_system.hpp"
#include "tests/repository/sample.hpp"
#include "tests/storage/memory_store.hpp"

#include <catch2/catch.hpp>

#include <thread>

#include <random>

namespace file_system_cases {

using namespace hot_backup;
using namespace storage_test;
using repository_test::error_of;
using repository_test::sample_bytes;

namespace {

const Path root = "s3://bucket/place";

struct Fixture {
    std::shared_ptr<Contents> contents = std::make_shared<Contents>();
    std::shared_ptr<unsigned> calls = std::make_shared<unsigned>(0);
    ObjectFileSystem files{std::make_unique<MemoryStore>(
                               contents, [calls = calls] { ++*calls; }, 300'000),
                           root};

    void write(const Path& path, std::string_view content) {
        const auto file = files.create(path);
        file->append(content);
        file->sync();
    }
    std::string read(const Path& path) {
        const auto file = files.open(path);
        std::string content(file->status().size, '\0');
        content.resize(file->read_at(0, content));
        return content;
    }
};

}  // namespace

TEST_CASE("a file is an object when it is synced, and not before") {
    Fixture store;
    for (const std::size_t size : {0U, 1U, 299'999U, 300'000U, 300'001U, 900'000U, 1'000'000U}) {
        CAPTURE(size);
        const auto content = sample_bytes(size);
        const auto path = root / "packs" / std::to_string(size);
        const auto file = store.files.create(path);
        file->append(std::string_view(content).substr(0, size / 3));
        file->append(std::string_view(content).substr(size / 3));
        CHECK(file->status().size == size);
        CHECK(store.contents->keys().size() == store.files.list(root / "packs").size());
        CHECK_FALSE(store.files.status(path));
        file->sync();
        CHECK(store.files.status(path)->size == size);
        CHECK((store.read(path) == content));
        CHECK(error_of([&] { store.files.create(path); }).code() == ErrorCode::failed);
    }
    CHECK(store.contents->uploads.empty());
}

TEST_CASE("a new file is in no store before it is committed") {
    Fixture store;
    for (const std::size_t size : {10U, 1'000'000U}) {
        CAPTURE(size);
        const auto content = sample_bytes(size);
        const Path path = root / "manifests" / std::to_string(size);
        const auto before = store.contents->keys();
        const auto file = store.files.new_file(path);
        file->append(content);
        file->commit([&] { CHECK(store.contents->keys() == before); });
        CHECK((store.read(path) == content));
        store.files.new_file(path)->append(sample_bytes(size, 2));
        CHECK((store.read(path) == content));
    }
    CHECK(store.contents->uploads.empty());
}

TEST_CASE("whatever is read of an object is what was written") {
    Fixture store;
    const auto content = sample_bytes(9'000'001);
    const Path path = root / "packs/large";
    store.write(path, content);
    std::mt19937 random(7);
    const auto pick = [&](std::size_t most) {
        return std::uniform_int_distribution<std::size_t>(0, most)(random);
    };
    for (int reader = 0; reader < 20; ++reader) {
        const auto file = store.files.open(path);
        std::size_t offset = pick(content.size());
        for (int number = 0; number < 60; ++number) {
            std::string bytes(pick(pick(3) == 0 ? 2'000'000 : 100'000), '\0');
            bytes.resize(file->read_at(offset, bytes));
            REQUIRE((bytes == content.substr(offset, bytes.size())));
            offset = pick(9) == 0 ? pick(content.size() + 10) : offset + bytes.size();
            offset = std::min(offset, content.size());
        }
    }
}

TEST_CASE("one who reads a long object to its end asks for large pieces") {
    Fixture store;
    const Path path = root / "packs/long";
    store.write(path, std::string(100'000'000, 'x'));
    const auto file = store.files.open(path);
    const auto before = *store.calls;
    std::string bytes(10'000, '\0');
    for (std::uint64_t offset = 0; file->read_at(offset, bytes) > 0;) {
        offset += bytes.size();
    }
    CHECK(*store.calls - before < 20);
}

TEST_CASE("prefetched bytes are read without another request, and never from an older object") {
    const auto contents = std::make_shared<Contents>();
    ObjectFileSystem files(std::make_unique<MemoryStore>(contents), root);
    const Path path = root / "packs/large";
    const auto read = [&](std::uint64_t offset, std::size_t size) {
        std::string bytes(size, '\0');
        bytes.resize(files.open(path)->read_at(offset, bytes));
        return bytes;
    };
    const auto content = sample_bytes(9'000'001);
    contents->put("packs/large", content);
    files.prefetch(path, {3'000'000, 1000});
    files.prefetch(path, {1'000'000, 20'000'000});
    files.prefetch(path, {30'000'000, 1});
    CHECK((read(1'000'000, 20'000'000) == content.substr(1'000'000)));
    CHECK(std::ranges::count(contents->requests, "GET packs/large") == 3);
    CHECK(error_of([&] {
              files.prefetch(root / "packs/absent", {0, 1});
          }).code() == ErrorCode::not_found);

    const std::string replacement(content.size(), 'x');
    const auto file = files.new_file(path);
    file->append(replacement);
    file->commit();
    files.prefetch(path, {0, content.size()});
    CHECK((read(0, content.size()) == replacement));
}

TEST_CASE("many questions about many files take few requests") {
    Fixture store;
    for (int number = 0; number < 1000; ++number) {
        store.contents->put("manifests/" + std::to_string(number), "some text");
    }
    const auto names = store.files.list(root / "manifests");
    REQUIRE(names.size() == 1000);
    for (const auto& name : names) {
        CHECK(store.files.status(root / "manifests" / name));
        CHECK_FALSE(store.files.status(root / "marks" / name));
    }
    CHECK(*store.calls < 100);
    for (int again = 0; again < 2; ++again) {
        for (const auto& name : names) {
            CHECK(store.read(root / "manifests" / name) == "some text");
        }
    }
    CHECK(*store.calls < 1200);
}

TEST_CASE("what a store cannot do is refused, and a failure says what the store said") {
    Fixture store;
    store.write(root / "packs/one", "content");
    const auto changed = store.files.open(root / "packs/one", OpenMode::write);
    const auto error = error_of([&] { changed->write_at(3, "x"); });
    CHECK(repository_test::has(error.what(), "s3://bucket/place/packs/one"));
    CHECK(store.read(root / "packs/one") == "content");
    CHECK_FALSE(store.files.punch_holes(root / "packs/one", {{0, 1}}));
    CHECK(error_of([&] { store.files.open(root / "packs/two"); }).code() == ErrorCode::not_found);
    CHECK(store.files.space(root).total == 0);

    ObjectFileSystem unreachable(
        std::make_unique<MemoryStore>(store.contents, die_at(1, std::make_shared<bool>())), root);
    const auto failure = error_of([&] { unreachable.status(root / "packs/one"); });
    CHECK(failure.code() == ErrorCode::failed);
    CHECK_FALSE(is_damage(failure));
    CHECK(failure.hint() == "Look at the network.");
}

TEST_CASE("a list that takes long is not asked for at each question") {
    const auto contents = std::make_shared<Contents>();
    contents->put("manifests/a", "x");
    unsigned calls = 0;
    MemoryStore store(contents, [&] {
        if (++calls == 1) {
            std::this_thread::sleep_for(std::chrono::milliseconds(600));  // some thousand names
        }
    });
    ObjectIndex index(store);
    index.list("manifests");
    for (int question = 0; question < 20; ++question) {
        CHECK(index.find("manifests/a"));
    }
    CHECK(calls == 1);
}

}  // namespace file_system_cases
