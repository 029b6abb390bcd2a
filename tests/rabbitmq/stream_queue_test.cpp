#include "sidecar/rabbitmq/queue/batch_codecs.hpp"
#include "tests/rabbitmq/queue_file_builders.hpp"
#include "tests/rabbitmq/queue_mutations.hpp"

#include <catch2/catch.hpp>

namespace stream_queue_cases {

using namespace queue_files;
using Catch::Contains;
using hot_backup::BatchCodec;
using hot_backup::decompress_batch;
using hot_backup::UnsupportedQueue;

namespace {

std::string from_hex(const std::string& digits) {
    std::string bytes;
    for (std::size_t at = 0; at < digits.size(); at += 2) {
        bytes += static_cast<char>(std::stoi(digits.substr(at, 2), nullptr, 16));
    }
    return bytes;
}

const std::string long_record(40, 'x');
const std::string plain_batch = stream_entry(long_record) + stream_entry("") + stream_entry("yz");

// plain_batch in each codec; Snappy both framed and raw.
const std::vector<std::pair<BatchCodec, std::string>> batches = {
    {BatchCodec::none, plain_batch},
    {BatchCodec::gzip,
     from_hex("1f8b0800000000000203636060d0a820123040005365150039ba106a36000000")},
    {BatchCodec::snappy,
     from_hex("ff060000734e61507059000e0000926b2b1c2c1000000028789a0100fe01000000010e00"
              "0026f9b9440000000000000002797a")},
    {BatchCodec::snappy, from_hex("361000000028789a0100240000000000000002797a")},
    {BatchCodec::lz4,
     from_hex("04224d18604082140000005f0000002878010014a00000000000000002797a00000000")},
    {BatchCodec::zstd, from_hex("28b52ffd20368d00004800000028780002797a020060104aa005")},
};

std::string batch_entry(BatchCodec codec, std::uint64_t records, const std::string& bytes) {
    return big_endian(0x80U | static_cast<unsigned>(codec) << 4U, 1) + big_endian(records, 2) +
           big_endian(plain_batch.size(), 4) + big_endian(bytes.size(), 4) + bytes;
}

}  // namespace

TEST_CASE("a stream has the records of its chunks of messages, and opens without older ones") {
    MemoryDirectory data;
    StreamSegment oldest{100};
    oldest.add({"a", "b"}).add_tracking().add({"c"}).write(data);
    StreamSegment{104}.add_tracking().write(data);
    StreamSegment{105}.add_tracking().add({"d", "e"}).add_tracking().write(data);

    const auto stream = open_stream_s(data);
    CHECK_FALSE(data.files_read.contains(oldest.path(".segment")));
    CHECK(read_all(*stream) == Texts{"a", "b", "c", "d", "e"});
    CHECK(stream->read(3).bytes == "d");
    CHECK(stream->read(1).bytes == "b");
    const auto place = stream->read(4).in_stream.value();
    CHECK(place.offset == 107);
    CHECK(place.time == 1106);
}

TEST_CASE("a stream ends at the last whole chunk that an index names") {
    MemoryDirectory data;
    StreamSegment{0}.add({"a"}).write(data);
    StreamSegment newest{1};
    newest.add({"b"}).add({"c"}).write(data);
    std::string& index = data.files[newest.path(".index")];
    std::string& chunks = data.files[newest.path(".segment")];
    Texts expected{"a", "b"};
    SECTION("a partial index record") {
        index.pop_back();
    }
    SECTION("a partial chunk, and zeros in the index") {
        chunks.resize(chunks.size() - 8);
        index += std::string(60, '\0');
    }
    SECTION("an index without records") {
        index.resize(8);
        expected = {"a"};
    }
    SECTION("an index without its segment") {
        data.files.erase(newest.path(".segment"));
        expected = {"a"};
    }
    CHECK(read_all(*open_stream_s(data)) == expected);
}

TEST_CASE("only the oldest segments of a stream may be missing") {
    MemoryDirectory data;
    for (const std::uint64_t offset : {0U, 1U, 2U}) {
        StreamSegment{offset}.add({std::to_string(offset)}).write(data);
    }
    const StreamSegment middle{1};
    data.files.erase(middle.path(".segment"));
    CHECK_THROWS_WITH(open_stream_s(data), Contains("01.segment is corrupt"));
    SECTION("with its index") {
        data.files.erase(middle.path(".index"));
        CHECK_THROWS_WITH(read_all(*open_stream_s(data)), Contains("next chunk does not begin"));
    }
    SECTION("with all before it") {
        data.files.erase(StreamSegment{0}.path(".segment"));
        CHECK(read_all(*open_stream_s(data)) == Texts{"2"});
    }
}

TEST_CASE("a chunk with a wrong checksum is an error when it is read") {
    MemoryDirectory data;
    StreamSegment segment;
    segment.add({"damaged"}).add({"b"});
    segment.chunks[segment.chunks.find("damaged")] = '!';
    segment.write(data);

    const auto stream = open_stream_s(data);
    CHECK_THROWS_WITH(stream->read(0), Contains("00.segment is corrupt at offset 8"));
    CHECK(stream->read(1).bytes == "b");
}

TEST_CASE("a stream is read from the replica with the highest epoch, then offset") {
    std::array<MemoryDirectory, 4> nodes;
    StreamSegment{0, 1}.add({"a", "stale", "stale"}).write(nodes[1]);
    StreamSegment{0, 2}.add({"a"}).write(nodes[2]);
    StreamSegment{0, 2}.add({"a"}).add({"b"}).write(nodes[3]);
    std::array<hot_backup::DataDirectory*, 4> replicas{&nodes[0], &nodes[1], &nodes[2], &nodes[3]};
    CHECK(read_all(*hot_backup::open_stream(replicas, "s")) == Texts{"a", "b"});
    std::ranges::reverse(replicas);
    CHECK(read_all(*hot_backup::open_stream(replicas, "s")) == Texts{"a", "b"});
}

TEST_CASE("a stream needs a directory and a known format, but no chunk") {
    MemoryDirectory data;
    CHECK_THROWS_AS(open_stream_s(data), UnsupportedQueue);
    StreamSegment segment;
    segment.write(data);
    CHECK(open_stream_s(data)->counts().messages == 0);
    segment.add({"a"}).index[7] = 2;
    segment.write(data);
    CHECK_THROWS_AS(open_stream_s(data), UnsupportedQueue);
}

TEST_CASE("batches of each codec are split into their records") {
    for (const auto& [codec, bytes] : batches) {
        MemoryDirectory data;
        StreamSegment()
            .add_chunk(stream_entry("a") + batch_entry(codec, 3, bytes) + stream_entry("b"), 5)
            .write(data);
        CHECK(read_all(*open_stream_s(data)) == Texts{"a", long_record, "", "yz", "b"});
    }
}

TEST_CASE("an unreadable batch is an error that leaves other records readable") {
    MemoryDirectory data;
    StreamSegment()
        .add_chunk(batch_entry(BatchCodec{5}, 1, "?") + batch_entry(BatchCodec::gzip, 1, "?") +
                       batch_entry(BatchCodec::none, 1, plain_batch) + stream_entry("a"),
                   4)
        .write(data);
    const auto stream = open_stream_s(data);
    CHECK_THROWS_WITH(stream->read(0), Contains("user-defined codec 5"));
    CHECK_THROWS_WITH(stream->read(1), Contains("compressed data is invalid"));
    CHECK_THROWS_WITH(stream->read(2), Contains("records do not match"));
    CHECK(stream->read(3).bytes == "a");
}

TEST_CASE("decompression stops at its limit, and refuses truncated input") {
    for (const auto& batch : batches) {
        const BatchCodec codec = batch.first;
        const std::string& bytes = batch.second;
        CHECK(decompress_batch(codec, bytes, plain_batch.size()) == plain_batch);
        CHECK_THROWS_WITH(decompress_batch(codec, bytes, plain_batch.size() - 1),
                          Contains("more than 53 bytes"));
        if (codec != BatchCodec::none) {
            CHECK_THROWS_WITH(decompress_batch(codec, bytes.substr(0, bytes.size() - 1), 100),
                              Contains("invalid"));
        }
    }
}

TEST_CASE("gzip, LZ4 and Zstandard batches may have many frames") {
    for (const auto& [codec, bytes] : batches) {
        if (codec != BatchCodec::snappy) {
            CHECK(decompress_batch(codec, bytes + bytes, 1000) == plain_batch + plain_batch);
        }
    }
}

TEST_CASE("damaged files of a stream cause nothing but an Error") {
    MemoryDirectory data;
    StreamSegment{0}.add({"a", "b"}).add_tracking().add({"c"}).write(data);
    StreamSegment{4}.add({"d"}).add({"e"}).write(data);
    check_mutations(data, open_stream_s);
}

TEST_CASE("damaged entries with a correct checksum cause nothing but an Error") {
    std::mt19937 random(1);
    for (const auto& [codec, bytes] : batches) {
        int refused = 0;
        for (int round = 0; round < 300; ++round) {
            std::string entries = stream_entry("a") + batch_entry(codec, 3, bytes);
            mutate(entries, random);
            MemoryDirectory data;
            StreamSegment().add_chunk(entries, 4).write(data);
            try {
                read_all(*open_stream_s(data));
            } catch (const hot_backup::Error&) {
                ++refused;
            }
        }
        CHECK(refused > 0);
    }
}

TEST_CASE("a stream with an unknown file is declined") {
    MemoryDirectory data;
    StreamSegment().add({"a"}).write(data);
    data.files["stream/s/00000000000000000001.new"] = "";
    CHECK_THROWS_AS(open_stream_s(data), hot_backup::UnsupportedQueue);
}

}  // namespace stream_queue_cases
