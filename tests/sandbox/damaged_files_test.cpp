// The damage corpus: each file of a killed node is truncated, emptied, zeroed, removed and changed,
// one at a time. `create --from-directory --salvage` backs the directory up, and `messages` reads
// every queue from that backup.
//
// Each turn runs a sixth of the cases with --no-boot, and a few with a boot. HOT_BACKUP_SOAK=1 runs
// all in both ways, and HOT_BACKUP_CASE=REGEX those whose name matches, such as "zeroed .*wal".
// HOT_BACKUP_STRIDE=N takes every Nth.
#include "tests/harness/administration.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/soak.hpp"
#include "tests/harness/wait.hpp"
#include "tests/sandbox/support.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <iostream>
#include <regex>
#include <sstream>

namespace damaged_files_cases {

using namespace harness;
using namespace sandbox_test;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

namespace {

using Bodies = std::vector<std::string>;
using Files = std::map<std::string, std::string>;  // contents by relative path

constexpr std::size_t largest_embedded_body = 4096;

struct Queue {
    std::string vhost;
    std::string name;
    std::string type;
    std::size_t body_size = 100;
    AmqpTable arguments = {};
    bool has_priorities = false;

    Bodies published = {};  // in the order of delivery
    Bodies held = {};       // those that were not consumed
    std::vector<std::string> directories = {};

    // In every body.
    std::string mark() const { return "<" + name + ">"; }
};

std::vector<Queue> corpus_queues() {
    std::vector<Queue> queues{
        {"/", "small-bodies", "classic"},
        {"/", "large-bodies", "classic", 5000},
        {"/", "with-priorities", "classic", 100, {{"x-max-priority", {std::int32_t{1}}}}, true},
        {"/", "index-2", "classic", 100, {{"x-queue-version", {std::int32_t{2}}}}},
        {"/", "from-snapshot", "quorum"},
        {"/", "from-start", "quorum"},
        {"second", "other-classic", "classic", 5000},
        {"second", "other-quorum", "quorum"}};
    if (has_streams()) {
        queues.push_back({"/",
                          "in.segments",
                          "stream",
                          200,
                          {{"x-stream-max-segment-size-bytes", {std::int32_t{5000}}}}});
    }
    return queues;
}

void publish(const Broker& broker, Queue& queue, int count) {
    AmqpClient client(broker.amqp_port(), queue.vhost);
    for (int n = 0; n < count; ++n) {
        const bool urgent = queue.has_priorities && n % 2 == 0;
        std::string body =
            (urgent ? "!" : "") + queue.mark() + std::to_string(queue.published.size());
        body.resize(queue.body_size, '.');
        client.send("", queue.name, body, {.priority = static_cast<std::uint8_t>(urgent)});
        REQUIRE_FALSE(std::get<Confirm>(client.next_event(30s).value()).refused);
        for (Bodies* bodies : {&queue.published, &queue.held}) {
            bodies->push_back(body);
            std::ranges::stable_partition(*bodies, [](const auto& each) { return each[0] == '!'; });
        }
    }
}

void consume(const Broker& broker, Queue& queue, std::size_t count) {
    AmqpClient client(broker.amqp_port(), queue.vhost);
    for (std::size_t n = 0; n < count; ++n) {
        REQUIRE(client.get(queue.name) == queue.held.front());
        queue.held.erase(queue.held.begin());
    }
}

bool has_snapshot(const fs::path& directory) {
    std::error_code gone;
    for (fs::recursive_directory_iterator entry(directory, gone), end; !gone && entry != end;
         entry.increment(gone)) {
        if (entry->path().filename() == "snapshot.dat" &&
            entry->path().parent_path().parent_path().filename() == "snapshots") {
            return true;
        }
    }
    return false;
}

void take_snapshots(const Broker& broker, Queue& quorum_queue) {
    broker.eval(
        "persistent_term:put(quorum_queue_checkpoint_config, {200, 64, 666667}),"
        "persistent_term:put(quorum_queue_snapshot_config, {200, 100000}).");
    wait_for("a snapshot of a quorum queue", 3min, [&] {
        publish(broker, quorum_queue, 40);
        consume(broker, quorum_queue, 40);
        return has_snapshot(broker.data_directory() / "quorum");
    });
    broker.eval(
        "persistent_term:put(quorum_queue_checkpoint_config, {600000, 4096, 666667}),"
        "persistent_term:put(quorum_queue_snapshot_config, {600000, 100000}).");
    if (fs::exists(broker.data_directory() / "schema.DAT")) {
        return;
    }
    wait_for("a snapshot of Khepri", 3min, [&] {
        broker.eval(
            "[khepri:put(rabbitmq_metadata, [corpus], N, #{async => true})"
            " || N <- lists:seq(1, 500)], khepri:delete(rabbitmq_metadata, [corpus]).");
        return has_snapshot(broker.data_directory() / "coordination");
    });
}

Files files_below(const fs::path& directory) {
    Files files;
    for (const auto& entry : fs::recursive_directory_iterator(directory)) {
        if (entry.is_regular_file()) {
            files[entry.path().lexically_relative(directory)] = read_file(entry.path());
        }
    }
    return files;
}

// A node that was restarted once, so that its logs became segments and tables, and later killed.
struct KilledNode {
    std::vector<Queue> queues = corpus_queues();
    TempDir remains;
    std::string node;
    Files files;

    KilledNode() {
        Broker broker({.application_settings = {{"rabbit", {"{quorum_snapshot_interval, 64}"}}}});
        add_vhost(broker, "second");
        allow_guest(broker, "second");
        for (auto& queue : queues) {
            queue.arguments.push_back({"x-queue-type", {queue.type}});
            AmqpClient(broker.amqp_port(), queue.vhost)
                .declare_queue(queue.name, {.arguments = queue.arguments});
        }
        take_snapshots(broker, *std::ranges::find(queues, "from-snapshot", &Queue::name));
        for (auto& queue : queues) {
            publish(broker, queue, 20);
            consume(broker, queue, queue.type == "stream" ? 0 : 5);
        }
        broker.stop();
        broker.start();
        for (auto& queue : queues) {
            wait_for("the queue " + queue.name, 1min, [&] { return is_running(broker, queue); });
            // A classic queue writes acknowledgements when it likes.
            consume(broker, queue, queue.type == "quorum" ? 3 : 0);
            publish(broker, queue, 12);
        }
        sync_metadata(broker);
        broker.kill9();
        node = broker.node();
        copy_remains(broker, remains.path());
        files = files_below(remains.path());
        find_directories();
    }

    static bool is_running(const Broker& broker, const Queue& queue) {
        return broker
            .eval("{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<\"" + queue.vhost +
                  "\">>, queue, <<\"" + queue.name +
                  "\">>)), case amqqueue:get_pid(Q) of"
                  " {_, _} = Server -> element(1, ra:members(Server)) =:= ok;"
                  " Pid -> (catch is_process_alive(Pid)) =:= true end.")
            .is_atom("true");
    }

    void find_directories() {
        for (auto& queue : queues) {
            for (const auto& [path, content] : files) {
                const bool names_it =
                    (path.ends_with("/.queue_name") || path.ends_with("/config")) &&
                    content.find(queue.name) != std::string::npos;
                if (names_it) {
                    queue.directories.push_back(fs::path(path).parent_path().string() + "/");
                }
            }
            REQUIRE(queue.directories.empty() == (queue.type == "stream"));
        }
    }

    // Its messages, or which of them it holds. A name or a stream's index can be made again.
    bool has_data_in(const Queue& queue, const std::string& path) const {
        return files.at(path).find(queue.mark()) != std::string::npos ||
               (!path.ends_with("/.queue_name") &&
                std::ranges::any_of(queue.directories,
                                    [&](const auto& own) { return path.starts_with(own); }));
    }
};

const KilledNode& killed_node() {
    static const KilledNode node;
    return node;
}

struct Case {
    std::string damage;
    std::string path;
    std::string name() const { return damage + " " + path; }
};

// Without those that leave an empty file as it is.
std::vector<Case> all_cases() {
    std::vector<Case> cases;
    for (const auto& [path, content] : killed_node().files) {
        for (const std::string damage : {"truncated", "emptied", "zeroed", "removed", "changed"}) {
            if (!content.empty() || damage == "removed") {
                cases.push_back({damage, path});
            }
        }
    }
    return cases;
}

bool is_sample() {
    return !is_soak() && std::getenv("HOT_BACKUP_CASE") == nullptr;
}

std::vector<Case> selected_cases() {
    const char* const pattern = std::getenv("HOT_BACKUP_CASE");
    const char* const given = std::getenv("HOT_BACKUP_STRIDE");
    const std::regex wanted(pattern == nullptr ? "" : pattern);
    const std::size_t stride = given != nullptr ? std::max(1UL, std::stoul(given))
                               : is_sample()    ? 6
                                                : 1;
    std::vector<Case> cases;
    std::size_t matches = 0;
    for (const auto& each : all_cases()) {
        if (std::regex_search(each.name(), wanted) && matches++ % stride == turn() % stride) {
            cases.push_back(each);
        }
    }
    return cases;
}

// Of the cases whose name matches, that of the largest file.
Case largest_case(const std::string& pattern) {
    auto cases = all_cases();
    const std::regex wanted(pattern);
    std::erase_if(cases, [&](const Case& each) { return !std::regex_match(each.name(), wanted); });
    INFO(pattern);
    REQUIRE_FALSE(cases.empty());
    return std::ranges::max(
        cases, {}, [](const Case& each) { return killed_node().files.at(each.path).size(); });
}

// None: the file is removed. The middle is that of what was written: zeros may be reserved behind.
std::optional<std::string> damaged(std::string content, const std::string& damage) {
    const std::size_t middle = (content.find_last_not_of('\0') + 1) / 2;
    if (damage == "removed") {
        return std::nullopt;
    }
    if (damage == "zeroed") {
        return std::string(content.size(), '\0');
    }
    if (damage == "changed") {
        for (std::size_t at = middle; at < std::min(middle + 4, content.size()); ++at) {
            content[at] = static_cast<char>(~content[at]);
        }
        return content;
    }
    return content.substr(0, damage == "truncated" ? middle : 0);
}

// The cases in which a queue may be wrong without a report, since no file can show it.
bool is_undetectable(const Case& each, const Queue& queue) {
    const auto is = [&](const char* pattern) {
        return std::regex_match(each.name(), std::regex(pattern));
    };
    // These formats have no checksum, so a changed body is as good as the true one.
    return is(R"(changed .*\.(rdq|idx|jif))") ||
           // A crash also leaves these without their last, unconfirmed writes. Only Ra records how
           // far it had come, and seconds late.
           is(R"(truncated .*(\.idx|\.jif|/quorum/.*\.wal))") ||
           // After a crash, only its index says which messages a classic queue holds, unless they
           // are in the queue's own store. A crash can leave a new index file empty.
           is(R"((emptied|removed) .*\.(jif|idx))") ||
           (is(R"((emptied|removed) .*\.qi)") && queue.body_size > largest_embedded_body);
}

bool is_subsequence(const Bodies& part, const Bodies& whole) {
    auto next = whole.begin();
    return std::ranges::all_of(part, [&](const std::string& body) {
        next = std::find(next, whole.end(), body);
        return next != whole.end() && (++next, true);
    });
}

// None: the backup does not have the queue, or cannot give it.
std::optional<Bodies> bodies_in(const fs::path& repository, const Queue& queue) {
    const auto read = run_cli({"messages", "latest", "--repository", repository, "--vhost",
                               queue.vhost, "--queue", queue.name});
    if (read.exit_code != 0) {
        return std::nullopt;
    }
    Bodies bodies;
    std::istringstream lines(read.output);
    for (std::string line; std::getline(lines, line);) {
        const auto body = nlohmann::json::parse(line).at("body");
        bodies.push_back(body.is_string() ? body.get<std::string>() : body.dump());
    }
    return bodies;
}

nlohmann::json report_of(const nlohmann::json& summary, const Queue& queue) {
    for (const auto& found : summary.at("queues_found")) {
        if (found.at("vhost") == queue.vhost && found.at("name") == queue.name) {
            return found;
        }
    }
    return nlohmann::json::object();
}

// What a case comes to, by its worst queue.
enum class Verdict { complete, reported, undetectable, wrong };

Verdict judge(const Case& each, const Queue& queue, const CliResult& created,
              const std::optional<Bodies>& read) {
    const auto report = report_of(created.line("summary"), queue);
    const Bodies bodies = read.value_or(Bodies());
    const std::size_t known_lost = report.value("known_lost", 0U);
    const bool loss_reported = known_lost > 0 || report.value("possibly_lost", false);
    const bool duplicates_reported = report.value("possible_duplicates", false);
    const auto lacking = static_cast<std::size_t>(std::ranges::count_if(
        queue.held, [&](const auto& body) { return std::ranges::count(bodies, body) == 0; }));
    const auto wrong = [&](const char* why) {
        FAIL_CHECK(each.name() << ": " << queue.name << " " << why << ": "
                               << (read ? std::to_string(bodies.size()) : "none") << " read, "
                               << lacking << " of " << queue.held.size() << " missing, exit status "
                               << created.exit_code << ", " << report << ", "
                               << created.line("summary").at("damage"));
        return Verdict::wrong;
    };
    if (!killed_node().has_data_in(queue, each.path)) {
        return bodies != queue.held ? wrong("has no data in the file, but is not complete")
               : loss_reported      ? wrong("has no data in the file, but is reported")
                                    : Verdict::complete;
    }
    // Without its limits, the log of a quorum queue does not say which messages have left it.
    if (each.path.ends_with("/config") && lacking > 0) {
        return wrong("has lost only its configuration, but lacks messages");
    }
    if (!read) {
        return wrong("cannot be read");
    }
    if (loss_reported && created.exit_code != 3) {
        return wrong("is reported, but not by the exit status");
    }
    const char* const unreported =
        !is_subsequence(bodies, queue.published) ? "has a false message, or a wrong order"
        : lacking > 0 && !loss_reported          ? "lacks messages without a report"
        : bodies.size() + lacking > queue.held.size() && !duplicates_reported
            ? "has consumed messages without a report"
            : nullptr;
    if (unreported != nullptr) {
        return is_undetectable(each, queue) ? Verdict::undetectable : wrong(unreported);
    }
    return lacking > 0 ? Verdict::reported : Verdict::complete;
}

class Corpus {
public:
    explicit Corpus(bool boot) : boot_(boot) {}

    void run(const Case& each) {
        const auto& node = killed_node();
        const fs::path file = node.remains / each.path;
        const auto written = fs::last_write_time(file);
        Files files = node.files;
        if (const auto content = damaged(files.at(each.path), each.damage)) {
            write_file(file, files[each.path] = *content);
            fs::last_write_time(file, written);
        } else {
            files.erase(each.path);
            fs::remove(file);
        }
        const TempDir work;
        const auto created = create(work);
        const bool unchanged = files_below(node.remains.path()) == files;
        write_file(file, node.files.at(each.path));
        fs::last_write_time(file, written);

        INFO(each.name());
        CHECK(unchanged);
        count(each, created, work / "repository");
    }

    CliResult create(const TempDir& work) const {
        const auto& node = killed_node();
        std::vector<std::string> arguments{
            "create",    "--json",       "--from-directory", node.remains / node.node,
            "--salvage", "--repository", work / "repository"};
        if (boot_) {
            arguments.insert(arguments.end(), {"--scratch", work.path()});
        } else {
            arguments.emplace_back("--no-boot");
        }
        return run_cli(arguments, {}, 5min);
    }

    void print() {
        std::cout << (boot_ ? "with a boot: " : "with --no-boot: ") << cases_ << " cases, "
                  << backups_ << " backups, " << bootable_ << " bootable, "
                  << verdicts_[Verdict::complete] << " complete, " << verdicts_[Verdict::reported]
                  << " with a reported loss, " << verdicts_[Verdict::undetectable]
                  << " undetectable, " << verdicts_[Verdict::wrong] << " wrong" << std::endl;
    }

private:
    void count(const Case& each, const CliResult& created, const fs::path& repository) {
        ++cases_;
        const auto summary = created.line("summary");
        if (summary.is_null() || (created.exit_code != 0 && created.exit_code != 3)) {
            FAIL_CHECK("no backup: " << created.output << created.error_output);
            return;
        }
        ++backups_;
        bootable_ += summary.at("bootable") == true ? 1U : 0U;
        if (summary.at("bootable") != boot_) {
            for (const auto& kept : fs::directory_iterator(repository.parent_path())) {
                if (kept.path().extension() == ".log") {
                    UNSCOPED_INFO(harness::run("tail", {"-n", "400", kept.path()}).output);
                }
            }
            FAIL_CHECK("`bootable` is wrong: " << created.output);
        }
        Verdict worst = Verdict::complete;
        for (const auto& queue : killed_node().queues) {
            worst = std::max(worst, judge(each, queue, created, bodies_in(repository, queue)));
        }
        if (worst == Verdict::undetectable) {
            std::cout << "undetectable: " << each.name() << std::endl;
        }
        ++verdicts_[worst];
    }

    bool boot_;
    std::size_t cases_ = 0;
    std::size_t backups_ = 0;
    std::size_t bootable_ = 0;
    std::map<Verdict, std::size_t> verdicts_;
};

// Half of the cases that need most of a repair, and a few of all the others.
std::vector<Case> cases_to_boot() {
    if (!is_sample()) {
        return selected_cases();
    }
    std::vector<Case> chosen{
        largest_case(R"(changed .*/quorum/.*\.wal)"),
        largest_case(R"(zeroed .*/quorum/.*/snapshots/.*/snapshot\.dat)"),
        largest_case(R"(truncated .*\.rdq)"),
        largest_case(
            R"(changed .*/coordination/.*/snapshot\.dat|zeroed .*/rabbit_durable_queue\.DCD)")};
    if (can_check_streams()) {
        chosen.push_back(largest_case(R"(changed .*/stream/.*\.segment)"));
    }
    // A prime, so that a turn has different kinds of damage.
    constexpr std::size_t period = 181;
    chosen = sample_of(chosen, 2);
    std::ranges::copy(sample_of(all_cases(), period), std::back_inserter(chosen));
    return chosen;
}

}  // namespace

TEST_CASE("the undamaged node of the corpus has no findings") {
    const TempDir work;
    const auto created = Corpus(false).create(work);
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    CHECK(created.line("summary").at("damage").empty());
    for (const auto& queue : killed_node().queues) {
        INFO(queue.name);
        CHECK(bodies_in(work / "repository", queue) == queue.held);
    }
}

TEST_CASE("whichever file is damaged, a backup without a boot has the rest and reports the loss") {
    Corpus corpus(false);
    for (const auto& each : selected_cases()) {
        corpus.run(each);
    }
    corpus.print();
}

TEST_CASE("a damaged node boots, and its backup has the rest and reports the loss") {
    Corpus corpus(true);
    for (const auto& each : cases_to_boot()) {
        std::cout << "booting: " << each.name() << std::endl;
        corpus.run(each);
    }
    corpus.print();
}

}  // namespace damaged_files_cases
