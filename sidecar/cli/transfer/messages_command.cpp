#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/transfer/message_server.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/sandbox/scratch_directory.hpp"
#include "sidecar/transfer/message_json.hpp"
#include "sidecar/transfer/source_contents.hpp"

#include <iostream>
#include <limits>

namespace hot_backup {
namespace {

// Whether somebody still reads them.
bool print_message(const OrderedJson& message, Output& output) {
    if (output.json()) {
        OrderedJson typed{{"message_type", "message"}};
        typed.update(message);
        output.message(typed);
    } else {
        output.line(to_line(message));
    }
    if (std::cout.flush()) {
        return true;
    }
    if (!Output::reader_left()) {
        output.finish();
    }
    return false;
}

// Returns how many were printed.
std::uint64_t print_messages(MessageSource& reader, const QueueName& queue,
                             const MessagesArguments& wanted, const BodyDirectory* bodies,
                             Output& output) {
    const MessageChoice choice{{{wanted.from, std::numeric_limits<std::uint64_t>::max()}},
                               wanted.text};
    ChosenMessages messages(reader, choice, throw_if_interrupted);
    std::uint64_t printed = 0;
    while (printed != wanted.count) {
        const auto message = messages.next();
        if (!message) {
            break;
        }
        ++printed;
        if (!print_message(message_json(messages.number(), *message, bodies), output)) {
            return printed;
        }
    }
    if (printed == 0 && wanted.count != 0) {
        output.note(describe(queue) + " has " + plural(messages.number(), "message", "messages") +
                    " in the backup, and none of them is what was asked for");
    }
    return printed;
}

// Boots the backup, and lets `use` consume the queue. That returns whether it wanted more.
void read_booted(const BackupSet& backup, const QueueName& queue, const Arguments& arguments,
                 Output& output, const std::function<bool(MessageSource&)>& use) {
    auto callbacks = boot_callbacks(backup, output);
    callbacks.interrupt = throw_if_interrupted;
    BootedBackup booted(backup, sandbox_options(arguments, backup), callbacks);
    booted.keep_log_of([&] {
        SandboxBrokers brokers(booted.sandbox(), callbacks.interrupt);
        const auto opened = open_queue(source_of(booted, brokers), queue, callbacks.interrupt);
        if (use(*opened.reader)) {
            throw_if_dead_letters_stay(queue, opened.dead_letters);
        }
    });
}

}  // namespace

ExitCode messages_command(const Arguments& arguments, Output& output) {
    const auto repositories = open_repositories(arguments);
    const auto id = choose_backup(repositories.front(), arguments.backups.front(), output);
    const auto backup = find_backup_set(repositories, id);
    remove_abandoned_scratch(scratch_parent(arguments.sandbox));
    if (arguments.messages.page) {
        print_page(backup, arguments, output);
        return exit_done;
    }
    if (arguments.messages.serve) {
        serve_messages(backup, arguments, output);
        return exit_done;
    }
    BackupQueues files(backup, [](std::uint64_t) { throw_if_interrupted(); });
    const auto queue = find_queue(files, arguments.messages.queue, arguments.messages.vhost);
    std::optional<BodyDirectory> bodies;
    if (const auto& directory = arguments.messages.body_directory) {
        bodies.emplace(*directory);
        bodies->make();
    }
    std::uint64_t printed = 0;
    const auto print = [&](MessageSource& source) {
        printed =
            print_messages(source, queue, arguments.messages, bodies ? &*bodies : nullptr, output);
        return printed != arguments.messages.count;
    };
    const auto from_files = open_from_files(files, queue, arguments.boot, output).from_files;
    if (from_files) {
        print(*from_files);
    } else {
        read_booted(backup, queue, arguments, output, print);
    }
    output.summary({{"backup", id},
                    {"vhost", queue.vhost},
                    {"queue", queue.name},
                    {"messages", printed},
                    {"booted", !from_files},
                    {"warnings", output.warnings()}});
    return exit_done;
}

}  // namespace hot_backup
