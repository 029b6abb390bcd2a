// Scan memo: the results of scanning the files that queues share, by the files' contents.
//
// A ScanCache follows a file from one backup to the next, and cannot go back. The restore of a
// period starts over for each queue, and would scan all shared files each time.
#pragma once

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <any>
#include <map>
#include <utility>

namespace hot_backup {

// While it exists, it serves all scans of its thread. Those must read only backups: the blocks of a
// LiveDirectory do not identify their contents.
class ScanMemo {
    using Key = decltype(Digest::bytes);

public:
    ScanMemo() noexcept { current_ = this; }
    ~ScanMemo() { current_ = nullptr; }
    ScanMemo(const ScanMemo&) = delete;
    ScanMemo& operator=(const ScanMemo&) = delete;

    // The place for the result of one scan. Without a memo, it stays empty.
    template <class Result>
    class Slot {
    public:
        // `inputs`: all that the result depends on, besides the file.
        Slot(DataDirectory& data, const DataFile& file,
             std::initializer_list<std::uint64_t> inputs) {
            if (memo_ != nullptr) {
                Checksum sum;
                add_fingerprint(sum, data, std::vector{file});
                for (const auto input : inputs) {
                    sum.update(to_big_endian(input, 8));
                }
                key_ = sum.digest().bytes;
            }
        }

        const Result* find() const {
            if (memo_ == nullptr) {
                return nullptr;
            }
            const auto found = memo_->results_.find(key_);
            return found == memo_->results_.end() ? nullptr : std::any_cast<Result>(&found->second);
        }

        // A full memo evicts nothing: each queue asks for the results in the same order.
        template <class Make>
        void keep(std::size_t records, const Make& make_result) const {
            if (memo_ != nullptr && memo_->records_ < most_records) {
                memo_->records_ += records + overhead_in_records;
                memo_->results_.emplace(key_, Result(make_result()));
            }
        }

    private:
        ScanMemo* memo_ = current_;
        Key key_{};
    };

private:
    static constexpr std::size_t most_records = 2'000'000;  // of 32 bytes
    static constexpr std::size_t overhead_in_records = 10;
    static inline thread_local ScanMemo* current_ = nullptr;

    std::map<Key, std::any> results_;
    std::size_t records_ = 0;
};

}  // namespace hot_backup
