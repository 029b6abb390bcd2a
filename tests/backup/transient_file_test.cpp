// Successive exports of a model queue, stored and read back.
#include "sidecar/backup/transient_file.hpp"

#include "tests/rabbitmq/memory_directory.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace transient_file_cases {

using namespace hot_backup;

namespace {

using Lane = std::map<std::uint64_t, std::string>;  // the messages in memory, by sequence number

class ExportedQueue {
public:
    explicit ExportedQueue(std::size_t priorities = 1) : lanes(priorities) {}

    void publish(std::size_t size, std::size_t lane = 0) {
        lanes[lane][next_] = std::to_string(next_) + std::string(size, '.');
        ++next_;
    }

    // Returns the bytes that were stored, or nothing after a conflict.
    std::optional<std::size_t> back_up(bool reuse_chunks = true) {
        const auto before = pack_.size();
        TransientFile file(&entry, [&](std::string_view bytes) {
            pack_ += bytes;
            return Extent{{}, pack_.size() - bytes.size(), bytes.size(), checksum(bytes), {}};
        });
        std::vector<std::string> held;
        if (reuse_chunks && entry.extents.size() > 1) {
            held = file.offer_chunks(content_of({entry.extents.back()}));
        }
        const auto stream = export_without(held);
        for (std::size_t at = 0; at < stream.size();) {
            const std::size_t size = 1 + random() % (random() % 2 == 0 ? 20 : 100'000);
            file.append(std::string_view(stream).substr(at, size));
            at += size;
        }
        const auto extents = file.finish();
        if (!extents) {
            return std::nullopt;
        }
        entry.extents = *extents;
        REQUIRE((read_back() == lanes));
        return pack_.size() - before;
    }

    std::vector<Lane> lanes;
    FileEntry entry;
    std::mt19937 random{103};

private:
    // As the plugin does.
    std::string export_without(std::vector<std::string> held) const {
        held.resize(lanes.size());
        std::string stream;
        for (std::size_t lane = 0; lane < lanes.size(); ++lane) {
            const SequenceRanges known(held[lane]);
            SequenceRanges live;
            std::string messages;
            for (const auto& [sequence, body] : lanes[lane]) {
                if (known.contains(sequence)) {
                    live.add({sequence, sequence + 1});
                } else {
                    messages += transient_header(transient_message_tag, sequence, body.size());
                    messages += body;
                }
            }
            stream += transient_header(transient_lane_tag, 0, 0);
            if (const auto ranges = live.encoded(); !ranges.empty()) {
                stream += transient_header(transient_live_tag, 0, ranges.size()) + ranges;
            }
            stream += messages;
        }
        return stream + transient_header(transient_end_tag, 0, 0);
    }

    std::string content_of(const std::vector<Extent>& extents) const {
        std::string content;
        for (const auto& extent : extents) {
            content.append(pack_, extent.offset, extent.size);
        }
        return content;
    }

    std::vector<Lane> read_back() const {
        harness::MemoryDirectory data;
        const auto& content = data.files["export"] = content_of(entry.extents);
        std::vector<Lane> found;
        for (const auto& lane : read_transient_export(data, data.find("export").value())) {
            auto& messages = found.emplace_back();
            for (const auto& [sequence, offset, size] : lane.messages) {
                messages[sequence] = content.substr(offset, size);
            }
        }
        return found;
    }

    std::uint64_t next_ = 0;
    std::string pack_;
};

void remove_at_random(Lane& lane, std::mt19937& random) {
    if (!lane.empty()) {
        lane.erase(std::next(lane.begin(), static_cast<std::ptrdiff_t>(random() % lane.size())));
    }
}

}  // namespace

TEST_CASE("an export that builds on its parent has exactly the queue's messages") {
    ExportedQueue queue(3);
    auto& random = queue.random;
    for (int round = 0; round < 150; ++round) {
        for (auto count = random() % 30; count > 0; --count) {
            const std::size_t size = random() % 200 == 0 ? 1'200'000 : random() % 3000;
            queue.publish(size, random() % 3);
        }
        auto& lane = queue.lanes[random() % 3];
        for (auto count = random() % (round % 10 == 0 ? 400 : 25); count > 0; --count) {
            remove_at_random(lane, random);
        }
        if (round % 7 == 0 && !queue.entry.extents.empty()) {
            // As for a damaged pack.
            queue.entry.extents[random() % queue.entry.extents.size()].digest = {};
        }
        REQUIRE(queue.back_up());
    }
}

TEST_CASE("an export stores about what has arrived, in whichever order messages leave") {
    const bool is_in_order = GENERATE(true, false);
    ExportedQueue queue;
    auto& lane = queue.lanes.front();
    for (int count = 0; count < 2000; ++count) {
        queue.publish(1000);
    }
    queue.back_up();
    std::size_t stored = 0;
    for (int round = 0; round < 40; ++round) {
        for (int count = 0; count < 100; ++count) {
            queue.publish(1000);
            if (is_in_order) {
                lane.erase(lane.begin());
            } else {
                remove_at_random(lane, queue.random);
            }
        }
        stored += queue.back_up().value();
    }
    CHECK(stored < 40 * 100 * 1000 * 3 / 2);
    CHECK(total_size(queue.entry.extents) < 4 * 2000 * 1000);
}

TEST_CASE("a slowly growing export has few extents") {
    ExportedQueue queue;
    queue.publish(100);
    queue.back_up();
    CHECK(queue.entry.extents.size() == 1);
    for (int round = 0; round < 300; ++round) {
        queue.publish(100);
        queue.back_up();
    }
    CHECK(queue.entry.extents.size() < 20);
}

TEST_CASE("a message that appears inside a stored chunk makes the export start again") {
    ExportedQueue queue;
    for (int count = 0; count < 10; ++count) {
        queue.publish(1000);
    }
    auto on_disk = queue.lanes.front().extract(5);
    queue.back_up();
    queue.lanes.front().insert(std::move(on_disk));
    CHECK_FALSE(queue.back_up());
    CHECK(queue.back_up(false));
}

}  // namespace transient_file_cases
