// Key source: a key file, a password, or an interactive password prompt.
//
// A process configures keys_at_hand() once at startup and opens all repositories with it, except a
// copy destination that has a key of its own: keys_for(). A caller that needs a different key for a
// repository passes its own source.
#pragma once

#include "sidecar/repository/encryption/key_ring.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace hot_backup {

struct KeySource {
    std::string key_file;                   // empty: none
    std::function<std::string()> password;  // null: none. Its input: password.hpp
    // Prompts for the repository's password. Returns nothing if none is provided.
    std::function<std::optional<std::string>(const Path& repository)> ask;
    // Whether an unencrypted repository may be read although a key is given.
    bool allow_unencrypted = false;
    // Receives the warning about a weak new password. May be null.
    std::function<void(const std::string& text)> warn = {};
    // The user's choice that sidecar/repository/privacy.hpp asks for. It never overrides a key.
    bool may_create_unencrypted = false;

    // Whether a key is configured. If so, nothing is written unencrypted.
    bool is_given() const { return !key_file.empty() || password; }
};

// The process-wide key source. Set before the first repository is opened; constant afterwards.
KeySource& keys_at_hand();

// With these variables, the plugin passes its settings `unencrypted` (as `true`) and
// `copy_to.encryption.key_file`.
inline constexpr const char* unencrypted_variable = "RABBITMQ_HOT_BACKUP_UNENCRYPTED";
inline constexpr const char* copy_key_variable = "HOT_BACKUP_COPY_KEY_FILE";

// The key of a node's copies alone.
struct CopyKey {
    std::string destination;
    std::string key_file;  // empty: none
    // A location for which the user has named a key, which has precedence there. May be empty.
    std::string overridden_at = {};
};

// Process-wide, as keys_at_hand().
CopyKey& copy_key();

// The keys of the repository at this location.
KeySource keys_for(const Path& location);

// A repository is encrypted and no key is available.
class NoKey : public Error {
public:
    explicit NoKey(const Path& repository);

    const Path& repository() const noexcept { return repository_; }

private:
    Path repository_;
};

// The key file of a node that must encrypt and has no key. Reading it fails.
inline constexpr const char* missing_key_file = "missing:/";

// Reads a key file. Error failed: it is invalid or cannot be read, each with its own message.
Secret read_key_file(const Path& path);
// Creates a key file that only its owner may read. Error failed: it already exists.
void make_key_file(const Path& path, const Secret& key);
// The content of a key file for this key.
std::string key_file_text(const Secret& key);

// The key for a new repository, or to add to an existing one. Requires source.is_given().
OpeningKey new_key_from(const KeySource& source);
// Opens the repository's ring. Throws NoKey if the source has no key; Error failed: wrong key.
KeyRing::Opened open_ring(const KeyRing& ring, const Path& repository, const KeySource& source);

}  // namespace hot_backup
