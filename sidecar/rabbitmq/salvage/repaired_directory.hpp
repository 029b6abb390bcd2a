// Repaired directory: a view of a damaged node's files with the repairs applied. The original is
// only read. A repaired file is a list of pieces, so it takes little memory whatever its size.
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <map>
#include <set>
#include <variant>

namespace hot_backup {

// A byte range in a file of the original directory.
struct FileRange {
    std::string path;
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
};
struct ZeroBytes {
    std::uint64_t size = 0;
};
using FilePiece = std::variant<std::string, FileRange, ZeroBytes>;

class RepairedDirectory final : public DataDirectory {
public:
    explicit RepairedDirectory(DataDirectory& original) : original_(original) {}

    DataDirectory& original() noexcept { return original_; }
    // Replaces a file's content, or creates the file.
    void replace(const std::string& path, std::vector<FilePiece> pieces);
    // Removes a file, or a directory with its current contents.
    void remove(const std::string& path);
    // Moves the files below a directory, with their repairs.
    void move_directory(const std::string& from, const std::string& to);
    // Whether the file or directory is still the original's.
    bool is_unchanged(std::string_view path) const;
    // The files that replace() wrote, ordered by path.
    std::vector<DataFile> replaced_files() const;

    // The empty `directory` is the data directory itself.
    std::vector<DataFile> list(std::string_view directory) const override;
    std::optional<DataFile> find(std::string_view path) const override;
    bool has_directory(std::string_view directory) const override;
    std::string_view read(const DataFile& file, std::uint64_t offset, std::uint64_t size) override;

private:
    struct Replacement {
        std::vector<FilePiece> pieces;
        std::vector<std::uint64_t> ends;  // the end offset of each piece
        std::uint64_t size() const { return ends.empty() ? 0 : ends.back(); }
    };

    void append(const FilePiece& piece, std::uint64_t offset, std::uint64_t size);

    DataDirectory& original_;
    std::map<std::string, Replacement, std::less<>> replaced_;
    std::set<std::string, std::less<>> removed_;
    std::string buffer_;
};

}  // namespace hot_backup
