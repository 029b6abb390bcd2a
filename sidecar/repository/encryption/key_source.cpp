#include "sidecar/repository/encryption/key_source.hpp"

#include "sidecar/repository/encryption/key_text.hpp"
#include "sidecar/repository/encryption/password.hpp"
#include "sidecar/repository/encryption/secret_input.hpp"
#include "sidecar/repository/format/names.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::string_view key_remark =
    "# RabbitMQ Hot Backup key. Keep it secret: it decrypts the backups, which are lost without a "
    "key.\n";

Error wrong_key(const Path& repository, const std::string& what) {
    return {ErrorCode::failed, what + " does not open repository " + repository.string(),
            "Wrong key or password. `rabbitmq-hot-backup key list` lists this repository's keys."};
}

}  // namespace

KeySource& keys_at_hand() {
    static KeySource source;
    return source;
}

CopyKey& copy_key() {
    static CopyKey key;
    return key;
}

KeySource keys_for(const Path& location) {
    const auto is_at = [&](const std::string& other) {
        return !other.empty() && absolute_directory(other) == absolute_directory(location);
    };
    KeySource keys = keys_at_hand();
    const CopyKey& own = copy_key();
    if (!own.key_file.empty() && is_at(own.destination) && !is_at(own.overridden_at)) {
        keys.key_file = own.key_file;
        keys.password = nullptr;
    }
    return keys;
}

NoKey::NoKey(const Path& repository)
    : Error(ErrorCode::failed,
            "repository " + repository.string() + " is encrypted, and no key was given",
            "Use --key-file FILE, --password-file FILE or --password-command COMMAND. On a node, "
            "set hot_backup.encryption.key_file, or hot_backup.copy_to.encryption.key_file for "
            "the copies alone."),
      repository_(repository) {}

Secret read_key_file(const Path& path) {
    if (path == missing_key_file) {
        throw Error(ErrorCode::failed, "the node lacks the required encryption key",
                    "Run `rabbitmq-hot-backup setup`. If no other node has the key, add "
                    "--key-file FILE.");
    }
    const std::string text = read_key_text(path);
    try {
        return key_from_text(text);
    } catch (const BadKeyText& bad) {
        throw Error(ErrorCode::failed, path.string() + " is not a valid key file: " + bad.what(),
                    "`rabbitmq-hot-backup key generate`, `key create` and `key add` create key "
                    "files. For a paper copy, type its four lines into a file.");
    }
}

void make_key_file(const Path& path, const Secret& key) {
    const auto file = posix_file_system().create(path);
    file->append(key_file_text(key));
    file->sync();
    posix_file_system().sync_parent(path);
}

std::string key_file_text(const Secret& key) {
    return std::string(key_remark) + key_to_text(key);
}

OpeningKey new_key_from(const KeySource& source) {
    if (!source.key_file.empty()) {
        return {read_key_file(source.key_file), std::nullopt};
    }
    const std::string password = source.password();
    if (password_line(password).empty()) {
        throw Error(ErrorCode::failed, "the new password is empty", "Put it on the first line.");
    }
    // Not an error: scripts that create repositories with such a password keep working.
    if (is_short_password(password) && source.warn) {
        source.warn("the new password is shorter than " + std::to_string(minimum_password_length) +
                    " characters: anyone who can read the repository can try to guess it. Replace "
                    "it with `key add` and `key remove`");
    }
    return new_password_key(password);
}

KeyRing::Opened open_ring(const KeyRing& ring, const Path& repository, const KeySource& source) {
    std::optional<KeyRing::Opened> opened;
    if (!source.key_file.empty()) {
        opened = ring.open(read_key_file(source.key_file));
    }
    if (!opened && source.password) {
        opened = ring.open_with_password(source.password());
    }
    if (opened) {
        return std::move(*opened);
    }
    if (source.is_given()) {
        throw wrong_key(repository, source.key_file.empty() ? "this password"
                                                            : "the key in " + source.key_file);
    }
    const auto password = source.ask && ring.has_password() ? source.ask(repository) : std::nullopt;
    if (!password) {
        throw NoKey(repository);
    }
    opened = ring.open_with_password(*password);
    if (!opened) {
        throw wrong_key(repository, "this password");
    }
    return std::move(*opened);
}

}  // namespace hot_backup
