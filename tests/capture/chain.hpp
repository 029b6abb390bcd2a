// Copies of one tree, each built upon the one before, as backups are.
#pragma once

#include "tests/capture/image.hpp"

#include "sidecar/capture/live_copy.hpp"

#include <chrono>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace capture_test {

// What a copy made, for the next one.
class EarlierEntries {
public:
    void assign(std::vector<hot_backup::FileEntry> entries);
    hot_backup::FileEntry& at(const std::string& path) { return entries_.at(path); }
    // Valid as long as this, until the next assign().
    hot_backup::EarlierFiles files(bool trusted,
                                   std::function<bool(std::string_view)> is_doubted = {}) const;

private:
    std::map<std::string, hot_backup::FileEntry, std::less<>> entries_;
};

class Chain {
public:
    // Far more than the step of any clock of a file system that tests run on.
    static constexpr std::chrono::milliseconds settled{30};

    Chain();

    struct Link {
        Image image;
        std::uint64_t read = 0;    // by passes
        std::uint64_t stored = 0;  // bytes
        std::uint64_t unchanged_files = 0;
        std::vector<std::string> changed_unseen;
    };
    // Of a tree that nobody changes meanwhile.
    Link copy(const std::vector<hot_backup::CaptureRoot>& roots);

    // Returns when nothing below the directory is too young for its state to be believed later.
    static void wait_until_settled(const std::filesystem::path& directory);

    // Of the newest copy.
    hot_backup::FileEntry& entry(const std::string& path) { return entries_.at(path); }
    hot_backup::Extent store(std::string_view bytes) { return store_.store(bytes); }

    hot_backup::CopyOptions options;
    bool trusted = true;
    std::function<bool(std::string_view)> is_doubted;
    std::function<bool()> is_ready;

private:
    friend class Copying;

    MemoryStore store_;
    EarlierEntries entries_;
};

// The next copy, step by step.
class Copying {
public:
    Copying(Chain& chain, const std::vector<hot_backup::CaptureRoot>& roots,
            const std::vector<hot_backup::CaptureRoot>& files = {});

    hot_backup::LiveCopy* operator->() { return copy_.get(); }
    void pass();
    // It must capture all.
    void cut();
    // From here on it is the newest copy of the chain.
    Chain::Link finish();

private:
    Chain& chain_;
    std::uint64_t stored_before_;
    std::uint64_t read_ = 0;
    std::unique_ptr<hot_backup::LiveCopy> copy_;
};

}  // namespace capture_test
