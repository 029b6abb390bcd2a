// Where a key comes from: a key file, a password, or somebody who may be asked for one.
//
// A process is told once, when it starts, and opens all repositories with that: keys_at_hand().
// Whoever needs another key for another repository names its source.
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
    // Asks somebody for the password of the repository at this path. Nothing: nobody knows it.
    std::function<std::optional<std::string>(const Path& repository)> ask;
    // Whether an unencrypted repository may be read although a key is given.
    bool allow_unencrypted = false;
    // Is told of a weak new password. Null: nobody is.
    std::function<void(const std::string& text)> warn = {};

    // Whether it was told what to encrypt with: then nothing is written that is not.
    bool is_given() const { return !key_file.empty() || password; }
};

// Of this process. Set before the first repository is opened, and not changed any more then.
KeySource& keys_at_hand();

// A repository is encrypted, and there is no key to look into it.
class NoKey : public Error {
public:
    explicit NoKey(const Path& repository);

    const Path& repository() const noexcept { return repository_; }

private:
    Path repository_;
};

// The key in a file. Error failed: there is none, or it cannot be read; each with its own message.
Secret read_key_file(const Path& path);
// Makes a key file that only its owner may read. Error failed: it is there.
void make_key_file(const Path& path, const Secret& key);
// What such a file contains.
std::string key_file_text(const Secret& key);

// The key that a new repository, or one more for an old one, is to have. The source is given.
OpeningKey new_key_from(const KeySource& source);
// Opens the ring of the repository at this path. Error NoKey: the source has none; failed: it has
// one that does not fit.
KeyRing::Opened open_ring(const KeyRing& ring, const Path& repository, const KeySource& source);

}  // namespace hot_backup
