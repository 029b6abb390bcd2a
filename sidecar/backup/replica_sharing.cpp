#include "sidecar/backup/replica_sharing.hpp"

#include "sidecar/backup/metadata_parcel.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/fields.hpp"

#include <sys/eventfd.h>

#include <algorithm>

namespace hot_backup {
namespace {

ExtentIndex read_peer_extents(const Repository& repository, const GcResult& collected,
                              const std::vector<std::string>& peers, const ParentFiles* own) {
    // What this node is moving out of a pack must not be found there again.
    std::set<std::string> left;
    for (const auto& file :
         own != nullptr ? std::span(own->listed()) : std::span<const ListedFile>()) {
        for (const Extent& extent : file.entry.extents) {
            if (extent.digest == Digest{}) {
                left.insert(extent.pack);
            }
        }
    }
    ExtentIndex index;
    for (const auto& node : peers) {
        if (const auto files = ParentBackup(repository, collected, node, now()).backup()) {
            index.add(*files, [&](const std::string& pack) { return !left.contains(pack); });
        }
    }
    return index;
}

}  // namespace

ReplicaSharing::ReplicaSharing(Broker& broker, const PartOrder& order, const Repository& repository,
                               const Lock& lock, BackupWriter& writer, const ParentBackup& parent,
                               bool full)
    : broker_(broker),
      order_(order),
      lock_(lock),
      requested_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
    std::optional<SharedExtents::Peers> peers;
    if (meet(repository) && requested_) {
        peers = {[this](Keys keys) { return claim(std::move(keys)); },
                 [&, full] {
                     return full ? ExtentIndex()
                                 : read_peer_extents(repository, writer.collected(), peers_,
                                                     parent.backup().get());
                 }};
    }
    if (writer.begin_shared()) {
        extents_.emplace(writer, std::move(peers));
    }
}

// Returns whether it can share with another part.
bool ReplicaSharing::meet(const Repository& repository) {
    const auto here = repository.id() + ' ';
    const auto greeting = here + broker_.identity().node;
    post(greeting);
    while (posts_read_ < order_.lock_share.parts) {
        if (const auto other = await_post(); other != greeting && other.starts_with(here)) {
            peers_.push_back(other.substr(here.size()));
        }
    }
    return !peers_.empty();
}

erlang::Map ReplicaSharing::ask_board(Broker::Pairs arguments) {
    return broker_.call("part_board", make_map(std::move(arguments)), std::chrono::minutes(2));
}

void ReplicaSharing::post(const std::string& text) {
    MetadataParcel parcel;
    parcel.append(text);
    ask_board({{"post", erlang::binary(std::move(parcel).seal())}});
}

// If another part fails or stalls, the coordinator ends the wait.
std::string ReplicaSharing::await_post() {
    using std::chrono::milliseconds;
    for (milliseconds waited{0};;) {
        const auto answer = ask_board({{"read", erlang::integer(posts_read_)}});
        if (const auto parcel = MapFields("answer to part_board", answer).text("post");
            !parcel.empty()) {
            ++posts_read_;
            std::string text;
            unpack_parcel(parcel, [&](std::string_view bytes) { text += bytes; });
            return text;
        }
        const auto pause = std::clamp(waited / 10, milliseconds(2), milliseconds(500));
        broker_.wait(pause);
        waited += pause;
    }
}

// Equal only for parts in the same storage. It has the size of a key.
std::uint64_t ReplicaSharing::storage() {
    if (!storage_) {
        const auto holders = lock_.holders();
        storage_ =
            load_big_endian<8>(
                checksum(holders.size() > 1 ? joined(holders, "/") : random_uuid()).bytes.data()) >>
            5U;
    }
    return *storage_;
}

ReplicaSharing::Keys ReplicaSharing::claim_now(const Keys& keys) {
    std::vector<erlang::Term> terms;
    for (const auto key : keys) {
        terms.push_back(erlang::integer(key ^ storage()));
    }
    const auto answer = ask_board({{"claim", erlang::list(std::move(terms))}});
    const MapFields fields("answer to part_board", answer);
    Keys taken;
    for (const auto& key : fields.list("taken")) {
        taken.push_back(key.as_unsigned().value() ^ storage());
    }
    return taken;
}

// Without an answer, as when the backup is ending, the caller stores everything.
ReplicaSharing::Keys ReplicaSharing::claim(Keys keys) {
    if (std::this_thread::get_id() == thread_) {
        return claim_now(keys);
    }
    std::unique_lock lock(mutex_);
    auto answer = requests_.emplace_back(std::move(keys), std::promise<Keys>()).second.get_future();
    lock.unlock();
    ::eventfd_write(requested_.number(), 1);
    return answer.wait_for(std::chrono::seconds(1)) == std::future_status::ready ? answer.get()
                                                                                 : Keys();
}

void ReplicaSharing::serve() {
    eventfd_t count = 0;
    ::eventfd_read(requested_.number(), &count);
    std::unique_lock lock(mutex_);
    auto requests = std::exchange(requests_, {});
    lock.unlock();
    for (auto& [keys, answer] : requests) {
        answer.set_value(claim_now(keys));
    }
}

ReplicaStore ReplicaSharing::replica_store(Pacer& pacer) {
    if (!extents_) {
        return {};
    }
    const auto store = [this, &pacer](std::span<const std::string_view> chunks, bool may_be_old) {
        for (const auto chunk : chunks) {
            pacer.wait(chunk.size());
        }
        return extents_->store(chunks, may_be_old);
    };
    return {store, requested_.number(), [this] { serve(); }};
}

void ReplicaSharing::resolve(std::vector<FileEntry>& files) {
    if (!extents_) {
        return;
    }
    const auto here = [&] { return std::to_string(storage()) + ' '; };
    extents_->offer([&](const std::string& offer) { post(here() + offer); },
                    [&] { broker_.keep_alive(); });
    for (auto& file : files) {
        while (!extents_->resolve(file)) {
            if (const auto offer = await_post(); offer.starts_with(here())) {
                extents_->accept(std::string_view(offer).substr(here().size()));
            }
        }
    }
}

}  // namespace hot_backup
