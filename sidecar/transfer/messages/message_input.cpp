#include "sidecar/transfer/messages/message_input.hpp"

#include "sidecar/base/unicode.hpp"
#include "sidecar/transfer/messages/message_json.hpp"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

namespace hot_backup {
namespace {

// Twice the size of the largest body before encoding.
constexpr std::size_t longest_json_message = std::size_t{1} << 30U;

class JsonInput final : public MessageInput {
public:
    JsonInput(JsonSplitter::Source source, std::optional<BodyDirectory> bodies)
        : splitter_(std::move(source), longest_json_message), bodies_(std::move(bodies)) {}

    bool advance() override {
        object_ = splitter_.next().value_or("");
        return !object_.empty();
    }

    std::optional<Message> read(const std::string& queue, InputChanges* changes) override {
        return read_message(object_, queue, bodies_ ? &*bodies_ : nullptr, changes, limit());
    }

    std::string place(std::uint64_t number) const override {
        const auto line = "line " + std::to_string(splitter_.line());
        return splitter_.is_own_line() ? line
                                       : "message " + std::to_string(number) + " (" + line + ")";
    }

private:
    JsonSplitter splitter_;
    std::optional<BodyDirectory> bodies_;
    std::string object_;
};

// A directory in which the files of each message share the beginning of their names.
class DirectoryInput : public MessageInput {
public:
    bool empty() const noexcept { return stems_.empty(); }

    bool advance() final {
        if (next_ == stems_.size()) {
            return false;
        }
        stem_ = stems_[next_++];
        return true;
    }

    std::string place(std::uint64_t /*number*/) const final { return stem_; }
    WorkDone work_done() const final { return WorkDone::messages(next_, stems_.size()); }

protected:
    explicit DirectoryInput(const Path& directory) : files_(directory) {}

    // One for each message, in their order.
    void set_stems(std::vector<std::string> stems) { stems_ = std::move(stems); }
    // A file of the current message.
    std::string read_file(const char* suffix) { return files_.read(stem_ + suffix); }
    std::string read_json(const char* suffix) { return decode_text_file(read_file(suffix)); }

private:
    BodyDirectory files_;
    std::vector<std::string> stems_;
    std::size_t next_ = 0;
    std::string stem_;
};

constexpr std::string_view dump_prefix = "msg-";
constexpr const char* dump_suffix = "-headers+properties.json";

class DumpDirectory final : public DirectoryInput {
public:
    explicit DumpDirectory(const Path& directory)
        : DirectoryInput(directory), directory_(directory) {
        std::vector<std::string> bodies;
        std::vector<std::string> described;
        for (auto& name : posix_file_system().list(directory)) {
            if (!name.starts_with(dump_prefix)) {
                continue;
            }
            const auto end =
                std::min(name.find_first_not_of("0123456789", dump_prefix.size()), name.size());
            if (end == dump_prefix.size() ||
                (end < name.size() && name.substr(end) != dump_suffix)) {
                fail("has an unexpected file " + name, "Move it out of the directory.");
            }
            (end == name.size() ? bodies : described).push_back(name.substr(0, end));
        }
        if (bodies.empty() && described.empty()) {
            fail("has no files of rabbitmq-dump-queue, such as msg-0000, or of rabtap",
                 "To import a JSON file, name the file itself.");
        }
        std::ranges::sort(bodies, numerically);
        std::ranges::sort(described, numerically);
        has_metadata_ = !described.empty();
        if (has_metadata_ && bodies != described) {
            const auto [body, other] = std::ranges::mismatch(bodies, described);
            const bool lacks_metadata =
                other == described.end() || (body != bodies.end() && numerically(*body, *other));
            fail("has no file " + (lacks_metadata ? *body + dump_suffix : *other),
                 "The dump is incomplete. Dump the queue again, or remove that message's other "
                 "file.");
        }
        set_stems(std::move(bodies));
    }

    std::optional<Message> read(const std::string& queue, InputChanges*) override {
        return read_dumped_message(
            read_file(""), has_metadata_ ? std::optional(read_json(dump_suffix)) : std::nullopt,
            queue, limit());
    }

private:
    // msg-10000 follows msg-9999.
    static bool numerically(const std::string& left, const std::string& right) {
        return left.size() != right.size() ? left.size() < right.size() : left < right;
    }

    [[noreturn]] void fail(const std::string& what, const char* hint) const {
        throw Error(ErrorCode::failed, "directory " + directory_.string() + " " + what, hint);
    }

    Path directory_;
    bool has_metadata_ = false;
};

// rabtap-NANOSECONDS.json, and in the raw format rabtap-NANOSECONDS.dat.
class RabtapDirectory final : public DirectoryInput {
public:
    explicit RabtapDirectory(const Path& directory) : DirectoryInput(directory) {
        std::vector<std::string> stems;
        for (const Path name : posix_file_system().list(directory)) {
            if (name.native().starts_with("rabtap-") &&
                (name.extension() == ".json" || name.extension() == ".dat")) {
                stems.push_back(name.stem());
                is_raw_ = is_raw_ || name.extension() == ".dat";
            }
        }
        std::ranges::sort(stems);
        stems.erase(std::unique(stems.begin(), stems.end()), stems.end());
        set_stems(std::move(stems));
    }

    std::optional<Message> read(const std::string& queue, InputChanges*) override {
        return read_rabtap_files(read_json(".json"),
                                 is_raw_ ? std::optional(read_file(".dat")) : std::nullopt, queue,
                                 limit());
    }

private:
    bool is_raw_ = false;
};

}  // namespace

std::unique_ptr<MessageInput> open_json_input(JsonSplitter::Source source,
                                              std::optional<BodyDirectory> bodies) {
    return std::make_unique<JsonInput>(std::move(source), std::move(bodies));
}

std::unique_ptr<MessageInput> open_dump_directory(const Path& directory) {
    const auto is_dumped = [](const std::string& name) { return name.starts_with(dump_prefix); };
    if (auto saved = std::make_unique<RabtapDirectory>(directory);
        !saved->empty() && std::ranges::none_of(posix_file_system().list(directory), is_dumped)) {
        return saved;
    }
    return std::make_unique<DumpDirectory>(directory);
}

}  // namespace hot_backup
