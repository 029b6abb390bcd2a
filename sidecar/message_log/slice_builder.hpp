// Slice builder: sorts the interleaved entries of a spool into one file for each log, so that a
// replay reads only its own queue. It buffers at most 32 MiB.
#pragma once

#include "sidecar/message_log/slice_table.hpp"

#include <functional>
#include <map>

namespace hot_backup {

class SliceBuilder {
public:
    // Appends one extent to the file of a log.
    using Store = std::function<void(std::size_t log, std::string_view bytes)>;

    // `aligned`: the extents of a quorum queue end at the same entries on all of its members.
    explicit SliceBuilder(Store store, bool aligned = false)
        : store_(std::move(store)), aligned_(aligned) {}

    // The number of the log with this ID, which is added if it is new.
    std::size_t open(const std::string& id, const QueueName& queue);
    // An index that is not above the last one replaces the entries from there on.
    void append(std::size_t log, std::uint64_t index, std::uint64_t term, std::string_view entry);
    // Stores what is buffered.
    void flush();

    SliceTable table;
    // The gaps to report to monitoring. Excludes those caused by a change of settings.
    std::vector<LogGap> faults;

private:
    struct File {
        std::string buffer;
        std::uint64_t size = 0;
    };
    void flush(std::size_t log);

    Store store_;
    bool aligned_;
    std::map<std::string, std::size_t> numbers_;
    std::vector<File> files_;
    std::size_t buffered_ = 0;
};

}  // namespace hot_backup
