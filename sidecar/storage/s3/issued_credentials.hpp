// Issued credentials: the files in which providers hand out an access key.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace hot_backup {

// Reads the CSV file of a console, MinIO's JSON file or the output of `aws iam create-access-key`.
// The names are those of a profile. Empty unless the text has exactly one key in such a format.
std::map<std::string, std::string> read_issued_key(std::string_view text);

}  // namespace hot_backup
