#include "sidecar/contents/message_screen.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

constexpr std::uint64_t screen_batch_messages = 512;
constexpr std::uint64_t screen_batch_bytes = std::uint64_t{256} << 10;
constexpr std::uint64_t min_screened_run = 2048;
constexpr std::uint64_t screen_pause = 65'536;

}  // namespace

bool MessageScreen::rules_out(std::uint64_t position) {
    if (position > std::exchange(asked_, position) + 1) {
        run_begin_ = std::max(run_begin_, position);
    }
    while (position >= finished_.first + finished_.ends.size()) {
        submitted_ = std::max(submitted_, position);
        // Enough to outlast a time slice in which another thread has the core.
        while (work_.threads() > 0 && position >= run_begin_ + min_screened_run &&
               pending_.size() < 12 + 2 * work_.threads() &&
               submitted_ < contents_.counts().messages) {
            submit();
        }
        if (pending_.empty()) {
            return false;
        }
        work_.pop();
        spare_ = std::exchange(finished_, std::move(pending_.front()));
        pending_.pop_front();
        if (2 * std::ranges::count(finished_.rejected, true) < std::ssize(finished_.ends)) {
            run_begin_ = position + screen_pause;
        }
    }
    return position - finished_.first < finished_.rejected.size() &&
           finished_.rejected[position - finished_.first];
}

// A large or unreadable message is left to the reader, and nothing is read after it for a while.
void MessageScreen::submit() {
    auto batch = std::exchange(spare_, {});
    batch.first = submitted_;
    batch.bytes.clear();
    batch.ends.clear();
    batch.rejected.clear();
    if (!batch.test) {
        batch.test = make_test_();
    }
    const auto end = std::min(contents_.counts().messages, submitted_ + screen_batch_messages);
    for (; submitted_ < end && batch.bytes.size() < screen_batch_bytes; ++submitted_) {
        const auto bytes = read_ahead(submitted_);
        if (!bytes || bytes->size() > screen_batch_bytes) {
            run_begin_ = submitted_;
            break;
        }
        batch.ends.push_back(batch.bytes.append(*bytes).size());
    }
    work_.push([this, &queued = pending_.emplace_back(std::move(batch))] { test_batch(queued); });
}

std::optional<std::string_view> MessageScreen::read_ahead(std::uint64_t position) try {
    return contents_.read(position).bytes;
} catch (const Error& error) {
    if (error.code() != ErrorCode::damaged && error.code() != ErrorCode::failed) {
        throw;
    }
    return std::nullopt;
}

// An exception or a slow test leaves the rest to the reader, which can be interrupted.
void MessageScreen::test_batch(Batch& batch) const {
    constexpr std::size_t tests_between_clocks = 8;
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(250);
    std::size_t begin = 0;
    for (const auto end : batch.ends) {
        batch.rejected.push_back(
            !batch.test(decode_(std::string_view(batch.bytes).substr(begin, end - begin))));
        begin = end;
        if (batch.rejected.size() % tests_between_clocks == 0 &&
            std::chrono::steady_clock::now() > deadline) {
            return;
        }
    }
}

}  // namespace hot_backup
