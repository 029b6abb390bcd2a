// Packs: large files that store the extents of a backup contiguously. docs/internals/format.md,
// "ID.NNNN.pack".
#pragma once

#include "sidecar/repository/format/file_entry.hpp"
#include "sidecar/repository/format/pack_table.hpp"
#include "sidecar/storage/file_system.hpp"

#include <functional>

namespace hot_backup {

inline constexpr std::uint64_t pack_header_size = 128;
inline constexpr std::uint64_t default_pack_size = std::uint64_t{1} << 30;

// Writes the packs of one backup, one after the other; the first extent begins the first one.
// Memory: one buffer.
class PackWriter {
public:
    // A pack that has reached `pack_size` bytes takes no further extent.
    PackWriter(FileSystem& file_system, Path directory, std::string backup_id,
               std::uint64_t pack_size = default_pack_size, unsigned first_number = 1);

    struct Place {
        PackName pack;
        std::uint64_t offset = 0;
    };
    // Stores the bytes of an extent, 1 or more.
    Place store(std::string_view bytes);

    // Ends the pack, if one is being written: the next extent begins another one.
    void end_pack();
    // Every pack and its name in the directory are on stable storage when this returns. Nothing is
    // appended afterwards. `after_sync` is called after each sync.
    void finish(const std::function<void()>& after_sync);
    // The packs made so far; with their exact lengths after finish().
    const std::vector<PackSize>& packs() const noexcept { return packs_; }

private:
    void begin_pack();
    void write(std::string_view bytes);
    void flush();

    FileSystem& file_system_;
    Path directory_;
    std::string backup_id_;
    std::uint64_t pack_size_;
    unsigned first_number_;
    std::vector<PackSize> packs_;  // the last one is being written while file_ is open
    PackName name_;                // of that one
    std::unique_ptr<OpenFile> file_;
    std::string buffer_;
};

// Reads one pack.
class PackReader {
public:
    // `cache`: the page cache. `local_copy`: as OpenMode::cached.
    enum class From { cache, disk, local_copy };

    // Error not_found: no such pack. Error failed: a newer version wrote it.
    PackReader(FileSystem& file_system, const Path& path, std::string name,
               From from = From::cache);

    const std::string& name() const noexcept { return name_; }
    // As it was written, also where a part of it was left out since.
    std::uint64_t size() const noexcept { return size_; }
    bool is_cut_down() const noexcept { return table_.has_value(); }
    // Of one that was cut down: whether the file has all that its table promises.
    bool is_complete() const;
    // What is left of one that was cut down.
    const std::optional<PackTable>& table() const noexcept { return table_; }
    // What is wrong with the header; empty when nothing is. The extents can be read all the same:
    // each has its digest.
    const std::string& header_problem() const noexcept { return header_problem_; }

    // Where in the file these bytes are; nothing when they were left out.
    std::optional<std::uint64_t> place_of(std::uint64_t offset, std::uint64_t size) const;

    // The stored bytes of an extent of this pack, checked; valid until the next call. Error damaged
    // when they are not what was written.
    std::string_view read(const Extent& extent);
    // Its content, likewise. It is stored as it is, or with a codec that this program knows.
    std::string_view read_content(const Extent& extent);
    // Reads it as thoroughly as this program can: what faulty memory compressed has the right
    // digest, and no content. Errors as of read().
    void check(const Extent& extent);
    // Bytes that no extent may cover, 1 or more of them; valid until the next call. Error damaged
    // when the pack ends before they do.
    std::string_view read_unchecked(std::uint64_t offset, std::uint64_t size);

private:
    std::string_view read_checked(const Extent& extent);
    // Whether it was written anew since it was opened, with other places for what it has; then it
    // is opened again. Object storage does not keep the old one for its readers.
    bool open_again_if_replaced();
    void check_header();
    void read_table(std::uint32_t ranges);
    Error damaged_at(std::uint64_t offset, const std::string& reason) const;

    FileSystem* file_system_;
    Path path_;
    std::string name_;
    std::unique_ptr<OpenFile> file_;
    std::uint64_t size_ = 0;
    std::string header_problem_;
    std::optional<PackTable> table_;
    std::uint64_t content_begin_ = 0;  // behind the table
    std::string buffer_;
    std::string content_;  // decoded
};

// For an extent with the codec zstd. False: `stored` does not decompress to the extent's content.
bool decompress_extent(std::string_view stored, const Extent& extent, std::string& content);

// The 128 bytes that every pack begins with. `ranges`: that are left of one that was cut down.
std::string pack_header(std::string_view name, std::size_t ranges = 0);

}  // namespace hot_backup
