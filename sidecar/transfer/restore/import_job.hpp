// Import job: appends the messages of a file, a directory or a pipe to one queue of a live broker.
//
// Repeating an interrupted import of a file or a directory resumes it. A pipe has no identity, so
// its errors say where to resume.
#pragma once

#include "sidecar/base/work_done.hpp"
#include "sidecar/storage/file_system.hpp"
#include "sidecar/transfer/messages/message_json.hpp"
#include "sidecar/transfer/target/queue_audit.hpp"

namespace hot_backup {

struct ImportRequest {
    std::string queue;  // NAME or VHOST/NAME
    std::optional<std::string> vhost = {};
    std::string file = {};  // empty or "-": standard input
    std::optional<std::string> body_directory = {};
    std::uint64_t from = 1;
    Path scratch = {};  // the directory for journals
};

// Messages of this attempt that the operator should know about.
struct ImportNotices : InputChanges {
    std::uint64_t transient = 0;
    std::uint64_t converted = 0;  // these two are as in QueueDelivery
    std::uint64_t renamed = 0;
};

// Texts contain unescaped names. An exception interrupts the job.
class ImportListener {
public:
    virtual ~ImportListener() = default;

    virtual void started(TransferTarget&, const QueueName&) {}
    virtual void resuming(const std::string& /*journal*/) {}
    virtual void progress(std::uint64_t /*bytes*/, const WorkDone& /*input*/) {}
    virtual void blocked(const std::vector<std::string>& /*alarms*/) {}
    virtual void warning(const std::string&) {}
    // Also called if the delivery fails.
    virtual void stopped(const ImportNotices&) {}
};

struct ImportResult {
    QueueName queue;
    std::uint64_t messages = 0;  // confirmed in all attempts
    std::uint64_t earlier = 0;   // of these, in earlier attempts
    AuditResult audit = {};
    std::optional<Error> failure = {};  // the queue has lost messages of an earlier attempt
};

// An Error during the delivery says which messages the queue has.
[[nodiscard]] ImportResult import_messages(
    const ImportRequest& request, const std::function<std::unique_ptr<TransferTarget>()>& connect,
    ImportListener& listener);

}  // namespace hot_backup
