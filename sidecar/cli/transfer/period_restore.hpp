// Period restore: what `restore --since` does differently from the restore of one backup.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/contents/period.hpp"
#include "sidecar/repository/maintenance/lineage.hpp"
#include "sidecar/transfer/transfer.hpp"

#include <functional>
#include <memory>
#include <set>

namespace hot_backup {

class PeriodRestore {
public:
    // The repositories, the arguments and the output outlive it. Errors as of find_definitions().
    PeriodRestore(const std::vector<Repository>& repositories, Period period,
                  const Arguments& arguments, Output& output);

    // The backup that gives the definitions.
    const BackupOrigin& origin() const noexcept { return origin_; }
    void print() const;

    // A later run takes the same backups, whichever the schedule has made since. The journal is
    // used as long as messages are read. Returns what earlier runs left out.
    Failures record_in(Journal& journal, const TransferPlan& plan);
    // Only the messages that have the text of --grep. `poll` is called now and then, `left_out`
    // once for each backup or queue that cannot be read.
    std::unique_ptr<MessageSource> open(const PlannedQueue& queue, std::function<void()> poll,
                                        std::function<void(const Error&)> left_out);

private:
    const std::vector<Repository>& repositories_;
    Period period_;
    const Arguments& arguments_;
    Output& output_;
    BackupOrigin origin_;
    Journal* journal_ = nullptr;
    std::set<std::string> reported_;
};

}  // namespace hot_backup
