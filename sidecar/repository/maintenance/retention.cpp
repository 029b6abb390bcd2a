#include "sidecar/repository/maintenance/retention.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <utility>

namespace hot_backup {
namespace {

// Tells one period from another.
using Period = std::pair<std::int64_t, std::int64_t>;

using LocalTime = std::chrono::local_time<std::chrono::microseconds>;

std::chrono::year_month_day date_of(LocalTime time) {
    return std::chrono::year_month_day{std::chrono::floor<std::chrono::days>(time)};
}

std::chrono::local_days monday_of(LocalTime time) {
    const auto day = std::chrono::floor<std::chrono::days>(time);
    return day - (std::chrono::weekday{day} - std::chrono::Monday);
}

Period period_of(RetentionReason rule, Timestamp time, std::chrono::seconds offset) {
    const LocalTime local{time.time_since_epoch() + offset};
    const auto date = date_of(local);
    switch (rule) {
        // When clocks are put back, an hour and its minutes come twice.
        case RetentionReason::minutely:
            return {std::chrono::floor<std::chrono::minutes>(local).time_since_epoch().count(),
                    offset.count()};
        case RetentionReason::hourly:
            return {std::chrono::floor<std::chrono::hours>(local).time_since_epoch().count(),
                    offset.count()};
        case RetentionReason::daily:
            return {std::chrono::local_days{date}.time_since_epoch().count(), 0};
        case RetentionReason::weekly:
            return {monday_of(local).time_since_epoch().count(), 0};
        case RetentionReason::monthly:
            return {int{date.year()}, unsigned{date.month()}};
        default:
            return {int{date.year()}, 0};
    }
}

// The backups of one node, the newest first, and what is decided about them. The decisions are
// valid for those that lack exactly `absent_parts`.
class Group {
public:
    explicit Group(std::vector<std::string> absent_parts)
        : absent_parts_(std::move(absent_parts)) {}

    void add(const RetentionBackup& backup, RetentionReasons& reasons) {
        members_.push_back({&backup, &reasons});
    }

    void decide(const RetentionRules& rules, const UtcOffset& offset, Timestamp now) {
        std::sort(members_.begin(), members_.end(), [](const Member& a, const Member& b) {
            return std::tie(a.backup->position, a.backup->id) >
                   std::tie(b.backup->position, b.backup->id);
        });
        const auto lacks_more = [&](const RetentionBackup* backup) {
            return !std::ranges::includes(absent_parts_, backup->absent_parts);
        };
        const auto all = members_;
        std::erase_if(members_, [&](const Member& member) { return lacks_more(member.backup); });
        const RetentionBackup& newest = *members_.front().backup;
        keep_within(rules.within, newest.superseded ? std::min(now, newest.instant) : now);
        keep_last(rules.last);
        const std::array<std::pair<RetentionReason, unsigned>, 6> periodic{
            {{RetentionReason::minutely, rules.minutely},
             {RetentionReason::hourly, rules.hourly},
             {RetentionReason::daily, rules.daily},
             {RetentionReason::weekly, rules.weekly},
             {RetentionReason::monthly, rules.monthly},
             {RetentionReason::yearly, rules.yearly}}};
        for (const auto& [rule, count] : periodic) {
            keep_one_of_each_period(rule, count, offset);
        }
        keep_marked();
        if (rules.manual) {
            keep_manual(now);
        }
        keep_awaiting_parts(now);
        keep_newest_good();
        keep_last_without(all, &RetentionBackup::lacks_messages);
        keep_last_without(all, &RetentionBackup::needs_other_repository);
        keep_last_without(all, lacks_more);
        keep_damaged_unless_better_is_kept();
    }

private:
    struct Member {
        const RetentionBackup* backup;
        RetentionReasons* reasons;

        bool damaged() const { return backup->intact == false; }
        bool intact() const { return backup->intact == true; }
        bool usable() const { return !damaged() && !backup->drill_failed; }
    };

    // It takes no other one's place, so a damaged one stays, too: much of it can be had.
    void keep_within(std::chrono::milliseconds time, Timestamp now) {
        for (const Member& member : members_) {
            if (time.count() > 0 && now - member.backup->instant < time) {
                member.reasons->push_back(RetentionReason::within);
            }
        }
    }

    void keep_last(unsigned count) {
        for (const Member& member : members_) {
            if (count > 0 && !member.damaged()) {
                member.reasons->push_back(RetentionReason::last);
                count -= member.usable() ? 1U : 0U;
            }
        }
    }

    void keep_one_of_each_period(RetentionReason rule, unsigned count, const UtcOffset& offset) {
        // A set, because the clock may have gone back.
        std::set<Period> seen;
        for (const Member& member : members_) {
            if (seen.size() == count) {
                return;
            }
            if (member.damaged()) {
                continue;
            }
            const Timestamp instant = member.backup->instant;
            const Period period = period_of(rule, instant, offset(instant));
            if (member.usable() ? seen.insert(period).second : !seen.contains(period)) {
                member.reasons->push_back(rule);
            }
        }
    }

    void keep_marked() {
        for (const Member& member : members_) {
            if (member.backup->is_tagged) {
                member.reasons->push_back(RetentionReason::tag);
            }
            if (member.backup->is_protected) {
                member.reasons->push_back(RetentionReason::is_protected);
            }
        }
    }

    void keep_manual(Timestamp now) {
        for (const Member& member : members_) {
            if (member.backup->kept_until > now) {
                member.reasons->push_back(RetentionReason::manual);
            }
        }
    }

    // Otherwise the fastest node would delete each of its parts before the others arrive.
    void keep_awaiting_parts(Timestamp now) {
        for (const Member& member : members_) {
            if (member.backup->absent_parts.empty()) {
                return;
            }
            if (now - member.backup->instant < std::chrono::days(1)) {
                member.reasons->push_back(RetentionReason::awaits_parts);
            }
        }
    }

    // Of those known to be intact; else of those that nobody found to be damaged; else of all.
    void keep_newest_good() {
        const auto newest = [&](auto&& is_good) {
            return std::find_if(members_.begin(), members_.end(), is_good);
        };
        auto found = newest([](const Member& member) { return member.intact(); });
        auto reason = RetentionReason::newest_intact;
        if (found == members_.end()) {
            found = newest([](const Member& member) { return member.usable(); });
            reason = RetentionReason::newest_readable;
        }
        if (found == members_.end()) {
            found = members_.begin();
        }
        found->reasons->push_back(reason);
    }

    static void keep_last_without(const std::vector<Member>& all,
                                  const std::function<bool(const RetentionBackup*)>& lack) {
        const auto lacks = [&](const Member& member) { return lack(member.backup); };
        const auto found = std::ranges::find_if(
            all, [&](const Member& member) { return member.usable() && !lacks(member); });
        if (found != all.end() && std::any_of(all.begin(), found, lacks) &&
            !std::ranges::contains(*found->reasons, RetentionReason::last_complete)) {
            found->reasons->push_back(RetentionReason::last_complete);
        }
    }

    // Better is a newer one that is intact: most of a recent backup can be had from it although it
    // is damaged, and none of it from one that is older.
    void keep_damaged_unless_better_is_kept() {
        bool better = false;
        for (const Member& member : members_) {
            if (!better && member.damaged() && member.reasons->empty()) {
                member.reasons->push_back(RetentionReason::no_intact_is_kept);
            }
            better = better || (member.intact() && !member.reasons->empty());
        }
    }

    std::vector<std::string> absent_parts_;
    std::vector<Member> members_;
};

}  // namespace

std::string_view name_of(RetentionReason reason) {
    switch (reason) {
        case RetentionReason::within:
            return "within";
        case RetentionReason::last:
            return "last";
        case RetentionReason::minutely:
            return "minutely";
        case RetentionReason::hourly:
            return "hourly";
        case RetentionReason::daily:
            return "daily";
        case RetentionReason::weekly:
            return "weekly";
        case RetentionReason::monthly:
            return "monthly";
        case RetentionReason::yearly:
            return "yearly";
        case RetentionReason::is_protected:
            return "protected";
        case RetentionReason::newest_intact:
            return "newest_intact";
        case RetentionReason::newest_readable:
            return "newest_readable";
        case RetentionReason::unreadable:
            return "unreadable";
        case RetentionReason::no_intact_is_kept:
            return "no_intact_is_kept";
        case RetentionReason::locked:
            return "locked";
        case RetentionReason::pinned:
            return "pinned";
        case RetentionReason::other_node:
            return "other_node";
        case RetentionReason::other_identity:
            return "other_identity";
        case RetentionReason::other_timeline:
            return "other_timeline";
        case RetentionReason::undo:
            return "undo";
        case RetentionReason::tag:
            return "tag";
        case RetentionReason::manual:
            return "manual";
        case RetentionReason::last_complete:
            return "last_complete";
        case RetentionReason::awaits_parts:
            return "awaits_parts";
        case RetentionReason::departed_node:
            return "departed_node";
        case RetentionReason::after_departure:
            return "after_departure";
        case RetentionReason::message_log:
            return "message_log";
        case RetentionReason::message_log_start:
            return "message_log_start";
    }
    return "";
}

std::vector<RetentionReasons> apply_retention(const std::vector<RetentionBackup>& backups,
                                              const RetentionRules& rules, const UtcOffset& offset,
                                              Timestamp now) {
    std::vector<RetentionReasons> reasons(backups.size());
    std::map<std::pair<std::string_view, bool>, std::vector<std::size_t>> nodes;
    for (std::size_t i = 0; i < backups.size(); ++i) {
        // It must not take the place of the last backup before an accident.
        if (backups[i].is_for_undo && now - backups[i].instant < std::chrono::days(1)) {
            reasons[i].push_back(RetentionReason::undo);
        } else if (backups[i].readable) {
            nodes[{backups[i].node, backups[i].bootable}].push_back(i);
        } else {
            reasons[i].push_back(RetentionReason::unreadable);
        }
    }
    for (const auto& [node, indexes] : nodes) {
        std::set<std::vector<std::string>> absences;
        for (const std::size_t i : indexes) {
            absences.insert(backups[i].absent_parts);
        }
        for (const auto& absent : absences) {
            Group group(absent);
            std::vector<RetentionReasons> ignored(backups.size());
            for (const std::size_t i : indexes) {
                group.add(backups[i], backups[i].absent_parts == absent ? reasons[i] : ignored[i]);
            }
            group.decide(rules, offset, now);
        }
    }
    return reasons;
}

}  // namespace hot_backup
