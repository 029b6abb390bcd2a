// credential_process: runs the command of an AWS profile that prints an access key.
//
// Root often reads the profile of RabbitMQ's user, who must not gain anything by that. So a command
// never has more privileges than whoever could have put it there:
//
//   the file belongs to                  root runs it     another user runs it
//   a user other than root               as that user     if it is that user's own
//   root, and so does the path to it     as root          as that user
//
// It is not run when everybody can write to the file, nor when the file is root's and the node
// chose it.
#pragma once

#include "sidecar/storage/s3/profile.hpp"

#include <functional>
#include <string>

namespace hot_backup {

// The standard output of the profile's command, which a shell runs without input. Throws Error when
// it may not be run, fails or takes more than a minute, and what `while_waiting` throws.
std::string run_credential_process(const Profile& profile, const StoreConfig& config,
                                   const std::function<void()>& while_waiting);

}  // namespace hot_backup
