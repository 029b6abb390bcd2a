#include "sidecar/relay/relay_session.hpp"

#include "erlang_port/node_channel.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/pins.hpp"
#include "sidecar/storage/lease.hpp"

namespace hot_backup {
namespace {

// Longer than the plugin waits for a member, so that its more precise error arrives.
constexpr std::chrono::seconds relay_timeout{40};
constexpr std::chrono::seconds relay_unpin_timeout{5};
constexpr std::chrono::seconds relay_retry_delay{10};
constexpr std::chrono::seconds relay_keep_alive_interval{2};

}  // namespace

RelaySession::RelaySession(std::unique_ptr<erlang::Channel> channel)
    : broker_(std::move(channel), throw_if_interrupted),
      gateway_(locate({broker_.identity().node}).at(0)),
      keep_alive_(repeat_in_background(relay_keep_alive_interval, [this] {
          const std::lock_guard lock(mutex_);
          broker_.keep_alive();
          return true;
      })) {}

std::vector<MemberLocation> RelaySession::locate(const std::vector<std::string>& nodes) {
    const std::lock_guard lock(mutex_);
    const auto reply =
        broker_.call("relay_locate", make_map({{"nodes", binaries(nodes)}}), relay_timeout);
    std::vector<MemberLocation> members;
    for (const auto& member : MapFields("repositories of the members", reply).maps("members")) {
        auto& located = members.emplace_back(MemberLocation{member.text("node")});
        if (member.find("error") == nullptr) {
            located.location = member.text("repository");
        } else {
            located.error = Error(ErrorCode::unreachable, member.object("error").text("message"));
        }
    }
    return members;
}

std::vector<MemberLocation> RelaySession::other_members() {
    auto nodes = broker_.identity().members;
    std::erase(nodes, gateway_.node);
    return locate(nodes);
}

std::unique_ptr<MemberFileSystem> RelaySession::file_system_of(const MemberLocation& member) {
    return std::make_unique<MemberFileSystem>(
        member.node, member.location,
        [this, member](const Json& request) { return exchange(member, request); });
}

std::string RelaySession::exchange(const MemberLocation& member, const Json& request) {
    const std::lock_guard lock(mutex_);
    if (const auto outage = outages_.find(member.node);
        outage != outages_.end() && erlang::Clock::now() < outage->second.retry) {
        throw Error(outage->second.error);
    }
    // An interrupted command still removes its pins.
    const bool unpins = request.at("action") == "remove";
    broker_.on_interrupt(unpins ? std::function<void()>() : throw_if_interrupted);
    try {
        const auto reply = broker_.call("relay",
                                        make_map({{"node", erlang::binary(member.node)},
                                                  {"repository", erlang::binary(member.location)},
                                                  {"request", erlang::binary(request.dump())}}),
                                        unpins ? relay_unpin_timeout : relay_timeout);
        return MapFields("relayed reply", reply).text("reply");
    } catch (const Error& error) {
        throw_if_interrupted();
        const Error lost(ErrorCode::unreachable,
                         "cannot read the repository of " + member.node + ": " + error.what(),
                         "Check that node and run the command again, or specify a copy of its "
                         "repository with --with.");
        outages_.insert_or_assign(member.node,
                                  Outage{lost, erlang::Clock::now() + relay_retry_delay});
        throw Error(lost);
    }
}

void release_task_pins_at(const Path& repository, std::string_view task) {
    const auto node = member_of_directory(repository);
    if (!node) {
        release_task_pins(storage_of(repository), repository, task);
        return;
    }
    RelaySession session(std::make_unique<erlang::NodeChannel>(node_access({}, *node)));
    release_task_pins(*session.file_system_of(session.gateway()), repository, task);
}

}  // namespace hot_backup
