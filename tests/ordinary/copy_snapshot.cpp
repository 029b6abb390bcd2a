#include "tests/ordinary/copy_snapshot.hpp"

#include "tests/harness/wait.hpp"

namespace ordinary {

namespace fs = std::filesystem;

std::set<fs::path> names_below(const fs::path& directory) try {
    std::set<fs::path> names;
    for (const auto& entry : fs::recursive_directory_iterator(directory)) {
        names.insert(entry.path().lexically_relative(directory));
    }
    return names;
} catch (const fs::filesystem_error&) {
    return {};
}

void take_snapshot(const fs::path& repository, const fs::path& snapshot) {
    harness::wait_for("a snapshot of " + repository.string(), [&] {
        fs::remove_all(snapshot);
        fs::create_directories(snapshot);
        const auto names = names_below(repository);
        for (const auto& name : names) {
            // A link to a lock file would share its lock with the running nodes.
            const auto options = name.extension() == ".pack" ? fs::copy_options::create_hard_links
                                                             : fs::copy_options::none;
            std::error_code error;
            if (fs::is_directory(repository / name)) {
                fs::create_directory(snapshot / name);
            } else {
                fs::copy(repository / name, snapshot / name, options, error);
            }
            if (error == std::errc::no_space_on_device) {
                throw fs::filesystem_error("cannot take a snapshot", snapshot / name, error);
            }
            if (error) {
                return false;
            }
        }
        return !names.empty() && names_below(repository) == names;
    });
}

}  // namespace ordinary
