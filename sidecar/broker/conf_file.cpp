#include "sidecar/broker/conf_file.hpp"

#include "sidecar/base/text.hpp"

#include <fnmatch.h>

#include <fstream>
#include <iterator>
#include <set>
#include <sstream>

namespace hot_backup {
namespace {

namespace fs = std::filesystem;

// Empty for any other line. RabbitMQ 3.10 needs no space after the keyword.
std::string_view include_argument(std::string_view line) {
    constexpr std::string_view keyword = "include";
    line = trimmed(line.substr(0, line.find('#')));
    return line.starts_with(keyword) && !line.contains('=') ? trimmed(line.substr(keyword.size()))
                                                            : std::string_view();
}

// If the directory cannot be listed, returns the directory, which is then reported as unreadable.
std::set<fs::path> included_files(const fs::path& pattern) {
    const std::string name = pattern.filename();
    if (!name.contains('*')) {
        return {pattern};
    }
    const fs::path directory = pattern.has_parent_path() ? pattern.parent_path() : ".";
    std::set<fs::path> files;
    std::error_code error;
    for (fs::directory_iterator entry(directory, error), end; entry != end;
         entry.increment(error)) {
        if (::fnmatch(name.c_str(), entry->path().filename().c_str(), 0) == 0) {
            files.insert(entry->path());
        }
    }
    return error ? std::set<fs::path>{directory} : files;
}

void append_sections(const fs::path& file, std::set<fs::path> ancestors,
                     std::vector<ConfSection>& sections) {
    const auto text = read_optional_file(file);
    if (!text) {
        sections.push_back({file, std::nullopt});
        return;
    }
    std::error_code error;
    if (!ancestors.insert(fs::canonical(file, error)).second) {
        return;
    }
    sections.push_back({file, ""});
    std::istringstream lines(*text);
    for (std::string line; std::getline(lines, line);) {
        const auto pattern = include_argument(line);
        if (pattern.empty()) {
            *sections.back().text += line + '\n';
            continue;
        }
        for (const auto& included : included_files(file.parent_path() / pattern)) {
            append_sections(included, ancestors, sections);
        }
        sections.push_back({file, ""});
    }
}

}  // namespace

std::vector<ConfSection> read_conf_sections(const fs::path& file) {
    std::vector<ConfSection> sections;
    append_sections(file, {}, sections);
    return sections;
}

std::string concatenated(const std::vector<ConfSection>& sections) {
    std::string text;
    for (const auto& section : sections) {
        text += section.text.value_or("");
    }
    return text;
}

std::optional<std::string> read_optional_file(const fs::path& file) {
    std::error_code error;
    const auto status = fs::status(file, error);
    if (status.type() == fs::file_type::not_found) {
        return "";
    }
    std::ifstream stream;
    if (fs::is_regular_file(status)) {
        stream.open(file, std::ios::binary);
    }
    if (!stream.is_open()) {
        return std::nullopt;
    }
    return std::string(std::istreambuf_iterator<char>(stream), {});
}

}  // namespace hot_backup
