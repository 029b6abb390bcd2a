#include "sidecar/repository/tags.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/repository/annotation_file.hpp"

#include <set>

namespace hot_backup {
namespace {

bool has_separator_or_control(std::string_view text) {
    unsigned char previous = 0;
    for (const char character : text) {
        const auto byte = static_cast<unsigned char>(character);
        // U+0080 to U+00A0: the C1 controls and the no-break space.
        if (byte <= ' ' || byte == 0x7F || byte == ',' || (previous == 0xC2 && byte <= 0xA0)) {
            return true;
        }
        previous = byte;
    }
    return false;
}

// Tags that cannot be read just now must not be overwritten, so only these two cases mean none.
std::vector<std::string> tags_unless_missing_or_corrupt(const Repository& repository,
                                                        std::string_view backup_id) {
    try {
        return read_tags(repository, backup_id);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found && error.code() != ErrorCode::damaged) {
            throw;
        }
    } catch (const BadField&) {
        // Corrupt.
    }
    return {};
}

}  // namespace

std::string tag_problem(const std::string& text) {
    if (!text.empty() && is_utf8(text) && count_code_points(text) <= max_tag_length &&
        !has_separator_or_control(text)) {
        return {};
    }
    return "invalid tag \"" + replace_invalid_utf8(text) + "\": expected 1 to " +
           std::to_string(max_tag_length) + " characters, without spaces or commas";
}

void validate_tags(const std::vector<std::string>& tags) {
    for (const auto& tag : tags) {
        if (const auto problem = tag_problem(tag); !problem.empty()) {
            throw Error(ErrorCode::usage, problem, "Use a tag such as before-upgrade or env=prod.");
        }
    }
    if (const auto count = std::set(tags.begin(), tags.end()).size(); count > max_tags) {
        throw Error(ErrorCode::usage, "too many tags: " + std::to_string(count),
                    "A backup can have up to " + std::to_string(max_tags) + " tags.");
    }
}

std::vector<std::string> read_tags(const Repository& repository, std::string_view backup_id) {
    const auto lines = read_annotation(repository, backup_id, tags_annotation);
    std::set<std::string> tags;
    // The first line has the time of the change, so that there is one without any tag.
    for (auto line = lines.begin() + 1; line != lines.end(); ++line) {
        tags.insert(line->text("tag"));
    }
    return {tags.begin(), tags.end()};
}

std::vector<std::string> change_tags(const Repository& repository, std::string_view backup_id,
                                     const std::vector<std::string>& add,
                                     const std::vector<std::string>& remove) {
    const AnnotationsLock lock(repository);
    const auto before = tags_unless_missing_or_corrupt(repository, backup_id);
    std::set tags(before.begin(), before.end());
    for (const auto& tag : remove) {
        tags.erase(tag);
    }
    tags.insert(add.begin(), add.end());
    std::vector<std::string> after(tags.begin(), tags.end());
    validate_tags(after);

    // The file stays when the last tag is removed: `list --changes` finds changes by their files.
    std::vector<OrderedJson> lines;
    lines.push_back({{"when", to_text(now())}});
    for (const auto& tag : after) {
        lines.push_back({{"tag", tag}});
    }
    write_annotation(repository, lock, backup_id, tags_annotation, lines);
    return after;
}

void tag_new_backup(const Repository& repository, std::string_view backup_id,
                    const std::vector<std::string>& tags, std::vector<std::string>& warnings) {
    if (tags.empty()) {
        return;
    }
    try {
        change_tags(repository, backup_id, tags);
    } catch (const Error& error) {
        warnings.push_back("the backup was created, but not tagged: " + std::string(error.what()) +
                           ". Add the tags with `rabbitmq-hot-backup tag`");
    }
}

}  // namespace hot_backup
