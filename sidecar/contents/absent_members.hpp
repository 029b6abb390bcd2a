// Absent members: explains what a queue lacks when some of its nodes were not backed up, or their
// parts are unavailable.
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"

#include <functional>

namespace hot_backup {

// Too few members are available. Affects one queue only; the code is that of the part's error.
class MembersNeeded : public Error {
public:
    using Error::Error;
};

// Enables --allow-minority and receives its warnings. If empty, a minority is rejected.
using MinorityWarning = std::function<void(const std::string&)>;

class AbsentMembers {
public:
    AbsentMembers(const BackupSet& backup, const std::vector<std::string>& members);

    bool are_all() const noexcept { return present_.empty(); }
    bool leave_majority() const;
    bool have_unavailable_part() const noexcept { return !reasons_.empty(); }

    MembersNeeded refusal() const;
    std::string minority_warning(const QueueName& queue, bool is_stream) const;

private:
    std::vector<std::string> members_;
    std::vector<std::string> present_;
    std::vector<Error> reasons_;
};

}  // namespace hot_backup
