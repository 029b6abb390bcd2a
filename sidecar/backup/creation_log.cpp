#include "sidecar/backup/creation_log.hpp"

#include "sidecar/base/version.hpp"
#include "sidecar/repository/maintenance/manual_backup.hpp"
#include "sidecar/repository/maintenance/undo_window.hpp"

#include <format>

namespace hot_backup {
namespace {

std::string decimal(double number, const char* unit) {
    return std::format("{:.1f} {}", number, unit);
}

std::string seconds_text(CreationLog::Clock::time_point since) {
    return decimal(std::chrono::duration<double>(CreationLog::Clock::now() - since).count(), "s");
}

std::string milliseconds_text(std::uint64_t microseconds) {
    return decimal(static_cast<double>(microseconds) / 1000, "ms");
}

std::string bytes_text(std::uint64_t bytes) {
    return bytes < 1'000'000 ? decimal(static_cast<double>(bytes) / 1000, "kB")
                             : decimal(static_cast<double>(bytes) / 1'000'000, "MB");
}

}  // namespace

void CreationLog::begun(const NodeIdentity& node, std::chrono::milliseconds max_pause,
                        std::uint64_t rate_limit) {
    log_.add("begin", "rabbitmq-hot-backup " + std::string(program_version) + " backs up " +
                          node.node + ", RabbitMQ " + node.rabbitmq_version + ", Erlang " +
                          node.erlang_version + "; maximum pause " +
                          std::to_string(max_pause.count()) + " ms, " +
                          (rate_limit > 0 ? bytes_text(rate_limit) + "/s" : "no rate limit"));
}

void CreationLog::manual() {
    log_.add(manual_event, std::string(manual_event_text));
}

void CreationLog::undo_needed(const std::string& reason) {
    log_.add(undo_needed_event, "an undo may need this backup: " + reason);
}

void CreationLog::undo_quiet() {
    log_.add(undo_quiet_event, "the undo log has recorded no accident");
}

void CreationLog::waited(Clock::time_point since) {
    has_waited_ = true;
    log_.add("wait", "acquired the repository lock after " + seconds_text(since));
}

void CreationLog::paced(std::uint64_t rate) {
    log_.add("pass", "the next pass is limited to " + bytes_text(rate) + "/s");
}

void CreationLog::passed(std::uint64_t number, const Pass& pass, Clock::time_point since) {
    const auto& left = pass.remainder;
    log_.add("pass", "pass " + std::to_string(number) + ": " + std::to_string(pass.files) +
                         " files, " + bytes_text(pass.bytes) + " in " + seconds_text(since) + "; " +
                         std::to_string(left.files) + " changed meanwhile, " +
                         bytes_text(left.memory_bytes) + " to read during the pause, " +
                         bytes_text(left.tail_bytes) + " after it");
}

void CreationLog::counted(const MessageTotals& totals) {
    log_.add("count", "the node counted " + std::to_string(totals.ready) + " messages ready and " +
                          std::to_string(totals.unacknowledged) + " unacknowledged in " +
                          std::to_string(totals.queues) + " queues");
}

void CreationLog::flushed(Clock::time_point since) {
    const auto microseconds = (Clock::now() - since) / std::chrono::microseconds(1);
    log_.add("count", "flushed and counted the queues in " +
                          milliseconds_text(static_cast<std::uint64_t>(microseconds)));
}

void CreationLog::checkpoint(const Checkpoint& checkpoint) {
    log_.add("checkpoint", "of " + checkpoint.store + ", activated in " +
                               milliseconds_text(checkpoint.activation_us));
}

void CreationLog::stopped(const CutSummary& cut) {
    log_.add("stop", "the node was paused for " + milliseconds_text(cut.pause_us) + " (" +
                         milliseconds_text(cut.acquisition_us) + " to suspend, " +
                         milliseconds_text(cut.hold_us) + " held), attempt " +
                         std::to_string(cut.attempts) + "; " + std::to_string(cut.files) +
                         " files checked, " + bytes_text(cut.memory_bytes) +
                         " read during the pause, " + bytes_text(cut.tail_bytes) +
                         " right after it");
}

void CreationLog::metadata(const MetadataSummary& metadata, std::uint64_t bytes) {
    log_.add("metadata", std::to_string(metadata.items) + " items, " + bytes_text(bytes));
}

}  // namespace hot_backup
