// Completion names: the hidden command that gives completion scripts the names in a repository.
//
// Standard input has the words of the command line, each ended by NUL. With --bash it has the raw
// line, the part before the cursor, and the text to replace. The command prints one name per line,
// never prompts, runs no password command, and gives up after a few seconds.
#include "sidecar/base/environment.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/completion/bash_words.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/cli/invocation.hpp"
#include "sidecar/contents/history/listing_reader.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/tags.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"

#include <unistd.h>

#include <csignal>
#include <iostream>
#include <set>

namespace hot_backup {
namespace {

struct CompleteArguments {
    std::string kind;  // "backups", "queues", "vhosts" or "tags"
    bool bash = false;
};

using OfferName = std::function<void(const std::string&)>;

// An unfinished command line, which the real parser would reject.
struct TypedLine {
    std::vector<std::string> words;

    bool has(std::string_view word) const { return std::ranges::contains(words, word); }

    // The last value of an option with these spellings.
    std::optional<std::string> value(std::initializer_list<std::string> names) const {
        std::optional<std::string> found;
        for (std::size_t at = 0; at < words.size(); ++at) {
            for (const auto& name : names) {
                const auto prefix = name.starts_with("--") ? name + '=' : name;
                if (words[at] == name && at + 1 < words.size()) {
                    found = words[at + 1];
                } else if (words[at].starts_with(prefix)) {
                    found = words[at].substr(prefix.size());
                }
            }
        }
        return found;
    }

    std::optional<std::string> path(std::initializer_list<std::string> names) const {
        auto found = value(names);
        if (found && found->starts_with("~/")) {
            found->replace(0, 1, environment_value("HOME").value_or("~"));
        }
        return found;
    }
};

// Reading a pipe or a terminal would take the secret from the real command.
std::optional<std::string> if_regular_file(const std::optional<std::string>& path) {
    std::error_code ignored;
    return path && std::filesystem::is_regular_file(*path, ignored) ? path : std::nullopt;
}

RepositoryArguments typed_repository(const TypedLine& line) {
    RepositoryArguments repository;
    if (const auto path = line.path({"-r", "--repository"})) {
        repository.path = *path;
        repository.given = true;
    }
    auto& keys = repository.keys;
    keys.key_file = line.path({"--key-file"}).value_or("");
    keys.password_file = line.path({"--password-file"}).value_or("");
    if (!names_key(keys)) {
        take_key_from_environment(keys);
    }
    keys.key_file = if_regular_file(keys.key_file).value_or("");
    keys.password_file = if_regular_file(keys.password_file).value_or("");
    keys.password_command.clear();
    keys.allow_unencrypted = line.has("--allow-unencrypted");
    return repository;
}

NodeArguments typed_node(const TypedLine& line) {
    const auto name = line.value({"-n", "--node", "--into"});
    return {name && !is_url(*name) ? *name : default_node(),
            {line.has("-l") || line.has("--longnames"),
             if_regular_file(line.path({"--cookie-file"})), if_regular_file(line.path({"--tls"}))}};
}

// Reads the first backup, and more of them while the answer still feels immediate.
void read_while_quick(const std::vector<std::string>& ids,
                      const std::function<void(const std::string&)>& read) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(300);
    for (const auto& id : ids) {
        try {
            read(id);
        } catch (const Error&) {
            continue;  // the others may be readable
        }
        if (std::chrono::steady_clock::now() > end) {
            return;
        }
    }
}

// The backup on the line. Otherwise the newest, and samples of the rest for deleted queues.
std::vector<std::string> backups_for_queues(const Repository& repository, const TypedLine& line) {
    const auto ids = repository.list();
    if (const auto named = std::ranges::find_first_of(ids, line.words); named != ids.end()) {
        return {*named};
    }
    std::vector<std::string> samples;
    for (std::size_t age = 1; age < 2 * ids.size(); age *= 2) {
        samples.push_back(ids[ids.size() - std::min(age, ids.size())]);
    }
    return samples;
}

void offer_queues(const std::vector<Repository>& repositories, const TypedLine& line,
                  bool only_vhosts, const OfferName& offer) {
    const auto vhost = line.value({"--vhost"});
    const bool qualified = line.value({"--queue"}).value_or("").starts_with('/');
    ListingReader reader;
    read_while_quick(backups_for_queues(repositories.front(), line), [&](const std::string& id) {
        const auto listing = reader.read(find_backup_set(repositories, id));
        for (const auto& [queue, type] : listing.catalogue->entries()) {
            // Without its vhost, any other name could be read as a pattern or as VHOST/NAME.
            const bool is_plain = queue.name.find_first_of("/*?[\\") == std::string::npos;
            if (only_vhosts) {
                offer(queue.vhost);
            } else if (vhost ? queue.vhost == *vhost
                             : queue.vhost == "/" && is_plain && !qualified) {
                offer(queue.name);
            } else if (!vhost) {
                offer(queue_argument(queue));
            }
        }
    });
}

void offer_tags(const Repository& repository, const OfferName& offer) {
    const AnnotationIndex index(repository);
    auto ids = index.subjects_of(tags_annotation);
    std::ranges::reverse(ids);
    read_while_quick(
        ids, [&](const std::string& id) { std::ranges::for_each(index.read(id).tags, offer); });
}

// The command only reads, so it can end anywhere, even while storage does not answer.
void limit_completion_time() {
    constexpr unsigned seconds = 3;
    for (const int signal : {SIGALRM, SIGINT}) {
        std::signal(signal, [](int) { ::_exit(exit_failed); });
    }
    ::alarm(seconds);
}

ExitCode complete_command(const CompleteArguments& arguments, Output& output) {
    limit_completion_time();
    std::vector<std::string> input;
    for (std::string field; std::getline(std::cin, field, '\0');) {
        input.push_back(field);
    }
    if (arguments.bash) {
        input.resize(3);
    }
    const TypedLine line{arguments.bash ? split_bash_words(input[0]).words : input};
    std::set<std::string> offered;
    const OfferName offer = [&](const std::string& name) {
        // A shell would show control characters unescaped in its list.
        if (offered.insert(name).second && printable(name) == name) {
            if (const auto text =
                    arguments.bash ? bash_replacement(input[1], input[2], name) : name) {
                std::cout << *text + '\n' << std::flush;
            }
        }
    };
    if (arguments.kind == "backups") {
        offer("latest");
    }
    const auto repository = std::make_shared<RepositoryArguments>(typed_repository(line));
    const auto node = typed_node(line);
    const auto run = [&](Output&) {
        keys_at_hand().ask = nullptr;
        if (arguments.kind == "backups") {
            std::ranges::for_each(open_repository(repository->path).list(), offer);
        } else if (arguments.kind == "tags") {
            offer_tags(open_repository(repository->path), offer);
        } else {
            offer_queues(open_cluster_repositories(*repository, {.node = node}, output), line,
                         arguments.kind == "vhosts", offer);
        }
        return exit_done;
    };
    return run_invocation({repository, {.node = node}, false, Verbosity::quiet, run}, output);
}

}  // namespace

void define_complete_names(Commands& commands) {
    commands.add<CompleteArguments>({
        .name = "complete-names",
        .bind =
            [](CLI::App& command, auto& arguments) {
                command.add_option("KIND", arguments.kind)->required();
                command.add_flag("--bash", arguments.bash);
            },
        .traits = [](const auto&) -> CommandTraits { return {.setup = RepositorySetup::none}; },
        .run = complete_command,
    });
}

}  // namespace hot_backup
