#include "sidecar/storage/s3/credential_process.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/subprocess.hpp"
#include "sidecar/base/text.hpp"

#include <grp.h>
#include <pwd.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <array>
#include <chrono>
#include <filesystem>
#include <system_error>
#include <vector>

namespace hot_backup {
namespace {

constexpr std::chrono::seconds process_time_limit{60};

struct ProcessUser {
    uid_t uid = 0;
    gid_t gid = 0;
    std::vector<std::string> environment;
};

// Whether no other user could have redirected the path, by a link or by renaming.
bool is_path_of_root(const std::string& file) {
    std::error_code error;
    for (const auto& path :
         {std::filesystem::absolute(file, error), std::filesystem::canonical(file, error)}) {
        std::filesystem::path walked;
        for (const auto& part : path) {
            walked /= part;
            struct stat status {};
            if (::lstat(walked.c_str(), &status) != 0 || status.st_uid != 0) {
                return false;
            }
        }
    }
    return !error;
}

// Why the command must not be run; empty when it may.
std::string objection_to(const ProfileFile& file) {
    const uid_t owner = file.status.st_uid;
    const bool is_root = ::geteuid() == 0;
    if ((file.status.st_mode & S_IWOTH) != 0) {
        return "that file is world-writable";
    }
    if (owner != 0) {
        return is_root || owner == ::geteuid() ? "" : "that file belongs to another user";
    }
    if (file.is_named_by_node) {
        return "the node selected that file, which is owned by root";
    }
    if (is_root && (file.status.st_mode & S_IWGRP) != 0 && file.status.st_gid != 0) {
        return "a group other than root's can write to that file";
    }
    return is_root && !is_path_of_root(file.path) ? "another user controls the path to that file"
                                                  : "";
}

// With none of root's environment, which may hold secrets. Nothing if there is no such user.
std::optional<ProcessUser> process_user(uid_t uid) {
    passwd entry{};
    passwd* found = nullptr;
    std::array<char, 4096> buffer{};
    if (::getpwuid_r(uid, &entry, buffer.data(), buffer.size(), &found) != 0 || found == nullptr) {
        return std::nullopt;
    }
    return ProcessUser{uid,
                       entry.pw_gid,
                       {"PATH=/usr/local/bin:/usr/bin:/bin", std::string("HOME=") + entry.pw_dir,
                        std::string("USER=") + entry.pw_name}};
}

// Runs in the child. In its own session the command cannot reach the terminal.
bool isolate_shell(const std::optional<ProcessUser>& user) {
    ::closefrom(STDERR_FILENO + 1);
    return ::setsid() >= 0 && (!user || (::chdir("/") == 0 && ::setgroups(0, nullptr) == 0 &&
                                         ::setgid(user->gid) == 0 && ::setuid(user->uid) == 0));
}

std::string captured_text(const Descriptor& file, std::size_t most) {
    std::string text(most, '\0');
    const auto size = ::pread(file.number(), text.data(), text.size(), 0);
    text.resize(size < 0 ? 0 : static_cast<std::size_t>(size));
    return text;
}

}  // namespace

std::string run_credential_process(const Profile& profile, const StoreConfig& config,
                                   const std::function<void()>& while_waiting) {
    const ProfileFile& file = profile.file_of("credential_process");
    const std::string subject =
        "credential_process of the profile " + profile.name() + " in " + file.path;
    std::string objection = objection_to(file);
    std::optional<ProcessUser> user;
    if (objection.empty() && ::geteuid() == 0 && file.status.st_uid != 0) {
        user = process_user(file.status.st_uid);
        objection = user ? "" : "the owner of that file is not in /etc/passwd";
    }
    if (!objection.empty()) {
        throw Error(ErrorCode::failed, "refusing to run " + subject + ": " + objection,
                    "Run this as the profile's owner, such as with `sudo -u rabbitmq`, and make "
                    "the file writable only by its owner.");
    }
    const Descriptor output(::memfd_create("output", MFD_CLOEXEC));
    const Descriptor error_output(::memfd_create("error output", MFD_CLOEXEC));
    std::optional<Subprocess> shell;
    try {
        if (!output || !error_output) {
            throw std::system_error(errno, std::generic_category());
        }
        shell.emplace(
            SubprocessOptions{.command = shell_command(profile["credential_process"]),
                              .environment = user ? user->environment : config.environment(),
                              .output = output.number(),
                              .error_output = error_output.number(),
                              .prepare = [&] { return isolate_shell(user); }});
    } catch (const std::system_error& error) {
        throw Error(ErrorCode::failed, "cannot start " + subject + ": " + error.code().message());
    }
    const auto deadline = std::chrono::steady_clock::now() + process_time_limit;
    const auto check_deadline = [&] {
        if (std::chrono::steady_clock::now() > deadline) {
            throw Error(ErrorCode::failed, subject + " did not finish within a minute",
                        "It must not wait for input.");
        }
        if (while_waiting) {
            while_waiting();
        }
    };
    const int status = shell->wait(check_deadline).value_or(0);
    if (status != 0) {
        const std::string said(trimmed(captured_text(error_output, 300), " \t\r\n"));
        throw Error(ErrorCode::failed,
                    subject +
                        (WIFEXITED(status) ? " exited with " + std::to_string(WEXITSTATUS(status))
                                           : " was killed") +
                        (said.empty() ? "" : ": " + said.substr(0, said.find('\n'))),
                    "Test the command as the profile's owner.");
    }
    return captured_text(output, 64 << 10);
}

}  // namespace hot_backup
