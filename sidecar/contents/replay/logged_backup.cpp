#include "sidecar/contents/replay/logged_backup.hpp"

#include "sidecar/repository/format/log_pattern.hpp"

#include <algorithm>

namespace hot_backup {

BackupQueues& LoggedBackup::files() {
    if (!files_) {
        files_.emplace(backup_, options_.before_read, options_.caches, options_.shared);
        files_->allow_minority(options_.minority);
    }
    return *files_;
}

const DeadLetterRoutes& LoggedBackup::routes() {
    if (!routes_) {
        auto metadata = files().metadata();
        DeadLetterRoutes all(read_all_definitions(metadata, backup_.rabbitmq_version));
        all.add_transient(metadata);
        routes_ = std::move(all);
    }
    return *routes_;
}

const std::list<LoggedBackup::Slice>& LoggedBackup::slices() {
    if (slices_) {
        return *slices_;
    }
    auto& all = slices_.emplace();
    for (std::size_t node = 0; node < backup_.nodes.size(); ++node) {
        const auto& summary = backup_.nodes[node].summary;
        if (!summary.message_log) {
            continue;
        }
        try {
            auto& data = *files().directories().at(node);
            const auto file = data.find(slice_table_path);
            all.push_back({&summary, summary.message_log->from, summary.message_log->pattern, &data,
                           parse_slice_table(file ? data.read(*file, 0, file->size) : "")});
        } catch (const Error& error) {
            if (error.code() == ErrorCode::interrupted) {
                throw;
            }
            if (options_.unreadable) {
                options_.unreadable(error);
            }
        }
    }
    for (const auto& slice : all) {
        for (std::size_t number = 0; number < slice.table.logs.size(); ++number) {
            logs_.insert({slice.table.logs[number].queue, {&slice, number}});
        }
    }
    return all;
}

std::set<QueueName> LoggedBackup::active_queues(Timestamp from, Timestamp to) {
    std::set<QueueName> queues;
    for (const auto& slice : slices()) {
        for (const auto& log : slice.table.logs) {
            if (log.last_message != Timestamp() && log.last_message >= from &&
                log.first_message <= to) {
                queues.insert(log.queue);
            }
        }
        for (const auto& gap : slice.table.gaps) {
            if (!gap.queue.empty() && gap.to >= from && gap.from <= to) {
                queues.insert({gap.vhost, gap.queue});
            }
        }
    }
    return queues;
}

bool LoggedBackup::has_log(const QueueName& queue) {
    return !slices().empty() && logs_.contains(queue);
}

std::vector<LoggedBackup::Log> LoggedBackup::logs_of(const QueueName& queue, bool of_quorum_queue) {
    slices();
    std::vector<Log> logs;
    for (auto [found, end] = logs_.equal_range(queue); found != end; ++found) {
        if (const auto [slice, number] = found->second;
            slice->table.logs[number].is_quorum == of_quorum_queue) {
            logs.push_back(
                {slice, std::make_shared<SliceReader>(*slice->files, slice->table, number)});
        }
    }
    std::ranges::stable_sort(logs, {}, [](const Log& log) { return log.entries->log().opened; });
    return logs;
}

bool LoggedBackup::is_continued_by(const Slice& slice) const {
    return std::ranges::any_of(backup_.nodes, [&](const BackedUpNode& node) {
        return node.summary.node == slice.summary->node && node.summary.instant == slice.from;
    });
}

const std::map<std::string, LoggedBackup::UndoLog>& LoggedBackup::undo_logs() {
    if (undo_logs_) {
        return *undo_logs_;
    }
    std::map<std::string, UndoLog> logs;
    for (std::size_t node = 0; node < backup_.nodes.size(); ++node) {
        try {
            auto* data = files().directories().at(node);
            if (const auto file = data->find(undo_table_path)) {
                auto table = parse_undo_table(data->read(*file, 0, file->size));
                logs.emplace(backup_.nodes[node].summary.node, UndoLog{data, std::move(table)});
            }
        } catch (const Error& error) {
            if (!is_about_backup(error)) {
                throw;
            }
        }
    }
    return undo_logs_.emplace(std::move(logs));
}

const std::map<std::string, RaftOutline>& LoggedBackup::outlines() {
    if (outlines_) {
        return *outlines_;
    }
    auto& all = outlines_.emplace();
    for (std::size_t node = 0; node < backup_.nodes.size(); ++node) {
        auto* data = files().directories().at(node);
        const auto file = data->find(raft_outline_path);
        if (auto outline = parse_raft_outline(file ? data->read(*file, 0, file->size) : "")) {
            all.emplace(backup_.nodes[node].summary.node, std::move(*outline));
        }
    }
    return all;
}

std::set<QueueName> LoggedBackup::logged_queues() {
    std::set<QueueName> queues;
    for (const auto& slice : slices()) {
        for (const auto& log : slice.table.logs) {
            if (log.queue.vhost != unknown_vhost) {
                queues.insert(log.queue);
            }
        }
    }
    for (const auto& [name, log] : undo_logs()) {
        for (const auto& removal : log.table.removals) {
            queues.insert(removal.queue);
        }
    }
    return queues;
}

void LoggedBackup::close() {
    routes_.reset();
    undo_logs_.reset();
    outlines_.reset();
    logs_.clear();
    slices_.reset();
    files_.reset();
    options_.caches = nullptr;
    options_.unreadable = nullptr;
}

std::vector<ResultGap> LoggedBackup::Slice::gaps_of(const QueueName& queue) const {
    std::vector<ResultGap> gaps;
    for (const auto& gap : table.gaps) {
        if (gap.queue.empty() || (gap.queue == queue.name && gap.vhost == queue.vhost)) {
            gaps.push_back({gap.from, gap.to, gap.cause});
        }
    }
    return gaps;
}

const Summary* LoggedBackup::node(const std::string& name) const {
    const auto found = std::ranges::find_if(
        backup_.nodes, [&](const auto& one) { return one.summary.node == name; });
    return found != backup_.nodes.end() ? &found->summary : nullptr;
}

const LoggedBackup::Slice* LoggedBackup::slice_of(const std::string& name, const QueueName& queue) {
    const auto found = std::ranges::find(slices(), node(name), &Slice::summary);
    return found != slices().end() && (has_log(queue) || is_logged_by(found->pattern, queue))
               ? &*found
               : nullptr;
}

bool is_about_backup(const Error& error) {
    const auto code = error.code();
    return code == ErrorCode::failed || code == ErrorCode::damaged || code == ErrorCode::not_found;
}

std::string no_log_of(const std::string& node) {
    return "no backup has the message log of " + node + " for that time";
}

}  // namespace hot_backup
