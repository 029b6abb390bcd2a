#include "tests/ordinary/site.hpp"

#include "tests/harness/administration.hpp"

#include <array>
#include <thread>

namespace ordinary {

std::vector<Profile> profiles_of_a_vhost() {
    return {
        {.queue = "orders"},
        {.queue = "mails", .exchange = "", .transient_every = 1},
        {.queue = "jobs", .exchange = "tasks", .has_durable_exchange = false, .transient_every = 3},
        {.queue = "alerts", .transient_every = 3, .has_priorities = true},
        {.queue = "documents", .transient_every = 3, .has_large_bodies = true},
        {.queue = "metrics", .transient_every = 2, .has_auto_ack = true},
        {.queue = "webhooks", .has_retry_loop = true},
        {.queue = "payments", .is_quorum = true, .has_delayed_retries = true},
        {.queue = "invoices",
         .exchange = "billing",
         .has_durable_exchange = false,
         .is_quorum = true,
         .has_large_bodies = true},
        {.queue = "shipments", .is_quorum = true, .transient_every = 3, .has_priorities = true},
    };
}

Site::Site(const SiteOptions& options) : nodes_(options.nodes, options.copies) {
    harness::add_vhost(nodes_.at(0), "shop");
    for (const auto* vhost : {"/", "shop"}) {
        for (auto& profile : profiles_of_a_vhost()) {
            profile.vhost = vhost;
            vary(deploy(profile));
        }
    }
    services_.connect(any_node());
    traffic_ =
        std::async(std::launch::async, &Site::run_traffic, this, options.publishing_interval);
    try {
        nodes_.protect(options.schedule);
    } catch (...) {
        is_closing_ = true;
        throw;
    }
    history_.add("the README's setup");
}

harness::Broker& Site::any_node() {
    const auto number = dice_.below(nodes_.size());
    // At most one node is stopped.
    return nodes_.at(nodes_.at(number).running() ? number : (number + 1) % nodes_.size());
}

std::vector<Application*> Site::applications() {
    std::vector<Application*> all;
    all.reserve(applications_.size());
    for (auto& application : applications_) {
        all.push_back(&application);
    }
    return all;
}

Application& Site::deploy(Profile profile) {
    const std::lock_guard lock(list_mutex_);
    return applications_.emplace_back(std::move(profile), any_node(), history_);
}

void Site::retire(const Application& application) {
    const std::lock_guard lock(list_mutex_);
    applications_.remove_if([&](const Application& other) { return &other == &application; });
}

void Site::live_through(const std::vector<Routine>& steps) {
    vary_some();
    for (const auto step : steps) {
        perform(step);
        vary_some();
    }
}

void Site::vary(Application& application) {
    constexpr std::array paces{Pace::idle, Pace::absent, Pace::stalled, Pace::slow,
                               Pace::slow, Pace::slow,   Pace::fast,    Pace::fast};
    application.set_pace(paces.at(dice_.below(paces.size())));
    if (!dice_.one_in(4)) {
        application.add_backlog(30 + dice_.below(200));
    }
}

std::string Site::audit() {
    rethrow_traffic_failure();
    auto discrepancies = services_.audit();
    for (auto& application : applications_) {
        if (const auto found = application.audit(); !found.empty()) {
            discrepancies += found + history_.of(application.address());
        }
    }
    return discrepancies;
}

void Site::run_traffic(std::chrono::milliseconds interval) {
    while (!is_closing_) {
        std::this_thread::sleep_for(interval);
        services_.tick();
        const std::lock_guard lock(list_mutex_);
        std::ranges::for_each(applications_, &Application::tick);
    }
}

void Site::rethrow_traffic_failure() const {
    if (traffic_.wait_for(std::chrono::seconds(0)) == std::future_status::ready) {
        traffic_.get();
    }
}

void Site::vary_some() {
    rethrow_traffic_failure();
    for (auto& application : applications_) {
        if (dice_.one_in(3)) {
            vary(application);
        }
    }
}

void Site::perform(Routine step) {
    switch (step) {
        case Routine::backup:
            lines_of_command(any_node(), "run-now", "summary");
            history_.add("scheduled backup");
            break;
        case Routine::surge:
            surge_one(false);
            surge_one(true);
            break;
        case Routine::rollover:
            nodes_.roll_over();
            history_.add("rollover of the write-ahead logs");
            break;
        case Routine::leader_change:
            if (nodes_.size() > 1) {
                nodes_.move_leaders();
                history_.add("new leaders");
            }
            break;
        case Routine::restart:
            restart(any_node());
            break;
    }
}

void Site::restart_all() {
    for (std::size_t number = 0; number < nodes_.size(); ++number) {
        restart(nodes_.at(number));
    }
}

void Site::surge_one(bool is_quorum) {
    for (auto* application : dice_.shuffled(applications())) {
        const auto& profile = application->profile();
        if (profile.is_quorum == is_quorum && !profile.has_large_bodies) {
            application->surge(5000);
            vary(*application);
            return;
        }
    }
}

void Site::restart(harness::Broker& node) {
    take_down(node, Ending::clean_stop);
    bring_up(node);
}

void Site::take_down(harness::Broker& node, Ending ending) {
    services_.disconnect();
    for (auto& application : applications_) {
        application.disconnect_for_restart_of(node);
    }
    if (ending == Ending::power_cut) {
        node.power_off();
    } else {
        node.stop();
    }
    history_.add("stopped " + node.node());
    // The quorum queues of a cluster stay in use, so this node's members fall behind.
    for (auto& application : applications_) {
        if (nodes_.size() > 1 && application.profile().is_quorum) {
            application.connect(any_node());
        }
    }
}

void Site::bring_up(harness::Broker& node) {
    nodes_.start(node);
    history_.add("started " + node.node());
    for (auto& application : applications_) {
        application.connect(any_node());
    }
    services_.connect(any_node());
}

}  // namespace ordinary
