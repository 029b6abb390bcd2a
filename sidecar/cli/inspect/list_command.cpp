#include "sidecar/base/moment.hpp"
#include "sidecar/base/parallel.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/inspect/list_etag.hpp"
#include "sidecar/cli/inspect/list_table.hpp"
#include "sidecar/cli/output/annotations_output.hpp"
#include "sidecar/cli/output/cluster_output.hpp"
#include "sidecar/cli/output/cluster_parts_output.hpp"
#include "sidecar/cli/output/summary_output.hpp"
#include "sidecar/cli/output/verdict_output.hpp"
#include "sidecar/diagnostics/backup_description.hpp"
#include "sidecar/diagnostics/backup_facts.hpp"
#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/lineage/lineage.hpp"
#include "sidecar/repository/maintenance/doubtful_parts.hpp"
#include "sidecar/repository/maintenance/manual_backup.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>
#include <optional>

namespace hot_backup {
namespace {

struct ListArguments {
    RepositoryArguments repository;
    std::optional<NodeState> node_state;  // from the plugin
    std::string source;                   // a node or cluster
    std::vector<std::string> tags;
    std::optional<Timestamp> since;
    std::optional<Timestamp> until;
    std::optional<std::size_t> latest;  // how many of the newest
    bool parts = false;
    std::optional<std::string> unless;  // a stamp from an earlier run
    bool only_changes = false;          // since that stamp

    bool filters() const { return !source.empty() || !tags.empty() || since || until; }
};

void bind_list(CLI::App& command, ListArguments& arguments) {
    add_repository(command, arguments.repository);
    command.add_flag("--parts", arguments.parts, "Also list each node's part of a cluster backup.");
    auto* unless = add_value(command, "--unless", "STAMP", arguments.unless,
                             "For scripts: list only if something has changed since this stamp.");
    unless->group(hidden_group)->needs("--json");
    add_value(command, "-n,--node", "NODE", arguments.source,
              "List only the backups that contain this node, or are of this cluster.")
        ->excludes(unless);
    add_tags(command, "--tag", arguments.tags,
             "List only the backups with this tag. If repeated, with all of them.")
        ->excludes(unless);
    add_time(command, "--since", arguments.since, "List only the backups from this time on.")
        ->excludes(unless);
    add_time(command, "--until", arguments.until, "List only the backups up to this time.")
        ->excludes(unless);
    add_value(command, "--latest", "N", arguments.latest,
              "List only the newest N of the matching backups.")
        ->check(CLI::Range(1, 1'000'000))
        ->excludes(unless);
    command
        .add_flag("--changes", arguments.only_changes,
                  "For scripts: list only the backups that are new or changed since the stamp.")
        ->group(hidden_group)
        ->needs(unless);
    add_node_state(command, arguments.node_state);
}

// An estimate: `list` does not read queues.
std::string messages_text(std::optional<std::uint64_t> messages) {
    return messages ? "~" + std::to_string(*messages) : "-";
}

// What is said of one manifest.
struct Entry {
    std::string id;
    std::string line;               // for people or for programs; empty: it is not listed
    std::vector<PlacedPart> parts;  // of a cluster's backup
    std::optional<ErrorCode> error;
    ListRow row;
};

// Reads manifests and puts them into words, in any thread.
class Describer {
public:
    Describer(const Repository& repository, const RepositoryOrigins& origins,
              const BackupJudge& judge, const ListArguments& arguments, const Output& output)
        : repository_(repository),
          judge_(judge),
          arguments_(arguments),
          at_hand_{repository},
          output_(output) {
        for (const BackupOrigin& origin : origins.readable) {
            absent_parts_[origin.id] = origin.absent_parts;
            if (origin.is_fenced) {
                fenced_timelines_[origin.id] = origin.timeline;
            }
        }
        try {
            annotations_.emplace(repository);
        } catch (const SystemError&) {
            // Backups are listed even where their marks cannot be.
        }
    }

    Entry describe(const std::string& id, bool is_cluster) const {
        Entry entry;
        entry.id = entry.row.id = id;
        try {
            is_cluster ? describe_cluster(entry) : describe_node(entry);
        } catch (const Error& error) {
            // Or it was deleted since it was listed.
            if (error.code() != ErrorCode::not_found) {
                describe_unreadable(entry, error);
            }
        }
        return entry;
    }

private:
    Annotations annotations_of(const Entry& entry) const {
        return annotations_ ? annotations_->read(entry.id)
                            : read_annotations(repository_, entry.id);
    }

    bool has_wanted_tags(const Entry& entry) const {
        return std::ranges::all_of(arguments_.tags, [&](const std::string& tag) {
            return std::ranges::binary_search(annotations_of(entry).tags, tag);
        });
    }

    // `manifest`: the summary of a node's backup, or the manifest of a cluster's.
    bool is_wanted(const Entry& entry, const auto& manifest) const {
        if (!arguments_.filters()) {
            return true;
        }
        const auto origin = origin_of(entry.id, manifest);
        const bool is_in_period = origin.instant >= arguments_.since.value_or(Timestamp::min()) &&
                                  origin.instant <= arguments_.until.value_or(Timestamp::max());
        return (arguments_.source.empty() || origin.is_of(arguments_.source)) && is_in_period &&
               has_wanted_tags(entry);
    }

    std::chrono::seconds age_of(Timestamp instant) const {
        return std::chrono::floor<std::chrono::seconds>(now_ - instant);
    }

    void describe_node(Entry& entry) const {
        const ManifestReader manifest(repository_.file_system(),
                                      repository_.manifest_path(entry.id), entry.id);
        const Summary& summary = manifest.summary();
        if (!is_wanted(entry, summary)) {
            return;
        }
        if (output_.json()) {
            for_programs(entry, to_json(entry.id, summary), manifest.path(),
                         origin_of(entry.id, summary));
        } else {
            for_people(entry, origin_of(entry.id, summary), summary, new_bytes(summary),
                       summary.cut ? format_pause(summary.cut->pause_us) : "-",
                       summary.node + (summary.not_bootable ? " (not bootable)" : ""));
        }
    }

    void describe_cluster(Entry& entry) const {
        const auto manifest = repository_.read_cluster(entry.id);
        if (!is_wanted(entry, manifest)) {
            return;
        }
        const auto& summary = manifest.summary;
        entry.parts = place_parts(at_hand_, entry.id, manifest);
        auto origin = origin_of(entry.id, manifest);
        if (const auto absent = absent_parts_.find(entry.id); absent != absent_parts_.end()) {
            origin.absent_parts = absent->second;
        }
        const bool is_fenced = fenced_timelines_.contains(entry.id);
        if (is_fenced) {
            origin.timeline = fenced_timelines_.at(entry.id);
        }
        if (output_.json()) {
            auto json = to_json(entry.id, manifest);
            if (is_fenced) {
                json["timeline"] = origin.timeline;
            }
            add_states(json, entry.parts);
            add_absent_parts(json, origin.absent_parts);
            for_programs(entry, std::move(json), repository_.cluster_path(entry.id), origin);
        } else {
            for_people(
                entry, origin, summary, summary.new_bytes, format_pause(summary.stop.pause_us),
                "cluster of " + std::to_string(manifest.parts.size()) + ": " + summary.cluster);
        }
    }

    // It is listed and not left out: it takes space, and the operator has to know.
    void describe_unreadable(Entry& entry, const Error& error) const {
        // It may be of any node, so only its tags can exclude it.
        if (!has_wanted_tags(entry)) {
            return;
        }
        entry.error = error.code();
        entry.row.state = "UNREADABLE";
        entry.row.problem = printable(error.what());
        OrderedJson json{{"backup", entry.id}, {"unreadable", error.what()}};
        add_annotations(json, annotations_of(entry));
        entry.line = output_.json() ? output_.summary_line(std::move(json))
                                    : entry.id + "  UNREADABLE: " + printable(error.what());
    }

    void for_people(Entry& entry, const BackupOrigin& origin, const BackupSummary& summary,
                    std::uint64_t new_bytes, const std::string& pause, std::string node) const {
        const Annotations annotations = annotations_of(entry);
        if (origin.timeline != initial_timeline) {
            node += " (timeline " + origin.timeline + ')';
        }
        const auto condition = judge_.judge(origin, annotations);
        auto& row = entry.row;
        row.state = list_state(condition, annotations);
        // In a full line, the node's column says that a backup is not bootable.
        if (!condition.problems.empty() && (origin.bootable || output_.width())) {
            row.problem = printable(describe_verdict({origin, condition}));
        }
        row.time = moment_text(origin.instant);
        row.age = format_age(age_of(origin.instant));
        row.size = format_bytes(summary.bytes);
        row.new_size = format_bytes(new_bytes);
        row.pause = pause;
        row.queues = std::to_string(origin.queues);
        row.messages = messages_text(origin.messages);
        row.checks = describe_checks(annotations, now_);
        row.node = printable(node);
        row.tags = printable(joined(annotations.tags, ","));
        row.is_protected = annotations.protection.has_value();
        if (const auto until = kept_until(summary); until > now_) {
            const auto time = moment_text(*until);
            row.kept_until = time.substr(0, time.find(' '));
        }
        entry.line = full_list_line(row);
    }

    void for_programs(Entry& entry, OrderedJson json, const Path& manifest,
                      const BackupOrigin& origin) const {
        json["manifest"] = manifest.string();
        json["encrypted"] = repository_.master_keys() != nullptr;
        json["age_seconds"] = age_of(origin.instant).count();
        const Annotations annotations = annotations_of(entry);
        add_annotations(json, annotations);
        add_verdict(json, judge_.judge(origin, annotations));
        entry.line = output_.summary_line(std::move(json));
    }

    const Repository& repository_;
    const BackupJudge& judge_;
    const ListArguments& arguments_;
    const std::vector<Repository> at_hand_;
    const Output& output_;
    const Timestamp now_ = now();
    std::optional<AnnotationIndex> annotations_;
    std::map<std::string, std::vector<std::string>> absent_parts_;  // by backup
    std::map<std::string, std::string> fenced_timelines_;           // by backup
};

// Goes through the manifests of a repository, the oldest first, and says what there is.
class Listing {
public:
    Listing(const Repository& repository, const ListArguments& arguments, Output& output)
        : repository_(repository),
          arguments_(arguments),
          output_(output),
          clusters_(repository.clusters()) {}

    // `only_changes`: `ids` are not all backups.
    void print(const std::vector<std::string>& ids, bool only_changes, const Describer& describer) {
        constexpr std::size_t at_once = 1000;  // what is read is some kilobytes each
        for (auto begin = first_to_list(ids, describer); begin < ids.size(); begin += at_once) {
            std::vector<Entry> entries(std::min(at_once, ids.size() - begin));
            for_each_index(entries.size(), repository_.file_system().reads_at_once(),
                           [&](std::size_t index) {
                               const auto& id = ids[begin + index];
                               entries[index] = describer.describe(id, is_cluster(id));
                           });
            std::ranges::for_each(entries, [&](const Entry& entry) { print(entry); });
        }
        if (!fitted_.empty()) {
            print_fitted_list(fitted_, output_.width().value(), output_);
        }
        if (backups_ == 0 && !only_changes) {
            output_.line((arguments_.filters() ? "no matching backups in " : "no backups in ") +
                         repository_.directory().string());
        }
        print_doubtful();
    }

    void throw_if_unreadable() const {
        if (unreadable_ > 0) {
            throw Error(code_,
                        std::to_string(unreadable_) + " of " + std::to_string(backups_) +
                            " backups in " + repository_.directory().string() + " cannot be read",
                        "Run `rabbitmq-hot-backup verify --all` for details.");
        }
    }

private:
    bool is_cluster(const std::string& id) const {
        return std::ranges::binary_search(clusters_, id);
    }

    std::size_t first_to_list(const std::vector<std::string>& ids,
                              const Describer& describer) const {
        auto first = arguments_.latest ? ids.size() : 0;
        for (std::size_t found = 0; first > 0 && found < arguments_.latest;) {
            const auto& id = ids[--first];
            found += describer.describe(id, is_cluster(id)).line.empty() ? 0U : 1U;
        }
        return first;
    }

    void print(const Entry& entry) {
        if (entry.line.empty()) {
            return;
        }
        const auto parts = arguments_.parts ? entry.parts : std::vector<PlacedPart>();
        if (output_.width()) {
            fitted_.emplace_back(entry.row).parts = parts;
        } else {
            if (backups_ == 0) {
                output_.line(full_list_heading());
            }
            output_.json() ? output_.json_line(entry.line) : output_.line(entry.line);
            print_parts(parts, output_);
        }
        ++backups_;
        unreadable_ += entry.error ? 1U : 0U;
        if (entry.error == ErrorCode::damaged) {
            code_ = ErrorCode::damaged;
        }
    }

    // They take space, and somebody has to settle them.
    void print_doubtful() const {
        for (const auto& [id, parts] : parts_in_doubt(repository_)) {
            std::string nodes;
            OrderedJson json{{"message_type", "in_doubt"}, {"backup", id}};
            for (const std::string& backup : parts) {
                auto node = repository_.node_of(backup);
                node = node.empty() ? backup : node;
                nodes += (nodes.empty() ? "" : ", ") + printable(node);
                json["parts"].push_back({{"node", node}, {"backup", backup}});
            }
            output_.paragraph(id + "  in doubt (" + nodes + "), not a backup");
            output_.message(json);
        }
    }

    const Repository& repository_;
    const ListArguments& arguments_;
    Output& output_;
    const std::vector<std::string> clusters_;
    std::vector<ListRow> fitted_;  // for a terminal, whose layout depends on all rows
    std::size_t backups_ = 0;
    std::size_t unreadable_ = 0;
    ErrorCode code_ = ErrorCode::failed;
};

// `repository`: null where there is none yet.
OrderedJson space_of(const Path& path, const Repository* repository) {
    const auto space = storage_of(path).space(nearest_existing(path));
    OrderedJson json{{"message_type", "repository"}, {"path", path.string()}};
    if (repository != nullptr) {
        json["encrypted"] = repository->master_keys() != nullptr;
    }
    if (space.total > 0) {
        json["free_bytes"] = space.available;
        json["total_bytes"] = space.total;
    }
    return json;
}

void report_space(const Path& path, const Repository* repository, Output& output) {
    if (!output.json()) {
        return;
    }
    auto json = space_of(path, repository);
    // What all backups together take.
    json["used_bytes"] = storage_of(path).used(path / "packs");
    output.message(json);
}

Repository open_or_report_space(const Path& path, Output& output) {
    try {
        return open_repository(path);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::not_found) {
            report_space(absolute_directory(path), nullptr, output);
        }
        throw;
    }
}

// Whether the list is as it was when `known` was its stamp. Who asks is told at once: reading the
// list may take a while.
bool is_unchanged(const ListEtag& stamp, const std::string& known, Output& output) {
    const bool changed = stamp.text() != known;
    output.message({{"message_type", "stamp"}, {"stamp", stamp.text()}, {"changed", changed}});
    output.finish();
    return !changed;
}

// A part may arrive long after its cluster manifest, and one that is removed leaves no trace.
void add_backups_with_changed_parts(std::set<std::string>& changed,
                                    const RepositoryOrigins& origins) {
    const auto has_changed = [&](const PartOrigin& part) { return changed.contains(part.backup); };
    for (const BackupOrigin& origin : origins.readable) {
        if (!origin.absent_parts.empty() || std::ranges::any_of(origin.parts, has_changed)) {
            changed.insert(origin.id);
        }
    }
}

ExitCode list_command(const ListArguments& arguments, Output& output) {
    const auto repository = open_or_report_space(arguments.repository.path, output);
    const HeldListing held(repository.file_system());
    std::optional<std::set<std::string>> changed;
    if (arguments.unless) {
        const ListEtag stamp(repository);
        if (is_unchanged(stamp, *arguments.unless, output)) {
            if (arguments.only_changes) {
                output.message(space_of(repository.directory(), &repository));
            } else {
                report_space(repository.directory(), &repository, output);
            }
            return exit_done;
        }
        if (arguments.only_changes) {
            changed = stamp.changed_since(*arguments.unless);
        }
    }
    const auto& node = arguments.node_state;
    const auto origins =
        read_origins(repository, node ? few_samples : 0, node.value_or(NodeState()));
    const auto judge = BackupJudge::for_display(repository).with_missing_packs(repository);
    auto ids = origins.ids();
    if (changed) {
        add_backups_with_changed_parts(*changed, origins);
        output.message({{"message_type", "names"}, {"backups", ids}});
        std::erase_if(ids, [&](const std::string& id) {
            return !changed->contains(id) && !judge.has_damage(id);
        });
    }
    Listing listing(repository, arguments, output);
    listing.print(ids, changed.has_value(),
                  Describer(repository, origins, judge, arguments, output));
    if (node) {
        const auto assessment = assess(repository, origins, *node, judge);
        auto json = to_json(assessment);
        const auto facts =
            gather_backup_facts(repository, origins, assessment, InspectionDepth::routine);
        json["facts"] = encode_backup_facts(facts);
        if (!facts.inspection.problem.empty()) {
            json["unreadable"] = facts.inspection.problem;
        }
        json["corrupt"] = assessment.corrupt;
        output.message(json);
    }
    if (repository.master_keys()) {
        output.paragraph("the repository is encrypted (" + std::string(encryption_name) + ')');
    }
    // Last, so that its space is that of now.
    report_space(repository.directory(), &repository, output);
    listing.throw_if_unreadable();
    return exit_done;
}

}  // namespace

void define_list(Commands& commands) {
    commands.add<ListArguments>({
        .name = "list",
        .description = "List the backups of a repository.",
        .examples = "  sudo rabbitmq-hot-backup list\n"
                    "  rabbitmq-hot-backup list --repository /mnt/backups --json\n",
        .bind = bind_list,
        .traits = [](const auto&) -> CommandTraits {
            return {.prints_data = true, .cache = CacheUse::routine};
        },
        .run = list_command,
    });
}

}  // namespace hot_backup
