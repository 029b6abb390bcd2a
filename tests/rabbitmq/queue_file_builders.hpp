// Builds the files of classic queues and streams, and reads them back.
#pragma once

#include "sidecar/rabbitmq/queue/classic_queue.hpp"
#include "sidecar/rabbitmq/queue/stream_queue.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"
#include "tests/harness/big_endian.hpp"
#include "tests/rabbitmq/memory_directory.hpp"

#include <array>

namespace queue_files {

using harness::big_endian;
using harness::MemoryDirectory;
using Texts = std::vector<std::string>;

// The queue "q" of the vhost "/".
inline const std::string vhost_directory = "msg_stores/vhosts/628WB79CIFDYO9LJI6DKMI09L/";
inline const std::string queue_directory = vhost_directory + "queues/ELZWZEZ73AMRDLRMYTINBF0M3/";
inline const std::string shared_store = vhost_directory + "msg_store_persistent/";

inline std::string binary_term(const std::string& body) {
    return "\x83m" + big_endian(body.size(), 4) + body;
}

// A record of an .rdq file.
inline std::string shared_message(char id, const std::string& term) {
    return big_endian(16 + term.size(), 8) + std::string(16, id) + term + '\xFF';
}

inline const std::string sqs_header = "RSQS\2" + std::string(59, '\0');

inline std::string sqs_message(char id, const std::string& term) {
    return '\3' + big_endian(21 + term.size(), 4) + std::string(16, id) + term;
}

inline std::string sqs_hole(const std::string& content) {
    return '\2' + big_endian(5 + content.size(), 4) + content;
}

// One .qi file and its .qs file.
struct ClassicSegment {
    std::string index = "RCQI\2" + std::string(59, '\0');
    std::string store = "RCQS\2" + std::string(59, '\0');

    ClassicSegment& add_slot(char status, char flags, char kind, const std::string& where) {
        index += std::string{status, flags, '\0', kind} + where + std::string(12, '\0');
        return *this;
    }

    ClassicSegment& add(const std::string& body, char status = 1, char flags = 1) {
        const std::string padded = binary_term(body) + std::string(3, '\0');
        add_slot(status, flags, 2,
                 big_endian(store.size(), 8) + big_endian(padded.size(), 4) + big_endian(0, 4));
        store += big_endian(padded.size(), 4) + '\1' + big_endian(hot_backup::crc32_of(padded), 2) +
                 '\0' + padded;
        return *this;
    }

    ClassicSegment& add_shared(char id) { return add_slot(1, 1, 1, std::string(16, id)); }

    void write(MemoryDirectory& data, const std::string& stem) const {
        data.files[stem + ".qi"] = index;
        data.files[stem + ".qs"] = store;
    }
};

inline std::string stream_entry(const std::string& record) {
    return big_endian(record.size(), 4) + record;
}

// One segment of the stream "s", and its index.
struct StreamSegment {
    std::uint64_t first_offset = 0;
    std::uint64_t epoch = 1;
    std::uint64_t next_offset = first_offset;
    std::string chunks = "OSIL" + big_endian(1, 4);
    std::string index = "OSII" + big_endian(1, 4);

    StreamSegment& add_chunk(const std::string& entries, std::uint64_t records, char type = 0) {
        const std::string time_and_epoch = big_endian(1000 + next_offset, 8) + big_endian(epoch, 8);
        index += big_endian(next_offset, 8) + time_and_epoch + big_endian(chunks.size(), 4) + type;
        chunks += std::string{'\x50', type} + big_endian(1, 2) + big_endian(records, 4) +
                  time_and_epoch + big_endian(next_offset, 8) +
                  big_endian(hot_backup::crc32_of(entries), 4) + big_endian(entries.size(), 4) +
                  big_endian(7, 4) + '\6' + big_endian(0, 3) + "filter" + entries + "trailer";
        next_offset += records;
        return *this;
    }

    StreamSegment& add(const Texts& records) {
        std::string entries;
        for (const std::string& record : records) {
            entries += stream_entry(record);
        }
        return add_chunk(entries, records.size());
    }

    StreamSegment& add_tracking() { return add_chunk(stream_entry("tracking"), 1, 1); }

    std::string path(const std::string& suffix) const {
        const std::string digits = std::to_string(first_offset);
        return "stream/s/" + std::string(20 - digits.size(), '0') + digits + suffix;
    }

    void write(MemoryDirectory& data) const {
        data.files[path(".segment")] = chunks;
        data.files[path(".index")] = index;
    }
};

inline std::unique_ptr<hot_backup::QueueContents> open_queue_q(MemoryDirectory& data) {
    return hot_backup::open_classic_queue(data, "/", "q", std::nullopt);
}

inline std::unique_ptr<hot_backup::QueueContents> open_stream_s(MemoryDirectory& data) {
    return hot_backup::open_stream(std::array<hot_backup::DataDirectory*, 1>{&data}, "s");
}

inline Texts read_all(hot_backup::QueueContents& queue) {
    Texts messages;
    for (std::uint64_t position = 0; position < queue.counts().messages; ++position) {
        messages.emplace_back(queue.read(position).bytes);
    }
    return messages;
}

}  // namespace queue_files
