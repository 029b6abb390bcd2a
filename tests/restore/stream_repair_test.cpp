// What a crash between a segment and its index leaves of a stream, and what a restore makes of it.
#include "sidecar/restore/stream_repair.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <map>
#include <string>
#include <vector>

namespace stream_repair_cases {

using namespace hot_backup;
using harness::read_file;
using harness::write_file;

namespace {

const std::string segment_header("OSIL\0\0\0\1", 8);
const std::string index_header("OSII\0\0\0\1", 8);
const std::string one_chunk(100, 'c');
const std::string record(29, 'r');

const std::string oldest = "00000000000000000000";
const std::string newest = "00000000000000000007";

using Files = std::map<std::string, std::string>;

const Files with_records{{oldest + ".index", index_header + record},
                         {oldest + ".segment", segment_header + one_chunk}};

// What is there after a repair of these files, and whether it says that it did something.
std::pair<Files, bool> repaired(const Files& files) {
    const harness::TempDir directory;
    for (const auto& [name, content] : files) {
        write_file(directory / name, content);
    }
    const bool done = repair_stream(directory.path());
    CHECK_FALSE(repair_stream(directory.path()));
    Files left;
    for (const auto& entry : std::filesystem::directory_iterator(directory.path())) {
        left.emplace(entry.path().filename(), read_file(entry.path()));
    }
    return {left, done};
}

Files together(Files files, const Files& more) {
    files.insert(more.begin(), more.end());
    return files;
}

}  // namespace

// Indexes without a whole record.
const std::vector<std::string> empty_indexes{index_header, index_header + record.substr(1), ""};

TEST_CASE("newest files without a record go when there are earlier ones") {
    for (const std::string& index : empty_indexes) {
        for (const std::string& segment :
             {segment_header + one_chunk, segment_header, std::string()}) {
            const Files both{{newest + ".index", index}, {newest + ".segment", segment}};
            const Files further{{"00000000000000000009.index", index}};
            const Files all = together(with_records, both);
            CHECK(repaired(all) == std::pair(with_records, true));
            CHECK(repaired(together(all, further)) == std::pair(with_records, true));
        }
    }
}

TEST_CASE("so does one of the two files alone") {
    for (const char* const name : {".index", ".segment"}) {
        for (const std::string& content : {index_header, std::string()}) {
            CHECK(repaired(together(with_records, {{newest + name, content}})) ==
                  std::pair(with_records, true));
        }
    }
}

TEST_CASE("of the only segment the headers stay") {
    const Files new_stream{{newest + ".index", index_header},
                           {newest + ".segment", segment_header}};
    CHECK(repaired(new_stream) == std::pair(new_stream, false));
    for (const std::string& index : empty_indexes) {
        const Files files{{newest + ".index", index},
                          {newest + ".segment", segment_header + one_chunk}};
        CHECK(repaired(files) == std::pair(new_stream, true));
        CHECK(repaired({{newest + ".index", index}}) == std::pair(Files(), true));
    }
}

TEST_CASE("a stream that has a record in its newest index is left alone") {
    const Files index{{newest + ".index", index_header + record}};
    const Files segment{{newest + ".segment", segment_header + one_chunk + one_chunk}};
    for (const Files& files : {Files(), index, together(index, segment)}) {
        const Files all = together(with_records, files);
        CHECK(repaired(all) == std::pair(all, false));
    }
    CHECK(repaired({}) == std::pair(Files(), false));
}

}  // namespace stream_repair_cases
