#include "sidecar/capture/file_copy.hpp"

#include "sidecar/capture/parent_copy.hpp"
#include "sidecar/rabbitmq/raft_log.hpp"

#include <algorithm>
#include <array>
#include <ranges>

namespace hot_backup {
namespace {

// Together with what follows, an extent that is shorter is stored anew.
constexpr std::uint64_t short_extent = std::uint64_t{1} << 20;
// Storing this much again costs less than depending on one more pack.
constexpr std::uint64_t tiny_tail = std::uint64_t{16} << 10;
// What changes in place does so here and there. In so many blocks, and no smaller ones, most of a
// file stays what was copied.
constexpr std::uint64_t blocks_in_place = 16;
constexpr std::size_t least_block_in_place = std::size_t{16} << 10;

// The last bytes of what is copied, as they were stored. Later they tell whether a file that only
// grows still begins with the copy.
class AnchorWindow {
public:
    explicit AnchorWindow(std::string bytes) : bytes_(std::move(bytes)) {}

    void append(std::string_view more) {
        more = more.substr(more.size() - std::min<std::size_t>(more.size(), anchor_size));
        const std::size_t kept = std::min<std::size_t>(bytes_.size(), anchor_size - more.size());
        bytes_.erase(0, bytes_.size() - kept);
        bytes_.append(more);
    }
    Digest digest() const { return checksum(bytes_); }

private:
    std::string bytes_;
};

// A log that was truncated may be as long again, and parts of the copy may be older than the
// truncation, others not. Its first bytes are the oldest of the copy.
bool has_same_head(const Descriptor& file, const CopyTask& task) {
    const FileCopy& before = *task.before;
    return before.head_size == 0 ||
           checksum(read_string(file, task.path, 0, before.head_size)) == before.head;
}

// The last bytes of the earlier copy, if the file still begins with it.
std::optional<std::string> earlier_window(const Descriptor& file, const NodeFileStatus& status,
                                          const CopyTask& task) {
    const FileCopyPtr& before = task.before;
    if (!before || !before->extendable || !before->status.same_file(status) ||
        before->size > status.size || !has_same_head(file, task)) {
        return {};
    }
    const std::uint64_t size = std::min(before->size - before->front, anchor_size);
    std::string window = read_string(file, task.path, before->size - size, size);
    return checksum(window) == before->anchor ? std::optional(std::move(window)) : std::nullopt;
}

// What lies behind the last entry is no part of an image: Ra makes a new file when it starts.
void plan_raft_log(const Descriptor& file, const CopyTask& task, bool extends, ReadPlan& plan) {
    plan.only_grows = true;
    if (may_be_allocated_ahead(file, task.path, plan.size)) {
        const std::uint64_t from = extends && task.before->whole_entries ? task.before->size : 0;
        const auto end = raft_log_end(file, task.path, from, plan.size);
        plan.only_grows = plan.whole_entries = end.has_value();
        plan.size = end.value_or(plan.size);
    }
}

// What of the file its rule and its first bytes promise to stay. `extends`: it still begins with
// the earlier copy.
void apply_rule(const Descriptor& file, const CopyTask& task, bool extends, ReadPlan& plan) {
    switch (task.rule) {
        case CopyRule::append_only:
            plan.only_grows = true;
            break;
        case CopyRule::raft_log:
            plan_raft_log(file, task, extends, plan);
            break;
        case CopyRule::raft_segment:
            if (const auto end =
                    raft_index_end(read_string(file, task.path, 0, raft_header_size))) {
                plan.front = std::min(*end, plan.size);
                plan.only_grows = true;
            }
            break;
        case CopyRule::truncated_log:
            plan.extendable = plan.has_head = true;
            break;
        case CopyRule::message_store:
            // Only the highest number grows. Once another file has it, this one may be rewritten at
            // any time, so its last bytes are not to be read after the stop.
            plan.extendable = task.highest;
            break;
        case CopyRule::in_place:
        case CopyRule::combine_in_flight:
        case CopyRule::left_out:
            break;
    }
    plan.extendable = plan.extendable || plan.only_grows;
    plan.from = plan.front;
}

// The same one while the file does not double.
std::size_t block_in_place(std::uint64_t size, std::size_t most) {
    std::size_t block = least_block_in_place;
    while (block < most && block * blocks_in_place < size) {
        block *= 2;
    }
    return std::min(block, most);
}

// Stores consecutive blocks: as they are, or those of a replica in its chunks.
class NewBytes {
public:
    NewBytes(const CopyContext& context, const ReadPlan& plan)
        : context_(context),
          kind_(context.store_chunks ? plan.replica : ReplicaKind::none),
          // Members move entries into segments at different times, and a stream's replica may catch
          // up.
          may_be_old_(
              kind_ == ReplicaKind::raft_entries ||
              (kind_ == ReplicaKind::stream && plan.size - plan.from >= context.block_size)) {}

    void add(std::uint64_t offset, std::string_view bytes, bool are_last,
             std::vector<Extent>& extents) {
        if (kind_ == ReplicaKind::none) {
            extents.push_back(context_.store(bytes));
            return;
        }
        end_ = offset + bytes.size();
        // Only the chunk that spans two blocks is copied.
        auto chunks = complete_rest(bytes, are_last);
        if (chunks.empty() && !rest_.empty()) {
            return;
        }
        for (const auto chunk : cut_chunks(kind_, end_ - bytes.size(), bytes, are_last)) {
            chunks.push_back(chunk);
            bytes.remove_prefix(chunk.size());
        }
        extents.append_range(std::views::as_rvalue(context_.store_chunks(chunks, may_be_old_)));
        rest_ = bytes;
    }

    void flush(std::vector<Extent>& extents) {
        if (!rest_.empty()) {
            add(end_, {}, true, extents);
        }
    }

private:
    // Moves the first `bytes` to the rest until its chunks cover it. None: all were not enough.
    std::vector<std::string_view> complete_rest(std::string_view& bytes, bool are_last) {
        constexpr std::size_t step = std::size_t{256} << 10;
        const auto carried = rest_.size();
        for (std::size_t taken = 0; carried > 0 && (taken == 0 || taken < bytes.size());
             taken += step) {
            rest_ += bytes.substr(taken, step);
            auto chunks = cut_chunks(kind_, end_ - bytes.size() - carried, rest_,
                                     are_last && taken + step >= bytes.size());
            const auto covered =
                chunks.empty()
                    ? 0
                    : static_cast<std::size_t>(chunks.back().data() - chunks.front().data()) +
                          chunks.back().size();
            if (covered >= carried) {
                bytes.remove_prefix(covered - carried);
                return chunks;
            }
        }
        return {};
    }

    const CopyContext& context_;
    const ReplicaKind kind_;
    const bool may_be_old_;
    std::string rest_;
    std::uint64_t end_ = 0;  // of the bytes that were added
};

// Stores the parts of one file and collects their extents.
class Storing {
public:
    Storing(CopyContext& context, const FileCopyPtr& before, const ReadPlan& plan,
            const Fetch& fetch)
        : context_(context),
          blocks_(before, plan, context.block_size),
          fetch_(fetch),
          chunks_(context, plan) {}

    // False when the file ends before `to`.
    bool store(std::uint64_t from, std::uint64_t to, AnchorWindow* window,
               std::vector<Extent>& extents) {
        while (from < to) {
            const Blocks::Block block = blocks_.at(from, to);
            const auto fetched = fetch_(from, block.size);
            if (!fetched) {
                chunks_.flush(extents);
                extents.push_back(*block.earlier);
                from += block.size;
                continue;
            }
            const std::string_view bytes = *fetched;
            if (bytes.size() < block.size || context_.ended) {
                return false;
            }
            context_.read_bytes += block.size;
            if (from == 0) {
                head_ = bytes.substr(0, head_size);
            }
            const bool same = block.earlier != nullptr && block.earlier->digest == checksum(bytes);
            if (same) {
                chunks_.flush(extents);
                extents.push_back(*block.earlier);
            } else {
                chunks_.add(from, bytes, from + block.size == to, extents);
            }
            if (window != nullptr) {
                window->append(bytes);
            }
            from += block.size;
        }
        return true;
    }
    const std::string& head() const { return head_; }

private:
    CopyContext& context_;
    Blocks blocks_;
    const Fetch& fetch_;
    NewBytes chunks_;
    std::string head_;  // the first bytes of the file, if they were stored
};

}  // namespace

std::size_t begin_of_short_ones(std::span<const Extent> extents, std::size_t first,
                                std::size_t block, std::uint64_t added) {
    const std::uint64_t limit = std::min<std::uint64_t>(short_extent, block);
    std::size_t begin = extents.size();
    for (std::uint64_t size = 0; begin > first; --begin) {
        const std::uint64_t length = extents[begin - 1].size;
        const bool is_too_long = size + length > tiny_tail && length > 2 * (size + added);
        size += length;
        if (size >= limit || is_too_long) {
            break;
        }
    }
    return begin;
}

Blocks::Blocks(const FileCopyPtr& before, const ReadPlan& plan, std::size_t most)
    : block_(plan.block), most_(most) {
    if (before) {
        extents_ = before->extents;
        if (plan.size > before->size) {
            extents_ = extents_.first(
                begin_of_short_ones(extents_, 0, plan.block, plan.size - before->size));
        }
    }
}

Blocks::Block Blocks::at(std::uint64_t offset, std::uint64_t end) {
    while (next_ < extents_.size() && offset_ < offset) {
        offset_ += extents_[next_].size;
        ++next_;
    }
    std::uint64_t size = std::min<std::uint64_t>(end - offset, block_);
    if (next_ < extents_.size()) {
        const Extent& extent = extents_[next_];
        if (offset_ == offset && extent.size <= most_ && extent.size <= end - offset) {
            return {static_cast<std::size_t>(extent.size), &extent};
        }
        // Up to where one begins again.
        size = std::min(size, offset_ > offset ? offset_ - offset : extent.size);
    }
    return {static_cast<std::size_t>(size), nullptr};
}

ReadPlan plan_read(const Descriptor& file, const NodeFileStatus& status, const CopyTask& task,
                   std::size_t block_size) {
    ReadPlan plan;
    plan.size = status.size;
    plan.replica = replica_kind(task.rule, task.path);
    plan.block =
        task.rule == CopyRule::in_place ? block_in_place(status.size, block_size) : block_size;
    auto window = earlier_window(file, status, task);
    apply_rule(file, task, window.has_value(), plan);
    if (window && plan.extendable && task.before->front == plan.front &&
        task.before->size <= plan.size) {
        plan.from = task.before->size;
        plan.window = std::move(*window);
    }
    return plan;
}

std::shared_ptr<FileCopy> store_contents(CopyContext& context, const NodeFileStatus& status,
                                         const ReadPlan& plan, const FileCopyPtr& before,
                                         const Fetch& fetch) {
    auto copy = std::make_shared<FileCopy>();
    copy->status = status;
    copy->size = plan.size;
    copy->front = plan.front;
    copy->extendable = plan.extendable;
    copy->whole_entries = plan.whole_entries;
    Storing storing(context, before, plan, fetch);
    if (!storing.store(0, plan.front, nullptr, copy->extents)) {
        return nullptr;
    }
    copy->front_extents = copy->extents.size();
    if (plan.from > plan.front) {
        copy->extents.insert(
            copy->extents.end(),
            before->extents.begin() + static_cast<std::ptrdiff_t>(before->front_extents),
            before->extents.end());
    }
    AnchorWindow window(plan.window);
    if (!storing.store(plan.from, plan.size, plan.extendable ? &window : nullptr, copy->extents)) {
        return nullptr;
    }
    copy->anchor = window.digest();
    if (plan.has_head) {
        const bool extends = plan.from > 0;
        copy->head_size = extends ? before->head_size : storing.head().size();
        copy->head = extends ? before->head : checksum(storing.head());
    }
    return copy;
}

std::string_view read_limited(const CopyContext& context, RateLimiter& limiter,
                              const Descriptor& file, const std::string& path, std::uint64_t offset,
                              std::span<char> buffer) {
    std::size_t filled = 0;
    while (filled < buffer.size() && !context.ended) {
        const std::size_t part = limiter.take(buffer.size() - filled);
        const std::size_t count =
            read_at(file, path, offset + filled, buffer.subspan(filled, part));
        filled += count;
        if (count < part) {
            break;
        }
    }
    return {buffer.data(), filled};
}

FileCopyPtr copy_file(CopyContext& context, RateLimiter& limiter, CopyTask task,
                      std::span<char> buffer) {
    const std::int64_t read_at_ns = wall_clock_ns();
    const Descriptor file = open_regular_file(task.path);
    if (!file) {
        return nullptr;
    }
    const NodeFileStatus status = status_of(file, task.path);
    if (status.kind != NodeFileKind::file) {
        return nullptr;
    }
    task.before = confirmed(file, status, task, context.block_size);
    const ReadPlan plan = plan_read(file, status, task, context.new_block_size);
    // Many small blocks are read at once.
    const std::size_t ahead = plan.block < buffer.size() ? buffer.size() : 0;
    std::uint64_t held_from = 0;
    std::string_view held;
    const Fetch fetch = [&](std::uint64_t offset, std::size_t size) {
        if (offset < held_from || offset + size > held_from + held.size()) {
            const auto wanted =
                std::max<std::uint64_t>(size, std::min<std::uint64_t>(ahead, plan.size - offset));
            held = read_limited(context, limiter, file, task.path, offset, buffer.first(wanted));
            held_from = offset;
        }
        return held.substr(offset - held_from, size);
    };
    const auto copy = store_contents(context, status, plan, task.before, fetch);
    if (copy) {
        copy->read_at_ns = read_at_ns;
    }
    return copy;
}

}  // namespace hot_backup
