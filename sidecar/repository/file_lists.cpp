#include "sidecar/repository/file_lists.hpp"

#include "sidecar/repository/json_fields.hpp"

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
    const std::string* path() const { return current_ ? &current_->entry.path : nullptr; }

    ListedFile take() {
        ListedFile taken = std::move(*current_);
        advance();
        return taken;
    }

private:
    void advance() {
        if (begin_ == text_.size() && !read_more()) {
            if (lines_ != list_.lines) {
                throw BadField("a list of files has another number of lines than it should");
            }
            current_.reset();
            return;
        }
        const std::size_t end = text_.find('\n', begin_);
        if (end == std::string::npos) {
            throw BadField("a list of files ends within a line");
        }
        ListedFile next = parse(std::string_view(text_).substr(begin_, end - begin_));
        if (lines_ > 0 && next.entry.path <= last_path_) {
            throw BadField("\"" + next.entry.path + "\" is out of order");
        }
        last_path_ = next.entry.path;
        begin_ = end + 1;
        ++lines_;
        current_ = std::move(next);
    }

    bool read_more() {
        if (next_extent_ == list_.extents.size()) {
            return false;
        }
        try {
            text_ = read(list_.extents[next_extent_]);
        } catch (const Error& error) {
            if (!is_damage(error) && error.code() != ErrorCode::not_found) {
                throw;
            }
            damage_ = error.what();
            text_ = read(list_.copy.at(next_extent_));
        }
        begin_ = 0;
        ++next_extent_;
        return true;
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
    std::string text_;
    std::size_t begin_ = 0;
    std::size_t next_extent_ = 0;
    std::uint64_t lines_ = 0;
    std::string last_path_;
    std::optional<ListedFile> current_;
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
