// Writes repository.json as earlier releases did.
#pragma once

#include "sidecar/repository/format/checksummed_text.hpp"
#include "sidecar/repository/repository.hpp"

namespace repository_test {

// Gives the repository version 2, or 4 if it is encrypted. Open it again afterwards.
inline void write_old_description(const hot_backup::Repository& repository) {
    using namespace hot_backup;
    const Path path = repository.directory() / "repository.json";
    const auto text = read_whole(repository.file_system(), path);
    auto description = OrderedJson::parse(text.substr(0, text.find('\n')));
    description["version"] = repository.master_keys() ? 4 : 2;
    if (repository.master_keys()) {
        description["contents"] = 2;
    }
    const auto file = repository.file_system().new_file(path);
    file->append(seal(to_line(description) + '\n'));
    file->commit([] {});
}

}  // namespace repository_test
