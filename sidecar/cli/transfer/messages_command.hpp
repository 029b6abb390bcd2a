// The options of `messages`.
#pragma once

#include "sidecar/cli/invocation.hpp"
#include "sidecar/transfer/messages/message_choice.hpp"

namespace hot_backup {

struct MessagesArguments {
    LogNodeArguments node;
    RepositoryArguments repository;
    BackupArguments backup;
    DirectoryArguments directory;
    SandboxArguments sandbox;
    std::string queue;  // NAME or VHOST/NAME
    std::optional<std::string> vhost;
    std::uint64_t from = 1;
    std::optional<std::string> body_directory;
    std::optional<std::uint64_t> count;  // none: to the end
    MessageChoice filter;
    PeriodArguments period;
    bool boot = false;
    bool allow_minority = false;
    bool serve = false;
    std::optional<std::string> page;  // a single request in the format of --serve

    bool has_period() const noexcept { return period.since || period.until || period.consumed; }
};

}  // namespace hot_backup
