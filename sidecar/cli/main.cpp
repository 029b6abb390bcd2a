// rabbitmq-hot-backup: the command line, and the port program that the plugin starts.
#include "erlang_port/stdio_channel.hpp"
#include "sidecar/backup/port_program.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/choose_repository.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/store_address.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <filesystem>
#include <memory>
#include <string_view>

namespace hot_backup {
namespace {

ExitCode run(const Arguments& arguments, Output& output) {
    switch (arguments.command) {
        case Arguments::Command::create:
            return create_command(arguments, output);
        case Arguments::Command::list:
            return list_command(arguments, output);
        case Arguments::Command::show:
            return show_command(arguments, output);
        case Arguments::Command::diff:
            return diff_command(arguments, output);
        case Arguments::Command::history:
            return history_command(arguments, output);
        case Arguments::Command::verify:
            return verify_command(arguments, output);
        case Arguments::Command::definitions:
            return definitions_command(arguments, output);
        case Arguments::Command::archive:
            return archive_command(arguments, output);
        case Arguments::Command::copy:
            return copy_command(arguments, output);
        case Arguments::Command::restore:
            return arguments.transfer.into.empty() ? restore_command(arguments, output)
                                                   : restore_into_command(arguments, output);
        case Arguments::Command::messages:
            return messages_command(arguments, output);
        case Arguments::Command::import:
            return import_command(arguments, output);
        case Arguments::Command::search:
            return search_command(arguments, output);
        case Arguments::Command::standby:
            return standby_command(arguments, output);
        case Arguments::Command::remove:
            return delete_command(arguments, output);
        case Arguments::Command::protect:
            return protect_command(arguments, output);
        case Arguments::Command::unprotect:
            return unprotect_command(arguments, output);
        case Arguments::Command::note:
            return note_command(arguments, output);
        case Arguments::Command::tag:
            return tag_command(arguments, output);
        case Arguments::Command::check:
            return check_command(arguments, output);
        case Arguments::Command::status:
            return status_command(arguments, output);
        case Arguments::Command::unlock:
            return unlock_command(arguments, output);
        case Arguments::Command::prune:
            return prune_command(arguments, output);
        case Arguments::Command::key:
            return key_command(arguments, output);
        case Arguments::Command::fingerprint:
            return fingerprint_command(output);
        case Arguments::Command::port:
            run_port_program(std::make_unique<erlang::StdioChannel>());
            return exit_done;
    }
    return exit_usage;
}

// These commands choose among the backups of one broker.
bool chooses_by_source(Arguments::Command command) {
    using enum Arguments::Command;
    return command == restore || command == remove || command == protect || command == unprotect ||
           command == tag || command == note;
}

// For the other commands, --at becomes an ID here.
ExitCode run_with_backup(Arguments arguments, Output& output) {
    if (arguments.moment && !chooses_by_source(arguments.command)) {
        const auto repository = open_repository(arguments.repository);
        arguments.backups.front() = choose_backup_at(repository, *arguments.moment, output);
    }
    return run(arguments, output);
}

bool names_store(const Arguments& arguments) {
    return is_in_store(arguments.repository) || is_in_store(arguments.copy.to) ||
           std::ranges::any_of(arguments.cluster.with, is_in_store);
}

// Before any of them is made absolute, and so looks like a directory.
void refuse_unknown_schemes(const Arguments& arguments) {
    if (arguments.command != Arguments::Command::port &&
        arguments.command != Arguments::Command::fingerprint) {
        refuse_unknown_scheme(arguments.repository);
    }
    refuse_unknown_scheme(arguments.copy.to);
    std::ranges::for_each(arguments.cluster.with, refuse_unknown_scheme);
}

// Or may have one: nobody can tell when the store does not answer.
bool has_repository(const Path& place) {
    try {
        return storage_of(place).status(place / "repository.json").has_value();
    } catch (const Error&) {
        return true;
    }
}

// The commands of a schedule and of monitoring. All others read what the store itself has.
bool uses_object_cache(const Arguments& arguments) {
    using Command = Arguments::Command;
    const auto command = arguments.command;
    return command == Command::create || command == Command::port || command == Command::list ||
           command == Command::prune || command == Command::copy || command == Command::check ||
           command == Command::status || (command == Command::verify && arguments.only_new);
}

// A command that was told no repository works in the node's.
ExitCode run_in_repository(Arguments arguments, Output& output) {
    const auto command = arguments.command;
    if (command == Arguments::Command::messages && !arguments.directory.directory.empty()) {
        return run(arguments, output);
    }
    if (uses_object_cache(arguments)) {
        enable_object_cache(command != Arguments::Command::create);
    }
    if (command == Arguments::Command::check) {  // which reports a bad repository as one item
        return run(arguments, output);
    }
    refuse_unknown_schemes(arguments);
    if (is_in_store(arguments.copy.to) &&
        !is_same_location(arguments.copy.to, arguments.repository)) {
        program_store_config().propose_copy_destination(arguments.copy.to);
    }
    // A standby remembers its repository, which is not that of its own backups.
    if (command == Arguments::Command::standby ||
        (command == Arguments::Command::key && arguments.key.action == "generate")) {
        return run(arguments, output);
    }
    if (names_store(arguments)) {
        adopt_store_variables(configured_repository().store, program_store_config());
    }
    if (arguments.repository_given || command == Arguments::Command::port ||
        command == Arguments::Command::import || command == Arguments::Command::fingerprint ||
        command == Arguments::Command::create) {  // which talks to the node anyway
        return run_with_backup(std::move(arguments), output);
    }
    const auto chosen = choose_repository(arguments);
    refuse_unknown_scheme(chosen.path);
    arguments.repository = chosen.path;
    use_key_of(chosen);
    output.name_repository(chosen.path, chosen.reason);
    // A node that is down does not say what was set while it ran.
    const auto last =
        arguments.target_dir.empty() ? std::string() : last_repository(arguments.target_dir);
    if (!last.empty() && last != chosen.path) {
        output.warning("the node's last backup is not in " + chosen.path + " but in " + last +
                       ": to use it, add --repository " + last);
    }
    try {
        return run_with_backup(std::move(arguments), output);
    } catch (const Error& error) {
        if (has_repository(chosen.path) || (chosen.sure && error.code() != ErrorCode::not_found)) {
            throw;
        }
        throw Error(error.code(), error.what(), chosen.hint);
    }
}

// A call that a signal cut short may look like any failure: then it is the signal that is reported.
ExitCode run_to_the_end_or_signal(const Arguments& arguments, Output& output) {
    try {
        return run_in_repository(arguments, output);
    } catch (const Error&) {
        throw_if_interrupted();
        throw;
    }
}

// A URL in the wrong place is quoted as an unknown argument, a node, a queue or a backup.
Error without_passwords(const Error& error, const std::vector<std::string_view>& words) {
    std::string message = error.what();
    auto hint = error.hint();
    for (const auto word : words) {
        if (word.find(":/") != std::string_view::npos) {
            message = hide_password(std::move(message), word);
            hint = hide_password(std::move(hint), word);
        }
    }
    return {error.code(), message, hint};
}

ExitCode run_command_line(int argc, const char* const* argv) {
    // Asked for before the arguments are read, so that a wrong one is reported in the form that was
    // asked for.
    const bool json = std::any_of(argv + 1, argv + argc,
                                  [](std::string_view argument) { return argument == "--json"; });
    Output output(json);
    try {
        const auto arguments = parse_arguments(argc, argv);
        if (!arguments) {
            if (!Output::reader_left()) {
                output.finish();
            }
            return exit_done;
        }
        output.set_verbosity(arguments->verbosity);
        const auto start = std::chrono::steady_clock::now();
        if (arguments->repository_given) {
            output.detail("repository " +
                          hide_password(arguments->repository, arguments->repository));
        }
        if (arguments->transfer.password_in_url) {
            output.warning(
                "other users of this machine can see a password in the URL: use "
                "--amqp-password-file or RABBITMQ_HOT_BACKUP_AMQP_PASSWORD");
        }
        keys_at_hand() = key_source(*arguments, output);
        const auto code = run_to_the_end_or_signal(*arguments, output);
        if (code != exit_done) {
            output.print_held_lines();
        }
        const std::chrono::duration<double> time = std::chrono::steady_clock::now() - start;
        output.detail("finished in " + format_duration(time.count()));
        if (Output::reader_left()) {
            return exit_failed;
        }
        output.finish();
        return code;
    } catch (const Error& error) {
        output.error(without_passwords(error, {argv + 1, argv + argc}));
        return exit_code(error.code());
    } catch (const std::exception& error) {
        output.error(Error(ErrorCode::failed, std::string("unexpected: ") + error.what(),
                           "Please report this."));
        return exit_failed;
    }
}

}  // namespace
}  // namespace hot_backup

int main(int argc, char** argv) {
    hot_backup::catch_signals();
    hot_backup::interrupt_storage_by(hot_backup::throw_if_interrupted);
    return hot_backup::run_command_line(argc, argv);
}
