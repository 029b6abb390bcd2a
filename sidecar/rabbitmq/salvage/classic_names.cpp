#include "sidecar/rabbitmq/salvage/classic_names.hpp"

#include "sidecar/rabbitmq/queue/classic_index.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"
#include "sidecar/rabbitmq/salvage/classic_message.hpp"

#include <algorithm>

namespace hot_backup::classic_salvage {
namespace {

constexpr std::string_view derived_prefix = "recovered-";
constexpr std::string_view version_2_line = "INDEX: v2\n";

std::string last_component(const std::string& path) {
    return path.substr(path.rfind('/') + 1);
}

std::string queue_hash(const std::string& vhost, const std::string& name) {
    return hashed_directory_name("queue" + vhost + name);
}

class NameResolver {
public:
    NameResolver(NodeCheck& check, SharedStore& shared, const std::string& vhost_directory,
                 std::vector<QueueDirectory>& queues)
        : check_(check), shared_(shared), directory_(vhost_directory), queues_(queues) {}

    std::string run() {
        std::set<std::string> vhosts{"/", read_text(directory_ + "/.vhost")};
        for (QueueDirectory& queue : queues_) {
            if (const auto name = read_name_file(queue)) {
                vhosts.insert(name->vhost);
                queue.name = name->name;
            } else {
                unnamed_.emplace(last_component(queue.path), &queue);
            }
        }
        for (const QueueName& known : check_.known_names) {
            vhosts.insert(known.vhost);
        }
        const auto exact = std::ranges::find(
            vhosts, last_component(directory_),
            [](const std::string& vhost) { return hashed_directory_name(vhost); });
        const bool is_derived = exact == vhosts.end();
        vhost_ = is_derived ? std::string(derived_prefix) + last_component(directory_) : *exact;
        name_queues();
        if (is_derived && std::ranges::any_of(queues_, [](const QueueDirectory& queue) {
                return queue.name.has_value();
            })) {
            move_vhost();
        }
        return vhost_;
    }

private:
    std::string read_text(const std::string& path) {
        constexpr std::uint64_t longest = 4096;
        const auto file = check_.data.find(path);
        return std::string(file ? check_.data.read(*file, 0, longest) : "");
    }

    // "VHOST: NAME\nQUEUE: NAME\n", and in version 2 one more line.
    std::optional<QueueName> read_name_file(QueueDirectory& queue) {
        constexpr std::string_view first = "VHOST: ";
        constexpr std::string_view second = "\nQUEUE: ";
        std::string text = read_text(queue.path + "/.queue_name");
        if (text.ends_with(version_2_line)) {
            queue.is_version_2 = true;
            text.resize(text.size() - version_2_line.size());
        }
        const auto middle = text.find(second, first.size());
        if (middle == std::string::npos || middle + second.size() >= text.size()) {
            return std::nullopt;
        }
        text.pop_back();
        QueueName name{text.substr(first.size(), middle - first.size()),
                       text.substr(middle + second.size())};
        return queue_hash(name.vhost, name.name) == last_component(queue.path) ? std::optional(name)
                                                                               : std::nullopt;
    }

    void write_name_file(const QueueDirectory& queue) {
        check_.data.replace(queue.path + "/.queue_name",
                            {"VHOST: " + vhost_ + "\nQUEUE: " + *queue.name + '\n' +
                             std::string(queue.is_version_2 ? version_2_line : "")});
    }

    void try_name(const std::string& name) {
        const auto found = unnamed_.find(queue_hash(vhost_, name));
        if (found == unnamed_.end()) {
            return;
        }
        QueueDirectory& queue = *found->second;
        unnamed_.erase(found);
        queue.name = name;
        // RabbitMQ writes the file anew at every start, so a crash may leave it empty.
        if (!is_all_zeros(read_text(queue.path + "/.queue_name"))) {
            check_.findings.damage.push_back({queue.path + "/.queue_name", std::nullopt,
                                              "the name in the file is corrupt",
                                              "recovered the name from the directory's hash"});
            write_name_file(queue);
        }
    }

    void try_names(const std::set<std::string>& names) {
        constexpr int priorities = 256;
        for (int level = -1; level < priorities && !unnamed_.empty(); ++level) {
            for (const std::string& name : names) {
                try_name(level < 0 ? name : name + '\0' + static_cast<char>(level));
            }
        }
    }

    // Of the first messages. None: the queue has no messages.
    std::optional<std::set<std::string>> routing_keys(const QueueDirectory& queue) {
        using Store = ClassicIndexEntry::Store;
        constexpr std::size_t most_read = 32;
        std::set<std::string> keys;
        std::size_t entries = 0;
        const auto add = [&](const ClassicIndexEntry& entry) {
            if (entries++ >= most_read || entry.store == Store::none) {
                return;
            }
            const auto at = entry.offset + (entry.store == Store::queue ? queue_store_header : 0);
            if (auto summary = summarize_message(
                    entry.store == Store::shared ? shared_.term_of(entry.id)
                                                 : check_.data.read(*entry.file, at, entry.size))) {
                keys.insert(std::move(summary->routing_key));
            }
        };
        try {
            read_classic_index(check_.data, directory_, queue.path, add);
        } catch (const UnsupportedQueue&) {
            return keys;
        }
        return entries > 0 ? std::optional(keys) : std::nullopt;
    }

    void name_queues() {
        std::set<std::string> names;
        for (const QueueName& known : check_.known_names) {
            if (known.vhost == vhost_) {
                names.insert(known.name);
            }
        }
        for (const QueueDirectory& queue : queues_) {
            if (queue.name) {
                names.insert(split_priority(*queue.name).first);
            }
        }
        try_names(names);
        for (QueueDirectory& queue : queues_) {
            const auto keys = queue.name ? std::nullopt : routing_keys(queue);
            if (keys) {
                try_names(*keys);
            }
            if (!queue.name && (keys || queue.loss.known > 0 || queue.loss.possible)) {
                derive_name(queue);
            }
        }
    }

    void derive_name(QueueDirectory& queue) {
        unnamed_.erase(last_component(queue.path));
        queue.name = std::string(derived_prefix) + last_component(queue.path);
        queue.name_is_derived = true;
        check_.findings.damage.push_back({queue.path + "/.queue_name", std::nullopt,
                                          "no file contains the name of this queue",
                                          "named it " + *queue.name});
        write_name_file(queue);
        check_.data.move_directory(queue.path,
                                   directory_ + "/queues/" + queue_hash(vhost_, *queue.name));
    }

    void move_vhost() {
        check_.findings.damage.push_back({directory_ + "/.vhost", std::nullopt,
                                          "no file contains the name of this vhost",
                                          "named it " + vhost_});
        check_.data.replace(directory_ + "/.vhost", {vhost_});
        check_.data.move_directory(directory_,
                                   "msg_stores/vhosts/" + hashed_directory_name(vhost_));
    }

    NodeCheck& check_;
    SharedStore& shared_;
    const std::string& directory_;
    std::vector<QueueDirectory>& queues_;
    std::string vhost_;
    std::map<std::string, QueueDirectory*> unnamed_;  // by the name of the directory
};

}  // namespace

std::string resolve_names(NodeCheck& check, SharedStore& shared, const std::string& vhost_directory,
                          std::vector<QueueDirectory>& queues) {
    return NameResolver(check, shared, vhost_directory, queues).run();
}

std::pair<std::string, std::optional<std::int64_t>> split_priority(const std::string& name) {
    if (name.size() < 2 || name[name.size() - 2] != '\0') {
        return {name, std::nullopt};
    }
    return {name.substr(0, name.size() - 2), static_cast<unsigned char>(name.back())};
}

}  // namespace hot_backup::classic_salvage
