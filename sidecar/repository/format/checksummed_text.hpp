// Checksummed text: lines whose last one holds the digest of all before it.
// docs/internals/format.md, "Sealed text".
//
// Reader and writer hold at most a line and a buffer. The reader verifies the checksum before it
// returns the first line, so corrupt bytes are never parsed.
#pragma once

#include "sidecar/base/checksum.hpp"
#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

// The last line of a sealed text has this length.
inline constexpr std::size_t seal_size = 48;

// The digest in such a line; nothing when it is none.
std::optional<Digest> parse_seal(std::string_view line);
// The last line for all lines before it, which have this digest.
std::string seal_line(const Digest& digest);
// A small text, whole lines, with its seal.
std::string seal(std::string text);

class ChecksummedTextWriter {
public:
    // Appends to `file`, which outlives the writer.
    explicit ChecksummedTextWriter(OpenFile& file) : file_(file) {}

    // `line` holds no line feed.
    void write_line(std::string_view line);
    // Writes the last line. Returns the digest that the line holds.
    Digest seal();

private:
    void flush();

    OpenFile& file_;
    Checksum checksum_;
    std::string buffer_;
};

class ChecksummedTextReader {
public:
    // Error not_found: no such file. Error damaged: no valid seal.
    ChecksummedTextReader(FileSystem& file_system, const Path& path);
    // Of a text that is not in a file; `name` stands for its path in errors.
    ChecksummedTextReader(Path name, std::string text);

    // The next line without its line feed; it is valid until the next call. Nothing after the last
    // one; the seal is not handed out.
    std::optional<std::string_view> next_line();

    const Path& path() const noexcept { return path_; }
    // In the seal.
    const Digest& digest() const noexcept { return digest_; }
    // The error for content that the seal covers but the format does not allow.
    Error damaged(const std::string& reason) const;

private:
    void check_seal();
    std::uint64_t size() const;
    std::size_t read_at(std::uint64_t offset, std::span<char> buffer) const;
    std::string read_text(std::uint64_t offset, std::size_t size) const;
    // Appends the next part of the text to the buffer.
    void read_more();

    Path path_;
    std::unique_ptr<OpenFile> file_;  // null: it is all in memory_
    std::string memory_;
    std::uint64_t text_size_ = 0;  // without the seal
    Digest digest_;
    std::uint64_t read_ = 0;
    std::string buffer_;
    std::size_t line_begin_ = 0;
};

// Reads the first line of a sealed text, which names its format and version in every version. Error
// damaged: it has another format; failed: a newer version. Valid until the next line is read.
std::string_view read_format_line(ChecksummedTextReader& reader, std::string_view format,
                                  unsigned version);

}  // namespace hot_backup
