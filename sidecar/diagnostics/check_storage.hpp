// Storage check: tests the permissions that backups need at a repository's location.
//
// The probe is a few bytes under a random name, outside the directories that hold backups, so no
// version takes it for a backup and no writer removes it. It needs no lock and gets no object lock.
#pragma once

#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Returns what was tested, or throws the Error of the first step that fails. `node`: also needs
// access to a directory; may be null.
std::string check_storage(const Path& location, NodeInquiry* node);

// Throws unless this user, with the available key, could store backups there. Also writes to a
// directory that is not a repository yet, and leaves it as it was.
void test_proposed_location(const std::string& address);

std::optional<Repository> open_if_initialized(const Path& location);

// Compares the repository with the one that the node used there. `id` is empty if there is none.
void throw_if_repository_replaced(const erlang::NodeOptions& node, const Path& location,
                                  const std::string& id);

// The directory whose file system holds the location, which may not exist yet.
Path nearest_existing(Path location);

}  // namespace hot_backup
