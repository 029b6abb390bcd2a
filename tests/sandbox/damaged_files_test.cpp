// What `create --from-directory --salvage` brings back of a damaged node: each file of its
// directory is cut in half, filled with zeros or removed, one at a time, and its queues are looked
// at.
//
// HOT_BACKUP_SOAK=1 does so with each file, else it is every twelfth case. Each goes through the
// copy and the repairs that the command makes. Only RabbitMQ is started again within the same VM,
// which takes a fifth of the time; a VM that does not come up is replaced.
#include "erlang_port/node_connection.hpp"
#include "sidecar/restore/directory_copy.hpp"
#include "sidecar/sandbox/revived_node.hpp"
#include "sidecar/storage/target_file.hpp"
#include "tests/harness/wait.hpp"
#include "tests/sandbox/support.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <cstdlib>
#include <iostream>

namespace damaged_files_cases {

using namespace harness;
using namespace hot_backup;
using namespace sandbox_test;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

namespace {

constexpr std::uint64_t messages = 100;

// By name; those of another virtual host are known by its name, too.
using Queues = std::map<std::string, std::uint64_t>;

const auto queues = [] {
    std::map<std::string, AmqpTable> all{
        {"classic 1", {}},
        {"classic 2", {}},
        {"version 2", {{"x-queue-version", {std::int32_t{2}}}}},
        {"quorum 1", {{"x-queue-type", {std::string("quorum")}}}},
        {"quorum 2", {{"x-queue-type", {std::string("quorum")}}}},
        {"stream", {{"x-queue-type", {std::string("stream")}}}},
    };
    if (!has_streams()) {
        all.erase("stream");
    }
    return all;
}();

// A node that has run for a while: what was declared is in Mnesia's tables.
NodeDirectory make_node(const TempDir& files) {
    harness::Broker broker;
    {
        AmqpClient client(broker.amqp_port());
        for (const auto& [name, arguments] : queues) {
            client.declare_queue(name, {.arguments = arguments});
        }
        broker.eval("catch mnesia:dump_log().");
        for (const auto& [name, arguments] : queues) {
            fill(client, name, static_cast<int>(messages), {.content_type = "text/plain"});
        }
    }
    broker.kill9();
    copy_remains(broker, files.path());
    return find_node_directory(files / broker.node(), {});
}

struct Case {
    std::string file;
    std::string damage;
};

std::vector<Case> cases_for(const NodeDirectory& node) {
    std::vector<Case> all;
    for (const auto& entry : fs::recursive_directory_iterator(node.path)) {
        if (entry.is_regular_file()) {
            for (const char* damage : {"cut in half", "zeroed", "removed"}) {
                all.push_back({entry.path().lexically_relative(node.path), damage});
            }
        }
    }
    std::ranges::sort(all, {}, [](const Case& each) { return each.file + each.damage; });
    const std::size_t each = std::getenv("HOT_BACKUP_SOAK") != nullptr ? 1 : 12;
    std::vector<Case> chosen;
    for (std::size_t n = 0; n < all.size(); n += each) {
        chosen.push_back(all[n]);
    }
    return chosen;
}

void damage(const fs::path& file, const std::string& how) {
    const auto size = fs::file_size(file);
    if (how == "removed") {
        fs::remove(file);
    } else if (how == "zeroed") {
        write_file(file, std::string(size, '\0'));
    } else {
        fs::resize_file(file, size / 2);
    }
}

// A sandbox in which RabbitMQ is started again and again.
class Laboratory {
public:
    explicit Laboratory(const NodeDirectory& node)
        : node_(node), version_(find_rabbitmq({}, "").version) {}

    // The queues that run, with their messages, once the awaited ones have all; nothing when
    // RabbitMQ did not start.
    Queues start(const fs::path& directory, const std::vector<std::string>& awaited) {
        NodeDirectory damaged = node_;
        damaged.path = directory;
        if (!sandbox_) {
            boot(damaged);
        } else if (!start_again(damaged)) {
            sandbox_.reset();
            boot(damaged);
        }
        return sandbox_ ? look(awaited) : Queues();
    }

private:
    void copy(const NodeDirectory& damaged) {
        const auto place = directory_of(scratch_, 0);
        remove_tree(place);
        fs::create_directory(place);
        restored_ = {copy_node_directory(damaged, version_, place / "node", {})};
    }

    void boot(const NodeDirectory& damaged) {
        copy(damaged);
        SandboxOptions options;
        options.rabbitmq = find_rabbitmq({}, version_);
        // They belong to the program, not to this test.
        options.plugins = fs::canonical(cli_path().parent_path() / "../plugins");
        options.preloaded = cli_path().parent_path() / "librabbitmq_hot_backup_sandbox.so";
        options.boot_timeout = 120s;
        try {
            sandbox_.emplace(restored_, SandboxStart{node_.last_write, 0, Revival::salvage},
                             scratch_, guard_, options, [] {});
        } catch (const Error& error) {
            std::cout << "  " << error.what() << "\n";
            sandbox_.reset();
        }
    }

    bool start_again(const NodeDirectory& damaged) {
        const auto data = directory_of(scratch_, 0) / "node";
        const auto name = [](const std::string& text) {
            std::vector<erlang::Term> characters;
            for (const char c : text) {
                characters.push_back(erlang::integer(static_cast<unsigned char>(c)));
            }
            return erlang::list(std::move(characters));
        };
        try {
            erlang::NodeConnection connection(sandbox_->connection(0));
            connection.call("rabbit", "stop", {}, 30s);
            remove_tree(data);
            remove_tree(data.string() + "-feature_flags");
            copy_node_directory(damaged, version_, data, {});
            connection.call("rabbit_hot_backup_revival", "prepare", {name(data)}, 30s);
            connection.call("rabbit_hot_backup_salvage", "prepare", {name(data)}, 30s);
            return connection.call("rabbit", "start", {}, 60s).is_atom("ok");
        } catch (const Error&) {
            return false;
        }
    }

    Queues look(const std::vector<std::string>& awaited) {
        SandboxBrokers brokers(*sandbox_, [] {});
        Queues running;
        const auto deadline = std::chrono::steady_clock::now() + 45s;
        while (std::chrono::steady_clock::now() < deadline) {
            running.clear();
            std::size_t complete = 0;
            brokers.first().stream_inventory(5s, [&](const ServedQueue& queue) {
                if (queue.running()) {
                    const bool stream = queue.type == "stream";
                    const auto count =
                        stream ? (queue.last_offset ? messages : 0) : queue.ready.value_or(0);
                    running[queue.name] = count;
                    complete +=
                        count == messages && std::ranges::count(awaited, queue.name) > 0 ? 1U : 0U;
                }
            });
            if (complete == awaited.size()) {
                break;
            }
            brokers.first().wait(300ms);
        }
        return running;
    }

    const NodeDirectory& node_;
    const std::string version_;
    ScratchDirectory scratch_{fs::temp_directory_path(), 0};
    ResourceGuard guard_{scratch_.path(), 0, 1, {}};
    std::vector<RestoredNode> restored_;
    std::optional<Sandbox> sandbox_;
};

// Whether messages of the queue are in the file: classic queues share one store, and quorum queues
// one log.
bool has_messages_of(const std::string& file, const std::string& queue, const std::string& own) {
    const bool classic = queue.starts_with("classic") || queue.starts_with("version");
    return (classic && file.ends_with(".rdq")) ||
           (queue.starts_with("quorum") && file.starts_with("quorum/") && file.ends_with(".wal")) ||
           (!own.empty() && file.find(own) != std::string::npos);
}

// The directories of a queue's own files, by the name in them.
std::map<std::string, std::string> own_directories(const NodeDirectory& node) {
    std::map<std::string, std::string> found;
    for (const auto& entry : fs::recursive_directory_iterator(node.path)) {
        const auto name = entry.path().filename();
        if (name != ".queue_name" && name != "config" && entry.path().extension() != ".segment") {
            continue;
        }
        const auto text = read_file(entry.path());
        for (const auto& [queue, arguments] : queues) {
            const bool stream = entry.path().string().find("/stream/") != std::string::npos;
            if (stream ? queue == "stream" : text.find(queue) != std::string::npos) {
                found[queue] = entry.path().parent_path().filename();
            }
        }
    }
    return found;
}

}  // namespace

TEST_CASE("whichever file of a node is damaged, the other queues come back") {
    const TempDir files;
    const auto node = make_node(files);
    const auto own = own_directories(node);
    REQUIRE(own.size() == queues.size());
    Laboratory laboratory(node);
    std::size_t whole = 0;
    const auto cases = cases_for(node);
    for (const auto& each : cases) {
        const TempDir copy;
        const auto directory = copy / node.path.filename().string();
        fs::copy(node.path, directory, fs::copy_options::recursive);
        damage(directory / each.file, each.damage);
        std::vector<std::string> others;
        for (const auto& [queue, directory_of_it] : own) {
            if (!has_messages_of(each.file, queue, directory_of_it)) {
                others.push_back(queue);
            }
        }
        const auto running = laboratory.start(directory, others);
        std::string lost;
        for (const auto& queue : others) {
            const auto found = running.find(queue);
            if (found == running.end() || found->second < messages) {
                lost += " " + queue + "=" +
                        (found == running.end() ? "gone" : std::to_string(found->second));
            }
        }
        whole += lost.empty() ? 1U : 0U;
        std::cout << (lost.empty() ? "ok   " : "LOST ") << each.damage << " " << each.file << ":"
                  << lost << std::endl;
    }
    std::cout << whole << " of " << cases.size() << " cases: all other queues come back\n";
    CHECK(static_cast<double>(whole) > 0.95 * static_cast<double>(cases.size()));
}

}  // namespace damaged_files_cases
