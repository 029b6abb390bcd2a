// The check of msg_stores/: what it repairs and reports, and that it accepts what a crash leaves.
#include "sidecar/rabbitmq/salvage/classic_check.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/rabbitmq/queue/classic_format.hpp"
#include "tests/rabbitmq/queue_file_builders.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace classic_check_cases {

using namespace hot_backup;
using namespace std::string_literals;
using harness::big_endian;
using harness::MemoryDirectory;
using queue_files::queue_directory;
using queue_files::shared_store;
using queue_files::Texts;
using queue_files::vhost_directory;

namespace {

std::string atom(const std::string& name) {
    return 'w' + big_endian(name.size(), 1) + name;
}
std::string binary(const std::string& bytes) {
    return 'm' + big_endian(bytes.size(), 4) + bytes;
}
std::string list_of(const std::string& item) {
    return "l\0\0\0\1"s + item + 'j';
}

std::string message_term(const std::string& body, const std::string& key = "q",
                         bool is_persistent = true) {
    return "\x83h\4" + atom("mc") + atom("mc_amqpl") + "h\6" + atom("content") + "a\x3C" +
           atom("none") + binary("\0\0"s) + atom("none") + list_of(binary(body)) + "t\0\0\0\4"s +
           atom("id") + binary(md5(body)) + atom("x") + binary("") + atom("rk") +
           list_of(binary(key)) + atom("d") + atom(is_persistent ? "true" : "false");
}

Texts numbered(const std::string& prefix, int first, int end) {
    Texts bodies;
    for (int n = first; n < end; ++n) {
        bodies.push_back(prefix + std::to_string(n));
    }
    return bodies;
}

// The files of the vhost "/". A body that begins with "big" goes to the shared store.
struct Node {
    MemoryDirectory data;
    std::map<std::string, std::string>& files = data.files;

    Node() {
        files[vhost_directory + ".vhost"] = "/";
        files[vhost_directory + ".config"] = "%% generated\n{segment_entry_count, 2048}.";
        files[shared_store + "0.rdq"] = "";
    }

    std::string declare(const std::string& name) {
        auto path = classic_queue_directories("/", name, std::nullopt).front() + '/';
        files[path + ".queue_name"] = "VHOST: /\nQUEUE: " + name + '\n';
        return path;
    }

    void store(const std::string& body, const std::string& file) {
        const auto term = message_term(body);
        if (file.ends_with(".sqs")) {
            files.try_emplace(shared_store + file, queue_files::sqs_header).first->second +=
                queue_files::sqs_message('\0', term).replace(5, 16, md5(body));
            return;
        }
        files[shared_store + file] += big_endian(16 + term.size(), 8) + md5(body) + term + '\xFF';
    }

    void publish(const std::string& name, const Texts& bodies, const std::string& segment = "0",
                 const std::string& file = "0.rdq") {
        const auto stem = declare(name) + segment;
        auto& index = files.try_emplace(stem + ".qi", "RCQI\2" + std::string(59, 0)).first->second;
        for (const std::string& body : bodies) {
            const bool is_persistent = body != "transient";
            index += std::string{'\1', static_cast<char>(is_persistent), '\0'};
            if (body.starts_with("big")) {
                index += '\1' + md5(body);
                store(body, file);
            } else {
                auto& own =
                    files.try_emplace(stem + ".qs", "RCQS\2" + std::string(59, 0)).first->second;
                const auto term = message_term(body, "q", is_persistent);
                index += '\2' + big_endian(own.size(), 8) + big_endian(term.size() << 32U, 8);
                own += big_endian(term.size(), 4) + '\1' + big_endian(crc32_of(term), 2) + '\0';
                own += term;
            }
            index += std::string(12, '\0');
        }
    }

    void acknowledge(std::size_t slot) {
        files[queue_directory + "0.qi"].replace(64 + 32 * slot, 32, 32, '\0');
    }

    // Each message is marked as delivered.
    void publish_v1(const std::string& name, const std::string& file, std::uint64_t sequence,
                    const Texts& bodies) {
        const bool is_journal = file == "journal.jif";
        auto& index = files[declare(name) + file];
        for (const std::string& body : bodies) {
            const auto term = body.starts_with("big") ? "" : message_term(body);
            if (term.empty()) {
                store(body, "0.rdq");
            }
            index += is_journal ? big_endian(sequence, 8) : big_endian(0xC000 | sequence, 2);
            index += md5(body) + std::string(12, '\0') + big_endian(term.size(), 4) + term;
            index += is_journal ? big_endian(std::uint64_t{2} << 62U | sequence, 8)
                                : big_endian(0x4000 | sequence, 2);
            ++sequence;
        }
    }

    // All of the queue's messages are in its first segment.
    void shut_down(const std::string& name, std::uint64_t messages, bool is_version_2 = true) {
        const auto key = hashed_directory_name("queue/" + name);
        const auto pair = "a\0b"s + big_endian(messages, 4);
        files[shared_store + "clean.dot"] = "{client_refs,[]}.\n";
        files[vhost_directory + "recovery.dets"] +=
            "\x12\x34\x56\x78\x83h\2k" + big_endian(key.size(), 2) + key + "l\0\0\0\2h\2"s +
            (is_version_2 ? atom("v2_index_state") + "h\2a\2t\0\0\0\1"s + pair
                          : atom("segments") + list_of("h\2" + pair)) +
            "h\2" + atom("persistent_count") + 'b' + big_endian(messages, 4) + 'j';
    }

    void overwrite(const std::string& path, const std::string& text, const std::string& with) {
        auto& content = files.at(path);
        content.replace(content.find(text), with.size(), with);
    }
};

struct Checked {
    explicit Checked(Node& node, std::set<QueueName> known = {}) : view(node.data) {
        NodeCheck check{view, "rabbit@host", std::move(known)};
        check_classic_queues(check);
        findings = std::move(check.findings);
    }

    const FoundQueue& queue(const std::string& name = "q") const {
        const auto found = std::ranges::find(findings.queues, name,
                                             [](const FoundQueue& each) { return each.name.name; });
        REQUIRE(found != findings.queues.end());
        return *found;
    }

    Texts bodies(const std::string& name = "q") {
        const FoundQueue& found = queue(name);
        const auto contents = open_classic_queue(view, found.name.vhost, name, found.max_priority);
        Texts texts = queue_files::read_all(*contents);
        for (std::string& text : texts) {
            text = message_of_term(text, {4, 2, 5}).body;
        }
        return texts;
    }

    // Such as "2 lost, possible, duplicates".
    std::string loss(const std::string& name = "q") const {
        const QueueLoss& flags = queue(name).loss;
        return std::to_string(flags.known) + " lost" + (flags.possible ? ", possible" : "") +
               (flags.duplicates ? ", duplicates" : "");
    }

    Texts blamed() const {
        Texts names;
        for (const FileDamage& damage : findings.damage) {
            names.push_back(damage.path.substr(damage.path.rfind('/') + 1));
        }
        return names;
    }

    RepairedDirectory view;
    Findings findings;
};

void check_undamaged(Node& node) {
    const Checked checked(node, {{"/", "q"}});
    CHECK(checked.blamed() == Texts{});
    CHECK(checked.view.replaced_files().empty());
    CHECK(checked.loss() == "0 lost");
}

}  // namespace

TEST_CASE("what a crash leaves of a version 2 queue is no damage") {
    Node node;
    node.publish("q", {"a", "big0", "transient", "b"});
    node.publish("q", {"big1", "big2", "c", "d"}, "0", "1.rdq");
    node.acknowledge(0);
    auto& index = node.files[queue_directory + "0.qi"];
    auto& store = node.files[queue_directory + "0.qs"];
    auto& newest = node.files[shared_store + "1.rdq"];
    SECTION("the store is ahead of the index") {
        index.resize(index.size() - 64);
    }
    SECTION("a torn record in the queue's store") {
        store.resize(store.size() - 9);
    }
    SECTION("zeros for the end of a record") {
        store.replace(store.size() - 30, 30, 30, '\0');
    }
    SECTION("a torn record in the shared store") {
        newest.resize(newest.size() - 9);
    }
    SECTION("the shared store is behind") {
        newest.clear();
    }
    SECTION("an acknowledgement is not in the index") {
        node.files.erase(shared_store + "0.rdq");
    }
    SECTION("compaction left the end of a message whose acknowledgement is not in the index") {
        node.files.erase(shared_store + "0.rdq");
        newest.insert(0, message_term("big0").substr(9) + "\xFF\0\0\0"s);
    }
    SECTION("a segment is being created") {
        node.files[queue_directory + "1.qi"] = "";
    }
    SECTION("the name is being written") {
        node.files[queue_directory + ".queue_name"] = "";
    }
    SECTION("a later format") {
        index[4] = store[4] = 3;
    }
    SECTION("an emptied queue's segment is being deleted") {
        node.files.erase(queue_directory + "0.qi");
        store.insert(64, 500, '\0');
    }
    SECTION("two files are being combined") {
        node.files[shared_store + "0.rdt"] = node.files[shared_store + "0.rdq"];
        node.files[shared_store + "0.rdq"].assign(300, '\0');
        CHECK(Checked(node).bodies() == Texts{"big0", "b", "big1", "big2", "c", "d"});
    }
    check_undamaged(node);
}

TEST_CASE("what a crash leaves of a version 1 queue is no damage") {
    Node node;
    node.publish_v1("q", "0.idx", 0, {"a", "big0", "b"});
    node.publish_v1("q", "journal.jif", 2, {"b", "c"});
    const auto whole = node.files;
    for (const char* name : {"0.idx", "journal.jif"}) {
        for (std::size_t cut = 0; cut < 100; ++cut) {
            INFO(name << " without " << cut << " bytes");
            node.files = whole;
            auto& content = node.files[queue_directory + name];
            content.resize(content.size() - cut);
            check_undamaged(node);
        }
    }
    node.files[queue_directory + "0.idx"] += std::string(100, '\0');
    node.files.erase(vhost_directory + ".config");
    check_undamaged(node);
}

TEST_CASE("a lost index is rebuilt from the queue's store") {
    Node node;
    node.publish("q", {"a", "transient", "b", "c"});
    node.acknowledge(0);
    auto& index = node.files[queue_directory + "0.qi"];
    SECTION("removed") {
        node.files.erase(queue_directory + "0.qi");
    }
    SECTION("emptied") {
        index.clear();
    }
    SECTION("zeroed") {
        index.assign(index.size(), '\0');
    }
    SECTION("truncated") {
        index.resize(70);
    }
    Checked checked(node);
    CHECK(checked.blamed() == Texts{"0.qi"});
    CHECK(checked.bodies() == Texts{"a", "b", "c"});
    CHECK(checked.loss() == "0 lost, duplicates");
    node.publish("other", {"big"});
    CHECK(Checked(node).loss() == "0 lost, possible, duplicates");
    CHECK(Checked(node).loss("other") == "0 lost");
}

TEST_CASE("no changed byte in an index entry loses its message") {
    Node node;
    const Texts bodies{"a", "b", "big", "c"};
    node.publish("q", bodies);
    node.shut_down("q", 4);
    for (std::size_t at = 0; at < 64 + 4 * 32; ++at) {
        INFO("offset " << at);
        node.files[queue_directory + "0.qi"][at] ^= 0x55;
        CHECK(Checked(node).bodies() == bodies);
        node.files[queue_directory + "0.qi"][at] ^= 0x55;
    }
}

TEST_CASE("the lost store of a short queue with acknowledgements is reported") {
    Node node;
    node.publish("q", {"a", "b", "c"});
    node.acknowledge(0);
    node.files.erase(queue_directory + "0.qs");
    const Checked checked(node);
    CHECK(checked.blamed() == Texts{"0.qs"});
    CHECK(checked.loss() == "2 lost");
}

TEST_CASE("a damaged message costs only itself") {
    Node node;
    node.publish("q", {"first", "second", "big1", "big2", "big3", "third"});
    node.publish("other", {"big4"});
    Texts left{"first", "second", "big1", "big3", "third"};
    Texts blamed{"0.rdq"};
    const auto header = big_endian(16 + message_term("big2").size(), 8) + md5("big2");
    SECTION("a wrong checksum") {
        node.overwrite(queue_directory + "0.qs", "second", "SECOND");
        left = {"first", "big1", "big2", "big3", "third"};
        blamed = {"0.qs"};
    }
    SECTION("a wrong length") {
        node.overwrite(shared_store + "0.rdq", header, "junk");
    }
    SECTION("a term that is no message") {
        node.overwrite(shared_store + "0.rdq", message_term("big2"), "\x83h\4w\2xx");
    }
    Checked checked(node);
    CHECK(checked.blamed() == blamed);
    CHECK(checked.bodies() == left);
    CHECK(checked.loss() == "1 lost");
    CHECK(checked.bodies("other") == Texts{"big4"});
    CHECK(checked.loss("other") == "0 lost");
}

TEST_CASE("a shared store of version 2 is repaired") {
    Node node;
    node.publish("q", {"big1"});
    node.publish("q", {"big2"}, "0", "1.sqs");
    auto& file = node.files[shared_store + "1.sqs"];
    const auto hole = file.size();
    file += queue_files::sqs_hole(std::string(9, '\0'));
    const auto record = file.size();
    node.publish("q", {"big3", "big4"}, "0", "1.sqs");
    Texts left{"big1", "big2", "big3", "big4"};
    Texts blamed{"1.sqs"};
    std::string loss = "0 lost";
    SECTION("a hole and a torn last record are no damage") {
        file.pop_back();
        left.pop_back();
        blamed.clear();
    }
    SECTION("a corrupt header, hole or id costs nothing") {
        file[GENERATE_COPY(std::size_t{0}, hole, hole + 4, record + 5)] = 'X';
    }
    SECTION("a corrupt type, size or term costs its message") {
        file[record + GENERATE(0U, 1U, 22U)] = 'X';
        std::erase(left, "big3");
        loss = "1 lost";
    }
    Checked checked(node);
    CHECK(checked.blamed() == blamed);
    CHECK(checked.bodies() == left);
    CHECK(checked.loss() == loss);
}

TEST_CASE("a message body that imitates a record is not delivered from a damaged record") {
    Node inner;
    inner.publish("q", {"imitation"});
    Node node;
    node.publish("q", {"outer" + inner.files[queue_directory + "0.qs"].substr(64), "b"});
    node.overwrite(queue_directory + "0.qs", "outer", "OUTER");
    node.files.erase(queue_directory + "0.qi");
    Checked checked(node);
    CHECK(checked.bodies() == Texts{"b"});
    CHECK(checked.queue().loss.possible);
}

TEST_CASE("a lost file of the shared store is reported where no crash explains it") {
    Node node;
    node.publish("q", {"big0", "big1"});
    node.publish("q", {"big2"}, "0", "1.rdq");
    Texts blamed{"msg_store_persistent"};
    SECTION("later messages are stored") {
        node.files.erase(shared_store + "0.rdq");
    }
    SECTION("an older file is empty") {
        node.files[shared_store + "0.rdq"].clear();
        blamed = {"0.rdq"};
    }
    Checked checked(node);
    CHECK(checked.blamed() == blamed);
    CHECK(checked.bodies() == Texts{"big2"});
    CHECK(checked.loss() == "2 lost");
}

TEST_CASE("a missing segment between two full ones is a possible loss") {
    Node node;
    node.publish("q", {"a"});
    node.files[queue_directory + "0.qi"].insert(64, 4095 * 32, '\0');
    node.publish("q", {"b"}, "2");
    node.publish_v1("old", "0.idx", 2047, {"a"});
    node.publish_v1("old", "2.idx", 0, {"b"});
    const Checked checked(node);
    CHECK(checked.blamed() == Texts{"1.idx", "1.qi"});
    CHECK(checked.loss() == "0 lost, possible");
    CHECK(checked.loss("old") == "0 lost, possible");
}

TEST_CASE("the state of a clean shutdown shows losses, and damage to it shows none") {
    Node node;
    node.publish("q", {"a", "b", "c"});
    node.shut_down("q", 3);
    for (char& byte : node.files[vhost_directory + "recovery.dets"]) {
        byte ^= 4;
        check_undamaged(node);
        byte ^= 4;
    }
    node.acknowledge(1);
    CHECK(Checked(node).bodies() == Texts{"a", "b", "c"});
    std::erase_if(node.files,
                  [](const auto& file) { return file.first.starts_with(queue_directory); });
    CHECK(Checked(node, {{"/", "q"}}).queue().loss.known == 3);
}

TEST_CASE("a version 1 index is read past damage") {
    Node node;
    const std::string file = GENERATE("0.idx", "journal.jif");
    node.publish_v1("q", file, 0, {"a", "b", "big", "c"});
    std::string loss = "1 lost";
    SECTION("in a message") {
        node.overwrite(queue_directory + file, message_term("b"), "junk");
    }
    SECTION("in the fixed part") {
        node.overwrite(queue_directory + file, md5("b"), std::string(32, '\x7F'));
        loss = "0 lost, possible, duplicates";
    }
    Checked checked(node);
    CHECK(checked.blamed() == Texts{file});
    CHECK(checked.bodies() == Texts{"a", "big", "c"});
    CHECK(checked.loss() == loss);
}

TEST_CASE("an entry of a version 1 index gets the id of its message back") {
    Node node;
    node.publish_v1("q", "0.idx", 0, {"a", "b"});
    const auto intact = node.files[queue_directory + "0.idx"];
    node.overwrite(queue_directory + "0.idx", md5("b"), "junk");
    Checked checked(node);
    const auto repaired = checked.view.find(queue_directory + "0.idx").value();
    CHECK(checked.view.read(repaired, 0, repaired.size) == intact);
    CHECK(checked.loss() == "0 lost");
}

TEST_CASE("the size of segments is restored to a vhost that lost it") {
    Node node;
    node.publish_v1("q", "1.idx", 0, {"a"});
    node.publish_v1("q", "journal.jif", 2049, {"b"});
    SECTION("removed") {
        node.files.erase(vhost_directory + ".config");
    }
    SECTION("damaged") {
        node.overwrite(vhost_directory + ".config", "2048", "junk");
    }
    Checked checked(node);
    CHECK(checked.blamed() == Texts{".config"});
    CHECK(checked.bodies() == Texts{"a", "b"});
}

TEST_CASE("a damaged sequence number is not taken for the size of segments") {
    Node node;
    node.publish_v1("q", "0.idx", 0, {"a"});
    node.publish_v1("q", "0.idx", 7853, {"big"});
    node.files[vhost_directory + ".config"].clear();
    Checked checked(node);
    const auto config = checked.view.find(vhost_directory + ".config").value();
    CHECK(checked.view.read(config, 0, config.size) == "{segment_entry_count, 2048}.\n");
    CHECK(checked.bodies() == Texts{"a"});
    CHECK(checked.queue().loss.possible);
}

TEST_CASE("the directories of a priority queue are one queue") {
    Node node;
    node.publish("p\0\0"s, {"low"});
    node.publish("p\0\n"s, {"high"});
    node.files[node.declare("p\0\n"s) + ".queue_name"] = "junk";
    Checked checked(node);
    CHECK(checked.findings.queues.size() == 1);
    CHECK(checked.queue("p").max_priority == 10);
    CHECK(checked.queue("p").index_version_2);
    CHECK(checked.bodies("p") == Texts{"high", "low"});
}

TEST_CASE("a lost name comes from the metadata, a routing key or the directory") {
    Node node;
    node.publish("q", {"a"});
    node.publish("other", {"b", "big"});
    std::erase_if(node.files, [](const auto& file) { return file.first.ends_with("_name"); });
    CHECK(Checked(node, {{"/", "other"}}).bodies("other") == Texts{"b", "big"});

    const auto derived = "recovered-" + hashed_directory_name("queue/other");
    Checked checked(node);
    CHECK(checked.bodies("q") == Texts{"a"});
    CHECK_FALSE(checked.queue("q").name_is_derived);
    CHECK(checked.bodies(derived) == Texts{"b", "big"});
    CHECK(checked.queue(derived).name_is_derived);

    Node nameless;
    nameless.files.clear();
    for (const auto& [path, content] : node.files) {
        nameless.files["msg_stores/vhosts/ABC/" + path.substr(vhost_directory.size())] = content;
    }
    Checked moved(nameless);
    CHECK(moved.queue(derived).name.vhost == "recovered-ABC");
    CHECK(moved.bodies(derived) == Texts{"b", "big"});
    CHECK_FALSE(moved.view.has_directory("msg_stores/vhosts/ABC"));
}

TEST_CASE("after random damage classic queues are readable, and every loss is flagged") {
    std::map<std::string, Texts> published{{"q", numbered("q", 0, 6)},
                                           {"old", numbered("o", 0, 6)}};
    published["q"].insert(published["q"].begin() + 3, {"big0", "big1"});
    published["old"].insert(published["old"].begin() + 3, {"big2", "big3"});
    Node node;
    node.publish("q", published["q"]);
    node.publish_v1("old", "0.idx", 0, {published["old"].begin(), published["old"].begin() + 4});
    node.publish_v1("old", "journal.jif", 4,
                    {published["old"].begin() + 4, published["old"].end()});
    node.shut_down("q", 8);
    node.shut_down("old", 8, false);
    const auto whole = node.files;
    Texts paths;
    for (const auto& file : whole) {
        if (!file.first.ends_with(".dets") && !file.first.ends_with(".dot")) {
            paths.push_back(file.first);
        }
    }
    std::mt19937 random(1);
    for (int round = 0; round < 300; ++round) {
        node.files = whole;
        std::string damaged;
        for (int times = 0; times <= round % 2; ++times) {
            const auto& path = paths[random() % paths.size()];
            auto& content = node.files[path];
            const std::size_t at = random() % (content.size() + 1);
            const auto length = std::min<std::size_t>(content.size() - at, 1 + random() % 40);
            const auto kind = random() % 5;
            damaged += path + ' ' + std::to_string(kind) + " at " + std::to_string(at) + '\n';
            if (kind == 0) {
                node.files.erase(path);
            } else if (kind == 1) {
                content.resize(at);
            } else {
                for (std::size_t n = at; n < at + length; ++n) {
                    content[n] = kind == 2 ? '\0' : static_cast<char>(random());
                }
            }
        }
        INFO("round " << round << '\n' << damaged);
        Checked checked(node, {{"/", "q"}, {"/", "old"}});
        for (const auto& [name, expected] : published) {
            const Texts bodies = checked.bodies(name);
            const QueueLoss& loss = checked.queue(name).loss;
            CHECK(bodies.size() + loss.known == expected.size());
            CHECK((loss.known == 0 || !checked.findings.damage.empty()));
            // Only the queue's own store has checksums.
            auto next = expected.begin();
            for (const std::string& body : name == "q" ? bodies : Texts{}) {
                if (body.size() == 2) {
                    next = std::find(next, expected.end(), body);
                    REQUIRE(next++ != expected.end());
                }
            }
        }
    }
}

}  // namespace classic_check_cases
