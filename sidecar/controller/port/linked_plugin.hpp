// The plugin and the other members, as the controller reaches them through its link.
#pragma once

#include "sidecar/controller/node.hpp"
#include "sidecar/controller/port/plugin_link.hpp"

namespace hot_backup::controller {

class LinkedPlugin final : public Plugin {
public:
    explicit LinkedPlugin(PluginLink& link) : link_(link) {}

    Task<Settings> settings() override;
    Task<SpoolState> spools() override;
    Task<sys_seconds> next_due(Activity activity, sys_seconds after) override;
    Task<Outcome<NewBackup>> back_up(Duration retry) override;
    Task<Outcome<bool>> verify(std::string backup, Duration patience, Actor actor) override;
    Task<Outcome<>> drill(std::string backup) override;
    Task<Outcome<>> run_hook(std::string path, std::vector<std::string> variables,
                             Duration timeout) override;
    Task<Outcome<std::string>> notify(Notification notification, std::string previous) override;
    void log(LogLevel level, const std::string& text) override;
    void log_repeated(const std::string& topic, const std::string& text) override;
    void report_failure(Step step, const StepError& error) override;
    void report_skipped(Activity activity, const StepError& error) override;
    void report_success(Step step) override;
    void report_plan(std::optional<sys_seconds> backup, std::optional<sys_seconds> drill) override;
    Task<> conclude_round(bool steps_have_passed) override;

private:
    PluginLink& link_;
};

class LinkedMembers final : public Members {
public:
    explicit LinkedMembers(PluginLink& link) : link_(link) {}

    Task<std::string> elect(Activity activity) override;
    Task<bool> are_all_running() override;
    Task<std::vector<std::string>> running() override;
    Task<bool> makes_copies(std::string node) override;
    Task<Failures> await_part(std::string node, std::string backup) override;
    Task<Failures> copy_again(std::string node, std::string backup) override;
    Task<bool> make_room(std::string node) override;
    Task<std::string> unchanged_since(std::string node, std::string backup) override;
    Task<std::string> instance(std::string node) override;
    void demand_upkeep() override;
    void announce_stop() override;

private:
    // No timeout: for as long as the member is connected.
    Task<Outcome<Json>> ask(const std::string& node, const char* request, const std::string& backup,
                            std::optional<Duration> timeout);
    Task<Failures> ask_for_failures(std::string node, const char* request, std::string backup);

    PluginLink& link_;
};

}  // namespace hot_backup::controller
