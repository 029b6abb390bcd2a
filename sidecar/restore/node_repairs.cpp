#include "sidecar/restore/node_repairs.hpp"

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/definitions/stray_bindings.hpp"
#include "sidecar/rabbitmq/erlang_text.hpp"
#include "sidecar/rabbitmq/file_rules.hpp"
#include "sidecar/restore/message_store_repair.hpp"
#include "sidecar/restore/queue_index_repair.hpp"
#include "sidecar/restore/stray_binding_repair.hpp"
#include "sidecar/restore/stream_repair.hpp"
#include "sidecar/storage/target_file.hpp"

#include <fcntl.h>

#include <utility>

namespace hot_backup {
namespace {

bool ends_within_quotes(std::string_view text) {
    try {
        parts_of_erlang_text(text);
        return false;
    } catch (const Error&) {
        return true;
    }
}

}  // namespace

NodeRepairs::NodeRepairs(std::string rabbitmq_version, Relocation relocation,
                         std::function<void()> interrupt)
    : rabbitmq_version_(std::move(rabbitmq_version)),
      relocation_(std::move(relocation)),
      interrupt_(interrupt ? std::move(interrupt) : [] {}) {}

void NodeRepairs::note(const std::string& path, const Path& place) {
    if (place.filename() == "config") {
        ra_configs_.push_back(place);
    } else if (rule_for(path) == CopyRule::message_store && place.extension() == ".rdq") {
        message_stores_.push_back(place);
    } else if ((place.extension() == ".idx" || place.filename() == "journal.jif") &&
               area_of(path) == Area::message_stores) {
        queue_indexes_.push_back(place);
    } else if (place.extension() == ".index" && area_of(path) == Area::streams) {
        streams_.insert(place.parent_path());
    }
}

std::vector<StrayBinding> NodeRepairs::run(const Path& directory, const Path& later,
                                           const std::string& node) const {
    const auto repair_each = [this](const auto& places, const auto& repair) {
        for (const Path& place : places) {
            interrupt_();
            if (is_there(place)) {
                repair(place);
            }
        }
    };
    if (relocation_.moves() || cannot_read_its_latin1()) {
        repair_each(ra_configs_, [&](const Path& place) {
            rewrite_ra_config(place, later / place.lexically_relative(directory));
        });
    }
    const bool needs_zeros = gives_up_in_holes(rabbitmq_version_);
    repair_each(message_stores_, [&](const Path& place) {
        close_holes(place);
        if (needs_zeros) {
            add_missing_zeros(place);
        }
    });
    repair_each(queue_indexes_, [](const Path& place) {
        if (place.extension() == ".idx") {
            repair_index_segment(place);
        } else {
            repair_index_journal(place);
        }
    });
    repair_each(streams_, repair_stream);
    return stops_at_stray_bindings(rabbitmq_version_) ? remove_stray_bindings(directory, node)
                                                      : std::vector<StrayBinding>();
}

// Ra writes Latin-1, and up to 2.0.2 reads UTF-8: RabbitMQ itself loses the quorum queues with such
// names at a restart.
bool NodeRepairs::cannot_read_its_latin1() const {
    const auto version = RabbitmqVersion::of(rabbitmq_version_);
    return version && *version < RabbitmqVersion{3, 9, 10};
}

void NodeRepairs::rewrite_ra_config(const Path& place, const Path& later) const {
    const std::string text = read_target(place);
    // Ra cannot read it, so its paths lead nowhere. The damage concerns one queue, not the node.
    if (ends_within_quotes(text)) {
        return;
    }
    std::string moved;
    try {
        moved = relocation_.moved_config(text, later);
    } catch (const Error& error) {
        throw Error(ErrorCode::failed,
                    "cannot relocate the paths in " + later.string() + ": " + error.what(),
                    "Restore to the node's original path.");
    }
    const std::string readable = cannot_read_its_latin1() ? in_ascii(moved) : moved;
    if (readable != text) {
        write_at(open_target(place, O_WRONLY | O_TRUNC), readable, 0, place);
    }
}

}  // namespace hot_backup
