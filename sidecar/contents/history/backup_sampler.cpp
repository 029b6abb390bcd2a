#include "sidecar/contents/history/backup_sampler.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/parallel.hpp"
#include "sidecar/contents/history/listing_cache.hpp"
#include "sidecar/repository/annotations.hpp"

#include <algorithm>
#include <bit>
#include <cmath>

namespace hot_backup {
namespace {

// The backups after which `total` dropped, the largest drop first, each with its successor.
std::vector<std::size_t> largest_drops(const std::vector<const BackupOrigin*>& backups,
                                       std::size_t limit, const auto& total) {
    std::vector<std::pair<std::uint64_t, std::size_t>> drops;
    for (std::size_t index = 0; index + 1 < backups.size(); ++index) {
        const std::uint64_t before = total(*backups[index]);
        const std::uint64_t after = total(*backups[index + 1]);
        if (after < before) {
            drops.emplace_back(before - after, index);
        }
    }
    std::ranges::sort(drops, std::greater{});
    drops.resize(std::min(drops.size(), limit));
    std::vector<std::size_t> indexes;
    for (const auto& drop : drops) {
        indexes.insert(indexes.end(), {drop.second, drop.second + 1});
    }
    return indexes;
}

// Selects mostly the same backups after others were added or deleted, so that their listings are
// cached. Half are spread over the series, and half are ever denser towards its end.
std::vector<std::size_t> stable_sample(const BackupSeries& series) {
    const std::size_t size = series.backups.size();
    const auto half = static_cast<double>(series.samples) / 2;
    const auto at_each_age = half / std::log(static_cast<double>(size));
    std::vector<std::size_t> indexes;
    for (std::size_t age = 1; age <= size; ++age) {
        const auto lot = std::hash<std::string>()(series.backups[size - age]->id);
        if (static_cast<double>(lot) / static_cast<double>(SIZE_MAX) <
            half / static_cast<double>(size) + at_each_age / static_cast<double>(age)) {
            indexes.push_back(size - age);
        }
    }
    return indexes;
}

std::vector<std::size_t> sampling_order(const BackupSeries& series) {
    const auto& backups = series.backups;
    constexpr std::size_t of_each_kind = 8;
    const std::size_t size = backups.size();
    std::vector<std::size_t> order;
    std::vector<bool> taken(size);
    const auto take = [&](std::size_t index) {
        if (!taken[index]) {
            taken[index] = true;
            order.push_back(index);
        }
    };
    for (std::size_t age = 0; age < std::min(size, of_each_kind); ++age) {
        take(size - 1 - age);
    }
    const auto queues = [](const BackupOrigin& origin) { return origin.queues; };
    const auto messages = [](const BackupOrigin& origin) { return origin.messages.value_or(0); };
    std::ranges::for_each(largest_drops(backups, of_each_kind, queues), take);
    std::ranges::for_each(largest_drops(backups, of_each_kind, messages), take);
    if (size > 0) {
        take(0);
    }
    if (series.samples > 0 && series.samples < size) {
        std::ranges::for_each(stable_sample(series), take);
        return order;
    }
    for (std::size_t stride = std::bit_floor(size); stride > 0; stride /= 2) {
        for (std::size_t age = 0; age < size; age += stride) {
            take(size - 1 - age);
        }
    }
    return order;
}

void report_backups(const BackupSeries& series, const char* task, std::size_t done,
                    std::size_t total, const ReadDeadline& deadline) {
    if (series.progress) {
        auto work = WorkDone::backups(done, total);
        work.deadline = deadline.end();
        series.progress(task, work);
    }
}

}  // namespace

// The cache must not hide corruption that a verification has found since it was filled.
struct BackupSampler::Sources {
    explicit Sources(const BackupSeries& series) {
        try {
            annotations.emplace(series.repositories.front());
            const auto is_intact = [](const Repository& other) {
                return AnnotationIndex(other).damaged_packs().empty();
            };
            if (series.cache && annotations->damaged_packs().empty() &&
                std::all_of(series.repositories.begin() + 1, series.repositories.end(),
                            is_intact)) {
                cache.emplace(series.repositories, reader, *series.cache);
            }
        } catch (const Error&) {
            throw_if_interrupted();
        }
    }

    std::optional<AnnotationIndex> annotations;
    ListingReader reader;
    std::optional<ListingCache> cache;
};

ReadDeadline::ReadDeadline(const std::optional<ReadBudget>& budget) {
    if (budget) {
        end_ = std::chrono::steady_clock::now() + std::chrono::milliseconds(budget->time) / 2;
    }
}

BackupSampler::BackupSampler(const BackupSeries& series, Consume consume)
    : series_(series),
      sources_(std::make_unique<Sources>(series)),
      consume_(std::move(consume)),
      order_(sampling_order(series)),
      tried_(series.backups.size()) {}

BackupSampler::~BackupSampler() = default;

void BackupSampler::sample(const ReadDeadline& deadline) {
    for (std::size_t age = 0; age < tried_.size() && unreadable_.size() == age; ++age) {
        read(tried_.size() - 1 - age);
    }
    std::size_t done = 0;
    for_each_index(order_.size(), series_.repositories.front().file_system().reads_at_once(),
                   [&](std::size_t place) {
                       if (!deadline.has_passed()) {
                           read(order_[place]);
                           const std::lock_guard lock(mutex_);
                           report_backups(series_, "list queues", ++done, order_.size(), deadline);
                       }
                   });
}

void BackupSampler::read(std::size_t index) {
    {
        const std::lock_guard lock(mutex_);
        if (tried_[index]) {
            return;
        }
        tried_[index] = true;
    }
    const auto& id = series_.backups[index]->id;
    try {
        throw_if_interrupted();
        auto& [annotations, reader, cache] = *sources_;
        const auto verified = (annotations ? annotations->read(id)
                                           : read_annotations(series_.repositories.front(), id))
                                  .verified;
        const bool damaged = verified && verified->findings > 0;
        const auto queues = cache && !damaged
                                ? cache->read(*series_.backups[index])
                                : reader.read(find_backup_set(series_.repositories, id));
        const std::lock_guard lock(mutex_);
        consume_(index, queues, damaged);
    } catch (const Error& error) {
        throw_if_interrupted();
        if (series_.repositories.front().has_backup(id)) {  // not pruned since it was listed
            const std::lock_guard lock(mutex_);
            unreadable_.push_back(
                {id, error.what() + (error.hint().empty() ? "" : ". " + error.hint())});
        }
    }
}

bool BackupSampler::count(std::size_t index, const std::vector<StoredQueue*>& queues) const {
    return count_messages(series_.repositories, series_.backups[index]->id, queues, series_.budget);
}

void BackupSampler::report_counted(std::size_t done, std::size_t total,
                                   const ReadDeadline& deadline) const {
    report_backups(series_, "count messages", done, total, deadline);
}

std::optional<std::size_t> BackupSampler::unread_between(std::size_t older,
                                                         std::size_t newer) const {
    std::vector<std::size_t> indexes;
    for (std::size_t index = older + 1; index < newer; ++index) {
        if (!tried_[index]) {
            indexes.push_back(index);
        }
    }
    return indexes.empty() ? std::nullopt : std::optional(indexes[indexes.size() / 2]);
}

std::size_t BackupSampler::unread() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(order_, [&](std::size_t index) { return !tried_[index]; }));
}

std::set<QueueName> BackupSampler::on_absent_nodes(std::size_t index) const try {
    const auto& backup = *series_.backups[index];
    return backup.missing_nodes().empty()
               ? std::set<QueueName>()
               : queues_of_missing_nodes(find_backup_set(series_.repositories, backup.id));
} catch (const Error&) {
    throw_if_interrupted();
    return {};
}

}  // namespace hot_backup
