#include "sidecar/cli/create/created_backup.hpp"

#include "sidecar/cli/create/create_command.hpp"
#include "sidecar/cli/output/absent_files.hpp"
#include "sidecar/cli/output/coverage_output.hpp"
#include "sidecar/cli/output/summary_output.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/open.hpp"

#include <chrono>
#include <cstdint>
#include <utility>

namespace hot_backup {
namespace {

double seconds_between(Timestamp begin, Timestamp end) {
    return std::chrono::duration<double>(end - begin).count();
}

// ", 310.0 MB/s"; nothing for a time that no clock could measure.
std::string describe_speed(std::uint64_t bytes, double seconds) {
    if (seconds < 0.001) {
        return {};
    }
    const auto speed = static_cast<std::uint64_t>(static_cast<double>(bytes) / seconds);
    return ", " + format_bytes(speed) + "/s";
}

}  // namespace

void print_created(const BackupResult& result, const std::string& repository, bool has_tags,
                   const OrderedJson& more, Output& output) {
    const auto& summary = result.summary;
    output.line("backup " + result.id + " of " + printable(summary.node));
    output.line("  in " + printable(repository));
    output.line("  " + describe_counts(summary.counts));
    const double seconds = seconds_between(summary.started, summary.finished);
    output.line("  " + format_bytes(summary.bytes) + " in " +
                plural(summary.files, "file", "files") + ", " + format_duration(seconds) +
                describe_speed(summary.bytes, seconds));
    output.line("  " + describe_stored(summary.bytes, summary.stored_bytes, new_bytes(summary)));
    if (summary.cut) {
        output.line("  pause " + describe_cut(*summary.cut));
    }
    if (summary.not_bootable) {
        output.line("  not bootable: " + printable(*summary.not_bootable));
    }
    const auto opened = open_repository(repository);
    const auto tags =
        has_tags ? read_annotations(opened, result.id).tags : std::vector<std::string>();
    if (!tags.empty()) {
        output.line("  tags " + printable(joined(tags, ", ")));
    }
    auto json = to_json(result.id, summary);
    report_creation(result.warnings, summary.coverage, json, output);
    const auto absent = absent_files(opened, result.id);
    print_absent_files(absent, output);
    json["repository"] = repository;
    json["tags"] = tags;
    json["absent_files"] = to_json(absent);
    json.update(more);
    output.summary(std::move(json));
}

}  // namespace hot_backup
