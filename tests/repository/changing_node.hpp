// A node whose backups build upon each other, without a broker.
#pragma once

#include "tests/repository/sample.hpp"
#include "tests/repository/upon_newest.hpp"

#include <map>
#include <random>
#include <string>
#include <vector>

namespace repository_test {

using hot_backup::checksum;
using hot_backup::Compression;
using hot_backup::FileEntry;
using hot_backup::Lock;
using hot_backup::Summary;

using Files = std::map<std::string, std::string>;

// A node whose files change a little between its backups.
class ChangingNode {
public:
    ChangingNode(std::string name, std::mt19937& random) : name_(std::move(name)), random_(random) {
        for (unsigned i = 0; i < 40; ++i) {
            files_[path(i)] = content();
        }
    }

    const Files& files() const { return files_; }

    void put(const std::string& path, std::string content) { files_[path] = std::move(content); }

    void change() {
        const std::vector<unsigned> some{0, 0, 1, 3, 10};
        for (unsigned count = some[pick(some.size())]; count > 0; --count) {
            const std::string name = path(pick(60));
            if (const auto file = files_.find(name); file != files_.end() && pick(3) == 0) {
                files_.erase(file);
            } else if (file != files_.end() && pick(2) == 0) {
                file->second += content();
            } else {
                files_[name] = content();
            }
        }
    }

    // As a live copy does: what the earlier backup has at the same place of a file is not stored.
    std::string back_up(const Repository& repository, Timestamp time, bool full) {
        const Lock lock(repository.file_system(), repository.directory(), "create");
        BackupWriter::Options options;
        options.pack_size = 400;
        options.compression = pick(2) == 0 ? Compression::zstd : Compression::none;
        BackupWriter writer(repository, lock, time, options);
        const auto earlier = full ? nullptr : build_upon_newest(repository, writer, name_);
        for (const auto& [name, content] : files_) {
            FileEntry entry;
            entry.path = name;
            entry.kind = "data";
            entry.size = content.size();
            const FileEntry* known = earlier ? earlier->find(name) : nullptr;
            for (std::size_t at = 0; at < content.size(); at += block) {
                const auto bytes = std::string_view(content).substr(at, block);
                const std::size_t index = at / block;
                const bool same = known != nullptr && index < known->extents.size() &&
                                  known->extents[index].digest == checksum(bytes);
                entry.extents.push_back(same ? known->extents[index] : writer.store(bytes));
            }
            writer.add_entry(std::move(entry));
        }
        writer.store("superseded");
        Summary summary = sample_summary();
        summary.node = name_;
        writer.publish(summary);
        return writer.id();
    }

private:
    static constexpr std::size_t block = 50;

    std::size_t pick(std::size_t count) {
        return std::uniform_int_distribution<std::size_t>(0, count - 1)(random_);
    }
    static std::string path(std::size_t number) { return "data/" + std::to_string(100 + number); }
    std::string content() { return sample_bytes(1 + pick(200), static_cast<unsigned>(random_())); }

    std::string name_;
    std::mt19937& random_;
    Files files_;
};

}  // namespace repository_test
