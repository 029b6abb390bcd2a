#include "sidecar/repository/file_lists.hpp"

#include "sidecar/repository/json_fields.hpp"
#include "sidecar/repository/parallel.hpp"

#include <array>
#include <deque>

namespace hot_backup {

// Goes through one list.
class FileListsReader::Cursor {
public:
    Cursor(const OpenPack& open_pack, FileList list, std::size_t number, std::string backup_id,
           std::string& damage)
        : damage_(damage),
          open_pack_(open_pack),
          list_(std::move(list)),
          number_(number),
          backup_id_(std::move(backup_id)) {
        advance();
    }

    // Null at the end.
    const std::string* path() const {
        return files_.empty() ? nullptr : &files_.front().entry.path;
    }

    ListedFile take() {
        ListedFile taken = std::move(files_.front());
        files_.pop_front();
        advance();
        if (path() != nullptr && *path() <= taken.entry.path) {
            throw BadField("\"" + *path() + "\" is out of order");
        }
        return taken;
    }

private:
    void advance() {
        if (!files_.empty()) {
            return;
        }
        if (next_extent_ < list_.extents.size()) {
            parse_lines(read_next_extent());
        } else if (lines_ != list_.lines) {
            throw BadField("a list of files has another number of lines than it should");
        }
    }

    void parse_lines(std::string_view text) {
        constexpr std::size_t worth_a_thread = 500;
        std::vector<std::string_view> lines;
        while (!text.empty()) {
            const std::size_t end = text.find('\n');
            if (end == std::string_view::npos) {
                throw BadField("a list of files ends within a line");
            }
            lines.push_back(text.substr(0, end));
            text.remove_prefix(end + 1);
        }
        lines_ += lines.size();
        files_.resize(lines.size());
        const unsigned shares = lines.size() < worth_a_thread ? 1 : threads;
        for_each_index(shares, shares, [&](std::size_t share) {
            const std::size_t end = lines.size() * (share + 1) / shares;
            for (std::size_t index = lines.size() * share / shares; index < end; ++index) {
                files_[index] = parse(lines[index], names_.at(share));
            }
        });
    }

    std::string read_next_extent() {
        const std::size_t index = next_extent_++;
        try {
            return read(list_.extents[index]);
        } catch (const Error& error) {
            if (!is_damage(error) && error.code() != ErrorCode::not_found) {
                throw;
            }
            damage_ = error.what();
            return read(list_.copy.at(index));
        }
    }

    std::string read(const Extent& extent) const {
        return std::string(open_pack_(extent.pack).read_content(extent));
    }

    ListedFile parse(std::string_view line, PackNames& names) const {
        const Fields fields = parse_object(line);
        ListedFile file;
        file.list = number_;
        if (fields.has("gone")) {
            file.gone = true;
            file.entry.path = fields.text("gone");
        } else {
            file.entry = parse_file_line(fields, backup_id_, names);
        }
        return file;
    }

    static constexpr unsigned threads = 2;

    std::string& damage_;
    const OpenPack open_pack_;
    const FileList list_;
    const std::size_t number_;
    const std::string backup_id_;
    std::array<PackNames, threads> names_;
    std::size_t next_extent_ = 0;
    std::uint64_t lines_ = 0;
    std::deque<ListedFile> files_;  // what is left of the last extent
};

FileListsReader::FileListsReader(OpenPack open_pack, std::vector<FileList> lists,
                                 std::string backup_id)
    : damage_(std::make_unique<std::string>()) {
    for (FileList& list : lists) {
        cursors_.push_back(std::make_unique<Cursor>(open_pack, std::move(list), cursors_.size(),
                                                    backup_id, *damage_));
    }
}

FileListsReader::~FileListsReader() = default;
FileListsReader::FileListsReader(FileListsReader&&) noexcept = default;
FileListsReader& FileListsReader::operator=(FileListsReader&&) noexcept = default;

std::optional<ListedFile> FileListsReader::next() {
    const std::string* first = nullptr;
    for (const auto& cursor : cursors_) {
        const std::string* path = cursor->path();
        if (path != nullptr && (first == nullptr || *path < *first)) {
            first = path;
        }
    }
    if (first == nullptr) {
        return std::nullopt;
    }
    const std::string path = *first;
    std::optional<ListedFile> found;
    for (const auto& cursor : cursors_) {
        if (cursor->path() != nullptr && *cursor->path() == path) {
            found = cursor->take();
        }
    }
    return found;
}

}  // namespace hot_backup
