#include "sidecar/cli/maintenance/ring_change.hpp"

#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/repository/encryption/key_text.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

bool ring_has(const KeyRing& ring, const std::string& name) {
    return std::ranges::contains(ring.keys(), name, &RingKey::name);
}

KeyRing::Opened open_ring_of(const Repository& repository, const KeyRing& ring) {
    return open_ring(ring, repository.directory(), keys_for(repository.directory()));
}

}  // namespace

Json ring_change_to_json(const RingChange& change) {
    Json json{{"removed", change.removed},
              {"rotates", change.rotates},
              {"retry_lock", change.retry_lock.count()}};
    if (change.added) {
        json["added"] = key_to_text(change.added->secret);
        if (const auto& password = change.added->password) {
            json["salt"] = to_base64(password->salt);
        }
    }
    return json;
}

RingChange ring_change_from_json(const Json& json) {
    RingChange change{
        .removed = json.at("removed"),
        .rotates = json.at("rotates"),
        .retry_lock = std::chrono::seconds(json.at("retry_lock").get<std::int64_t>())};
    if (json.contains("added")) {
        OpeningKey key{key_from_text(json.at("added").get<std::string>()), std::nullopt};
        if (json.contains("salt")) {
            // A new password has the default cost, and the sender is of this release.
            key.password = {from_base64(json.at("salt").get<std::string>()).value(), ScryptCost()};
        }
        change.added = std::move(key);
    }
    return change;
}

Error not_encrypted(const Path& directory) {
    return {ErrorCode::failed, "repository " + directory.string() + " is not encrypted",
            "Initialize an encrypted repository in another directory with `key create`, and copy "
            "the backups to it with `copy --to`."};
}

RepositoryFacts facts_of(const Repository& repository, const std::set<std::string>& backups) {
    RepositoryFacts facts;
    facts.id = repository.id();
    std::ranges::copy_if(backups, std::inserter(facts.backups, facts.backups.end()),
                         [&](const std::string& id) { return repository.has_backup(id); });
    if (repository.master_keys()) {
        const KeyRing ring(repository.file_system(), repository.keys());
        for (const auto& key : ring.keys()) {
            facts.keys.insert(key.name);
        }
        facts.keys_in_use = {open_ring_of(repository, ring).name};
    }
    return facts;
}

ChangedRing change_ring(const Repository& repository, const RingChange& change, Output& output) {
    const auto lock = lock_for_writing(repository, "key", change.retry_lock, output);
    KeyRing ring(repository.file_system(), repository.keys());
    auto opened = open_ring_of(repository, ring);
    if (change.removed.contains(opened.name)) {
        throw Error(ErrorCode::failed, "key " + opened.name + " is in use by this command",
                    "Run the command with a key that you keep, to prove that it works.");
    }
    const bool adds = change.added && !ring_has(ring, key_name(change.added->secret));
    if (adds) {
        ring.add(*change.added, opened.masters);
    }
    // In the same write: a key that is put back before a separate rotation would get the new
    // master.
    bool rotates = change.rotates;
    for (const auto& name : change.removed) {
        if (ring_has(ring, name)) {
            ring.remove(name);
            rotates = true;
        }
    }
    if (rotates) {
        ring.rotate(opened.masters);
    }
    if (adds || rotates) {
        lock->throw_unless_held();
        ring.write(repository.file_system(), repository.keys());
    }
    if (rotates) {
        repository.record_master_id(*lock, newest_master_id(opened.masters));
    }
    return {adds || rotates, ring.keys().size(), opened.masters.rbegin()->first};
}

}  // namespace hot_backup
