#include "sidecar/diagnostics/check_settings.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/file_text.hpp"
#include "sidecar/base/sleep.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/shell_variables.hpp"
#include "sidecar/sandbox/child_process.hpp"
#include "sidecar/sandbox/rabbitmq_installation.hpp"
#include "sidecar/sandbox/scratch_directory.hpp"

#include <glob.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <sstream>

namespace hot_backup {
namespace {

// The steps of rabbit_prelaunch_conf, then the plugin's validation of its own values. The arguments
// are the .conf files, "terms", and the others. Prints a line for each problem, then "done".
constexpr const char* settings_parser = R"erlang(
logger:set_primary_config(level, none),
io:setopts([{encoding, unicode}]),
Print = fun(Kind, Text) ->
    io:format("~n~s ~ts~n", [Kind, re:replace(Text, "\\s+", " ", [global, unicode])]) end,
Report = fun(Text) -> Print(fatal, Text) end,
Load = fun(Config) ->
    [application:set_env(rabbitmq_hot_backup, Key, Value, [{persistent, true}])
     || {rabbitmq_hot_backup, [_ | _] = Values} <- Config, {Key, Value} <- Values] end,
ReportAll = fun(Errors) -> [Report(cuttlefish_error:xlate(Error)) || Error <- Errors] end,
{Conf, [_ | Terms]} = lists:splitwith(fun(A) -> A =/= "terms" end, init:get_plain_arguments()),
Schemas = [filename:join(Dir, Name)
           || Ebin <- code:get_path(), filename:pathtype(Ebin) =:= absolute,
              Dir <- [filename:join([filename:dirname(Ebin), "priv", "schema"])],
              {ok, Names} <- [erl_prim_loader:list_dir(Dir)],
              Name <- Names, filename:extension(Name) =:= ".schema"],
try
    lists:foreach(fun(Path) -> {ok, _} = file:read_file(Path) end, Conf ++ Terms),
    [case cuttlefish_conf:files(Conf) of
         {errorlist, Errors} -> ReportAll(Errors);
         Values ->
             case cuttlefish_generator:map(cuttlefish_schema:files(lists:sort(Schemas)), Values) of
                 {error, _, {errorlist, Errors}} -> ReportAll(Errors);
                 Config when is_list(Config) -> Load(Config)
             end
     end || Conf =/= []],
    [case file:consult(File) of
         {ok, [List]} when is_list(List) -> Load(List);
         {ok, _} -> Report([File, ": expected one list, followed by a full stop"]);
         {error, Reason} -> Report([File, ": ", file:format_error(Reason)])
     end || File <- Terms],
    [Print(invalid, Reason)
     || application:load(rabbitmq_hot_backup) =:= ok, rabbit_hot_backup_loader:open() =:= ok,
        {_, Reason} <- rabbit_hot_backup_settings:configuration_problems(#{})],
    io:format("~ndone~n")
catch _:_ -> ok
end,
halt().
)erlang";

constexpr std::chrono::minutes settings_parser_timeout{2};

std::vector<Path> files_matching(Path pattern) {
    std::error_code error;
    if (std::filesystem::is_directory(pattern, error)) {
        pattern /= "*";
    }
    glob_t found{};
    std::vector<Path> files;
    if (::glob(pattern.c_str(), 0, nullptr, &found) == 0) {
        files.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
    }
    ::globfree(&found);
    std::erase_if(files, [](const Path& file) { return !own_access(file).is_regular; });
    return files;
}

// A file in a closed directory may exist.
bool may_exist(const Path& path) {
    std::error_code error;
    const auto type = std::filesystem::status(path, error).type();
    return type == std::filesystem::file_type::regular || type == std::filesystem::file_type::none;
}

struct PluginOwnership {
    std::optional<ChildUser> owner;  // none: the parser runs as this user
    std::string unsafe_directory;    // yet another user can change it
};

ChildUser with_primary_group(uid_t user) {
    constexpr gid_t no_group = 65534;
    const passwd* account = ::getpwuid(user);
    return {user, account != nullptr ? account->pw_gid : no_group};
}

// Schemas are code. Root must not run what a less privileged user can replace, so that user does.
PluginOwnership plugin_ownership(const std::string& plugins_path) {
    PluginOwnership found;
    std::istringstream directories(plugins_path);
    for (std::string directory; ::geteuid() == 0 && std::getline(directories, directory, ':');) {
        struct stat status {};
        if (::stat(directory.c_str(), &status) != 0) {
            continue;
        }
        if (status.st_uid != 0 && !found.owner) {
            found.owner = with_primary_group(status.st_uid);
        }
        const bool has_other_owner = status.st_uid != 0 && status.st_uid != found.owner->user;
        if (has_other_owner || (status.st_mode & S_IWOTH) != 0) {
            found.unsafe_directory = directory;
        }
    }
    return found;
}

// Root's environment may have secrets, which another user could read from the parser's process.
void remove_unused_variables(Environment& environment, const SettingsFiles& files) {
    std::string used = "PATH LD_LIBRARY_PATH LANG LC_ALL ERL_LIBS ERL_CRASH_DUMP_SECONDS HOME\n";
    for (const auto& file : files.conf) {
        used += concatenated(read_conf_sections(file));
    }
    std::erase_if(environment,
                  [&](const auto& variable) { return !used.contains(variable.first); });
}

bool is_permission_problem(const std::string& problem) {
    return problem.contains("permission denied") || problem.contains("eacces");
}

// The whole environment, because a setting may refer to any variable as $(NAME).
Environment parser_environment(const std::string& plugins_path) {
    Environment environment{{"HOME", "/"}};
    for (char** entry = environ; *entry != nullptr; ++entry) {
        const std::string_view text(*entry);
        const auto equals = text.find('=');
        if (equals != std::string_view::npos && !text.starts_with("ERL_")) {
            environment[std::string(text.substr(0, equals))] = text.substr(equals + 1);
        }
    }
    environment["ERL_LIBS"] = plugins_path;
    environment["ERL_CRASH_DUMP_SECONDS"] = "0";
    return environment;
}

struct SettingsProblems {
    std::vector<std::string> fatal;    // RabbitMQ would not boot
    std::vector<std::string> invalid;  // values that the plugin would reject
};

// Nothing if it neither finished nor found a fatal problem.
std::optional<SettingsProblems> run_settings_parser(const Path& erl, const SettingsFiles& files,
                                                    const std::string& plugins_path,
                                                    const std::optional<ChildUser>& user) {
    const ScratchDirectory scratch(default_scratch_parent(), 0);
    ChildOptions options{.program = erl,
                         .arguments = {"+S", "1", "+fnu", "-boot", "no_dot_erlang", "-noinput",
                                       "-eval", settings_parser, "-extra"},
                         .environment = parser_environment(plugins_path),
                         .output = scratch.path() / "output",
                         .run_as = user};
    if (user) {
        remove_unused_variables(options.environment, files);
    }
    options.arguments.append_range(files.conf);
    options.arguments.emplace_back("terms");
    options.arguments.append_range(files.terms);
    std::optional<ChildProcess> parser;
    try {
        parser.emplace(options);
    } catch (const Error&) {
        if (!user) {
            throw;
        }
        return std::nullopt;  // only root may run this Erlang
    }
    const auto deadline = std::chrono::steady_clock::now() + settings_parser_timeout;
    while (parser->running() && std::chrono::steady_clock::now() < deadline) {
        sleep_interruptibly(std::chrono::milliseconds(20));
    }
    SettingsProblems problems;
    std::istringstream lines(text_of_file(options.output));
    for (std::string line; std::getline(lines, line);) {
        if (line == "done") {
            return problems;
        }
        if (const bool fatal = line.starts_with("fatal "); fatal || line.starts_with("invalid ")) {
            (fatal ? problems.fatal : problems.invalid)
                .emplace_back(trimmed(std::string_view(line).substr(line.find(' '))));
        }
    }
    return problems.fatal.empty() ? std::nullopt : std::optional(problems);
}

}  // namespace

SettingsFiles find_settings_files(NodeInquiry* node) {
    const auto script = environment_script();
    const auto directory = environment_value("SYS_PREFIX").value_or("") + "/etc/rabbitmq/";
    const auto locate = [&](const char* key, const std::string& variable, std::string fallback) {
        for (const auto& value : {node != nullptr ? node->boot_path(key) : std::string(),
                                  environment_value(("RABBITMQ_" + variable).c_str()).value_or(""),
                                  assigned(script, variable)}) {
            if (!value.empty()) {
                return value;
            }
        }
        return fallback;
    };
    SettingsFiles files;
    const auto main = locate("main_config_file", "CONFIG_FILE", directory + "rabbitmq");
    // RabbitMQ prefers the older format.
    for (const char* extension : {"", ".config", ".conf"}) {
        if (const Path file = main + extension; may_exist(file)) {
            (file.extension() == ".config" ? files.terms : files.conf)
                .push_back(std::filesystem::absolute(file));
            break;
        }
    }
    for (const auto& file : files_matching(
             locate("additional_config_files", "CONFIG_FILES", directory + "conf.d/*.conf"))) {
        files.conf.push_back(std::filesystem::absolute(file));
    }
    const auto advanced =
        locate("advanced_config_file", "ADVANCED_CONFIG_FILE", directory + "advanced.config");
    if (files.terms.empty() && may_exist(advanced)) {
        files.terms.push_back(std::filesystem::absolute(advanced));
    }
    files.plugins_path = locate("plugins_path", "PLUGINS_DIR", "");
    return files;
}

std::string value_in_files(const SettingsFiles& files, const std::string& in_settings,
                           const std::string& in_terms) {
    std::string value;
    const auto override_with = [&](const std::string& found) {
        value = found.empty() ? value : found;
    };
    for (const auto& file : files.conf) {
        override_with(value_in_settings(concatenated(read_conf_sections(file)), in_settings));
    }
    for (const auto& file : files.terms) {
        override_with(value_in_terms(text_of_file(file), in_terms));
    }
    return value;
}

EffectiveSettings read_settings(const SettingsFiles& files) {
    EffectiveSettings settings;
    for (const std::string name :
         {"copy_to", "hook.before", "hook.after", "min_free_space", "standby.repository"}) {
        auto in_terms = name;
        std::ranges::replace(in_terms, '.', '_');
        settings.values[name] = value_in_files(files, "hot_backup." + name, in_terms);
    }
    return settings;
}

CheckResult check_settings_files(const SettingsFiles& files,
                                 const std::optional<std::string>& rabbitmq_home) {
    std::vector<std::string> names(files.conf.begin(), files.conf.end());
    names.append_range(files.terms);
    if (names.empty()) {
        return {CheckResult::skipped, "no RabbitMQ configuration file on this machine"};
    }
    const auto unchecked = [](const std::string& reason, const std::string& fix) {
        return CheckResult{CheckResult::warning, "not checked: " + reason, fix};
    };
    const std::string as_rabbitmq = "Run the check as the user that RabbitMQ runs as.";
    for (const auto& name : names) {
        if (!own_access(name).readable) {
            return unchecked("cannot read " + name, as_rabbitmq);
        }
    }
    RabbitmqInstallation rabbitmq;
    try {
        rabbitmq = find_rabbitmq(rabbitmq_home, "");
    } catch (const Error& error) {
        return unchecked(error.what(),
                         "Put Erlang in PATH, and name RabbitMQ's directory with --rabbitmq-home.");
    }
    // RabbitMQ's own directory has the parser, and the node's list of directories may omit it.
    auto plugins_path =
        files.plugins_path.empty() ? "/usr/lib/rabbitmq/plugins" : files.plugins_path;
    if (const auto own = ":" + (rabbitmq.home / "plugins").string();
        !(":" + plugins_path + ":").contains(own + ":")) {
        plugins_path += own;
    }
    const auto plugins = plugin_ownership(plugins_path);
    if (!plugins.unsafe_directory.empty()) {
        return unchecked(
            "users other than root can change the plugins in " + plugins.unsafe_directory,
            as_rabbitmq);
    }
    const auto problems = run_settings_parser(rabbitmq.erl, files, plugins_path, plugins.owner);
    if (plugins.owner &&
        (!problems || std::ranges::any_of(problems->fatal, is_permission_problem))) {
        return unchecked("the owner of the plugins, user " + std::to_string(plugins.owner->user) +
                             ", cannot read the configuration or run " + rabbitmq.erl.string(),
                         as_rabbitmq);
    }
    if (!problems) {
        return unchecked("RabbitMQ's configuration parser in " + plugins_path +
                             " did not run with " + rabbitmq.erl.string(),
                         "Put the Erlang that RabbitMQ uses first in PATH.");
    }
    const auto fix = "Correct this in " + joined(names, " or ") + " before you restart the node.";
    if (!problems->fatal.empty()) {
        return {CheckResult::failed, "RabbitMQ would not boot: " + joined(problems->fatal, "; "),
                fix};
    }
    if (!problems->invalid.empty()) {
        return {CheckResult::failed, joined(problems->invalid, "; "), fix};
    }
    return {CheckResult::ok, "RabbitMQ accepts " + joined(names, ", ")};
}

}  // namespace hot_backup
