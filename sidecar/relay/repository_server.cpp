#include "sidecar/relay/repository_server.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/pins.hpp"

#include <algorithm>

namespace hot_backup {

RepositoryServer::RepositoryServer(FileSystem& storage, const Path& directory,
                                   std::uint64_t rate_limit)
    : storage_(storage),
      stored_(Repository::view(storage, absolute_directory(directory))),
      limiter_(rate_limit) {}

std::string RepositoryServer::answer(std::string_view request) {
    try {
        return encode_relay_reply(execute(Json::parse(request)));
    } catch (const Error& error) {
        return encode_relay_error(error);
    } catch (const std::exception& error) {
        return encode_relay_error({ErrorCode::failed, error.what()});
    }
}

RelayReply RepositoryServer::execute(const Json& request) {
    const auto action = request.at("action").get<std::string>();
    const Path path = resolve(request.at("path").get<std::string>());
    if (action == "status") {
        const auto status = storage_.status(path);
        return {status ? encode_file_status(*status) : Json::object()};
    }
    if (action == "list") {
        return {Json{{"names", storage_.list(path)}}};
    }
    if (action == "read") {
        return read(path, request);
    }
    const bool is_pin = path.parent_path() == stored_.annotations() &&
                        path.filename().native().starts_with(pin_prefix);
    if (action == "barrier") {
        const AnnotationsLock barrier(stored_);
    } else if (action == "write" && is_pin) {
        rewrite_pin(stored_, path.filename(),
                    from_base64(request.at("content").get<std::string>()).value());
    } else if (action == "remove" && is_pin) {
        storage_.remove(path);
    } else {
        throw Error(ErrorCode::failed, "another node cannot " + action + ' ' + path.string(),
                    "Run the command on the node that has this repository.");
    }
    return {};
}

Path RepositoryServer::resolve(const std::string& relative) const {
    const Path& root = stored_.directory();
    if (relative == ".") {
        return root;
    }
    const Path below(relative);
    Path path = root / below;
    const auto leaves_by_link = [&] {
        return !is_in_store(root) && !is_within(std::filesystem::weakly_canonical(path).native(),
                                                std::filesystem::weakly_canonical(root).native());
    };
    if (below.is_absolute() || relative.contains('\0') || std::ranges::contains(below, "..") ||
        leaves_by_link()) {
        throw Error(
            ErrorCode::failed, relative + " is outside repository " + root.string(),
            "Use a mount instead of a symbolic link, or specify the repository with --with.");
    }
    return path;
}

// Without an identity: the file that has the name now.
OpenFile& RepositoryServer::open(const Path& path, const std::string& identity) {
    constexpr std::size_t most_open_files = 16;
    const auto is_wanted = [&](const auto& entry) {
        return entry.first == path &&
               encode_file_identity(entry.second->status().identity) == identity;
    };
    if (const auto found = std::ranges::find_if(files_, is_wanted); found != files_.end()) {
        files_.splice(files_.begin(), files_, found);
        return *found->second;
    }
    files_.emplace_front(path, storage_.open(path));
    if (files_.size() > most_open_files) {
        files_.pop_back();
    }
    if (!identity.empty() && !is_wanted(files_.front())) {
        // This code makes a PackReader open the new file.
        throw Error(ErrorCode::damaged, path.string() + " was replaced while it was read",
                    "Run the command again.");
    }
    return *files_.front().second;
}

RelayReply RepositoryServer::read(const Path& path, const Json& request) {
    OpenFile& file = open(path, request.value("identity", ""));
    const auto status = file.status();
    const auto offset = request.at("offset").get<std::uint64_t>();
    const auto size =
        std::min<std::uint64_t>({request.at("size").get<std::uint64_t>(),
                                 status.size - std::min(offset, status.size), relay_block_size});
    std::string bytes(limiter_.take(size), '\0');
    bytes.resize(file.read_at(offset, bytes));
    return {encode_file_status(status), std::move(bytes)};
}

}  // namespace hot_backup
