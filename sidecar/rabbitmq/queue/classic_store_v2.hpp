// Version 2 of the shared message store, which follows RabbitMQ 4.3. Widths are in bits, and Size
// is that of the whole record.
//
//   N.sqs    "RSQS" 2:8, zeros up to 64 bytes; then records without gaps
//   Record   3:8 Size:32 Id:128 Term  |  2:8 Size:32 Zeros (a hole)  |  1:8 (a hole of one byte)
#pragma once

#include <cstdint>
#include <string_view>

namespace hot_backup {

inline constexpr std::string_view sqs_magic = "RSQS\2";
inline constexpr std::size_t sqs_header_size = 64;

struct SqsRecord {
    static constexpr char message_type = 3;
    static constexpr std::size_t id_offset = 5;
    static constexpr std::size_t term_offset = 21;

    enum class Kind {
        message,
        hole,
        torn,  // the file ends within it
        invalid,
    };
    Kind kind = Kind::invalid;
    std::uint64_t size = 0;  // of a message or a hole
};

// `rest` is a file's content from the record on, and is not empty.
SqsRecord sqs_record_at(std::string_view rest);

}  // namespace hot_backup
