#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/cli/maintenance/key_rings.hpp"
#include "sidecar/cli/node_audit.hpp"
#include "sidecar/repository/encryption/key_text.hpp"
#include "sidecar/repository/encryption/password.hpp"
#include "sidecar/repository/encryption/secret_input.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/ring_rollback.hpp"
#include "sidecar/storage/file_server.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <exception>
#include <map>

namespace hot_backup {
namespace {

struct KeyArguments {
    RepositoryArguments repository;
    std::chrono::seconds retry_lock{0};
    std::string action;  // "generate", "create", "add", "list", "remove", "rotate" or "export"
    std::string name;    // remove
    // add: the new key. If both are empty, the user is prompted.
    // generate: the file to write. Empty: standard output.
    std::string new_key_file;
    std::string new_password_file;
};

void bind_key(CLI::App& command, KeyArguments& arguments) {
    add_repository(command, arguments.repository, AllowUnencrypted::omitted);
    command
        .add_option(
            "ACTION", arguments.action,
            "generate: print a new key, or write it to --key-file, without a repository; "
            "create: initialize an encrypted repository; add, list, remove: manage its keys; "
            "rotate: use a new master key for new data; export: print a key for a paper copy.")
        ->required()
        ->check(CLI::IsMember({"generate", "create", "add", "list", "remove", "rotate", "export"}));
    command.add_option("KEY", arguments.name,
                       "remove: the name of the key, as shown by `key list`.");
    auto* new_key_file = add_value(command, "--new-key-file", "FILE", arguments.new_key_file,
                                   "add, rotate: the new key file. It is created if it does not "
                                   "exist. With rotate, it replaces the key of all nodes.");
    add_value(command, "--new-password-file", "FILE", arguments.new_password_file,
              "add: a file with the new password on its first line. Without either option, "
              "you are prompted for a password.")
        ->excludes(new_key_file);
    add_retry_lock(command, arguments.retry_lock);
    command.callback([&arguments] {
        if ((arguments.action == "remove") == arguments.name.empty()) {
            throw CLI::RequiredError(arguments.name.empty() ? "KEY" : "no KEY");
        }
        if (arguments.action == "rotate" && !arguments.new_password_file.empty()) {
            throw Error(ErrorCode::usage, "`key rotate` takes no --new-password-file",
                        "The nodes use only key files. To add a password, use `key add`.");
        }
        // Only an option names the file to generate: the environment's is a key that is in use.
        if (arguments.action == "generate" && arguments.new_key_file.empty()) {
            arguments.new_key_file = arguments.repository.keys.key_file;
        }
    });
}

CommandTraits key_traits(const KeyArguments& arguments) {
    if (arguments.action == "generate") {
        return {.prints_data =
                    arguments.repository.keys.key_file.empty() && arguments.new_key_file.empty(),
                .setup = RepositorySetup::validate};
    }
    return {.prints_data = arguments.action == "list" || arguments.action == "export"};
}

constexpr const char* lost_key =
    "if you lose the key, the backups cannot be recovered. Keep a copy elsewhere, ideally on "
    "paper: "
    "`rabbitmq-hot-backup key export`";

std::string type_new_password() {
    const auto password = ask_terminal("New password: ");
    if (password.empty()) {
        throw Error(ErrorCode::usage, "the password is empty",
                    "Type a password, or use a key file. A missing key file is created.");
    }
    if (is_short_password(password)) {
        throw Error(ErrorCode::usage,
                    "the password is shorter than " + std::to_string(minimum_password_length) +
                        " characters",
                    "Choose a longer one, such as five random words, or use a key file.");
    }
    if (ask_terminal("Repeat the password: ") != password) {
        throw Error(ErrorCode::usage, "the passwords do not match", "Try again.");
    }
    return password;
}

// The node needs the key, so a file that root has made goes to the owner of `directory`.
void give_to_owner(const std::string& key_file, const Path& directory, Output& output) {
    if (::geteuid() != 0) {
        return;
    }
    struct stat owner {};
    if (::stat(directory.c_str(), &owner) == 0) {
        if (::lchown(key_file.c_str(), owner.st_uid, owner.st_gid) != 0) {
            if (!is_attribute_refused(errno)) {
                throw SystemError(errno, "change the owner of", key_file);
            }
        } else if (owner.st_uid != 0) {
            return;
        }
    }
    output.warning("the node's user may be unable to read " + printable(key_file) +
                   ". If a node needs this key, run `chown rabbitmq " +
                   printable(shell_word(key_file)) + '`');
}

Path directory_of_key(const std::string& key_file) {
    return std::filesystem::absolute(key_file).parent_path();
}

bool is_missing_key_file(const std::string& key_file) {
    return !key_file.empty() && !is_standard_input(key_file) &&
           !posix_file_system().status(key_file);
}

// Makes the key file where there is none, for the owner of the repository. Object storage has no
// owner, so the key file's directory decides. Returns whether it did.
bool make_if_missing(const std::string& key_file, const Path& repository, Output& output) {
    if (!is_missing_key_file(key_file)) {
        return false;
    }
    make_key_file(key_file, Secret::random());
    give_to_owner(key_file, is_in_store(repository) ? directory_of_key(key_file) : repository,
                  output);
    return true;
}

std::string kind_of(const RingKey& key) {
    return key.password ? "password" : "key file";
}

// ---- The actions --------------------------------------------------------------------------------

// Needs no repository.
ExitCode generate_key(const KeyArguments& arguments, Output& output) {
    const auto& key_file = arguments.new_key_file;
    const Secret secret = Secret::random();
    const auto name = key_name(secret);
    if (key_file.empty() || key_file == "-") {
        output.line(trimmed(key_file_text(secret), "\n"));
        output.summary({{"key", name}, {"text", key_to_text(secret)}});
        return exit_done;
    }
    if (posix_file_system().status(key_file)) {
        throw Error(ErrorCode::failed, key_file + " already exists",
                    "Name another file: backups may depend on the key in this one.");
    }
    make_key_file(key_file, secret);
    give_to_owner(key_file, directory_of_key(key_file), output);
    output.line("key " + name + " written to " + printable(key_file));
    output.warning(
        "keep a copy of it elsewhere: if you lose the key, the backups cannot be recovered");
    output.summary({{"key", name}, {"key_file", key_file}, {"warnings", output.warnings()}});
    return exit_done;
}

ExitCode create_ring(const KeyArguments& arguments, Output& output) {
    const auto directory = absolute_directory(arguments.repository.path);
    auto& file_system = storage_of(directory);
    if (file_system.status(directory / "repository.json")) {
        throw Error(
            ErrorCode::failed, "a repository already exists in " + directory.string(),
            "If it is encrypted, add a key with `key add`. It cannot be encrypted in place: "
            "initialize another repository, and copy the backups to it with `copy --to`.");
    }
    KeySource& keys = keys_at_hand();
    if (!keys.is_given()) {
        keys.password = [password = type_new_password()] { return password; };
    }
    const bool made = make_if_missing(keys.key_file, directory, output);
    NodeAudit audit(directory, {}, output);
    const auto repository = Repository::open_or_create(file_system, directory);
    audit.add("initialize");
    const KeyRing ring(repository.file_system(), repository.keys());
    const auto& key = ring.keys().front();
    output.line("initialized encrypted repository in " + printable(directory.string()));
    output.line("  opened by " + kind_of(key) + ' ' + key.name +
                (keys.key_file.empty() ? "" : ", " + printable(keys.key_file)));
    output.warning(lost_key);
    output.summary({{"repository", directory.string()},
                    {"key", key.name},
                    {"key_file", keys.key_file},
                    {"key_file_made", made},
                    {"warnings", output.warnings()}});
    return exit_done;
}

ExitCode add_key_to_rings(const KeyArguments& arguments, Output& output) {
    KeyRings rings(arguments.repository, arguments.retry_lock, output);
    KeySource source{arguments.new_key_file, {}, {}};
    source.warn = keys_at_hand().warn;
    if (!arguments.new_password_file.empty()) {
        source.password = [&] { return read_password_file(arguments.new_password_file); };
    } else if (arguments.new_key_file.empty()) {
        source.password = type_new_password;
    }
    const auto repository = absolute_directory(arguments.repository.path);
    const bool made = make_if_missing(source.key_file, repository, output);
    const auto key = new_key_from(source);
    const auto name = key_name(key.secret);
    output.line(rings.add(key).is_changed ? "added key " + name
                                          : "key " + name + " already opens the repository");
    OrderedJson summary{{"key", name},
                        {"key_file", source.key_file},
                        {"key_file_made", made},
                        {"warnings", output.warnings()}};
    rings.report(summary);
    output.summary(std::move(summary));
    return exit_done;
}

// Needs no key. One that is given is checked, after the list: the list helps to find the right one.
ExitCode list_ring(const KeyArguments& arguments, Output& output) {
    const auto directory = absolute_directory(arguments.repository.path);
    auto& file_system = storage_of(directory);
    try {
        Repository::open(file_system, directory, {});
        throw not_encrypted(directory);
    } catch (const NoKey&) {
        // So it is there, and encrypted.
    }
    const KeyRing ring(file_system, directory / "keys");
    std::string given;
    std::exception_ptr wrong_key;
    try {
        given = keys_at_hand().is_given() ? open_ring(ring, directory, keys_at_hand()).name : "";
    } catch (const Error&) {
        wrong_key = std::current_exception();
    }
    auto keys = OrderedJson::array();
    for (const auto& key : ring.keys()) {
        output.line(key.name + "  " + pad(kind_of(key), 8) + "  since " + to_text(key.created) +
                    (key.name == given ? "  (the given key)" : ""));
        keys.push_back({{"key", key.name},
                        {"kind", key.password ? "password" : "key_file"},
                        {"created", to_text(key.created)},
                        {"given", key.name == given}});
    }
    if (!ring.problem().empty()) {
        output.warning("only one of the two copies of the key ring is intact: " + ring.problem());
    }
    output.summary({{"keys", keys},
                    {"master_keys", ring.keys().front().masters.size()},
                    {"problem", ring.problem()}});
    if (wrong_key) {
        std::rethrow_exception(wrong_key);
    }
    if (!given.empty()) {
        throw_if_ring_is_outdated(open_repository(directory));
    }
    return exit_done;
}

ExitCode remove_from_rings(const KeyArguments& arguments, Output& output) {
    const auto& name = arguments.name;
    KeyRings rings(arguments.repository, arguments.retry_lock, output);
    const auto ring = rings.remove(name);
    output.line("key " + name + " removed; new backups are encrypted with master key " +
                std::to_string(ring.master_key));
    OrderedJson summary{{"key", name}, {"keys", ring.keys}, {"master_key", ring.master_key}};
    rings.report(summary);
    output.line("if you kept that key for a recovery, keep " + listed_keys(rings.keys_in_use()) +
                " instead");
    output.summary(std::move(summary));
    return exit_done;
}

ExitCode replace_key_of_nodes(const KeyArguments& arguments, KeyRings& rings, Output& output) {
    rings.require_replaceable();
    const auto& key_file = arguments.new_key_file;
    const bool made = is_missing_key_file(key_file);
    if (made) {
        make_key_file(key_file, Secret::random());
    }
    const Secret key = read_key_file(key_file);
    const auto ring = rings.replace(key);
    auto removed = rings.keys_in_use();
    removed.erase(key_name(key));
    output.line("the nodes now use key " + key_name(key) + ", and key " + listed_keys(removed) +
                " is removed");
    OrderedJson summary{{"key", key_name(key)},  {"key_file", key_file},
                        {"key_file_made", made}, {"removed", removed},
                        {"keys", ring.keys},     {"master_key", ring.master_key}};
    rings.report(summary);
    output.warning("your recovery file and your old key no longer open the backups. Keep " +
                   printable(key_file) +
                   " away from these machines, and give it to any standby. Replace the recovery "
                   "file with a new one: `rabbitmq-hot-backup setup --recovery-file NEW_FILE`");
    summary["warnings"] = output.warnings();
    output.summary(std::move(summary));
    return exit_done;
}

ExitCode rotate_keys(const KeyArguments& arguments, Output& output) {
    KeyRings rings(arguments.repository, arguments.retry_lock, output);
    if (!arguments.new_key_file.empty()) {
        return replace_key_of_nodes(arguments, rings, output);
    }
    const auto ring = rings.rotate();
    output.line("master key " + std::to_string(ring.master_key) +
                " encrypts all new data; existing keys still open the repository");
    OrderedJson summary{{"master_key", ring.master_key}, {"keys", ring.keys}};
    rings.report(summary);
    output.summary(std::move(summary));
    return exit_done;
}

ExitCode export_key(const KeyArguments& arguments, Output& output) {
    const auto& key_file = keys_at_hand().key_file;
    if (key_file.empty()) {
        throw Error(ErrorCode::usage, "key export needs a key file",
                    "Use --key-file FILE. If the repository has only passwords, add a key file "
                    "with `key add --new-key-file FILE`.");
    }
    const auto repository = open_repository(arguments.repository.path);
    const Secret secret = read_key_file(key_file);
    const KeyRing ring(repository.file_system(), repository.keys());
    const auto name = open_ring(ring, repository.directory(), {key_file, {}, {}}).name;
    const auto text = key_to_text(secret);
    output.line("# RabbitMQ Hot Backup: key " + name + " of the repository\n# " +
                printable(repository.directory().string()) + "\n#\n" + text +
                "#\n# Keep these four lines secret: they decrypt all backups of the repository.\n# "
                "To use them, type them into a file, and pass it with --key-file FILE.");
    output.summary({{"key", name}, {"text", text}});
    return exit_done;
}

using Action = ExitCode (*)(const KeyArguments&, Output&);
const std::map<std::string, Action> key_actions{
    {"generate", generate_key}, {"create", create_ring},       {"add", add_key_to_rings},
    {"list", list_ring},        {"remove", remove_from_rings}, {"rotate", rotate_keys},
    {"export", export_key}};

// Whether the node's repository has no key to manage, but its copies have.
bool means_copies(const KeyArguments& arguments) {
    const bool needs_ring = arguments.action != "generate" && arguments.action != "create";
    return needs_ring && !arguments.repository.given && !keys_at_hand().is_given() &&
           !copy_key().key_file.empty() && !copy_key().destination.empty();
}

ExitCode key_command(const KeyArguments& given, Output& output) {
    auto arguments = given;
    if (means_copies(arguments)) {
        arguments.repository.path = copy_key().destination;
        keys_at_hand() = keys_for(arguments.repository.path);
        output.name_repository(arguments.repository.path, "only the copies are encrypted");
    }
    return key_actions.at(arguments.action)(arguments, output);
}

}  // namespace

void define_key(Commands& commands) {
    commands.add<KeyArguments>({
        .name = "key",
        .description = "Manage the keys of the broker's repositories and copies.",
        .examples =
            "  sudo rabbitmq-hot-backup key rotate --new-key-file new.key\n"
            "  sudo rabbitmq-hot-backup key create --key-file /etc/rabbitmq/hot-backup.key\n"
            "  sudo rabbitmq-hot-backup key export --key-file /etc/rabbitmq/hot-backup.key\n"
            "  rabbitmq-hot-backup key generate --key-file hot-backup.key\n",
        .bind = bind_key,
        .traits = key_traits,
        .run = key_command,
    });
}

}  // namespace hot_backup
