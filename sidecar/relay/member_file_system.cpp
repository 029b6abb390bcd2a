#include "sidecar/relay/member_file_system.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/repository/format/names.hpp"

#include <algorithm>

namespace hot_backup {

Path member_directory(const std::string& node, const std::string& location) {
    return absolute_directory('/' + node + ":/" + location);
}

std::optional<std::string> member_of_directory(const Path& directory) {
    const std::string& text = directory.native();
    const auto first = text.substr(0, text.find('/', 1));
    if (!first.starts_with('/') || !first.ends_with(':') || !first.contains('@')) {
        return std::nullopt;
    }
    return first.substr(1, first.size() - 2);
}

// Holds one block: the last one that was read, or the content of a new file.
class MemberFileSystem::File final : public OpenFile {
public:
    static constexpr std::size_t least_read = std::size_t{16} << 10;

    File(const MemberFileSystem& owner, Path path, FileStatus status, std::string head)
        : owner_(owner), path_(std::move(path)), status_(status), block_(std::move(head)) {}

    std::size_t read_at(std::uint64_t offset, std::span<char> buffer) override {
        std::size_t done = 0;
        while (done < buffer.size() && offset + done < status_.size) {
            const auto position = offset + done;
            if (position < block_offset_ || position >= block_offset_ + block_.size()) {
                fetch(position, buffer.size() - done);
            }
            if (block_.empty()) {
                break;
            }
            done += block_.copy(&buffer[done], buffer.size() - done, position - block_offset_);
        }
        return done;
    }
    FileStatus status() override { return status_; }
    bool try_lock() override {
        owner_.ask("barrier", path_);
        return true;
    }

    void append(std::string_view bytes) override {
        block_ += bytes;
        status_.size = block_.size();
    }
    void upload() const { owner_.ask("write", path_, {{"content", to_base64(block_)}}); }

    void write_at(std::uint64_t, std::string_view) override { clear(); }
    void clear() override { throw SystemError(EROFS, "write", path_); }
    void sync() override {}
    void write_behind(std::uint64_t) override {}
    void read_from_disk() noexcept override {}

private:
    // The read-ahead doubles while the file is read in order.
    void fetch(std::uint64_t position, std::size_t wanted) {
        const auto ahead = position == block_offset_ + block_.size() ? 2 * block_.size() : 0;
        block_ = owner_
                     .ask("read", path_,
                          {{"identity", encode_file_identity(status_.identity)},
                           {"offset", position},
                           {"size", std::max({wanted, ahead, least_read})}})
                     .bytes;
        block_offset_ = position;
    }

    const MemberFileSystem& owner_;
    const Path path_;
    FileStatus status_;
    std::string block_;
    std::uint64_t block_offset_ = 0;
};

class MemberFileSystem::Upload final : public NewFile {
public:
    explicit Upload(std::unique_ptr<File> file)
        : NewFile(std::move(file)), file_(dynamic_cast<File&>(content())) {}

private:
    void publish() override { file_.upload(); }

    const File& file_;
};

RelayReply MemberFileSystem::ask(const char* action, const Path& path, Json request) const {
    request["action"] = action;
    request["path"] = path.lexically_relative(root_).native();
    return decode_relay_reply(transport_(request), node_);
}

std::unique_ptr<OpenFile> MemberFileSystem::open(const Path& path, OpenMode mode) {
    if (mode == OpenMode::write) {
        throw SystemError(EROFS, "write", path);
    }
    auto reply = ask("read", path, {{"offset", 0}, {"size", File::least_read}});
    return std::make_unique<File>(*this, path, decode_file_status(reply.fields),
                                  std::move(reply.bytes));
}

std::optional<FileStatus> MemberFileSystem::status(const Path& path) {
    const auto reply = ask("status", path);
    return reply.fields.empty() ? std::nullopt : std::optional(decode_file_status(reply.fields));
}

std::vector<std::string> MemberFileSystem::list(const Path& directory) {
    return ask("list", directory).fields.at("names").get<std::vector<std::string>>();
}

std::unique_ptr<NewFile> MemberFileSystem::new_file(const Path& path, Writers) {
    return std::make_unique<Upload>(std::make_unique<File>(*this, path, FileStatus(), ""));
}

void MemberFileSystem::remove(const Path& path) {
    ask("remove", path);
}

std::unique_ptr<OpenFile> MemberFileSystem::create(const Path& path) {
    throw SystemError(EROFS, "create", path);
}

}  // namespace hot_backup
