#include "sidecar/backup/port_program.hpp"

#include "sidecar/backup/backup.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/oom_score.hpp"
#include "sidecar/repository/open.hpp"

#include <iostream>
#include <optional>
#include <utility>

namespace hot_backup {
namespace {

void log_line(const std::string& text) {
    std::cerr << "rabbitmq-hot-backup: " << text << std::endl;
}

// A location or a store setting that is refused fails the job. Otherwise the node would wait for
// the backup to begin, and then blame the program.
FileSystem& storage_for_job(Broker& broker, const std::string& repository, std::uint64_t job) {
    try {
        return storage_of(repository);
    } catch (const Error& error) {
        JobOutcome outcome;
        outcome.error = &error;
        broker.end_job(broker.begin_job(repository, job).number, outcome);
        throw;
    }
}

}  // namespace

void run_port_program(std::unique_ptr<erlang::Channel> channel) {
    PauseBudget pause_budget;
    Broker broker(std::move(channel));
    std::optional<std::uint64_t> cancelled;
    broker.on_cancel([&](std::uint64_t job) { cancelled = job; });

    for (;;) {
        broker.on_interrupt(throw_if_interrupted);
        const auto order = broker.next_order();
        if (!order) {
            return;
        }
        broker.on_interrupt([&] {
            throw_if_interrupted();
            if (cancelled == order->job) {
                throw Error(ErrorCode::interrupted, "the backup was cancelled",
                            "Nothing was published. You can start a new backup at any time.");
            }
        });
        try {
            const OomOffer offer;
            // The plugin logs the warnings.
            back_up(broker, storage_for_job(broker, order->repository, order->job),
                    {.repository = order->repository,
                     .job = order->job,
                     .max_pause = order->max_pause,
                     .rate_limit = order->rate_limit,
                     .lock_patience = order->lock_patience,
                     .new_repository = order->new_repository,
                     .full = order->full,
                     .tags = order->tags,
                     .part = order->part,
                     .pause_budget = &pause_budget},
                    {});
        } catch (const Error& error) {
            log_line("backup failed: " + std::string(error.what()));
        }
        throw_if_interrupted();
    }
}

}  // namespace hot_backup
