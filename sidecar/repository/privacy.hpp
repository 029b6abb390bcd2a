// Privacy: a new repository that file modes cannot keep private needs a key, or the user's choice
// to do without. That is every bucket, and a share that ignores modes. Existing repositories stay
// usable.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

// Whether file modes keep other users from reading a repository at the location. Where there is
// none yet, it creates a file to find out.
bool is_kept_private(const Path& location);

// Whether the location has no repository, and a new one would be refused. A bucket that
// cannot be read counts as having none.
bool needs_encryption_choice(const Path& location, const KeySource& keys);

// The refusal. `hint` has the commands that make the choice.
Error missing_encryption_choice(const Path& location, const std::string& hint);

// That hint for a location in a node's setting `repository` or `copy_to`.
std::string node_encryption_hint(std::string_view setting, const Path& location);

// As Repository::open_or_create(), but throws missing_encryption_choice() instead of initializing a
// repository that others could read.
Repository open_or_create_private(FileSystem& file_system, const Path& location,
                                  const KeySource& keys, const std::string& hint);

}  // namespace hot_backup
