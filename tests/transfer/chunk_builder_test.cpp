#include "sidecar/rabbitmq/queue/stream_chunk.hpp"
#include "sidecar/transfer/restore/stream_delivery.hpp"
#include "tests/rabbitmq/queue_file_builders.hpp"

#include <catch2/catch.hpp>

namespace chunk_builder_cases {

using namespace hot_backup;
using namespace std::string_literals;
using queue_files::big_endian;
using queue_files::stream_entry;

namespace {

StreamChunkData chunk_of(std::uint64_t offset, std::uint64_t position, std::uint64_t records) {
    StreamChunkData chunk{offset, position, records, records};
    for (std::uint64_t n = 0; n < records; ++n) {
        chunk.entries += stream_entry("\xff" + std::to_string(offset + n));
    }
    chunk.joinable = true;
    return chunk;
}

// Of all records from the index `first` on in each chunk.
std::vector<OutgoingChunk> build(ChunkBuilder& builder, const std::vector<StreamChunkData>& chunks,
                                 std::uint64_t first = 0) {
    std::vector<OutgoingChunk> built;
    for (const auto& chunk : chunks) {
        const auto shared = std::make_shared<const StreamChunkData>(chunk);
        for (auto n = first; n < chunk.records; ++n) {
            if (auto ended = builder.add({chunk.first_offset + n, 0, shared})) {
                built.push_back(*ended);
            }
        }
    }
    built.push_back(builder.finish().value());
    return built;
}

std::string tracked(char type, const std::string& name, std::uint64_t value) {
    return type + big_endian(name.size(), 1) + name + big_endian(value, 8);
}

}  // namespace

TEST_CASE("chunks keep their bytes, and are joined except across a gap in a new stream") {
    std::vector chunks{chunk_of(0, 0, 2), chunk_of(2, 2, 1), chunk_of(4, 3, 2)};
    ChunkBuilder into_new({.new_stream = true, .stored_offsets = {3}});
    const auto built = build(into_new, chunks);
    REQUIRE(built.size() == 2);
    CHECK(built[0].entries == chunks[0].entries + chunks[1].entries);
    CHECK(built[0].marks == decltype(built[0].marks){{0, 0}, {2, 2}});
    CHECK(built[0].least_offset == 0U);
    CHECK(built[1].least_offset == 4U);
    CHECK(built[1].marks == decltype(built[1].marks){{5, 1}});

    ChunkBuilder selected({.new_stream = true});
    CHECK_FALSE(build(selected, {chunk_of(100, 0, 2)}, 1).at(0).least_offset);

    ChunkBuilder into_live({});
    CHECK(build(into_live, chunks).at(0).records == 5);
}

TEST_CASE("a bloom filter is kept where the entries can set its bits, and else counted as lost") {
    auto chunk = chunk_of(0, 0, 3);
    chunk.filter = "\xc1\x80"s + std::string(14, '\0');
    ChunkBuilder whole({.filter_size = 16});
    CHECK(build(whole, {chunk}).at(0).filters == "\0\0\0\0\0\1\0\1\0\7\1\0\10\0\10"s);
    CHECK(whole.lost_filters() == 0);

    ChunkBuilder part({.filter_size = 16});
    CHECK(build(part, {chunk}, 2).at(0).entries == stream_entry("\xff"s + "2"));
    CHECK(part.lost_filters() == 1);

    ChunkBuilder unsupported({});
    CHECK(build(unsupported, {chunk}).at(0).filters.empty());
    CHECK(unsupported.lost_filters() == 3);
}

TEST_CASE("a part of a very large chunk goes in batches") {
    ChunkBuilder builder({});
    const auto built = build(builder, {chunk_of(0, 0, 20'000)}, 1).at(0);
    ChunkRecords records(std::make_shared<const StreamChunkData>(
                             StreamChunkData{.records = built.records, .entries = built.entries}),
                         {}, 0);
    CHECK(built.entries.starts_with("\x80\0\2"s));
    CHECK(records.at(19'998) == "\xff"s + "19999");
}

TEST_CASE("a stored offset is translated so that its consumer gets the same message next") {
    const StreamMarks marks{{100, 1}, {104, 3}, {110, 7}};
    CHECK(translate_offset(50, marks, false) == 0);
    CHECK(translate_offset(104, marks, false) == 3);
    CHECK(translate_offset(105, marks, false) == 3);
    CHECK(translate_offset(500, marks, false) == 7);

    // The gap after 104 has absorbed the shift.
    const StreamMarks kept{{100, 100}, {104, 105}, {110, 110}};
    CHECK(translate_offset(50, kept, true) == 50);
    CHECK(translate_offset(104, kept, true) == 105);
    CHECK(translate_offset(105, kept, true) == 105);
    CHECK(translate_offset(500, kept, true) == 500);
}

TEST_CASE("tracking has the last value of each name, and no sequences of channels") {
    StreamTracking tracking;
    CHECK(tracking.apply(tracked(1, "gone", 1), false));
    CHECK(tracking.apply(tracked(0, "billing", 99) + big_endian(5, 8) + tracked(1, "r", 2), true));
    CHECK(tracking.apply(tracked(0, "<0.1.0>_-x", 1) + tracked(1, "r", 3) + tracked(2, "t", 4),
                         false));
    CHECK(tracking.offsets == decltype(tracking.offsets){{"r", 3}});
    CHECK(tracking.sequences == decltype(tracking.sequences){{"billing", 5}});
    CHECK_FALSE(tracking.apply(tracked(1, "r", 3).substr(0, 10), false));
}

}  // namespace chunk_builder_cases
