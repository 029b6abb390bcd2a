#include "sidecar/controller/port/hook.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/subprocess.hpp"
#include "sidecar/base/text.hpp"

#include <fcntl.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <format>
#include <ranges>
#include <thread>

namespace hot_backup::controller {
namespace {

// The end of the output says most.
constexpr std::size_t kept_output = 8192;
constexpr Duration hook_poll{10};
constexpr std::chrono::seconds grace_after_timeout{5};
// The plugin kills the controller four seconds after it has asked it to exit.
constexpr std::chrono::seconds grace_at_exit{3};

std::vector<std::string> hook_environment(std::vector<std::string> variables) {
    const auto name_of = [](const std::string& entry) { return entry.substr(0, entry.find('=')); };
    auto environment = current_environment();
    std::erase_if(environment, [&](const std::string& entry) {
        return std::ranges::contains(variables, name_of(entry), name_of);
    });
    environment.append_range(variables);
    return environment;
}

class RunningHook {
public:
    // Throws std::system_error.
    RunningHook(const std::string& path, std::vector<std::string> variables) {
        std::array<int, 2> ends{};
        if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
            throw std::system_error(errno, std::generic_category());
        }
        pipe_ = Descriptor(ends[0]);
        const Descriptor output(ends[1]);
        ::fcntl(pipe_.number(), F_SETFL, O_NONBLOCK);
        child_ = std::make_unique<Subprocess>(
            SubprocessOptions{.command = {path},
                              .environment = hook_environment(std::move(variables)),
                              .output = output.number(),
                              .error_output = output.number(),
                              .prepare = [] { return ::setsid() >= 0 && ::chdir("/") == 0; }});
    }
    RunningHook(const RunningHook&) = delete;
    RunningHook& operator=(const RunningHook&) = delete;

    // These do nothing to a hook whose status was collected.
    ~RunningHook() {
        terminate();
        const auto deadline = std::chrono::steady_clock::now() + grace_at_exit;
        while (!child_->has_exited() && std::chrono::steady_clock::now() < deadline) {
            std::this_thread::sleep_for(hook_poll);
        }
        kill();
    }
    void terminate() const { child_->signal_group(SIGTERM); }
    void kill() const { child_->signal_group(SIGKILL); }

    // Reads what has been printed since the last call, but never more than a pipe holds.
    void read_output() {
        std::array<char, 65536> buffer{};
        const auto count = ::read(pipe_.number(), buffer.data(), buffer.size());
        is_output_closed_ = count == 0;
        output_.append(buffer.data(), static_cast<std::size_t>(std::max<ssize_t>(count, 0)));
        output_.erase(0, output_.size() - std::min(output_.size(), kept_output));
    }
    bool has_exited() const { return child_->has_exited(); }
    bool is_over() const { return is_output_closed_ && has_exited(); }
    int collect_status() {
        return child_->wait([] {}).value_or(0);
    }
    const std::string& output() const { return output_; }

private:
    Descriptor pipe_;
    std::unique_ptr<Subprocess> child_;
    std::string output_;
    bool is_output_closed_ = false;
};

Task<bool> poll_hook(EventLoop& loop, RunningHook& hook, bool (RunningHook::*has_ended)() const,
                     Duration timeout) {
    const auto deadline = loop.now() + timeout;
    for (hook.read_output(); !(hook.*has_ended)(); hook.read_output()) {
        if (loop.now() >= deadline) {
            co_return false;
        }
        co_await loop.sleep(hook_poll);
    }
    co_return true;
}

std::string hook_report(const std::string& path, const std::string& ending,
                        const std::string& output) {
    auto text = "the hook " + path + ' ' + ending;
    for (const auto piece : std::views::split(output, '\n')) {
        text += piece.empty() ? "" : "\n    ";
        for (const char32_t letter : code_points(replace_invalid_utf8(std::string_view(piece)))) {
            const bool is_control = letter < 0x20 || (letter >= 0x7f && letter < 0xa0);
            append_utf8(text, is_control ? '?' : letter);
        }
    }
    return text;
}

Outcome<> hook_failure(const std::string& path, const std::string& ending) {
    return std::unexpected(StepError{
        .message = "the hook " + path + ' ' + ending,
        .hint = "Its output is in the broker's log. Run it manually as the user that RabbitMQ "
                "runs as."});
}

HookResult result_of_hook(const std::string& path, int status, const std::string& output) {
    if (status == 0) {
        const auto level = output.empty() ? LogLevel::debug : LogLevel::info;
        return {{}, level, hook_report(path, "has exited", output)};
    }
    const auto ending = WIFSIGNALED(status)
                            ? std::format("was killed by signal {}", WTERMSIG(status))
                            : std::format("exited with status {}", WEXITSTATUS(status));
    return {hook_failure(path, ending), LogLevel::warning, hook_report(path, ending, output)};
}

}  // namespace

Task<HookResult> execute_hook(EventLoop& loop, std::string path, std::vector<std::string> variables,
                              Duration timeout) {
    std::optional<RunningHook> started;
    try {
        started.emplace(path, std::move(variables));
    } catch (const std::system_error& error) {
        const auto reason = to_ascii_lower(error.code().message());
        co_return HookResult{hook_failure(path, "cannot be executed: " + reason)};
    }
    auto& hook = *started;
    if (co_await poll_hook(loop, hook, &RunningHook::is_over, timeout)) {
        co_return result_of_hook(path, hook.collect_status(), hook.output());
    }
    hook.terminate();
    co_await poll_hook(loop, hook, &RunningHook::has_exited, grace_after_timeout);
    hook.kill();
    const auto seconds = std::max<std::int64_t>(1, timeout / std::chrono::seconds(1));
    co_return HookResult{
        hook_failure(path, std::format("timed out after {} s and was killed", seconds)),
        LogLevel::warning, hook_report(path, "timed out", hook.output())};
}

}  // namespace hot_backup::controller
