// Reads a file in the format of rabbitmq.conf and follows its `include` lines, as RabbitMQ's parser
// (cuttlefish) does:
//
// - The included text takes the place of the line, so later lines override it.
// - A relative path starts at the directory of the including file.
// - `*` is a wildcard in the last component only. Matches are sorted and include hidden files.
// - A missing file is ignored.
//
// RabbitMQ does not boot with a circular include; here it is skipped.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// Consecutive lines of one file.
struct ConfSection {
    std::filesystem::path file;
    std::optional<std::string> text;  // nothing if the file or directory is unreadable
};

// In ascending order of precedence.
std::vector<ConfSection> read_conf_sections(const std::filesystem::path& file);
std::string concatenated(const std::vector<ConfSection>& sections);

// Empty if the file does not exist; nothing if it is unreadable or not a regular file.
std::optional<std::string> read_optional_file(const std::filesystem::path& file);

}  // namespace hot_backup
