// What ObjectStore promises, on a real server.
#include "tests/conformance/backend.hpp"

#include <catch2/catch.hpp>

namespace objects_cases {

using namespace hot_backup;

namespace {

std::unique_ptr<ObjectStore> open_empty_store() {
    auto& backend = conformance::Backend::under_test();
    return backend.open(backend.new_prefix());
}

std::vector<std::string> keys_of(const ObjectStore::Listing& listing) {
    std::vector<std::string> keys;
    for (const StoredObject& object : listing.objects) {
        keys.push_back(object.key);
    }
    return keys;
}

}  // namespace

TEST_CASE("objects are written, found, read, listed and deleted") {
    const auto store = open_empty_store();
    CHECK(!store->find("a/1"));
    store->put("a/1", "first");
    store->put("a/1", "hello");
    const auto object = store->find("a/1");
    REQUIRE(object);
    CHECK(object->size == 5);
    CHECK(std::chrono::abs(store->now() - object->written) < std::chrono::minutes(1));

    std::string buffer(100, '-');
    CHECK(store->read("a/1", 1, buffer) == 4);
    CHECK(buffer.substr(0, 5) == "ello-");
    CHECK(store->read("a/1", 5, buffer) == 0);
    try {
        store->read("absent", 0, buffer);
        FAIL("there is no such object");
    } catch (const Error& error) {
        CHECK(error.code() == ErrorCode::not_found);
    }

    const std::vector<std::string> odd{"a/2", "b+c d/%41", "b+c d/ü&<>'\"=?#"};
    for (const std::string& key : odd) {
        store->put(key, key);
    }
    CHECK(keys_of(store->list("")) == std::vector<std::string>{"a/1", odd[0], odd[1], odd[2]});
    CHECK(store->list("").objects[0].tag == object->tag);
    CHECK(store->list("", "/").prefixes == std::vector<std::string>{"a/", "b+c d/"});
    CHECK(store->list("", "/").objects.empty());
    CHECK(keys_of(store->list("a/", "/")) == std::vector<std::string>{"a/1", "a/2"});
    store->remove({"absent", "a/1", odd[1], odd[2]});
    CHECK(keys_of(store->list("")) == std::vector<std::string>{"a/2"});
    store->remove({"a/2"});
    CHECK(store->list("").objects.empty());
}

TEST_CASE("a list of more than a thousand objects is complete") {
    const auto store = open_empty_store();
    std::vector<std::string> keys;
    for (int n = 1000; n < 2100; ++n) {
        keys.push_back(std::to_string(n));
        store->put(keys.back(), "x");
    }
    CHECK(keys_of(store->list("")) == keys);
    store->remove(keys);
    CHECK(store->list("").objects.empty());
}

TEST_CASE("an upload is there when it is complete, and not before") {
    const auto store = open_empty_store();
    const auto first = std::string(store->part_size() - 2, '.') + "ab";
    auto upload = store->begin_upload("pack");
    upload->put_part(1, "rest");
    upload->put_part(0, first);
    CHECK(!store->find("pack"));
    store->abort_uploads("", [](const std::string& key) { return key == "pack"; });
    upload->complete();
    upload.reset();
    CHECK(store->find("pack")->size == first.size() + 4);
    std::string buffer(10, '-');
    CHECK(store->read("pack", first.size() - 2, buffer) == 6);
    CHECK(buffer == first.substr(first.size() - 2) + "rest----");

    upload = store->begin_upload("pack");
    upload->put_part(0, "abandoned");
    upload.reset();
    store->abort_uploads("");
    CHECK(store->find("pack")->size == first.size() + 4);
    CHECK(keys_of(store->list("")) == std::vector<std::string>{"pack"});
}

TEST_CASE("an object may be empty, and other content has another tag") {
    const auto store = open_empty_store();
    store->put("a", "");
    CHECK(store->find("a")->size == 0);
    std::string buffer(1, '-');
    CHECK(store->read("a", 0, buffer) == 0);
    store->put("a", "1");
    const auto tag = store->find("a")->tag;
    store->put("a", "2");
    CHECK(store->find("a")->tag != tag);
    CHECK(store->list("").objects.at(0).tag == store->find("a")->tag);
}

}  // namespace objects_cases
