#include "sidecar/repository/maintenance/backup_verification.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/repository/maintenance/cluster_parts.hpp"
#include "sidecar/repository/maintenance/repair.hpp"
#include "sidecar/repository/stored_snapshot.hpp"
#include "sidecar/repository/stored_statistics.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A bug in the writer can produce invalid data with valid checksums, so files in known formats are
// parsed completely.
void read_through(std::string_view path, VerifyReport& report, LastVerified& last,
                  const std::function<void()>& read) {
    const auto* file = last.files.find(path);
    if (file != nullptr && last.parsed.contains(path) && last.parsed.at(path) == file->extents) {
        return;
    }
    try {
        read();
        if (file != nullptr) {
            last.parsed[path] = file->extents;
        }
    } catch (const Error& error) {
        if (error.code() != ErrorCode::damaged) {
            throw;
        }
        Finding finding;
        finding.what = Finding::What::file;
        finding.name = path;
        finding.reason = error.what();
        report.findings.push_back(std::move(finding));
    }
}

void read_contents_through(const Repository& repository, VerifyReport& report,
                           JustRead& just_read) {
    const auto summary = repository.read_manifest(report.backup_id).summary();
    auto& last = just_read[repository.directory() / summary.node];
    if (has_metadata(summary)) {
        read_through(snapshot_path, report, last, [&] {
            StoredSnapshot snapshot(repository, report.backup_id);
            SnapshotIndex::scan(snapshot);
        });
    }
    read_through(statistics_path, report, last,
                 [&] { read_statistics(repository, report.backup_id, [](QueueStatistics) {}); });
}

class BackupVerification {
public:
    BackupVerification(const std::vector<Repository>& repositories, const std::string& id,
                       TrustedExtents trusted, const CallbacksOfNode& callbacks,
                       const ReportsByNode& from_peers)
        : repositories_(repositories),
          home_(repositories.front()),
          id_(id),
          trusted_(trusted),
          callbacks_(callbacks),
          from_peers_(from_peers) {}

    BackupVerdict run() {
        const auto begin = std::chrono::steady_clock::now();
        if (home_.has_cluster(id_)) {
            check_cluster();
        } else {
            add(&home_, {}, verify_backup(home_, id_, callbacks_of({}), trusted_));
        }
        verdict_.check = finished_check(begin, verdict_.findings.size(), bytes_);
        verdict_.check.partial = partial_;
        if (verdict_.conclusive) {
            record();
        }
        return std::move(verdict_);
    }

private:
    VerifyCallbacks callbacks_of(const std::string& node) const {
        return callbacks_ ? callbacks_(node) : VerifyCallbacks();
    }

    JustRead& just_read() {
        return trusted_.just_read != nullptr ? *trusted_.just_read : read_by_parts_;
    }

    // Returns whether it is intact. `repository`: null for a part that is missing.
    bool add(const Repository* repository, const std::string& node, VerifyReport report) {
        if (report.whole() && !report.skipped_contents) {
            read_contents_through(*repository, report, just_read());
        }
        update_damage_records(repository, report);
        return count(node, report);
    }

    bool count(const std::string& node, const VerifyReport& report) {
        partial_ = partial_ || report.partial;
        verdict_.files += report.files;
        bytes_ += report.bytes;
        for (const Finding& finding : report.findings) {
            verdict_.findings.emplace_back(finding).node = node;
        }
        return report.whole();
    }

    void update_damage_records(const Repository* repository, const VerifyReport& report) {
        const auto interrupt = callbacks_of({}).interrupt;
        for (const std::string& pack : report.disputed_packs) {
            try {
                refresh_listing(repository->file_system(), repository->directory());
                check_pack(
                    *repository, pack, interrupt ? interrupt : [] {});
            } catch (const Error& error) {
                if (error.code() == ErrorCode::interrupted) {
                    throw;
                }
                verdict_.not_recorded = error;
            }
        }
    }

    // Whether the last verification found damage in a part that this one has not checked.
    bool leaves_findings_open() const {
        const auto is_unchecked = [&](const Json& finding) {
            return std::ranges::any_of(*verdict_.parts, [&](const PartVerdict& one) {
                return one.state == PartVerdict::State::not_checked &&
                       finding.value("node", "") == one.part.node;
            });
        };
        return verdict_.findings.empty() &&
               std::ranges::any_of(read_findings(home_, id_, CheckKind::verified), is_unchecked);
    }

    void check_cluster() {
        auto& parts = verdict_.parts.emplace();
        ClusterManifest manifest;
        bypass_cache(home_.file_system(), home_.cluster_path(id_));
        try {
            manifest = home_.read_cluster(id_);
        } catch (const Error& error) {
            if (!is_damage(error)) {
                throw;
            }
            verdict_.findings.push_back(
                {Finding::What::manifest, "clusters/" + id_ + ".cluster", {}, 0, 0, error.what()});
            return;
        }
        trusted_.just_read = &just_read();
        bool any_checked = false;
        for (const PlacedPart& placed : place_parts(repositories_, id_, manifest)) {
            parts.push_back({placed.part, check_part(placed)});
            any_checked = any_checked || parts.back().state != PartVerdict::State::not_checked;
        }
        verdict_.conclusive = verdict_.conclusive && any_checked && !leaves_findings_open();
    }

    PartVerdict::State check_part(const PlacedPart& placed) {
        if (const auto peer = from_peers_.find(placed.part.node); peer != from_peers_.end()) {
            if (!count(peer->first, peer->second)) {
                return PartVerdict::State::damaged;
            }
            if (placed.state == PartState::elsewhere) {
                return PartVerdict::State::whole;
            }
        }
        if (placed.state == PartState::elsewhere) {
            if (repositories_.size() == 1) {
                return PartVerdict::State::not_checked;
            }
            verdict_.conclusive = false;
        }
        const std::string& node = placed.part.node;
        const bool whole =
            add(placed.repository, node, verify_part(placed, callbacks_of(node), trusted_));
        return placed.state != PartState::here ? PartVerdict::State::missing
               : whole                         ? PartVerdict::State::whole
                                               : PartVerdict::State::damaged;
    }

    void record() {
        std::vector<OrderedJson> findings;
        for (const Finding& finding : verdict_.findings) {
            findings.push_back(to_json(id_, finding));
        }
        if (auto error = try_to_record(home_, id_, CheckKind::verified, verdict_.check, findings)) {
            verdict_.not_recorded = std::move(error);
        }
    }

    const std::vector<Repository>& repositories_;
    const Repository& home_;
    const std::string& id_;
    TrustedExtents trusted_;
    JustRead read_by_parts_;
    const CallbacksOfNode& callbacks_;
    const ReportsByNode& from_peers_;
    BackupVerdict verdict_;
    std::uint64_t bytes_ = 0;
    bool partial_ = false;
};

}  // namespace

BackupVerdict verify_and_record(const std::vector<Repository>& repositories, const std::string& id,
                                TrustedExtents trusted, const CallbacksOfNode& callbacks,
                                const ReportsByNode& from_peers) {
    return BackupVerification(repositories, id, trusted, callbacks, from_peers).run();
}

void locate_damage(const std::vector<Repository>& repositories, const std::string& id) {
    try {
        if (!was_found_damaged(repositories.front(), id)) {
            verify_and_record(repositories, id, {}, [](const std::string&) {
                return VerifyCallbacks{{}, throw_if_interrupted};
            });
        }
    } catch (const Error& error) {
        // The caller reports the corruption that it has met.
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
    }
}

const char* name_of(Finding::What what) {
    switch (what) {
        case Finding::What::manifest:
            return "manifest";
        case Finding::What::pack:
            return "pack";
        case Finding::What::file:
            return "file";
    }
    return "file";
}

OrderedJson to_json(const std::string& backup_id, const Finding& finding) {
    OrderedJson json{{"message_type", "damage"},
                     {"backup", backup_id},
                     {"what", name_of(finding.what)},
                     {"name", finding.name},
                     {"reason", finding.reason}};
    if (!finding.node.empty()) {
        json["node"] = finding.node;
    }
    if (!finding.pack.empty()) {
        json["pack"] = finding.pack;
        json["offset"] = finding.offset;
        json["extents"] = finding.extents;
    }
    return json;
}

Finding finding_from_json(const Json& json) {
    Finding finding;
    for (const auto what : {Finding::What::manifest, Finding::What::pack}) {
        if (json.value("what", "") == name_of(what)) {
            finding.what = what;
        }
    }
    finding.name = json.value("name", "");
    finding.reason = json.value("reason", "");
    finding.node = json.value("node", "");
    finding.pack = json.value("pack", "");
    finding.offset = json.value("offset", finding.offset);
    finding.extents = json.value("extents", finding.extents);
    return finding;
}

}  // namespace hot_backup
