// Task: a coroutine that starts when it is awaited, and gives its result to the one that awaits it.
//
// Destroying a task ends it where it waits, with the tasks that it awaits. A coroutine outlives the
// expression that calls it only if it is spawned, so only those must take their arguments by value.
#pragma once

#include <coroutine>
#include <exception>
#include <optional>
#include <utility>

namespace hot_backup::controller {

template <class Value>
struct TaskResult {
    void return_value(Value given) { value.emplace(std::move(given)); }
    Value take() { return std::move(value).value(); }

    std::optional<Value> value;
};

template <>
struct TaskResult<void> {
    void return_void() const noexcept {}
    void take() const noexcept {}
};

template <class Value = void>
class [[nodiscard]] Task {
public:
    struct promise_type;
    using Handle = std::coroutine_handle<promise_type>;

    struct ResumeCaller : std::suspend_always {
        std::coroutine_handle<> await_suspend(Handle ended) const noexcept {
            return ended.promise().caller;
        }
    };

    struct promise_type : TaskResult<Value> {
        Task get_return_object() { return Task(Handle::from_promise(*this)); }
        std::suspend_always initial_suspend() const noexcept { return {}; }
        ResumeCaller final_suspend() const noexcept { return {}; }
        void unhandled_exception() { error = std::current_exception(); }

        std::coroutine_handle<> caller = std::noop_coroutine();
        std::exception_ptr error;
    };

    Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
    Task& operator=(Task&&) = delete;
    ~Task() {
        if (handle_) {
            handle_.destroy();
        }
    }

    // For a task that nothing awaits.
    void start() { handle_.resume(); }
    bool has_ended() const { return handle_.done(); }

    bool await_ready() const noexcept { return false; }
    Handle await_suspend(std::coroutine_handle<> caller) noexcept {
        handle_.promise().caller = caller;
        return handle_;
    }
    Value await_resume() {
        if (handle_.promise().error) {
            std::rethrow_exception(handle_.promise().error);
        }
        return handle_.promise().take();
    }

private:
    explicit Task(Handle handle) : handle_(handle) {}

    Handle handle_;
};

}  // namespace hot_backup::controller
