// Reads keys and passwords from files, pipes and standard input. Waiting for a pipe is
// interruptible.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <string>

namespace hot_backup {

// Far more than a key with many comments has.
inline constexpr std::size_t max_secret_size = std::size_t{64} << 10;

// Whether the path is "-" or /dev/stdin.
bool is_standard_input(const Path& path);

// Reads to the end of the input, at most 64 KiB. Throws SystemError, which names `name`.
std::string read_secret(int descriptor, const Path& name);
// The same for a file, a pipe or standard input.
std::string read_secret_file(const Path& path);

// The text of a key file. A regular file is read on every call, since it may have been replaced; a
// pipe is read once in a process. Thread-safe. Error failed: it cannot be read.
std::string read_key_text(const Path& path);

// The first line, undecoded (password.hpp). Consumes nothing after it, so a pipe may stay open and
// carry more. Error failed: it cannot be read, or is empty.
std::string read_password_file(const Path& path);

}  // namespace hot_backup
