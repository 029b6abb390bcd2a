// The repository and the copy destination, as the controller reaches them: the plugin passes its
// requests on to workers, and kills one that hangs.
#pragma once

#include "sidecar/controller/node.hpp"
#include "sidecar/controller/port/plugin_link.hpp"

namespace hot_backup::controller {

class LinkedBackups final : public BackupStorage {
public:
    explicit LinkedBackups(PluginLink& link) : link_(link) {}

    Task<Outcome<>> check_space() override;
    Task<Outcome<ListSummary>> list() override;
    Task<bool> has_part(std::string backup, std::string node) override;
    Task<std::string> manifest_path(std::string backup) override;
    Task<std::optional<UnverifiedPart>> unverified_part(std::string backup) override;
    Task<> note(std::string backup, std::string text, WallTime time) override;
    Task<Outcome<std::size_t>> prune() override;
    void invalidate_list() override;
    Task<> review_list() override;

private:
    // What `list` prints of it. An empty object if it is not listed.
    Task<Json> find(const std::string& backup);

    PluginLink& link_;
};

class LinkedCopies final : public CopyStorage {
public:
    explicit LinkedCopies(PluginLink& link) : link_(link) {}

    Task<bool> probe(std::string destination) override;
    Task<CopyReport> copy(CopyOrder order) override;
    Task<Outcome<>> verify(std::string destination, std::string backup) override;
    Task<Outcome<std::size_t>> prune(std::string destination) override;
    Task<Outcome<Comparison>> compare(std::string parent, std::string covered,
                                      std::string backup) override;
    Task<bool> append(std::string destination, std::string parent, std::vector<std::string> backups,
                      std::string group) override;
    Task<> release_lease() override;
    Task<> record_listing(std::string destination) override;
    Task<> record_copy(std::string destination, std::string backup) override;
    Task<> record_appends(CopyChain chain) override;
    Task<> record_failure() override;
    Task<> record_copier(std::string destination, std::string node) override;

private:
    PluginLink& link_;
    std::string leased_;  // the destination, if the last append has kept its lease
};

}  // namespace hot_backup::controller
