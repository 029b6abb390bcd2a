// ID list: the message IDs of --only-ids and --skip-ids.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Cheap to copy. The copies share the record of which IDs were found, in any thread.
class IdList {
public:
    explicit IdList(std::vector<std::string> ids);

    bool contains(const std::string& id) const;
    // How many of the IDs contains() has found.
    std::size_t matched() const;
    // The IDs in order, without duplicates.
    const std::vector<std::string>& sorted() const noexcept { return *ids_; }

private:
    std::shared_ptr<const std::vector<std::string>> ids_;
    std::shared_ptr<std::vector<std::atomic<bool>>> matched_;
};

// One ID per line, bare or as a JSON string. Error usage: the file is unreadable, or a line looks
// like anything else, such as a row of a table. A misread ID would silently match no message.
std::vector<std::string> read_id_file(const std::string& path);
// The same for the decoded text of the file at `path`.
std::vector<std::string> parse_id_file(std::string_view text, const std::string& path);

// For pasted IDs: adds each one without its surrounding blanks, as a file would give it.
std::vector<std::string> with_trimmed_ids(std::vector<std::string> ids);

}  // namespace hot_backup
