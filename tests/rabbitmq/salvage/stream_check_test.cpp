// The check of a stream's files, the repairs that it makes, and the names that streams get.
#include "sidecar/rabbitmq/salvage/stream_check.hpp"

#include "sidecar/rabbitmq/salvage/queue_names.hpp"
#include "tests/rabbitmq/queue_file_builders.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace stream_check_cases {

using namespace hot_backup;
using namespace std::string_literals;
using harness::big_endian;
using harness::MemoryDirectory;
using queue_files::stream_entry;
using queue_files::Texts;

namespace {

using ByOffset = std::map<std::uint64_t, std::string>;

const std::string tracked = "\1\1c" + big_endian(7, 8);

// The stream "s", with every field as Osiris writes it.
struct Stream {
    MemoryDirectory data;
    ByOffset messages;
    std::uint64_t offset = 0;
    std::string segment;  // the paths of the newest files
    std::string index;

    Stream& roll() {
        segment = queue_files::StreamSegment{offset}.path(".segment");
        index = queue_files::StreamSegment{offset}.path(".index");
        queue_files::StreamSegment{offset}.write(data);
        return *this;
    }

    Stream& add(const Texts& records, char type = 0) {
        std::string entries;
        const std::string time_and_epoch = big_endian(1000 + offset, 8) + big_endian(1, 8);
        const std::string id = big_endian(offset, 8);
        for (const auto& record : records) {
            entries += stream_entry(record);
            if (type == 0) {
                messages[offset] = record;
            }
            ++offset;
        }
        const std::string trailer = type == 0 ? "\0\1p"s + id : "";
        data.files[index] += id + time_and_epoch + big_endian(data.files[segment].size(), 4) + type;
        data.files[segment] += std::string{'\x50', type} + big_endian(records.size(), 2) +
                               big_endian(records.size(), 4) + time_and_epoch + id +
                               big_endian(crc32_of(entries), 4) + big_endian(entries.size(), 4) +
                               big_endian(trailer.size(), 4) + big_endian(0, 4) + entries + trailer;
        return *this;
    }

    void spoil(const std::string& path, const std::string& text) {
        data.files[path].at(data.files[path].find(text)) ^= 1;
    }
};

struct Outcome {
    Findings findings;
    QueueLoss loss;
    ByOffset messages;
    bool repaired = false;

    Texts damaged_files() const {
        Texts paths;
        for (const auto& damage : findings.damage) {
            paths.push_back(damage.path);
        }
        return paths;
    }
};

Findings findings_of(RepairedDirectory& view) {
    NodeCheck check{view, "rabbit@host", queue_names_in_metadata(view)};
    check_streams(check);
    return check.findings;
}

// Also requires that the repaired files are undamaged.
Outcome salvage(Stream& stream) {
    RepairedDirectory view(stream.data);
    Outcome outcome;
    outcome.findings = findings_of(view);
    outcome.loss = outcome.findings.queues.at(0).loss;
    outcome.repaired = !view.replaced_files().empty();
    const auto queue = open_stream(std::array<DataDirectory*, 1>{&view}, "s");
    for (std::uint64_t position = 0; position < queue->counts().messages; ++position) {
        const auto message = queue->read(position);
        outcome.messages[message.in_stream.value().offset] = message.bytes;
    }
    queue->tracking();
    RepairedDirectory again(static_cast<DataDirectory&>(view));
    REQUIRE(findings_of(again).damage.empty());
    return outcome;
}

ByOffset without(ByOffset messages, std::initializer_list<std::uint64_t> offsets) {
    for (const auto offset : offsets) {
        messages.erase(offset);
    }
    return messages;
}

std::string resource(const std::string& vhost, const std::string& name) {
    return "w\10resourcem" + big_endian(vhost.size(), 4) + vhost + "w\5queuem" +
           big_endian(name.size(), 4) + name;
}

}  // namespace

TEST_CASE("what a killed node leaves of a stream is no damage") {
    Stream stream;
    stream.roll().add({"one"}).add({tracked}, 1).roll().add({tracked}, 2).add({"two"});
    const auto expected = stream.messages;
    SECTION("nothing") {}
    SECTION("a chunk without its record") {
        const auto index = stream.data.files[stream.index];
        stream.add({"three"}).data.files[stream.index] = index;
        auto& segment = stream.data.files[stream.segment];
        segment.resize(segment.size() - GENERATE(0U, 3U, 12U, 40U));
    }
    SECTION("zeros") {
        stream.data.files[stream.index] += std::string(70, '\0');
        stream.data.files[stream.segment] += std::string(100, '\0');
    }
    SECTION("a new index without its segment") {
        stream.roll().data.files.erase(stream.segment);
    }
    SECTION("new files without headers") {
        stream.roll().data.files[stream.index].clear();
        stream.data.files[stream.segment].clear();
    }
    const auto outcome = salvage(stream);
    CHECK(outcome.damaged_files() == Texts{});
    CHECK_FALSE(outcome.repaired);
    CHECK((outcome.loss.known == 0 && !outcome.loss.possible));
    CHECK(outcome.messages == expected);
}

TEST_CASE("a power cut is no damage to a stream, but what it costs is counted") {
    Stream stream;
    const auto early = stream.roll().add({"one"}).data.files;
    stream.add({"two"}).add({"three"});
    SECTION("the segment is behind") {
        stream.data.files[stream.segment] = early.at(stream.segment);
        const auto outcome = salvage(stream);
        CHECK(outcome.damaged_files() == Texts{});
        CHECK(outcome.loss.known == 2);
        auto& marker = stream.data.files["msg_stores/vhosts/v/msg_store_persistent/clean.dot"];
        CHECK(salvage(stream).damaged_files() == Texts{stream.segment});
        marker = "% Written by rabbitmq-hot-backup.\n{client_refs,[]}.\n";
        CHECK(salvage(stream).damaged_files() == Texts{});
    }
    SECTION("the index is behind") {
        stream.data.files[stream.index] = early.at(stream.index);
        const auto outcome = salvage(stream);
        CHECK(outcome.damaged_files() == Texts{});
        CHECK(outcome.messages == stream.messages);
    }
}

TEST_CASE("a damaged index of a stream is rebuilt without loss") {
    Stream stream;
    stream.roll().add({"one", "two"}).add({tracked}, 1).add({"three"}).add({"four"});
    auto& index = stream.data.files[stream.index];
    SECTION("removed") {
        stream.data.files.erase(stream.index);
    }
    SECTION("truncated") {
        index.resize(GENERATE(0U, 5U, 50U));
    }
    SECTION("zeroed") {
        index.assign(index.size(), '\0');
    }
    SECTION("changed") {
        index[GENERATE(range(8U, 124U))] ^= 0x40;
    }
    const auto outcome = salvage(stream);
    CHECK(outcome.damaged_files() == Texts{stream.index});
    CHECK(outcome.messages == stream.messages);
    CHECK((outcome.loss.known == 0 && !outcome.loss.possible));
}

TEST_CASE("a damaged chunk costs its own messages, and the others keep their offsets") {
    Stream stream;
    stream.roll().add({"one"}).add({"two", "three"}).add({"four"});
    stream.spoil(stream.segment, "three");
    if (GENERATE(false, true)) {
        stream.data.files.erase(stream.index);
    }
    const auto outcome = salvage(stream);
    CHECK(outcome.messages == without(stream.messages, {1, 2}));
    CHECK(outcome.loss.known == 2);
    CHECK(outcome.findings.damage.at(0).offset == 74);
    CHECK(outcome.findings.damage.at(0).repair ==
          "skipped 75 bytes and continued; the offsets 1 to 2 remain unused");
}

TEST_CASE("a lost segment of a stream is counted by the numbers of its neighbors") {
    Stream stream;
    stream.roll().add({"one"}).roll().add({tracked}, 2).add({"two", "three"});
    const auto segment = stream.segment;
    const auto index = stream.index;
    stream.roll().add({"four"}).data.files.erase(segment);
    CHECK(salvage(stream).loss.known == 2);
    stream.data.files.erase(index);
    const auto outcome = salvage(stream);
    CHECK(outcome.loss.known == 3);
    CHECK(outcome.messages == without(stream.messages, {2, 3}));
}

TEST_CASE("a message that imitates a chunk is not taken for one") {
    Stream imitation;
    imitation.offset = 2;
    imitation.roll().add({"false"}).add({"false too"});
    Stream stream;
    stream.roll().add({"one"}).add({"two" + imitation.data.files[imitation.segment] + "end"});
    SECTION("in a damaged chunk") {
        stream.add({"three"}).spoil(stream.segment, "two");
    }
    SECTION("in a torn chunk") {
        auto& segment = stream.data.files[stream.segment];
        segment.resize(segment.rfind("end"));
    }
    if (GENERATE(false, true)) {
        stream.data.files.erase(stream.index);
    }
    CHECK(salvage(stream).messages == without(stream.messages, {1}));
}

TEST_CASE("a later format of streams is left alone") {
    Stream stream;
    stream.roll().add({"one"}).spoil(stream.segment, "one");
    stream.data.files[stream.segment][7] = 2;
    RepairedDirectory view(stream.data);
    CHECK(findings_of(view).damage.empty());
    CHECK(view.replaced_files().empty());
}

TEST_CASE("a randomly damaged stream gives only true messages, and flags any loss") {
    Stream stream;
    for (int segment = 0; segment < 3; ++segment) {
        stream.roll().add({tracked}, 2);
        for (int n = 0; n < 4; ++n) {
            const auto text = "message " + std::to_string(stream.offset);
            stream.add({text, text + "+"}).add({tracked}, 1).add({text + "++"});
        }
    }
    const auto original = stream.data.files;
    std::mt19937 random(1);
    for (int round = 0; round < 600; ++round) {
        stream.data.files = original;
        const auto file = std::next(stream.data.files.begin(), static_cast<int>(random() % 6));
        std::string& bytes = file->second;
        // A changed version is a format that is left alone.
        const std::size_t at = 8 + random() % (bytes.size() - 8);
        const auto kind = random() % 8;
        INFO("round " << round << ": " << file->first << " at " << at << ", kind " << kind);
        // The newest record of an index may also be missing after a crash.
        if (kind == 0 && at + 29 != bytes.size()) {
            bytes.resize(at);
        } else if (kind == 1) {
            bytes.assign(bytes.size(), '\0');
        } else if (kind == 2) {
            stream.data.files.erase(file);
        } else {
            const std::size_t end = std::min<std::size_t>(at + (kind < 6 ? 1 : 70), bytes.size());
            for (std::size_t n = at; n < end; ++n) {
                bytes[n] = static_cast<char>(random());
            }
        }
        const auto outcome = salvage(stream);
        REQUIRE(std::ranges::includes(stream.messages, outcome.messages));
        const auto lost = stream.messages.size() - outcome.messages.size();
        REQUIRE(outcome.loss.known <= lost);
        REQUIRE((outcome.loss.known == lost || outcome.loss.possible));
    }
}

TEST_CASE("every stream gets a name of its own") {
    MemoryDirectory data;
    for (const char* name : {"__a_b_100", "__a_b_200", "__a_b_050", "__gr_n_300", "v_1_x_y_400",
                             "__classic_500", "other"}) {
        data.files["stream/"s + name + "/00000000000000000000.index"];
    }
    const std::string apart(100, ' ');
    data.files["LATEST.LOG"] = "__a_b_200" + resource("/", "a_b") + apart + "__a_b_100" +
                               resource("/", "a.b") + apart + resource("/", "grün");
    data.files["msg_stores/vhosts/V/.vhost"] = "v.1";
    RepairedDirectory view(data);
    NodeCheck check{view, "rabbit@host", queue_names_in_metadata(view)};
    check.findings.queues.push_back(
        {.name = {"/", "classic"}, .type = hot_backup::QueueType::classic});
    check_streams(check);
    std::set<std::string> names;
    for (const auto& queue : check.findings.queues) {
        names.insert(queue.stream + ": " + queue.name.vhost + " " + queue.name.name +
                     (queue.name_is_derived ? "?" : ""));
    }
    CHECK(names == std::set<std::string>{": / classic", "__a_b_100: / a.b", "__a_b_200: / a_b",
                                         "__a_b_050: / a_b_050?", "__gr_n_300: / grün",
                                         "v_1_x_y_400: v.1 x_y?", "__classic_500: / classic_500?",
                                         "other: / other?"});
}

}  // namespace stream_check_cases
