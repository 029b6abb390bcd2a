// The model of shared replicas: three diverging members, with one repository or one each, and one
// destination for copies. After each step, every part must restore unless a fault has hit it.
#pragma once

#include "sidecar/backup/parent_repair.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/pack_damage.hpp"
#include "sidecar/repository/write/shared_extents.hpp"
#include "tests/repository/cluster_sample.hpp"
#include "tests/safety/model.hpp"

#include <list>

namespace safety_test {

class SharingModel {
public:
    SharingModel(unsigned seed, Storage storage, bool encrypted, Situations& coverage,
                 const Server& server = {})
        : random_(seed), coverage_(coverage), is_shared_(seed / 8 % 2 == 0) {
        for (int count = is_shared_ ? 2 : 4; count > 0; --count) {
            stores_.emplace_back(storage, encrypted, server ? server() : StoreOpener());
        }
    }

    void play(int steps) {
        const std::array actions{&SharingModel::create, &SharingModel::create,
                                 &SharingModel::create, &SharingModel::copy,
                                 &SharingModel::copy,   &SharingModel::copy,
                                 &SharingModel::remove, &SharingModel::remove,
                                 &SharingModel::damage, &SharingModel::verify_new};
        for (; steps > 0; --steps) {
            time_ += std::chrono::minutes(pick(30) == 0 ? 50'000 : 1 + pick(90));
            (this->*actions.at(pick(actions.size())))();
        }
    }

    // A shared pack in the destination is lost or truncated unnoticed. The next round of copies
    // repairs it, whichever member begins.
    void play_unnoticed_damage() {
        REQUIRE(!is_shared_);
        has_faults_ = false;
        auto& copies = stores_.back();
        create_and_copy(0);
        for (std::size_t first = 0; first < 3; ++first) {
            const auto pack = any_shared_pack(copies.site.open());
            const auto name = "packs/" + pack + ".pack";
            if (pick(2) == 0) {
                copies.site.remove(name);
            } else {
                copies.site.write(name, copies.site.read(name).substr(0, 100));
            }
            CAPTURE(first, pack);
            REQUIRE(!broken_parts(copies).empty());
            create_and_copy(first);
            REQUIRE(broken_parts(copies).empty());
            REQUIRE(!has_damage_record(copies.site.open(), pack));
        }
    }

private:
    static constexpr std::size_t chunk_size = 5000;

    struct Store {
        Store(Storage storage, bool encrypted, const StoreOpener& opener)
            : site(storage, encrypted, opener) {}

        Site site;
        std::set<std::string> hit;  // parts
    };

    // What `create` holds on one node.
    struct Member {
        Member(const Repository& place, const std::string& id, const LockShare& share,
               std::size_t number, Timestamp time, bool full)
            : node(number),
              repository(place),
              lock(place.file_system(), place.directory(), "create", this_process(), id, share),
              writer(place, lock, time,
                     {.pack_size = 12'000,
                      .cluster_backup = id,
                      .compression = Compression::zstd,
                      .share = share}),
              parent(place, writer.collected(), name_of(node), time, full) {
            writer.build_upon(parent.backup());
        }

        std::size_t node;
        const Repository& repository;
        Lock lock;
        BackupWriter writer;
        ParentBackup parent;
        std::optional<SharedExtents> extents;
        std::vector<FileEntry> files;
    };

    static std::string name_of(std::size_t node) { return "rabbit@" + std::to_string(node); }
    std::size_t pick(std::size_t count) { return random_() % count; }
    bool is_faulty(std::size_t one_in) { return has_faults_ && pick(one_in) == 0; }
    Store& home(std::size_t node) { return stores_.at(is_shared_ ? 0 : node); }
    Store& any_store() { return pick(2) == 0 ? stores_.back() : home(pick(3)); }
    std::string chunk() {
        auto bytes = repository_test::sample_bytes(chunk_size / (1 + pick(2)),
                                                   static_cast<unsigned>(random_()));
        bytes.resize(chunk_size);
        return bytes;
    }

    // Runs a command, sometimes in a process that is killed. Returns whether it was not.
    bool run(Store& store, const std::string& name,
             const std::function<void(const Repository&)>& command) {
        const auto dies_at =
            static_cast<unsigned>(is_faulty(5) ? 10 + pick(pick(2) == 0 ? 90 : 500) : 0);
        history_ += name + (&store == &stores_.back() ? " (copies)" : "") + ", dying at " +
                    std::to_string(dies_at) + '\n';
        try {
            command(store.site.open(dies_at));
        } catch (const Error& error) {
            INFO(history_ << error.what());
            REQUIRE(dies_at > 0);
            ++coverage_["killed"];
        }
        if (dies_at > 0) {
            store.site.recover(random_);
        }
        INFO(history_);
        const auto hit = broken_parts(store);
        CAPTURE(hit, store.hit);
        REQUIRE(std::ranges::includes(store.hit, hit));
        coverage_["repaired"] +=
            hit.size() < store.hit.size() && !name.starts_with("delete") ? 1U : 0U;
        store.hit = hit;
        return dies_at == 0;
    }

    std::set<std::string> broken_parts(Store& store) {
        std::set<std::string> broken;
        const auto& repository = store.site.open();
        for (const auto& id : repository.list_manifests()) {
            if (!restores(repository, id, expected_.at(id))) {
                broken.insert(id);
            }
        }
        return broken;
    }

    // A member lags, has truncated its log elsewhere, or has an entry that the others lack.
    Files files_of_member() {
        auto files = SourceNode("").files;
        for (std::size_t at = pick(2), end = log_.size() - pick(3); at < end; ++at) {
            files["data/" + std::to_string((first_ + at) / 4)] +=
                at + 1 == end && pick(4) == 0 ? chunk() : log_[at];
        }
        return files;
    }

    void store_files(Member& member) {
        const auto parent = member.parent.backup();
        for (const auto& [path, content] : expected_.at(member.writer.id())) {
            auto& file = member.files.emplace_back(
                FileEntry{path, path.substr(0, path.find('/')), content.size(), {}, {}, {}});
            const auto* before = parent ? parent->find(path) : nullptr;
            for (std::size_t n = 0; n * chunk_size < content.size(); ++n) {
                const auto bytes = std::string_view(content).substr(n * chunk_size, chunk_size);
                const bool same = before != nullptr && n < before->extents.size() &&
                                  before->extents[n].digest == checksum(bytes);
                file.extents.push_back(
                    same ? before->extents[n]
                         : member.extents->store({&bytes, 1}, pick(2) == 0).front());
                coverage_["claimed by another"] +=
                    file.extents.back().pack.text().empty() ? 1U : 0U;
                coverage_["from an earlier backup"] +=
                    !same && !file.extents.back().pack.text().empty() &&
                            file.extents.back().pack.text() < member.lock.group()
                        ? 1U
                        : 0U;
            }
        }
    }

    SharedExtents::Peers peers(const std::list<Member>& members, std::set<std::uint64_t>& claims) {
        const auto claim = [&](std::vector<std::uint64_t> keys) {
            std::erase_if(keys, [&](auto key) { return claims.insert(key).second; });
            return pick(10) == 0 ? decltype(keys)() : keys;  // the answer is late
        };
        return {claim, [&] {
                    ExtentIndex index;
                    for (const auto& member : members) {
                        if (const auto files = member.parent.backup()) {
                            index.add(*files, [](const auto&) { return true; });
                        }
                    }
                    return index;
                }};
    }

    void back_up(const Repository& first, const std::string& id) {
        std::list<Member> members;
        std::set<std::uint64_t> claims;
        const std::size_t count = is_faulty(6) ? 2 : 3;
        const auto coordinator = pick(3);
        const bool full = pick(8) == 0;
        for (std::size_t rank = 0; rank < count; ++rank) {
            const auto node = (coordinator + rank) % 3;
            auto& member =
                members.emplace_back(&home(node) == &home(0) ? first : home(node).site.open(), id,
                                     LockShare{id, rank, count}, node, time_, full);
            REQUIRE(member.writer.begin_shared());
            REQUIRE(expected_.emplace(member.writer.id(), files_of_member()).second);
            member.extents.emplace(
                member.writer, is_shared_ ? std::optional(peers(members, claims)) : std::nullopt);
        }
        for (auto& member : members | std::views::reverse) {
            store_files(member);
            member.extents->offer(
                [&](const std::string& offer) {
                    for (auto& other : members) {
                        other.extents->accept(offer);
                    }
                },
                [] {});
        }
        publish(members, id);
    }

    void publish(std::list<Member>& members, const std::string& id) {
        std::vector<ClusterPart> parts;
        for (auto& member : members) {
            if (!parts.empty() && is_faulty(12)) {
                ++coverage_["member failed"];
                return;
            }
            for (auto& file : member.files) {
                REQUIRE(member.extents->resolve(file));
                member.writer.add_entry(std::move(file));
            }
            const auto summary = member.writer.publish(
                repository_test::sample_part_summary(name_of(member.node), parts.empty(), id),
                time_);
            parts.push_back(repository_test::part_of(member.repository, member.writer, summary));
        }
        const auto text = to_text(repository_test::sample_cluster(parts), id);
        std::vector<std::string> warnings;
        for (const auto& member : members) {
            member.repository.publish_cluster(member.lock, id, text);
            repair_parents({member.repository, member.lock, [] {}, warnings}, member.parent,
                           member.writer);
        }
    }

    void create() {
        for (auto count = pick(4); count > 0 || log_.size() < 5; count -= count > 0 ? 1U : 0U) {
            log_.push_back(chunk());
        }
        for (; log_.size() > 10; ++first_) {
            log_.pop_front();
        }
        const auto id = next_backup_id(time_, "");
        run(home(0), "create " + id,
            [&](const Repository& repository) { back_up(repository, id); });
    }

    void copy() {
        const auto node = pick(3);
        const auto& source = home(node).site.open();
        auto ids = source.clusters();
        std::erase_if(ids, [&](const auto&) { return pick(3) == 0; });
        std::vector<std::string> refused;
        const bool ran =
            run(stores_.back(), "copy from " + name_of(node) + ": " + joined(ids, " "),
                [&](const Repository& target) { refused = copy_backups(source, target, ids); });
        const auto& target = stores_.back().site.open();
        INFO(history_);
        REQUIRE((refused.empty() || has_damaged_ || !ran));
        for (const auto& id : ran ? ids : decltype(ids)()) {
            for (const auto& part : source.read_cluster(id).parts) {
                if (source.has_part(part) && std::ranges::count(refused, id) == 0) {
                    REQUIRE(target.has_part(part));
                    coverage_["relocated"] +=
                        target.read_manifest(part.backup).summary().relocated ? 1U : 0U;
                }
            }
        }
    }

    // Like the schedule, each member copies only the new backup.
    void create_and_copy(std::size_t first_node) {
        time_ += std::chrono::hours(1);
        create();
        for (std::size_t turn = 0; turn < 3; ++turn) {
            const auto& source = home((first_node + turn) % 3).site.open();
            const auto& target = stores_.back().site.open();
            REQUIRE(copy_backups(source, target, {source.clusters().back()}).empty());
        }
    }

    // One that the newest backup needs.
    std::string any_shared_pack(const Repository& repository) {
        const auto parts = repository.parts_here(repository.clusters().back());
        auto uses = repository.read_manifest(parts.at(pick(parts.size()))).uses();
        std::erase_if(uses, [](const PackUse& use) { return !is_shared_pack(use.pack); });
        REQUIRE(!uses.empty());
        return uses[pick(uses.size())].pack;
    }

    // A cluster backup, or one part of a failed one.
    void remove() {
        auto& store = any_store();
        auto ids = store.site.open().clusters();
        std::ranges::copy(repository_test::in_doubt(store.site.open()), std::back_inserter(ids));
        if (!ids.empty()) {
            const auto& id = ids[pick(ids.size())];
            run(store, "delete " + id,
                [&](const Repository& repository) { delete_one(repository, id); });
        }
    }

    void damage() {
        auto& store = any_store();
        auto names = store.site.names();
        std::erase_if(names, [&](const auto& name) {
            return !name.ends_with(".pack") || !is_shared_pack(Path(name).stem().native()) ||
                   store.site.read(name).empty();
        });
        if (names.empty()) {
            return;
        }
        const auto name = names[pick(names.size())];
        const bool is_lost = pick(2) == 0;
        history_ += (is_lost ? "lose " : "flip a bit of ") + name +
                    (&store == &stores_.back() ? " (copies)\n" : "\n");
        is_lost ? store.site.remove(name)
                : store.site.flip_bit(name, pick(store.site.read(name).size()));
        has_damaged_ = true;
        const auto before = std::exchange(store.hit, broken_parts(store));
        std::vector<std::string> fresh;
        std::ranges::set_difference(store.hit, before, std::back_inserter(fresh));
        const auto& repository = store.site.open();
        // The verification of one part attributes the damage to all.
        fresh.empty() ? check_pack(repository, Path(name).stem(), [] {})
                      : void(verify_and_record({repository}, fresh[pick(fresh.size())], {}));
        const auto recorded = backups_with_recorded_damage(repository);
        for (const auto& id : fresh) {
            INFO(history_ << id);
            REQUIRE(recorded.contains(repository.cluster_of(id).value()));
        }
    }

    void verify_new() {
        auto& store = any_store();
        const auto hit = broken_parts(store);
        const auto& repository = store.site.open();
        for (const auto& id : repository.clusters()) {
            const auto verdict =
                verify_and_record({repository}, id, {.since = now() - std::chrono::hours(1)});
            const bool is_hit = std::ranges::any_of(
                repository.parts_here(id), [&](const auto& part) { return hit.contains(part); });
            INFO(history_ << "verify --new " << id);
            REQUIRE((verdict.findings.empty() ? !is_hit : has_damaged_));
            coverage_["trusted"] += verdict.check.partial ? 1U : 0U;
        }
    }

    std::mt19937 random_;
    Situations& coverage_;
    const bool is_shared_;
    std::deque<Store> stores_;  // the last one has the copies
    std::deque<std::string> log_;
    std::size_t first_ = 0;
    std::map<std::string, Files> expected_;  // by part
    bool has_faults_ = true;
    bool has_damaged_ = false;
    Timestamp time_ = repository_test::sample_time();
    std::string history_;
};

}  // namespace safety_test
