#include "sidecar/cli/worker/worker.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/invocation.hpp"
#include "sidecar/cli/run_command.hpp"
#include "sidecar/cli/worker/requests.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "sidecar/storage/scratch_cache.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <malloc.h>

#include <iostream>

namespace hot_backup {
namespace {

// The process's settings that a request may change.
struct InitialState {
    KeySource keys = keys_at_hand();
    CopyKey key_of_copies = copy_key();
    StoreConfig stores = program_store_config();

    void restore() const {
        keys_at_hand() = keys;
        copy_key() = key_of_copies;
        program_store_config() = stores;
        scratch_cache().configure({}, {});
        close_object_storage(StoreConnections::keep);
        ::malloc_trim(0);
    }
};

// The parser's own errors would quote the input, which may have secrets.
Json parse_request(const std::string& line) {
    auto request = Json::parse(line, nullptr, false);
    if (!request.is_object()) {
        throw Error(ErrorCode::usage, "expected a JSON object on standard input");
    }
    return request;
}

// The node's free memory changes while the worker runs.
void adopt_node_limits(const std::string& text) {
    limits_of_starting_node() = text;
    if (auto limits = parse_node_limits(text)) {
        disk_guard().protect(std::move(*limits));
    }
}

// With `brief`, the lines about single backups are dropped, so the broker need not hold them.
ExitCode run_requested_command(const Json& fields, Output& output) {
    const std::vector<std::string> words = fields.at("arguments");
    const auto print_result = [&](std::string_view line) {
        if (line.starts_with(R"({"message_type":"summary")") ||
            line.starts_with(R"({"message_type":"error")")) {
            output.json_line(line);
        }
    };
    auto own_output = fields.value("brief", false) ? Output(print_result) : Output(true);
    return run_command_line(words, own_output);
}

ExitCode serve_request(const Json& request, Output& output) {
    adopt_node_limits(request.value("limits", ""));
    const std::string name = request.at("request");
    if (name == "command") {
        return run_requested_command(request.at("fields"), output);
    }
    Output own_output(true);
    output.summary(handler_of(name)(request.at("fields"), own_output));
    return exit_done;
}

// However the worker ends.
struct LeaseEnd {
    LeaseEnd() = default;
    LeaseEnd(const LeaseEnd&) = delete;
    LeaseEnd& operator=(const LeaseEnd&) = delete;
    ~LeaseEnd() { end_worker_lease(); }
};

}  // namespace

ExitCode run_worker(Output& output) {
    const InitialState initial;
    const LeaseEnd lease_end;
    works_for_schedule() = true;
    for (std::string line; std::getline(std::cin, line);) {
        const auto code = serve_request(parse_request(line), output);
        if (code != exit_done || has_abandoned_locks() || was_signalled()) {
            return code;
        }
        initial.restore();
        output.message({{"message_type", "done"}});
        output.finish();
    }
    return exit_done;
}

}  // namespace hot_backup
