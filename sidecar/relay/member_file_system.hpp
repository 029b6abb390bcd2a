// Member file system: the repository of another cluster member, as its RepositoryServer serves it.
//
// Only pins can be written and removed. A lock cannot be held: try_lock() waits until the
// annotations lock is free, which is all that a pin needs.
#pragma once

#include "sidecar/relay/relay_protocol.hpp"

namespace hot_backup {

// The path under which a member's repository appears, such as /rabbit@b:/var/backups/rabbitmq.
Path member_directory(const std::string& node, const std::string& location);
// The node of a member_directory() path. Nothing for any other path.
std::optional<std::string> member_of_directory(const Path& directory);

class MemberFileSystem final : public FileSystem {
public:
    // Sends a request and returns the encoded reply. Called from several threads.
    using Transport = std::function<std::string(const Json& request)>;

    MemberFileSystem(const std::string& node, const std::string& location, Transport transport)
        : node_(node), root_(member_directory(node, location)), transport_(std::move(transport)) {}

    const Path& root() const noexcept { return root_; }

    std::unique_ptr<OpenFile> open(const Path& path, OpenMode mode) override;
    std::optional<FileStatus> status(const Path& path) override;
    std::vector<std::string> list(const Path& directory) override;
    std::unique_ptr<NewFile> new_file(const Path& path, Writers writers) override;
    void remove(const Path& path) override;

    std::unique_ptr<OpenFile> create(const Path& path) override;
    Space space(const Path&) override { return {}; }
    bool punch_holes(const Path&, const std::vector<ByteRange>&) override { return false; }
    // The server does these when it writes a pin.
    void make_directory(const Path&) override {}
    void inherit_owner(const Path&) override {}
    void sync_directory(const Path&) override {}
    void sync_parent(const Path&) override {}

private:
    class File;
    class Upload;

    RelayReply ask(const char* action, const Path& path, Json request = Json::object()) const;

    const std::string node_;
    const Path root_;
    const Transport transport_;
};

}  // namespace hot_backup
