// The options of `--into amqp[s]://...`, and what such a URL means for the others.
#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/repository/encryption/password.hpp"
#include "sidecar/repository/encryption/secret_input.hpp"

namespace hot_backup {
namespace {

constexpr const char* amqp_password_variable = "RABBITMQ_HOT_BACKUP_AMQP_PASSWORD";

void refuse_options(const CLI::App& command, std::initializer_list<const char*> names,
                    const std::string& reason, const std::string& hint) {
    for (const char* name : names) {
        if (was_given(command, name)) {
            throw Error(ErrorCode::usage, name + (" " + reason), hint);
        }
    }
}

void choose_amqp_password(AmqpEndpoint& endpoint, const std::string& file) {
    if (endpoint.password && !file.empty()) {
        throw Error(ErrorCode::usage, "both the URL and --amqp-password-file give a password",
                    "Remove it from the URL.");
    }
    if (!endpoint.password) {
        endpoint.password = file.empty() ? environment_value(amqp_password_variable)
                                         : password_line(read_password_file(file));
    }
    if (endpoint.user && *endpoint.user != "guest" && !endpoint.password) {
        throw Error(
            ErrorCode::usage, "there is no password for the user in the URL",
            std::string("Use --amqp-password-file, or set ") + amqp_password_variable + ".");
    }
}

// `option` names the vhost in the target too.
void merge_vhost(const AmqpEndpoint& endpoint, const char* option,
                 std::optional<std::string>& vhost) {
    if (endpoint.vhost && vhost && endpoint.vhost != vhost) {
        throw Error(ErrorCode::usage,
                    "the URL names vhost " + *endpoint.vhost + ", and " + option + " " + *vhost,
                    "Omit one of them.");
    }
    if (endpoint.vhost) {
        vhost = endpoint.vhost;
    }
}

}  // namespace

void add_amqp_options(CLI::App& command) {
    const auto add = [&](const char* name, const std::string& description) {
        return command.add_option(name)->description(description)->type_name("FILE");
    };
    add("--amqp-password-file",
        std::string(
            "With --into amqp[s]://: file containing the user's password. Default: the variable ") +
            amqp_password_variable + ".");
    add("--amqp-ca-file", "With --into amqps://: the trusted CAs, as PEM. Default: the system's.");
    auto* certificate = add("--amqp-cert-file", "With --into amqps://: a client certificate.");
    add("--amqp-key-file", "The client certificate's private key. Default: the certificate file.")
        ->needs(certificate);
}

void read_amqp_options(const CLI::App& command, TargetArguments& target, const char* vhost_option,
                       std::optional<std::string>& vhost) {
    auto endpoint = is_url(target.into) ? std::optional(parse_amqp_url(target.into)) : std::nullopt;
    if (!endpoint || !endpoint->tls) {
        refuse_options(command, {"--amqp-ca-file", "--amqp-cert-file"}, "requires --into amqps://",
                       "Use an amqps:// URL for TLS.");
    }
    if (!endpoint) {
        refuse_options(command, {"--amqp-password-file"}, "requires --into amqp[s]://",
                       "A node is authenticated with its Erlang cookie: see --cookie-file.");
        return;
    }
    refuse_options(command,
                   {"--everything", "--users", "--permissions", "--parameters", "--delayed",
                    "--delayed-only", "--missing"},
                   "needs the plugin, and does not work with --into amqp[s]://",
                   "Omit it, or name a node that runs the plugin: --into rabbit@HOST. For "
                   "users, permissions and policies, import the output of `definitions`, which "
                   "overwrites existing ones.");
    refuse_options(command, {"--tls"}, "is for Erlang distribution, not for AMQP",
                   "Use amqps://, and --amqp-ca-file for a private CA.");
    endpoint->files = {given_value(command, "--amqp-ca-file"),
                       given_value(command, "--amqp-cert-file"),
                       given_value(command, "--amqp-key-file")};
    target.password_in_url = endpoint->password.has_value();
    choose_amqp_password(*endpoint, given_value(command, "--amqp-password-file"));
    merge_vhost(*endpoint, vhost_option, vhost);
    target.into = endpoint->name();
    target.amqp = std::move(endpoint);
}

}  // namespace hot_backup
