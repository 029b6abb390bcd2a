#include "sidecar/cli/transfer/message_printer.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/transfer/messages/chosen_messages.hpp"
#include "sidecar/transfer/messages/message_json.hpp"

#include <iostream>
#include <limits>

namespace hot_backup {
namespace {

// Whether somebody still reads them.
bool print_message(std::string line, bool flush, Output& output) {
    if (output.json()) {
        output.json_line(line.insert(1, R"("message_type":"message",)"));
    } else {
        output.line(line);
    }
    if (flush ? std::cout.flush() : std::cout) {
        return true;
    }
    if (!Output::reader_left()) {
        output.finish();
    }
    return false;
}

}  // namespace

MessagePrinter::MessagePrinter(const MessagesArguments& wanted, Output& output)
    : wanted_(wanted), output_(output) {
    if (wanted.body_directory) {
        bodies_.emplace(*wanted.body_directory);
        bodies_->make();
    }
}

std::uint64_t MessagePrinter::print(MessageSource& reader, const QueueName& queue,
                                    const std::string& place) const {
    auto choice = wanted_.filter;
    choice.numbers = {{wanted_.from, std::numeric_limits<std::uint64_t>::max()}};
    std::uint64_t printed = 0;
    // A terminal shows the messages themselves, and so may the reader of a pipe.
    const auto show_progress = [&] {
        if (output_.goes_to_file()) {
            const auto work = reader.work_done();
            const bool ends_early =
                wanted_.count && *wanted_.count < work.total && !choice.filters_content();
            output_.show_work("export",
                              ends_early ? WorkDone::messages(printed, *wanted_.count) : work);
        }
    };
    ChosenMessages messages(reader, choice, [&] {
        throw_if_interrupted();
        show_progress();
    });
    while (printed != wanted_.count) {
        const auto message = messages.next();
        if (!message) {
            break;
        }
        ++printed;
        show_progress();
        // The few matches of a long search appear at once; a bulk export is buffered.
        constexpr std::uint64_t unbuffered = 1000;
        if (!print_message(message_line(messages.number(), *message, bodies_ ? &*bodies_ : nullptr),
                           printed <= unbuffered, output_)) {
            break;
        }
    }
    const auto numbers = wanted_.has_period() ? CaveatNumbers::omitted : CaveatNumbers::shown;
    for (const auto& text : messages.caveats().warnings(queue, numbers)) {
        output_.warning(printable(text));
    }
    if (printed == 0 && wanted_.has_period()) {
        output_.note(describe(queue) + " has no matching messages in " + place);
    } else if (printed == 0 && wanted_.count != 0) {
        output_.note(describe(queue) + " has " + plural(messages.number(), "message", "messages") +
                     " in " + place + ", and none of them matches");
    }
    return printed;
}

}  // namespace hot_backup
