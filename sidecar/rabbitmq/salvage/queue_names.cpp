#include "sidecar/rabbitmq/salvage/queue_names.hpp"

#include <optional>

namespace hot_backup {
namespace {

using namespace std::string_view_literals;

constexpr std::uint64_t name_scan_step = std::uint64_t{1} << 20U;
// Exceeds the encoded size of any {resource, VHost, queue, Name} term.
constexpr std::uint64_t name_scan_overlap = 1024;

bool skip_prefix(std::string_view& bytes, std::string_view prefix) {
    const bool found = bytes.starts_with(prefix);
    bytes.remove_prefix(found ? prefix.size() : 0);
    return found;
}

// A binary of 1 to 255 bytes in the external term format.
std::optional<std::string> take_short_binary(std::string_view& bytes) {
    if (!skip_prefix(bytes, "m\0\0\0"sv) || bytes.empty()) {
        return std::nullopt;
    }
    const std::size_t size = static_cast<unsigned char>(bytes.front());
    if (size == 0 || bytes.size() <= size) {
        return std::nullopt;
    }
    std::string text(bytes.substr(1, size));
    bytes.remove_prefix(size + 1);
    return text;
}

// `bytes` follow the atom `resource`. Erlang 26 changed the encoding of atoms.
std::optional<QueueName> queue_resource_in(std::string_view bytes) {
    auto vhost = take_short_binary(bytes);
    if (!vhost || !(skip_prefix(bytes, "w\5queue"sv) || skip_prefix(bytes, "d\0\5queue"sv))) {
        return std::nullopt;
    }
    auto name = take_short_binary(bytes);
    return name ? std::optional(QueueName{std::move(*vhost), std::move(*name)}) : std::nullopt;
}

bool may_hold_metadata(std::string_view path) {
    return !path.contains('/') || path.starts_with("coordination/");
}

}  // namespace

void for_each_name_in_metadata(DataDirectory& data, const NameInMetadata& consume) {
    constexpr auto atom = "\10resource"sv;
    for (const auto& file : data.list("")) {
        for (std::uint64_t offset = 0; may_hold_metadata(file.path) && offset < file.size;
             offset += name_scan_step) {
            const auto bytes = data.read(file, offset, name_scan_step + name_scan_overlap);
            for (auto at = bytes.find(atom); at != std::string_view::npos;
                 at = bytes.find(atom, at + 1)) {
                if (auto name = queue_resource_in(bytes.substr(at + atom.size()))) {
                    consume(std::move(*name), bytes, at);
                }
            }
        }
    }
}

std::set<QueueName> queue_names_in_metadata(DataDirectory& data) {
    std::set<QueueName> names;
    for_each_name_in_metadata(data, [&](QueueName name, std::string_view, std::size_t) {
        names.insert(std::move(name));
    });
    return names;
}

}  // namespace hot_backup
