// The repository's model: random sequences of commands and faults, with the safety rules checked
// after each step.
#pragma once

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/lineage/backup_choice.hpp"
#include "sidecar/repository/maintenance/backup_verification.hpp"
#include "sidecar/repository/maintenance/prune.hpp"
#include "sidecar/repository/maintenance/repair.hpp"
#include "tests/repository/sample.hpp"
#include "tests/safety/site.hpp"
#include "tests/safety/source_node.hpp"

#include <catch2/catch.hpp>

namespace safety_test {

using namespace hot_backup;
// What the model knows of a backup.
struct Expected {
    std::shared_ptr<const Files> files;
    std::string node;
    std::string identity;
    bool hit = false;  // by an injected fault, and not repaired since
};

// Gives access to a new prefix on a real server. None: object storage is in memory.
using Server = std::function<StoreOpener()>;

struct Place {
    Place(const char* label, Storage storage, bool encrypted, const Server& server)
        : name(label), site(storage, encrypted, server ? server() : StoreOpener()) {}

    // Whether the product can know of all damage here. It notices a lost pack by itself.
    bool damage_is_known() const { return undetected.empty(); }

    const char* name;
    Site site;
    std::map<std::string, Expected> backups;
    std::set<std::string> given_ids;
    std::set<std::string> undetected;  // damaged files that no verification has reported
    std::set<std::string> lost;        // packs, likewise
};

// How often each situation came about: a model that never gets there proves nothing.
using Situations = std::map<std::string, unsigned>;

class Model {
    using Ids = std::vector<std::string>;

public:
    Model(unsigned seed, Storage storage, bool encrypted, Situations& coverage,
          const Server& server = {})
        : random_(seed),
          encrypted_(encrypted),
          coverage_(coverage),
          home_("home", storage, encrypted, server),
          other_("other", storage, encrypted, server),
          copies_("copies", storage, encrypted, server),
          mirror_("mirror", storage, encrypted, server) {
        for (const char* name : {"rabbit@a", "rabbit@b", "rabbit@c"}) {
            nodes_.emplace_back(name);
            replace_data(nodes_.back());
            nodes_.back().files["data/large"] = bytes(150'000);
        }
    }

    void play(int steps) {
        for (int number = 0; number < steps; ++number) {
            try {
                step();
            } catch (const Error& error) {
                FAIL(history_ << error.what());
            }
        }
    }

private:
    void step() {
        move_clock();
        const std::vector<std::pair<unsigned, void (Model::*)()>> actions{
            {9, &Model::create},      {2, &Model::create_twins},
            {5, &Model::copy},        {2, &Model::remove},
            {3, &Model::prune_one},   {4, &Model::verify},
            {2, &Model::mirror},      {1, &Model::fork_in_mirror},
            {3, &Model::damage},      {2, &Model::damage_what_is_shared},
            {1, &Model::protect_one}, {1, &Model::rotate_keys},
            {1, &Model::lose_volume}};
        std::vector<unsigned> weights;
        std::ranges::transform(actions, std::back_inserter(weights),
                               [](const auto& action) { return action.first; });
        (this->*actions[std::discrete_distribution<std::size_t>(weights.begin(),
                                                                weights.end())(random_)]
                    .second)();
    }

    std::size_t pick(std::size_t count) { return random_() % count; }
    bool one_in(std::size_t count) { return pick(count) == 0; }
    std::string bytes(std::size_t size) {
        return repository_test::sample_bytes(size, static_cast<unsigned>(random_()));
    }
    void note(const Place& place, const std::string& text) {
        history_ += std::string(place.name) + ": " + text + '\n';
    }
    Place& any_place() {
        return *std::array{&home_, &home_, &copies_, &copies_, &mirror_, &other_}.at(pick(6));
    }
    // Empty: there is none.
    std::string any_backup(const Place& place) {
        return place.backups.empty()
                   ? ""
                   : std::next(place.backups.begin(), static_cast<long>(pick(place.backups.size())))
                         ->first;
    }

    static std::string newest(const Place& place) {
        return place.backups.empty() ? "" : place.backups.rbegin()->first;
    }

    void move_clock() {
        time_ += std::chrono::minutes(1 + pick(200));
        if (one_in(15)) {
            time_ += std::chrono::hours(one_in(2) ? 30 : -30);
        }
    }

    void replace_data(SourceNode& node) {
        node = SourceNode(node.name);
        node.identity = "identity-" + std::to_string(++identities_);
        node.pack_size = one_in(2) ? 1500 : 1 << 20;
    }

    void change(SourceNode& node) {
        for (std::size_t count = pick(4); count > 0; --count) {
            const auto path = "data/" + std::to_string(pick(8));
            if (one_in(3)) {
                node.files.erase(path);
            } else {
                node.files[path] = (one_in(2) ? node.files[path] : "") + bytes(200 * (1 + pick(2)));
            }
        }
        if (one_in(6)) {
            auto& large = node.files["data/large"];
            large = large.substr(0, 40'000 * pick(4)) + bytes(80'000 * pick(2));
        }
    }

    // Runs a command, sometimes in a process that is killed, or on storage whose listings lie.
    // Returns whether it ran undisturbed; only then may it not fail.
    bool run(Place& place, const std::function<void(const Repository&)>& command) {
        const unsigned dies_at =
            one_in(7) ? 10 + static_cast<unsigned>(pick(one_in(2) ? 50 : 200)) : 0;
        const bool lies = dies_at == 0 && place.site.is_object_storage() && one_in(5);
        if (lies) {
            const std::string directory = std::array{"manifests/", "packs/", "marks/"}.at(pick(3));
            place.site.falsify = [directory, honest = static_cast<int>(pick(4)),
                                  choice = random_()](const std::string& prefix,
                                                      ObjectStore::Listing& listing) mutable {
                const auto is_affected = [&](const StoredObject& object) {
                    return object.key.starts_with(directory);
                };
                // A listing of everything counts for several of one directory.
                const bool is_of_all =
                    prefix.empty() && std::ranges::any_of(listing.objects, is_affected);
                if (is_of_all && honest > 0) {
                    honest /= 2;
                }
                if ((prefix == directory || is_of_all) && honest-- == 0) {
                    std::erase_if(listing.objects, [&](const StoredObject& object) {
                        return is_affected(object) && (choice >>= 1U) % 2 == 0;
                    });
                }
            };
            note(place, "  a listing of " + directory + " lies");
        }
        try {
            command(place.site.open(dies_at));
        } catch (const Error& error) {
            note(place, std::string("  failed: ") + error.what());
            INFO(history_);
            REQUIRE((dies_at > 0 || lies));
            ++coverage_[lies ? "failed on a lie" : "killed"];
        }
        if (lies) {
            place.site.falsify = {};
            if (std::ranges::any_of(place.backups,
                                    [](const auto& backup) { return backup.second.hit; })) {
                place.undetected.insert("a record may be hidden");
            }
        }
        if (dies_at > 0) {
            note(place, "  killed at call " + std::to_string(dies_at));
            place.site.recover(random_);
        }
        return dies_at == 0 && !lies;
    }

    // The rules. `may_go`, `may_come`: what the last step was allowed to change.
    void check(Place& place, const Ids& may_go = {},
               const std::map<std::string, Expected>& may_come = {}) {
        INFO(history_);
        const Repository& repository = place.site.open();
        const Ids ids = repository.list();
        std::erase_if(place.backups, [&](const auto& backup) {
            const bool gone = !std::ranges::binary_search(ids, backup.first);
            INFO(backup.first << " has disappeared");
            REQUIRE((!gone || std::ranges::count(may_go, backup.first) > 0));
            return gone;
        });
        for (const std::string& id : ids) {
            INFO(id << " in " << place.name);
            const bool is_new = !place.backups.contains(id);
            REQUIRE((!is_new || may_come.contains(id)));
            Expected& expected =
                is_new ? place.backups[id] = may_come.at(id) : place.backups.at(id);
            const bool intact = restores(repository, id, *expected.files);
            if (is_new) {
                INFO("it was published on known damage");
                REQUIRE((intact || !place.damage_is_known()));
            } else {
                INFO("it was destroyed");
                REQUIRE((intact || expected.hit));
                coverage_["repaired"] += intact && expected.hit ? 1 : 0;
            }
            expected.hit = !intact;
        }
    }

    // After a change that was not the product's.
    static void assess(Place& place) {
        const Repository& repository = place.site.open();
        for (auto& [id, expected] : place.backups) {
            expected.hit = !restores(repository, id, *expected.files);
        }
    }

    void back_up(Place& place, const SourceNode& node, bool full) {
        std::map<std::string, Expected> coming;
        note(place, "create " + node.name + ' ' + node.identity + (full ? " --full" : ""));
        coverage_["created beside damage"] +=
            place.damage_is_known() &&
                    std::ranges::any_of(place.backups,
                                        [](const auto& one) { return one.second.hit; })
                ? 1U
                : 0U;
        const bool undisturbed = run(place, [&](const Repository& repository) {
            node.back_up(repository, time_, full, [&](const std::string& id) {
                note(place, "  is " + id);
                coming[id] = {std::make_shared<Files>(node.files), node.name, node.identity};
            });
        });
        check(place, {}, coming);
        for (const auto& [id, expected] : coming) {
            INFO(history_);
            REQUIRE((!undisturbed || place.backups.contains(id)));
            if (place.backups.contains(id) && place.backups.at(id).files == expected.files) {
                INFO("the ID " << id << " was given twice");
                REQUIRE(place.given_ids.insert(id).second);
            }
        }
    }

    void create() {
        const auto index = pick(3);
        change(nodes_[index]);
        back_up(one_in(12) ? copies_ : index == 2 ? other_ : home_, nodes_[index], one_in(8));
    }

    // Two repositories get the same ID, and each a backup that builds on it.
    void create_twins() {
        time_ = std::max(time_, last_twins_) + std::chrono::hours(40);
        last_twins_ = time_;
        for (int round = 0; round < 2; ++round, time_ += std::chrono::minutes(1)) {
            change(nodes_[0]);
            back_up(home_, nodes_[0], round == 0);
            time_ += std::chrono::seconds(round);
            back_up(other_, nodes_[2], round == 0);
        }
    }

    void copy() {
        Place& source = one_in(3) ? other_ : one_in(6) ? mirror_ : home_;
        Ids ids;
        for (const auto& backup : source.backups) {
            if (one_in(2)) {
                ids.push_back(backup.first);
            }
        }
        copy_from(source, ids);
    }

    void copy_from(Place& source, const Ids& ids) {
        std::map<std::string, Expected> coming;
        for (const std::string& id : ids) {
            coming[id] = source.backups.at(id);
            note(copies_, "copy " + id + " from " + source.name);
        }
        Ids refused;
        const bool undisturbed = run(copies_, [&](const Repository& target) {
            refused = copy_backups(source.site.open(), target, ids);
        });
        for (const std::string& id : ids) {
            const bool was_refused = std::ranges::count(refused, id) > 0;
            coverage_[was_refused ? "not copied" : "copied"] += 1;
            // A twin has replaced a manifest that nobody could read any more.
            if (const auto there = copies_.backups.find(id);
                there != copies_.backups.end() && there->second.hit &&
                restores(copies_.site.open(), id, *coming.at(id).files)) {
                there->second = {coming.at(id).files, coming.at(id).node, coming.at(id).identity,
                                 true};
            }
            INFO(history_);
            REQUIRE((!undisturbed || was_refused || copies_.site.open().has_backup(id)));
        }
        check(copies_, {}, coming);
        // A pack that is made again has holes where only older backups had bytes.
        copies_.undetected.merge(copies_.lost);
    }

    void remove() {
        Place& place = any_place();
        remove_from(place, any_backup(place));
    }

    void remove_from(Place& place, const std::string& id) {
        if (place.backups.contains(id) && !is_protected(place.site.open(), id)) {
            note(place, "delete " + id);
            run(place, [&](const Repository& repository) { delete_one(repository, id); });
            check(place, {id});
        }
    }

    // What the rules let go: a backup in scope that is not protected, and that `keep_last` newer
    // ones of the same data follow, or that was found damaged.
    static Ids may_be_pruned(Place& place, const PruneRequest& request) {
        const Repository& repository = place.site.open();
        const auto recorded = backups_with_recorded_damage(repository);
        Ids ids;
        for (auto backup = place.backups.begin(); backup != place.backups.end(); ++backup) {
            const auto& [id, expected] = *backup;
            const auto newer =
                std::count_if(std::next(backup), place.backups.end(), [&](const auto& other) {
                    return other.second.node == backup->second.node &&
                           other.second.identity == backup->second.identity;
                });
            const bool in_scope =
                request.identity.empty() ||
                (expected.identity == request.identity && expected.node == request.source);
            if (in_scope && !is_protected(repository, id) &&
                (newer >= request.rules.last || expected.hit || was_found_damaged(repository, id) ||
                 recorded.contains(id))) {
                ids.push_back(id);
            }
        }
        return ids;
    }

    static std::set<std::string> restorable_identities(const Place& place) {
        std::set<std::string> identities;
        for (const auto& [id, expected] : place.backups) {
            if (!expected.hit) {
                identities.insert(expected.identity);
            }
        }
        return identities;
    }

    void prune_one() {
        Place& place = any_place();
        PruneRequest request{.rules = {.last = 1 + static_cast<unsigned>(pick(3))}, .time = time_};
        if (one_in(2)) {  // as a schedule does
            const SourceNode& node = nodes_[pick(3)];
            request.source = node.name;
            request.identity = node.identity;
        }
        note(place, "prune --keep-last " + std::to_string(request.rules.last) + ' ' +
                        request.source + ' ' + request.identity);
        const Ids may_go = may_be_pruned(place, request);
        const auto identities = restorable_identities(place);
        const auto count = place.backups.size();
        const bool undisturbed = run(place, [&](const Repository& repository) {
            const Lock lock(repository.file_system(), repository.directory(), "prune");
            prune(repository, lock, plan_prune(repository, request));
        });
        check(place, may_go);
        coverage_["pruned"] += place.backups.size() < count ? 1U : 0U;
        if (undisturbed && place.damage_is_known() && place.lost.empty()) {
            INFO(history_ << "the last restorable backup of an identity was deleted");
            REQUIRE(restorable_identities(place) == identities);
        }
    }

    void verify() {
        Place& place = any_place();
        verify_in(place, one_in(2) ? "" : any_backup(place), one_in(2));
    }

    // `one` empty: all.
    void verify_in(Place& place, const std::string& one, bool new_bytes) {
        const bool all = one.empty();
        const bool only_new = !all && new_bytes;
        note(place, all ? "verify --all" : "verify " + one + (only_new ? " --new" : ""));
        for (const auto& [id, expected] : place.backups) {
            if (!all && id != one) {
                continue;
            }
            INFO(history_ << id);
            const Repository& repository = place.site.open();
            const bool had_findings = was_found_damaged(repository, id);
            const auto verdict = verify_and_record(
                {repository}, id,
                {.since = only_new ? std::optional(now() - std::chrono::hours(1)) : std::nullopt});
            REQUIRE_FALSE(verdict.not_recorded);
            if (expected.hit && (!only_new || had_findings)) {
                REQUIRE_FALSE(verdict.findings.empty());
                REQUIRE(was_found_damaged(repository, id));
            }
            for (const Finding& finding : verdict.findings) {
                place.undetected.erase("packs/" + finding.pack + ".pack");
            }
        }
        if (all) {
            place.undetected.clear();
            place.lost.clear();
        }
        check(place);
    }

    void mirror() {
        note(mirror_, "add the files of home");
        mirror_.site.add_files_of(home_.site);
        const Repository& repository = mirror_.site.open();
        for (auto [id, expected] : home_.backups) {
            // The mirror may have freed what it needs.
            expected.hit = !restores(repository, id, *expected.files);
            mirror_.backups.emplace(id, expected);
        }
        mirror_.undetected.insert("made by hand");
        check(mirror_);
    }

    // The mirror gets two histories of one node.
    void fork_in_mirror() {
        SourceNode& node = nodes_[0];
        back_up(home_, node, false);
        const auto base = newest(home_);
        const auto before = node.files;
        change(node);
        back_up(home_, node, one_in(2));
        mirror();
        remove_from(home_, newest(home_));
        node.files = before;
        change(node);
        back_up(home_, node, false);
        mirror();
        remove_from(mirror_, base);
    }

    void damage() {
        Place& place = any_place();
        auto names = place.site.names();
        const bool of_manifest = one_in(6);
        std::erase_if(names, [&](const std::string& name) {
            return !name.ends_with(of_manifest ? ".manifest" : ".pack") ||
                   place.site.read(name).empty();
        });
        if (!names.empty()) {
            damage_file(place, names[pick(names.size())]);
        }
    }

    // A pack that the next backup would share is damaged, and work goes on.
    void damage_what_is_shared() {
        SourceNode& node = nodes_[pick(2)];
        Place& place = one_in(2) ? home_ : copies_;
        const auto extend = [&] {
            node.files["data/grows"] += bytes(200);
            back_up(home_, node, false);
            if (&place == &copies_ && !home_.backups.empty()) {
                copy_from(home_, {newest(home_)});
            }
        };
        verify_in(place, "", false);
        extend();
        extend();
        const auto id = newest(place);
        if (id.empty() || place.backups.at(id).hit) {
            return;
        }
        const auto uses = place.site.open().read_manifest(id).uses();
        const auto name =
            "packs/" + uses.at(pick(std::min<std::size_t>(uses.size(), 2))).pack + ".pack";
        if (std::ranges::count(place.site.names(), name) > 0 && !place.site.read(name).empty()) {
            damage_file(place, name);
        }
        if (!place.damage_is_known()) {
            verify_in(place, id, false);
            one_in(2) ? remove_from(place, id) : verify_in(place, id, true);
        }
        extend();
    }

    void damage_file(Place& place, const std::string& name) {
        const auto content = place.site.read(name);
        const auto how = pick(4);
        note(place, (how == 0 ? "lose " : how == 1 ? "truncate " : "flip a bit of ") + name);
        if (how == 0) {
            place.site.remove(name);
        } else if (how == 1) {
            place.site.write(name, content.substr(0, pick(content.size())));
        } else {
            place.site.flip_bit(name, pick(content.size()));
        }
        if (how == 0 && name.ends_with(".manifest")) {
            const std::string id = Path(name).stem();
            place.backups.erase(id);
            place.given_ids.erase(id);
        } else {
            (how == 0 ? place.lost : place.undetected).insert(name);
        }
        assess(place);
    }

    void protect_one() {
        Place& place = any_place();
        if (const auto id = any_backup(place); !id.empty()) {
            note(place, "protect " + id);
            protect(place.site.open(), id, {});
        }
    }

    void rotate_keys() {
        if (!encrypted_) {
            return;
        }
        Place& place = one_in(2) ? home_ : copies_;
        note(place, "key rotate");
        run(place, [&](const Repository& repository) {
            KeyRing ring(repository.file_system(), repository.keys());
            auto opened = open_ring(ring, repository.directory(), place.site.keys());
            ring.rotate(opened.masters);
            ring.write(repository.file_system(), repository.keys());
        });
        check(place);
    }

    // A node comes back empty under its name, and its schedule goes on.
    void lose_volume() {
        SourceNode& node = nodes_[pick(2)];
        const auto former = node.identity;
        replace_data(node);
        back_up(home_, node, false);
        const auto origins = read_origins(home_.site.open());
        const auto choice =
            choose_for_restore(origins.readable, {.destination = {.node = node.name}});
        const bool has_former = std::ranges::any_of(
            origins.readable,
            [&](const BackupOrigin& origin) { return origin.identity == former; });
        if (has_former && choice.chosen != nullptr) {
            INFO(history_ << "`latest` is " << choice.chosen->id);
            REQUIRE(choice.chosen->name == node.name);
            REQUIRE(choice.chosen->identity != node.identity);
        }
        coverage_["empty successor"] += has_former ? 1U : 0U;
    }

    std::mt19937 random_;
    const bool encrypted_;
    Situations& coverage_;
    Place home_;    // of rabbit@a and rabbit@b
    Place other_;   // of rabbit@c
    Place copies_;  // of all, by `copy`
    Place mirror_;  // of home_, by hand
    std::vector<SourceNode> nodes_;
    unsigned identities_ = 0;
    Timestamp time_ = repository_test::sample_time();
    Timestamp last_twins_ = time_;
    std::string history_;
};

}  // namespace safety_test
