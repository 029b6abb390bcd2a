#include "tests/ordinary/troubled_site.hpp"

#include "tests/harness/paths.hpp"
#include "tests/harness/wait.hpp"
#include "tests/ordinary/nodes.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <ranges>
#include <sstream>
#include <thread>

namespace ordinary {
namespace {

std::string program_with_faults() {
    return harness::built_path("sidecar/rabbitmq-hot-backup-with-faults");
}

std::shared_ptr<MachineFaults> map_machine_faults(const std::filesystem::path& path) {
    harness::write_file(path, std::string(sizeof(MachineFaults), '\0'));
    const int file = ::open(path.c_str(), O_RDWR | O_CLOEXEC);
    void* mapped =
        ::mmap(nullptr, sizeof(MachineFaults), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    ::close(file);
    if (mapped == MAP_FAILED) {
        throw std::runtime_error("cannot map " + path.string());
    }
    return {static_cast<MachineFaults*>(mapped),
            [](MachineFaults* faults) { ::munmap(faults, sizeof(MachineFaults)); }};
}

std::string recovery_command_in(const harness::Result& setup) {
    std::istringstream output(setup.exit_code == 0 ? setup.output : "");
    for (std::string line; std::getline(output, line);) {
        if (line.contains("rabbitmq-hot-backup recover ")) {
            return line;
        }
    }
    throw std::runtime_error("setup failed:\n" + setup.output + setup.error_output);
}

}  // namespace

TroubledSite::TroubledSite(std::size_t nodes)
    : machine_(map_machine_faults(files_ / "faults")), cluster_(nodes, node_options()) {
    const std::array<PlainQueue, 4> queues{
        {{.name = "jobs", .has_worker = true},
         {.name = "mails"},
         {.name = "orders", .is_persistent = true},
         {.name = "payments", .is_quorum = true, .has_worker = true}}};
    for (const auto& queue : queues) {
        clients_.emplace_back(queue, cluster_.at(clients_.size() % nodes));
    }
    recovery_command_ =
        recovery_command_in(type_command(cluster_.at(0), "setup --copy-to " + copy().string()));
    traffic_ = std::async(std::launch::async, &TroubledSite::run_traffic, this);
}

TroubledSite::~TroubledSite() {
    is_closing_ = true;
    machine_->sync_milliseconds = 0;
}

harness::BrokerOptions TroubledSite::node_options() const {
    return {.engine = program_with_faults(),
            .environment = {
                {machine_faults_variable, (files_ / "faults").string()},
                {"LD_PRELOAD", harness::built_path("tests/ordinary/libmachine_faults.so")}}};
}

harness::Broker& TroubledSite::any_node(std::mt19937& random) {
    if (traffic_.wait_for(std::chrono::seconds(0)) == std::future_status::ready) {
        traffic_.get();  // throws what has ended it
    }
    const auto number = random() % size();
    return cluster_.at(&cluster_.at(number) == stopped_ ? (number + 1) % size() : number);
}

harness::Result TroubledSite::run(const harness::Broker& node, const std::string& arguments) const {
    return run_in_shell(node, program_with_faults() + ' ' + arguments);
}

std::string TroubledSite::inflict(Fault fault, std::mt19937& random) {
    auto& node = any_node(random);
    const bool is_severe = random() % 2 == 0;
    switch (fault) {
        case Fault::stopped_member:
            return stop_member(node, is_severe);
        case Fault::clock_step:
            return step_clock(random);
        case Fault::near_watermark:
            return limit_memory(node, is_severe ? 1'000'000 : 12'000'000);
        case Fault::memory_alarm:
            return limit_memory(node, -50'000'000);
        case Fault::slow_storage:
            machine_->sync_milliseconds = is_severe ? 700 : 150;
            return "each sync of the copy takes " + std::to_string(machine_->sync_milliseconds) +
                   " ms";
        case Fault::disk_alarm:
            limited_.push_back(&node);
            node.eval("rabbit_disk_monitor:set_disk_free_limit(1 bsl 50).");
            return "disk alarm on " + node.node();
    }
    return {};
}

std::string TroubledSite::stop_member(harness::Broker& node, bool is_power_cut) {
    for (auto& client : clients_) {
        if (&client.node() == &node) {
            client.disconnect();
        }
    }
    stopped_ = &node;
    if (is_power_cut) {
        node.power_off();
        return "power cut of " + node.node();
    }
    node.stop();
    return "stop of " + node.node();
}

std::string TroubledSite::step_clock(std::mt19937& random) {
    constexpr std::array<std::int64_t, 5> steps{4, 15, 240, 1200, 7200};
    const auto size = steps.at(random() % steps.size());
    const bool is_forward = machine_->seconds_behind >= size && random() % 2 == 0;
    machine_->seconds_behind += is_forward ? -size : size;
    return "clock " + std::string(is_forward ? "forward" : "back") + " by " + std::to_string(size) +
           " s";
}

std::string TroubledSite::limit_memory(harness::Broker& node, std::int64_t headroom) {
    limited_.push_back(&node);
    node.eval(
        "{Used, _} = vm_memory_monitor:get_memory_use(bytes), "
        "vm_memory_monitor:set_vm_memory_high_watermark({absolute, Used + " +
        std::to_string(headroom) + "}).");
    return std::to_string(headroom / 1'000'000) + " MB below the watermark on " + node.node();
}

void TroubledSite::heal() {
    machine_->sync_milliseconds = 0;
    for (const auto* node : std::exchange(limited_, {})) {
        if (node != stopped_) {
            node->eval(
                "vm_memory_monitor:set_vm_memory_high_watermark(0.6), "
                "rabbit_disk_monitor:set_disk_free_limit(50000000).");
        }
    }
    if (auto* node = std::exchange(stopped_, nullptr)) {
        node->start();
        node->await();
        cluster_.wait_until_whole();
        for (auto& client : clients_) {
            if (&client.node() == node) {
                client.reconnect();
            }
        }
    }
}

void TroubledSite::stall_storage() {
    machine_->sync_milliseconds = 600'000;
}

std::uint64_t TroubledSite::rounds_of(const harness::Broker& node) {
    const auto rounds = node.eval(R"(
        {ok, #{done := Done, failures := Failures}} = rabbit_hot_backup_monitor:metrics(),
        lists:sum([maps:get(backup, Done, 0) | [N || {{backup, _}, N} <- maps:to_list(Failures)]]).)");
    return rounds.as_unsigned().value();
}

void TroubledSite::await_idle_schedule() {
    // A status makes the controller read its settings.
    const auto is_idle = [&](std::size_t number) {
        return cluster_.at(number)
            .eval("rabbit_hot_backup_schedule:status(), rabbit_hot_backup_schedule:is_busy().")
            .is_atom("false");
    };
    harness::wait_for("an idle schedule", [&] {
        return std::ranges::all_of(std::views::iota(std::size_t{0}, size()), is_idle);
    });
}

void TroubledSite::lose_machines() {
    stop_traffic();
    std::ranges::for_each(clients_, &PlainClient::disconnect);
    for (std::size_t number = 0; number < size(); ++number) {
        cluster_.at(number).power_off();
    }
}

void TroubledSite::run_traffic() {
    while (!is_closing_) {
        std::this_thread::sleep_for(std::chrono::milliseconds(200));
        std::ranges::for_each(clients_, &PlainClient::tick);
    }
}

void TroubledSite::stop_traffic() {
    is_closing_ = true;
    traffic_.get();
}

}  // namespace ordinary
