#include "sidecar/drill/content_comparison.hpp"

namespace hot_backup {
namespace {

constexpr std::uint64_t keep_alive_every = 64;  // messages

// A stream may restart once more while its coordinator replays its log. It must not escape the
// comparison by being down at that moment.
std::vector<QueueName> running_everywhere(const std::vector<ServedNode>& nodes) {
    std::map<QueueName, bool> running;
    for (const auto& node : nodes) {
        for (const auto& queue : node.queues) {
            if (queue.type != QueueType::stream || ExpectedQueues::is_on(node.node, queue)) {
                running.try_emplace({queue.vhost, queue.name}, true).first->second &=
                    queue.running();
            }
        }
    }
    std::vector<QueueName> queues;
    for (const auto& [queue, runs] : running) {
        if (runs) {
            queues.push_back(queue);
        }
    }
    return queues;
}

}  // namespace

ContentComparison::ContentComparison(const BackupSet& backup, const std::vector<NodeFiles>& nodes,
                                     SourceNodes source, const std::vector<ServedNode>& started,
                                     const std::string& booted_version,
                                     std::function<void()> interrupt, ComparisonProgress progress)
    : nodes_(nodes),
      source_(std::move(source)),
      same_version_(booted_version == backup.rabbitmq_version),
      interrupt_(std::move(interrupt)),
      progress_(std::move(progress)),
      files_(backup, [this](std::uint64_t) { keep_alive(); }),
      recorded_(backup) {
    source_.await(running_everywhere(started));
    for (const auto& queue : running_everywhere(started)) {
        if (const auto& contents = source_.contents().at(queue);
            contents.node == nullptr && contents.out_of_reach.empty()) {
            throw Error(ErrorCode::failed,
                        describe(queue) + " of the backup stopped in the sandbox broker",
                        "See its log.");
        }
    }
}

std::vector<QueueName> ContentComparison::running_queues() const {
    std::vector<QueueName> queues;
    for (const auto& [queue, contents] : source_.contents()) {
        if (contents.node != nullptr) {
            queues.push_back(queue);
        }
    }
    return queues;
}

std::optional<Shortfall> ContentComparison::shortfall(const QueueName& queue) {
    const auto& recorded = recorded_.of(queue);
    if (!recorded.expected && !recorded.expected_transient) {
        return std::nullopt;
    }
    try {
        const auto counts = files_.open(queue)->counts();
        return find_shortfall(recorded, counts.messages, counts.transient);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::failed && error.code() != ErrorCode::damaged) {
            throw;
        }
        const auto& served = source_.contents().at(queue);
        return served.messages
                   ? find_shortfall(recorded, *served.messages + served.dead_letters, std::nullopt)
                   : std::nullopt;
    }
}

ContentVerdict ContentComparison::compare(const QueueName& queue) {
    keep_alive();
    auto contents = source_.contents().at(queue);
    if (contents.type == QueueType::stream) {
        contents.node = &replica_to_read(contents);
    }
    if (const auto obstacle = find_obstacle(contents)) {
        return {.obstacle = std::string(obstacle->what()) +
                            ", which RabbitMQ does not serve over AMQP 0-9-1"};
    }
    try {
        auto matchers = open_files(queue, contents);
        return consume(queue, contents, matchers);
    } catch (const UnsupportedQueue& declined) {
        return {.obstacle = std::string("only a broker can read its files: ") + declined.what()};
    } catch (const Error& error) {
        // The restore has checked every byte, so a reader's `damaged` is about a file's format.
        if (error.code() != ErrorCode::failed && error.code() != ErrorCode::damaged) {
            throw;
        }
        for (const auto& node : source_.nodes()) {
            node.broker.wait(std::chrono::milliseconds(50));  // throws if the broker has ended
        }
        return {.obstacle = error.what()};
    }
}

void ContentComparison::keep_alive() const {
    if (interrupt_) {
        interrupt_();
    }
    progress_(consumed_bytes_);
    source_.keep_alive();
}

// A replica whose files end where the stream does now: the boot neither truncated nor refilled it.
const SourceNode& ContentComparison::replica_to_read(const Contents& stream) const {
    for (std::size_t number = 0; number < nodes_.size(); ++number) {
        const auto files = nodes_[number].streams.find(stream.directory);
        if (files != nodes_[number].streams.end() && files->second &&
            files->second->last == stream.last_offset) {
            return source_.nodes()[number];
        }
    }
    return *stream.node;
}

// One matcher for each state that the boot may have given the queue.
std::vector<MessageMatcher> ContentComparison::open_files(const QueueName& queue,
                                                          const Contents& contents) {
    std::vector<MessageMatcher> matchers;
    const auto add = [&](const std::shared_ptr<BackupQueue>& files) {
        // A stream converts every message, and another version fills in other defaults.
        matchers.emplace_back([files](std::uint64_t position) { return *files->read(position); },
                              files->counts().messages,
                              same_version_ && contents.type != QueueType::stream);
    };
    if (source_.nodes().size() > 1 && contents.type == QueueType::stream) {
        add(files_.open_member(queue, contents.node->broker.identity().node));
    } else if (source_.nodes().size() > 1 && contents.type == QueueType::quorum) {
        for (const auto& node : files_.electable_members(queue)) {
            add(files_.open_member(queue, node));
        }
    }
    if (matchers.empty()) {
        add(files_.open_recoverable(queue));
    }
    return matchers;
}

ContentVerdict ContentComparison::consume(const QueueName& queue, const Contents& contents,
                                          std::vector<MessageMatcher>& matchers) {
    const auto reader = source_.open_on(*contents.node, queue, [this] { keep_alive(); });
    ContentVerdict verdict;
    while (const auto message = reader->next()) {
        consumed_bytes_ += message->size();
        bool matched = false;
        for (auto& matcher : matchers) {
            matched = matcher.accept(*message) || matched;
        }
        if (!matched) {
            break;
        }
        if (++verdict.messages % keep_alive_every == 0) {
            keep_alive();
        }
    }
    const bool open_end = source_.nodes().size() > 1 && contents.type == QueueType::stream;
    if (std::ranges::all_of(
            matchers, [&](const auto& matcher) { return matcher.finish(open_end).has_value(); })) {
        verdict.mismatch = matchers.front().finish(open_end);
    }
    return verdict;
}

}  // namespace hot_backup
