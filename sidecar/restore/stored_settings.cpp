#include "sidecar/restore/stored_settings.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/rabbitmq/data_files.hpp"
#include "sidecar/repository/stored_statistics.hpp"

#include <ranges>
#include <set>

namespace hot_backup {
namespace {

std::string stored_setting_text(const erlang::Term& term) {
    const auto* text = term.as<erlang::Binary>();
    return replace_invalid_utf8(text != nullptr ? text->bytes : erlang::to_string(term));
}

// The file begins with {Store, {Version, Settings}}: see rabbit_hot_backup_runtime_settings.
SettingValues runtime_settings_in(std::string_view file) {
    const auto second_of = [](const erlang::Term* term) {
        const auto* pair = term != nullptr ? term->as<erlang::Tuple>() : nullptr;
        return pair != nullptr && pair->elements.size() == 2 ? &pair->elements[1] : nullptr;
    };
    const auto first = erlang::decode_item(file.substr(1, erlang::check_term(file, 1).length));
    const auto* values = second_of(second_of(&first));
    SettingValues settings;
    if (const auto* map = values != nullptr ? values->as<erlang::Map>() : nullptr) {
        for (const auto& [name, value] : map->pairs) {
            settings[stored_setting_text(name)] = stored_setting_text(value);
        }
    }
    return settings;
}

SettingValues plugin_settings_in(const std::string& rabbitmq_conf) {
    SettingValues settings;
    for (const auto range : std::views::split(rabbitmq_conf, '\n')) {
        const std::string_view line(range);
        const std::string name(trimmed(line.substr(0, line.find('='))));
        if (name.starts_with("hot_backup.") && line.contains('=')) {
            settings[without_plugin_prefix(name)] =
                replace_invalid_utf8(value_in_settings(std::string(line), name));
        }
    }
    return settings;
}

}  // namespace

SettingValues read_runtime_settings(const Repository& repository, const std::string& manifest_id) {
    for (const auto& path : data_file_paths("hot_backup_settings")) {
        if (const auto file = read_small_file(repository, manifest_id, "data/" + path);
            !file.empty()) {
            return runtime_settings_in(file);
        }
    }
    return {};
}

SettingValues StoredSettings::effective() const {
    auto all = runtime;
    all.insert(configured.begin(), configured.end());
    return all;
}

StoredSettings read_stored_settings(const Repository& repository, const std::string& manifest_id) {
    const auto read = [&](const std::string& path) {
        return read_small_file(repository, manifest_id, path);
    };
    std::set<std::string> fragments;
    auto manifest = repository.read_manifest(manifest_id);
    while (const auto file = manifest.next_file()) {
        if (file->path.starts_with("configuration/conf.d/")) {
            fragments.insert(file->path);
        }
    }
    StoredSettings settings{.runtime = read_runtime_settings(repository, manifest_id),
                            .rabbitmq_conf = read("configuration/rabbitmq.conf")};
    for (const auto& path : fragments) {
        settings.rabbitmq_conf += '\n' + read(path);
    }
    settings.configured = plugin_settings_in(settings.rabbitmq_conf);
    settings.advanced = settings_in_terms(read("configuration/advanced.config")) |
                        std::views::keys | std::ranges::to<std::vector>();
    return settings;
}

}  // namespace hot_backup
