#include "sidecar/repository/repository.hpp"

#include "sidecar/base/json_fields.hpp"
#include "sidecar/base/parallel.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/repository/encryption/encrypted_file_system.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/find_file.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/lock_file.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "sidecar/storage/file_server.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/store_address.hpp"

#include <algorithm>
#include <thread>

namespace hot_backup {
namespace {

constexpr std::string_view repository_format = "rabbitmq-hot-backup repository";
// Before this version, no repository was encrypted. In this one, all were.
constexpr unsigned first_encrypted_version = 4;

Path description_path(const Path& directory) {
    return directory / "repository.json";
}

enum class Place { nothing, blank, repository, foreign, broken };

// What is in `directory`. What an interrupted creation leaves counts as blank.
Place examine(FileSystem& file_system, const Path& directory) {
    const auto status = file_system.status(directory);
    if (!status) {
        return Place::nothing;
    }
    if (status->type != FileStatus::Type::directory) {
        return Place::foreign;
    }
    if (file_system.status(description_path(directory))) {
        return Place::repository;
    }
    bool has_backups = false;
    for (const std::string& name : file_system.list(directory)) {
        if (name == "manifests" || name == "clusters" || name == "packs" || name == "marks" ||
            name == "writers") {
            has_backups = has_backups || !file_system.list(directory / name).empty();
        } else if (name != "lock" && name != "keys" && name != highest_id_file &&
                   name != "repository.json.tmp" && !is_file_server_entry(name)) {
            return Place::foreign;
        }
    }
    return has_backups ? Place::broken : Place::blank;
}

Error foreign_error(FileSystem& file_system, const Path& path) {
    const auto status = file_system.status(path);
    const bool is_file = status && status->type != FileStatus::Type::directory;
    return {
        ErrorCode::failed,
        path.string() + " is not a repository: " +
            (is_file ? "it is not a directory" : "it is not empty and has no repository.json"),
        "Check the path. A new repository needs a directory that is empty or does not exist yet."};
}

Error missing_error(const Path& directory, const char* what) {
    return {ErrorCode::damaged,
            "repository " + directory.string() + " is corrupt: " + what + " is missing",
            "Restore it from a copy of the repository, if you have one." +
                undelete_advice(directory.native())};
}

struct Description {
    bool encrypted = false;
    RepositoryBirth birth;
    std::string master_id = {};             // of the last rotation
    unsigned version = repository_version;  // as it was read
};

Description parse_description(ChecksummedTextReader reader) {
    try {
        const Fields fields =
            parse_object(read_format_line(reader, repository_format, repository_version));
        const auto version = static_cast<unsigned>(fields.number("version"));
        const bool encrypted = version == first_encrypted_version ||
                               (version > first_encrypted_version && fields.has("encryption"));
        if (encrypted && fields.text("encryption") != encryption_name) {
            throw BadField("\"encryption\" has an unknown value");
        }
        return {encrypted,
                {fields.text("id"), fields.time("created")},
                fields.has("master_key") ? fields.text("master_key") : "",
                version};
    } catch (const BadField& bad) {
        throw reader.damaged(bad.what());
    }
}

Description read_description(FileSystem& file_system, const Path& directory) {
    return parse_description({file_system, description_path(directory)});
}

// By one request. Nothing when there is none, or the store refuses: a listing explains that better.
std::optional<Description> fetch_description(FileSystem& file_system, const Path& directory) {
    // A store that does not answer is not waited for twice.
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
    const Path path = description_path(directory);
    try {
        return parse_description({path, read_current(file_system, path)});
    } catch (const SystemError& error) {
        if (error.code() != ErrorCode::not_found && std::chrono::steady_clock::now() > deadline) {
            throw;
        }
        return std::nullopt;
    }
}

void write_description(FileSystem& file_system, const Path& directory,
                       const Description& description) {
    const auto file = file_system.new_file(description_path(directory));
    file->append(
        repository_description(description.birth, description.encrypted, description.master_id));
    // repository.json says that the rest is there, so the rest must not be lost without it.
    file->commit([&] { file_system.sync_directory(directory); });
}

// Makes what is in a repository; repository.json last. With a key it is encrypted.
void furnish(FileSystem& file_system, const Path& directory, const RepositoryBirth& birth,
             const std::optional<OpeningKey>& key) {
    // A new key ring would make all that is there unreadable: a listing is no proof of "empty".
    if (file_system.probe(description_path(directory))) {
        throw omitted_from_listing(description_path(directory));
    }
    const auto make = [&](const char* name) {
        file_system.make_directory(directory / name);
        file_system.inherit_owner(directory / name);
    };
    make("manifests");
    make("packs");
    if (key) {
        make("keys");
        KeyRing(*key).write(file_system, directory / "keys");
    }
    write_description(file_system, directory, {key.has_value(), birth});
}

// Another process may be making it just now: nodes that share a directory begin their first backup
// together.
void furnish_once(FileSystem& file_system, const Path& directory, const RepositoryBirth& birth,
                  const std::optional<OpeningKey>& key) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
    while (examine(file_system, directory) == Place::blank) {
        try {
            const LockFile lock(file_system, directory / "lock", directory,
                                {this_process(), "create", to_text(now()), {}, {}, true});
            if (examine(file_system, directory) == Place::blank) {
                furnish(file_system, directory, birth, key);
            }
        } catch (const Error& error) {
            if (error.code() != ErrorCode::locked || std::chrono::steady_clock::now() >= deadline) {
                throw;
            }
            std::this_thread::sleep_for(std::chrono::milliseconds(10));
        }
    }
}

}  // namespace

std::string repository_description(const RepositoryBirth& birth, bool encrypted,
                                   const std::string& master_id) {
    OrderedJson json{{"format", repository_format},
                     {"version", repository_version},
                     {"id", birth.id},
                     {"created", to_text(birth.created)}};
    if (encrypted) {
        json["encryption"] = encryption_name;
    }
    if (!master_id.empty()) {
        json["master_key"] = master_id;
    }
    return seal(to_line(json) + '\n');
}

Repository Repository::open(FileSystem& file_system, const Path& directory, const KeySource& keys) {
    const Path path = absolute_directory(directory);
    const std::string hint =
        "The first backup initializes the repository." + undelete_advice(path.native());
    const auto fetched = is_in_store(path) ? fetch_description(file_system, path) : std::nullopt;
    switch (fetched ? Place::repository : examine(file_system, path)) {
        case Place::nothing:
            throw Error(ErrorCode::not_found, "there is no repository at " + path.string(), hint,
                        ErrorCause::repository_absent);
        case Place::blank:
            throw Error(ErrorCode::not_found,
                        path.string() + " is empty: there is no repository yet", hint,
                        ErrorCause::repository_empty);
        case Place::foreign:
            throw foreign_error(file_system, path);
        case Place::broken:
            throw Error(ErrorCode::damaged,
                        "repository " + path.string() + " is corrupt: repository.json is missing",
                        "Stop whatever deletes files there. Then recreate it with "
                        "`rabbitmq-hot-backup upgrade-repository -r " +
                            shell_word(path) + "`, and its key if it has one." +
                            undelete_advice(path.native()));
        case Place::repository:
            break;
    }
    const Description description = fetched ? *fetched : read_description(file_system, path);
    Repository repository(file_system, path, description.birth.id);
    repository.version_ = description.version;
    if (!fetched) {
        repository.throw_if_incomplete();
    }
    if (description.encrypted) {
        repository.unlock(keys);
    } else if (!keys.allow_unencrypted) {
        // Whoever can write here needs no key to put a forged repository in its place.
        repository.refuse_if_plain(keys);
    }
    return repository;
}

Repository Repository::view(FileSystem& file_system, const Path& directory,
                            const Repository* original) {
    Repository repository(file_system, directory, original != nullptr ? original->id_ : "");
    repository.master_keys_ = original != nullptr ? original->master_keys_ : nullptr;
    return repository;
}

void Repository::throw_if_incomplete() const {
    // All backups were deleted, and a tool that skips empty directories uploaded the rest.
    if (is_in_store(directory_) && !file_system_->status(manifests()) &&
        !file_system_->status(packs()) && file_system_->status(directory_ / highest_id_file)) {
        return;
    }
    for (const char* name : {"manifests", "packs"}) {
        if (!file_system_->status(directory_ / name)) {
            throw missing_error(directory_, name);
        }
    }
}

void Repository::unlock(const KeySource& source) {
    const KeyRing ring(*file_system_, keys());
    master_keys_ = std::make_shared<const MasterKeys>(open_ring(ring, directory_, source).masters);
    encryption_ = std::make_shared<EncryptedFileSystem>(*file_system_, directory_, master_keys_);
    file_system_ = encryption_.get();
}

void Repository::refuse_if_plain(const KeySource& source) const {
    if (source.is_given() && !master_keys_) {
        throw Error(
            ErrorCode::failed,
            "repository " + directory_.string() + " is not encrypted, although a key was given",
            "If it used to be encrypted, it has been replaced: do not restore from it. To read an "
            "unencrypted repository, add --allow-unencrypted. To encrypt these backups, initialize "
            "a new repository with `key create` and migrate them with `copy --to`.");
    }
}

Repository Repository::open_or_create(FileSystem& file_system, const Path& directory,
                                      const RepositoryBirth& birth, const KeySource& keys) {
    const Path path = absolute_directory(directory);
    const Place place = examine(file_system, path);
    if (place == Place::nothing || place == Place::blank) {
        if (!file_system.status(path.parent_path())) {
            throw Error(ErrorCode::not_found,
                        "cannot create the repository " + path.string() +
                            ": its parent directory does not exist",
                        "Create " + path.parent_path().string() + ", or choose another location.");
        }
        const auto key = keys.is_given() ? std::optional(new_key_from(keys)) : std::nullopt;
        file_system.make_directory(path);
        file_system.sync_parent(path);
        furnish_once(file_system, path, birth, key);
    }
    auto repository = open(file_system, path, keys);
    repository.refuse_if_plain(keys);
    return repository;
}

bool Repository::recreate_description(FileSystem& file_system, const Path& directory,
                                      const std::function<RepositoryBirth()>& birth,
                                      const KeySource& keys) {
    const Path path = absolute_directory(directory);
    if (examine(file_system, path) != Place::broken || file_system.probe(description_path(path))) {
        return false;
    }
    Repository repository(file_system, path, "");
    const bool is_encrypted = file_system.status(repository.keys()).has_value();
    if (is_encrypted) {
        repository.unlock(keys);
    }
    repository.refuse_if_plain(keys);
    repository.throw_if_incomplete();
    // Otherwise encrypted backups that have also lost their key ring would be declared plain.
    if (const auto ids = repository.list_manifests(); !ids.empty()) {
        repository.read_manifest(ids.back());
    }
    write_description(file_system, path, {is_encrypted, birth()});
    return true;
}

unsigned Repository::version() const {
    return read_description(*file_system_, directory_).version;
}

bool Repository::upgrade(const Lock& lock) const {
    if (version_ == repository_version || version() == repository_version) {
        return false;
    }
    lock.exclusively([&] {
        lock.throw_unless_held();
        write_description(*file_system_, directory_, read_description(*file_system_, directory_));
    });
    return true;
}

std::string Repository::recorded_master_id() const {
    return read_description(*file_system_, directory_).master_id;
}

void Repository::record_master_id(const Lock& lock, const std::string& id) const {
    lock.throw_unless_held();
    Description description = read_description(*file_system_, directory_);
    description.master_id = id;
    write_description(*file_system_, directory_, description);
}

Path Repository::manifest_path(std::string_view backup_id) const {
    return manifests() / std::string(backup_id).append(manifest_suffix);
}

Path Repository::pack_path(std::string_view pack_name) const {
    return packs() / std::string(pack_name).append(pack_suffix);
}

std::vector<std::string> Repository::list_manifests() const {
    auto ids = list_by_suffix(*file_system_, manifests(), manifest_suffix);
    std::erase_if(ids, [](const std::string& id) { return !is_backup_id(id); });
    if (ids.empty()) {
        throw_if_incomplete();
    }
    return ids;
}

std::vector<std::string> Repository::list() const {
    auto ids = list_manifests();
    for_each_index(ids.size(), file_system_->reads_at_once(), [&](std::size_t index) {
        if (cluster_of(ids[index])) {
            ids[index].clear();
        }
    });
    std::erase(ids, "");
    const auto of_clusters = clusters();
    ids.append_range(of_clusters);
    std::sort(ids.begin(), ids.end());
    return ids;
}

std::string Repository::latest() const {
    const auto of_clusters = clusters();
    const std::string last = of_clusters.empty() ? std::string() : of_clusters.back();
    const auto ids = list_manifests();
    for (auto id = ids.rbegin(); id != ids.rend() && *id > last; ++id) {
        if (!cluster_of(*id)) {
            return *id;
        }
    }
    if (last.empty()) {
        throw Error(ErrorCode::not_found,
                    "repository " + directory_.string() + " has no backup yet",
                    "Create one with `rabbitmq-hot-backup create`.");
    }
    return last;
}

std::string Repository::resolve(std::string_view text) const {
    if (has_backup(text)) {
        return std::string(text);
    }
    if (text == "latest") {
        return latest();
    }
    std::vector<std::string> ids = list();
    std::erase_if(ids, [&](const std::string& id) { return !id.starts_with(text); });
    if (ids.empty() || text.empty()) {
        throw no_such_backup(text);
    }
    if (ids.size() > 1) {
        throw Error(ErrorCode::usage,
                    std::to_string(ids.size()) + " backups begin with " + std::string(text) +
                        ", from " + ids.front() + " to " + ids.back(),
                    "Specify a longer prefix of the ID.");
    }
    return ids.front();
}

bool Repository::has_manifest(std::string_view backup_id) const {
    return is_backup_id(backup_id) && file_system_->status(manifest_path(backup_id));
}

bool Repository::has_backup(std::string_view backup_id) const {
    return has_manifest(backup_id) || has_cluster(backup_id);
}

Error Repository::no_such_backup(std::string_view text) const {
    return {ErrorCode::not_found,
            "repository " + directory_.string() + " has no backup " + std::string(text),
            "Run `list` to see the available backups, or use `latest`."};
}

Error Repository::deleted_error(std::string_view backup_id, std::string_view activity) const {
    return {
        ErrorCode::not_found,
        "backup " + std::string(backup_id) + " was deleted while it was " + std::string(activity),
        "Run `list` to see the remaining backups, or use `latest`."};
}

ManifestReader Repository::read_manifest(std::string_view backup_id) const {
    if (!has_manifest(backup_id)) {
        if (has_cluster(backup_id)) {
            throw Error(
                ErrorCode::usage,
                "backup " + std::string(backup_id) +
                    " is a cluster backup, but this operation needs the part of one node",
                "Specify the part by its own ID or with --part NODE. `show` lists the parts.");
        }
        throw no_such_backup(backup_id);
    }
    ManifestReader manifest(*file_system_, manifest_path(backup_id), std::string(backup_id));
    // The backup's node may be running on this machine, even if the command does not name it.
    disk_guard().name_node(manifest.summary().node);
    return manifest;
}

FileEntry Repository::find_file(std::string_view backup_id, std::string_view path) const {
    if (auto entry = find_optional_file(*this, backup_id, path)) {
        return std::move(*entry);
    }
    throw Error(ErrorCode::not_found,
                "backup " + std::string(backup_id) + " has no file " + std::string(path),
                "Run `show` to see its files, or use another backup.");
}

PackReader Repository::open_pack(std::string_view pack_name, PackReader::From from) const {
    return {*file_system_, pack_path(pack_name), std::string(pack_name), from};
}

}  // namespace hot_backup
