#include "sidecar/repository/format/file_lists.hpp"

#include "sidecar/base/json_fields.hpp"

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
    const std::string* path() const { return file_ ? &file_->entry.path : nullptr; }

    ListedFile take() {
        ListedFile taken = std::move(*file_);
        advance();
        if (path() != nullptr && *path() <= taken.entry.path) {
            throw BadField("\"" + *path() + "\" is out of order");
        }
        return taken;
    }

private:
    void advance() {
        file_.reset();
        if (rest_.empty() && next_extent_ < list_.extents.size()) {
            text_ = read_next_extent();
            rest_ = text_;
        }
        if (rest_.empty()) {
            if (lines_ != list_.lines) {
                throw BadField("a file list has the wrong number of lines");
            }
            return;
        }
        const std::size_t end = rest_.find('\n');
        if (end == std::string_view::npos) {
            throw BadField("a file list ends within a line");
        }
        file_ = parse(rest_.substr(0, end));
        rest_.remove_prefix(end + 1);
        ++lines_;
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

    ListedFile parse(std::string_view line) {
        const Fields fields = parse_object(line);
        ListedFile file;
        file.list = number_;
        if (fields.has("gone")) {
            file.gone = true;
            file.entry.path = fields.text("gone");
        } else {
            file.entry = parse_file_line(fields, backup_id_, names_);
        }
        return file;
    }

    std::string& damage_;
    const OpenPack open_pack_;
    const FileList list_;
    const std::size_t number_;
    const std::string backup_id_;
    PackNames names_;
    std::size_t next_extent_ = 0;
    std::uint64_t lines_ = 0;
    std::string text_;  // of the last extent
    std::string_view rest_;
    std::optional<ListedFile> file_;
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
    std::optional<ListedFile> found;
    for (const auto& cursor : cursors_) {
        if (cursor->path() != nullptr && *cursor->path() == *first) {
            found = cursor->take();
            first = &found->entry.path;
        }
    }
    return found;
}

}  // namespace hot_backup
