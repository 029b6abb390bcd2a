// AWS profile: reads the settings of the AWS command line tools from ~/.aws/config and
// ~/.aws/credentials.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace hot_backup {

using ProfileSettings = std::map<std::string, std::string>;

// Those of one section; none when it is not there.
ProfileSettings read_section(std::string_view text, std::string_view section);

// Those of the profile that AWS_PROFILE names, or of the default one; what is in the file of
// credentials counts more. AWS_CONFIG_FILE and AWS_SHARED_CREDENTIALS_FILE name other files.
// Throws Error (usage) when the environment names a profile that is not there.
ProfileSettings aws_profile();

}  // namespace hot_backup
