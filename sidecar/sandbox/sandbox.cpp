#include "sidecar/sandbox/sandbox.hpp"

#include "sidecar/base/file_text.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/node_name.hpp"
#include "sidecar/sandbox/own_files.hpp"

#include <algorithm>
#include <set>
#include <thread>
#include <utility>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr auto poll_interval = 50ms;
constexpr auto step_timeout = 10s;

// Beyond the data: what the broker writes while it recovers.
constexpr std::uint64_t scratch_margin = std::uint64_t{256} << 20;

// A sandbox speaks IPv4, on 127.0.0.1.
void throw_unless_nameable(const std::string& node) {
    if (node.contains(':')) {
        throw Error(ErrorCode::failed,
                    "cannot boot " + node +
                        " in a sandbox: its name has an IPv6 address instead of a host name",
                    "Restore it on another machine with --target-dir and start it there.");
    }
}

std::uint64_t needed_space(const BackupSet& backup) {
    std::uint64_t bytes = 0;
    for (const auto& node : backup.nodes) {
        bytes += node.summary.bytes + node.summary.bytes / 20 + scratch_margin;
    }
    return bytes;
}

std::string everything_in(const Path& directory, const std::string& node) {
    std::set<Path> files;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error)) {
        if (entry->is_regular_file(error)) {
            files.insert(entry->path());
        }
    }
    std::string text;
    for (const auto& path : files) {
        text += "==== " + node + ": " + path.filename().string() + "\n" + text_of_file(path);
    }
    return text;
}

// Whether the node has its metadata in memory only. Such a node ends at once when no other has come
// up yet that has it on its disc.
bool is_ram_node(const RestoredNode& restored) {
    // {[a@host,'b-1@host'],[a@host]}: all nodes, and those with a disc.
    const std::string nodes = text_of_file(restored.data_directory / "cluster_nodes.config");
    const auto disc_nodes = nodes.rfind('[');
    if (disc_nodes == std::string::npos) {
        return false;
    }
    std::string listed =
        "," + nodes.substr(disc_nodes + 1, nodes.rfind(']') - disc_nodes - 1) + ",";
    std::erase_if(listed, [](char c) { return c == '\'' || c == ' ' || c == '\n'; });
    return !listed.contains("," + restored.node + ",");
}

// A node that asks a peer for its status exits if the peer is reachable, but not yet configured
// (`feature_flags_file_not_set`). It has not started any queue by then.
bool has_failed_cluster_check(const ChildOptions& broker) {
    return text_of_file(broker.output).contains("rabbit_prelaunch_cluster:setup");
}

// A node of the sandbox while it comes up.
class Starting {
public:
    explicit Starting(erlang::NodeOptions options) : options_(std::move(options)) {}

    const std::string& node() const noexcept { return options_.node; }

    // Whether it serves with all its tables, in a cluster of so many nodes. A node that cannot be
    // reached, or does not know a function yet, does not serve yet.
    bool is_serving(std::size_t nodes) {
        try {
            if (!connection_) {
                connection_.emplace(options_);
            }
            serves_ = serves_ || ask("rabbit", "is_running").is_atom("true");
            if (!serves_) {
                return false;
            }
            const auto running = ask("rabbit_hot_backup_compat", "running");
            const auto* list = std::get_if<erlang::List>(&running.value());
            return list != nullptr && list->elements.size() == nodes &&
                   ask("rabbit_hot_backup_sandbox", "load_tables").is_atom("true");
        } catch (const Error& error) {
            if (error.code() != ErrorCode::unreachable) {
                throw;
            }
            connection_.reset();
            return false;
        }
    }

private:
    erlang::Term ask(const char* module, const char* function) {
        return connection_->rpc(module, function, {}, step_timeout);
    }

    erlang::NodeOptions options_;
    std::optional<erlang::NodeConnection> connection_;
    bool serves_ = false;
};

}  // namespace

Sandbox::Sandbox(const std::vector<RestoredNode>& restored, const SandboxStart& start,
                 const ScratchDirectory& scratch, const ResourceGuard& guard,
                 const SandboxOptions& options, const std::function<void()>& interrupt)
    : interrupt_(interrupt ? interrupt : [] {}) {
    plan(restored, start, scratch, options);
    for (const auto& plan : plans_) {
        write_configuration(plan);
    }
    this->start(scratch);
    watchdog_ = std::jthread([this, &guard](const std::stop_token& stop) { watch(guard, stop); });
    wait_until_serving(options.boot_timeout);
    open_logins();
    // Khepri leaves it. From a backup of this node, it would reach a node and outlast its reset.
    for (const auto& plan : plans_) {
        std::error_code ignored;
        std::filesystem::remove(plan.restored.data_directory / "force_load", ignored);
    }
}

// In a thread of its own: the command may be waiting for a broker, or for its user.
void Sandbox::watch(const ResourceGuard& guard, const std::stop_token& stop) {
    for (; !stop.stop_requested(); std::this_thread::sleep_for(poll_interval)) {
        try {
            guard.check();
        } catch (const Error&) {
            const std::lock_guard lock(brokers_mutex_);
            for (auto& broker : brokers_) {
                if (broker) {
                    broker->kill();
                }
            }
        }
    }
}

void Sandbox::plan(const std::vector<RestoredNode>& restored, const SandboxStart& start,
                   const ScratchDirectory& scratch, const SandboxOptions& options) {
    std::vector<std::string> nodes;
    for (const auto& node : restored) {
        nodes.push_back(node.node);
    }
    auto hosts = hosts_of(nodes);
    for (auto& host : hosts) {
        host.epmd = ports_.emplace_back().number();
    }
    const auto cookie = random_uuid();
    login_prefix_ = "rabbitmq-hot-backup-" + random_uuid() + '-';
    for (std::size_t number = 0; number < restored.size(); ++number) {
        SandboxPlan plan;
        plan.rabbitmq = options.rabbitmq;
        plan.plugins = loadable_plugins_directory(options.plugins, scratch.path());
        plan.preloaded = options.preloaded;
        plan.instant = start.instant;
        plan.directory = directory_of(scratch, number);
        plan.restored = restored[number];
        plan.hosts = hosts;
        plan.ports.distribution = ports_.emplace_back().number();
        plan.ports.amqp = ports_.emplace_back().number();
        plan.cookie = cookie;
        plan.alone = restored.size() == 1;
        plan.force_boot = start.force_boot == number;
        plan.revival = start.revival;
        plans_.push_back(std::move(plan));
    }
}

void Sandbox::start(const ScratchDirectory& scratch) {
    const auto child = [&](const SandboxPlan& plan, const Path& program,
                           std::vector<std::string> arguments) {
        return ChildOptions{program,
                            std::move(arguments),
                            sandbox_environment(plan),
                            plan.directory,
                            log_directory(plan) / (program.filename().string() + ".output"),
                            scratch.lock()};
    };
    for (const auto& host : plans_.front().hosts) {
        const auto of_host = std::ranges::find_if(plans_, [&](const SandboxPlan& plan) {
            return host_of(plan.restored.node) == host.name;
        });
        auto epmd = child(*of_host, of_host->rabbitmq.epmd,
                          {"-port", std::to_string(host.epmd), "-address", "127.0.0.1"});
        // epmd derives a node's creation, which is part of each pid, from the time. On the
        // sandbox's clock it could repeat that of the backed-up node: a stored pid would then name
        // a live process, and RabbitMQ would not restart the stream or queue that it belonged to.
        epmd.environment.erase("HOT_BACKUP_CLOCK");
        epmds_.emplace_back(epmd);
    }
    for (const auto& plan : plans_) {
        // RabbitMQ writes to what this is read from.
        if (!plan.alone && is_ram_node(plan.restored)) {
            ram_nodes_.insert(brokers_.size());
        }
        broker_options_.push_back(child(plan, plan.rabbitmq.server(), {}));
        brokers_.emplace_back(std::in_place, broker_options_.back());
    }
}

erlang::NodeOptions Sandbox::connection(std::size_t number) const {
    const auto& plan = plans_.at(number);
    erlang::NodeOptions options;
    options.node = plan.restored.node;
    options.cookie = plan.cookie;
    options.loopback_port = plan.ports.distribution;
    options.timeout = step_timeout;
    options.interrupt = interrupt_;
    return options;
}

void Sandbox::wait_until_serving(std::chrono::seconds timeout) {
    const auto deadline = Clock::now() + timeout;
    std::deque<Starting> starting;
    for (std::size_t number = 0; number < size(); ++number) {
        starting.emplace_back(connection(number));
    }
    for (;;) {
        std::vector<std::string> waited_for;
        for (auto& node : starting) {
            if (!node.is_serving(size())) {
                waited_for.push_back(node.node());
            }
        }
        if (waited_for.empty()) {
            return;
        }
        interrupt_();
        keep_running();
        if (Clock::now() >= deadline) {
            throw Error(ErrorCode::failed,
                        "the sandbox broker of " + joined(waited_for, ", ") +
                            " did not boot within " + std::to_string(timeout.count()) + " s",
                        "Large data directories take minutes to recover. Increase --boot-timeout.");
        }
        std::this_thread::sleep_for(poll_interval);
    }
}

void Sandbox::open_logins() const {
    for (std::size_t number = 0; number < size(); ++number) {
        erlang::NodeConnection node(connection(number));
        node.call("rabbit_hot_backup_sandbox_login", "open", {erlang::binary(login_prefix_)},
                  step_timeout);
    }
}

void Sandbox::keep_running() {
    const std::lock_guard lock(brokers_mutex_);
    for (std::size_t number = 0; number < size(); ++number) {
        if (!brokers_[number]->running()) {
            const bool gets_second_start =
                !restarted_.contains(number) && has_failed_cluster_check(broker_options_[number]);
            if (ram_nodes_.contains(number) || gets_second_start) {
                restarted_.insert(number);
                brokers_[number].emplace(broker_options_[number]);
                continue;
            }
            throw Error(ErrorCode::failed,
                        "the sandbox broker of " + node(number) + " exited during boot",
                        "Check the end of its log.");
        }
    }
    const auto& hosts = plans_.front().hosts;
    for (std::size_t number = 0; number < hosts.size(); ++number) {
        if (!epmds_[number].running()) {
            throw Error(ErrorCode::failed,
                        "the sandbox broker's epmd on port " + std::to_string(hosts[number].epmd) +
                            " exited",
                        "Run the command again: another process may have taken the port.");
        }
    }
}

Path directory_of(const ScratchDirectory& scratch, std::size_t number) {
    return scratch.path() / std::to_string(number + 1);
}

void keep_log_of(const std::function<void()>& use, const ScratchDirectory& scratch,
                 const ResourceGuard& guard, const std::vector<RestoredNode>& restored) {
    try {
        use();
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
        guard.throw_if_tripped();
        std::string logs;
        for (std::size_t number = 0; number < restored.size(); ++number) {
            logs += everything_in(directory_of(scratch, number) / "log", restored[number].node);
        }
        const auto log = scratch.leave(logs);
        throw Error(error.code() == ErrorCode::unreachable ? ErrorCode::failed : error.code(),
                    error.what(),
                    error.hint() + (error.hint().empty() ? "" : " ") +
                        "The log of the sandbox broker is kept in " + log.string() + ".");
    }
}

BootedBackup::BootedBackup(const BackupSet& backup, const SandboxOptions& options,
                           const BootCallbacks& callbacks)
    : scratch_(options.scratch_parent, needed_space(backup)),
      guard_(scratch_.path(), needed_space(backup), backup.nodes.size()) {
    for (const auto& node : backup.nodes) {
        throw_unless_nameable(node.summary.node);
    }
    const auto begin = Clock::now();
    restore(backup, options, callbacks);
    restore_time_ = Clock::now() - begin;
    if (callbacks.restored) {
        callbacks.restored(restored_);
    }
    const auto boot_begin = Clock::now();
    keep_log_of([&] { boot(backup, options, callbacks.interrupt); });
    boot_time_ = Clock::now() - boot_begin;
}

void BootedBackup::restore(const BackupSet& backup, const SandboxOptions& sandbox_options,
                           const BootCallbacks& callbacks) {
    for (std::size_t number = 0; number < backup.nodes.size(); ++number) {
        const auto& node = backup.nodes[number];
        const auto directory = directory_of(scratch_, number);
        posix_file_system().make_directory(directory);
        RestoreOptions options;
        options.target = directory / "node";
        options.durable = false;
        options.renaming = sandbox_options.renaming;
        options.crash_recovery = sandbox_options.crash_recovery;
        RestoreCallbacks of_node;
        of_node.interrupt = guard_.around(callbacks.interrupt);
        if (callbacks.progress) {
            of_node.progress = [&](std::uint64_t done, std::uint64_t total) {
                callbacks.progress(node.summary.node, done, total);
            };
        }
        try {
            restored_.push_back(restore_node(*node.repository, node.backup, options, of_node));
        } catch (const Error& error) {
            if (!backup.of_cluster || error.code() == ErrorCode::interrupted) {
                throw;
            }
            throw Error(error, "the part of " + node.summary.node + ": " + error.what(),
                        error.hint());
        }
    }
}

void BootedBackup::boot(const BackupSet& backup, const SandboxOptions& options,
                        const std::function<void()>& interrupt) {
    SandboxStart start{backup.instant, {}};
    // Of a node that was backed up alone nobody knows whether it has others.
    if (!backup.of_cluster || !backup.missing.empty() || !backup.unavailable.empty()) {
        start.force_boot = backup.metadata;
        // A RAM node's part has a copy of the metadata too.
        if (const auto disc_node = std::ranges::find_if_not(restored_, is_ram_node);
            disc_node != restored_.end() && is_ram_node(restored_[backup.metadata])) {
            start.force_boot = static_cast<std::size_t>(disc_node - restored_.begin());
        }
    }
    try {
        sandbox_.emplace(restored_, start, scratch_, guard_, options, interrupt);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted ||
            options.rabbitmq.version == backup.rabbitmq_version) {
            throw;
        }
        throw Error(ErrorCode::failed,
                    "RabbitMQ " + options.rabbitmq.version + " cannot boot a backup of RabbitMQ " +
                        backup.rabbitmq_version + ": " + error.what(),
                    error.hint() +
                        " RabbitMQ upgrades only from certain versions, with all their feature "
                        "flags enabled. Run this where RabbitMQ " +
                        backup.rabbitmq_version +
                        " is installed: restore --into connects to its target over the network.");
    }
}

}  // namespace hot_backup
