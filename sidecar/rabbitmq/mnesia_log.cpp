#include "sidecar/rabbitmq/mnesia_log.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/storage/mapped_file.hpp"
#include "sidecar/storage/target_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <string_view>

namespace hot_backup {
namespace {

// OTP's lib/kernel/src/disk_log.hrl and disk_log_1.erl.
constexpr std::size_t record_length_size = 4;
constexpr std::string_view mark{"\x62\x57\x4C\x41", 4};
// Entries with this marker never have a digest of their length.
constexpr std::string_view old_mark{"\x0C\x2C\x37\x42", 4};
constexpr std::size_t shortest_with_digest = 65528;
constexpr std::size_t digest_size = 16;

struct MnesiaEntry {
    std::string_view message;
    std::size_t end = 0;  // 0: none begins here
};

MnesiaEntry entry_at(std::string_view content, std::size_t at) {
    const auto header = parse_mnesia_entry_header(content.substr(at));
    if (!header || header->size + header->term_size > content.size() - at) {
        return {};
    }
    const std::string_view message = content.substr(at + header->size, header->term_size);
    return is_mnesia_term(message) ? MnesiaEntry{message, at + header->size + header->term_size}
                                   : MnesiaEntry{};
}

}  // namespace

std::string mnesia_log_entry(const erlang::Term& term) {
    std::string message;
    erlang::encode_message(term, message);
    std::string entry = to_big_endian(message.size(), record_length_size);
    entry += message.size() < shortest_with_digest ? mark : old_mark;
    return entry + message;
}

std::optional<MnesiaEntryHeader> parse_mnesia_entry_header(std::string_view bytes) {
    if (bytes.size() < MnesiaEntryHeader::shortest) {
        return std::nullopt;
    }
    const std::string_view found = bytes.substr(record_length_size, mark.size());
    if (found != mark && found != old_mark) {
        return std::nullopt;
    }
    const std::size_t length = load_big_endian<record_length_size>(bytes.data());
    const bool has_digest = found == mark && length >= shortest_with_digest;
    return MnesiaEntryHeader{MnesiaEntryHeader::shortest + (has_digest ? digest_size : 0), length};
}

bool is_mnesia_term(std::string_view message) {
    try {
        erlang::check_message(message);
        return true;
    } catch (const Error&) {
        return false;
    }
}

bool is_mnesia_log(const Path& path) {
    const auto status = posix_file_system().status(path);
    return status && status->size >= mnesia_log_header;
}

std::uint64_t read_mnesia_log(const Path& path,
                              const std::function<void(const erlang::Term&)>& consume) {
    if (!is_there(path)) {
        return 0;
    }
    const MappedFile mapped(open_target(path, O_RDONLY), path);
    const std::string_view content = mapped.content();
    std::size_t end = mnesia_log_header;
    // As disk_log's repair does, which a log that was not closed goes through: byte by byte where
    // no entry begins.
    for (std::size_t at = end; at + MnesiaEntryHeader::shortest <= content.size();) {
        const MnesiaEntry entry = entry_at(content, at);
        if (entry.end == 0) {
            ++at;
            continue;
        }
        consume(erlang::decode_message(entry.message));
        at = end = entry.end;
    }
    return end;
}

void append_to_mnesia_log(const Path& path, const std::vector<erlang::Term>& terms) {
    const std::uint64_t end = read_mnesia_log(path, [](const erlang::Term&) {});
    std::string entries;
    for (const erlang::Term& term : terms) {
        entries += mnesia_log_entry(term);
    }
    const Descriptor file = open_target(path, O_WRONLY);
    // What is behind the last whole one could swallow what is added.
    if (::ftruncate(file.number(), static_cast<off_t>(end)) < 0) {
        throw target_error(errno, "shorten", path);
    }
    write_at(file, entries, end, path);
}

}  // namespace hot_backup
