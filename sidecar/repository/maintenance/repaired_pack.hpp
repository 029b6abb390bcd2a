// A pack that gets right bytes in the place of damaged ones: on a disk where it is, in a store as
// a copy that takes its name.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <functional>

namespace hot_backup {

class RepairedPack {
public:
    // `poll` is called while the rest of the pack is copied.
    RepairedPack(const Repository& repository, const std::string& name, std::function<void()> poll);

    // `place` is in the file, and behind what was written before.
    void write(std::uint64_t place, std::string_view bytes);
    void finish();

private:
    void copy_up_to(std::uint64_t end);

    FileSystem& file_system_;
    const Path path_;
    const std::function<void()> poll_;
    std::unique_ptr<OpenFile> file_;
    std::unique_ptr<NewFile> copy_;  // instead, where it cannot be changed in place
    std::unique_ptr<OpenFile> original_;
    std::uint64_t copied_ = 0;
};

}  // namespace hot_backup
