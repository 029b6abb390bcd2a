// After the README's setup, all machines are lost at seeded moments, every second one during an
// upload. The command that setup has printed restores what the ledgers had at the stated time.
#include "sidecar/base/file_text.hpp"
#include "tests/harness/soak.hpp"
#include "tests/harness/wait.hpp"
#include "tests/ordinary/copy_snapshot.hpp"
#include "tests/ordinary/replacement.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

#include <csignal>
#include <iostream>
#include <thread>

namespace continuous_cases {
namespace {

using namespace ordinary;
using namespace std::chrono_literals;
using hot_backup::Timestamp;
using schedule_tests::page_of;
using schedule_tests::stated_time;
namespace fs = std::filesystem;

// The worker that uploads holds the destination's lock.
bool is_upload(pid_t program, const fs::path& copy) {
    std::error_code has_gone;
    const fs::path descriptors = "/proc/" + std::to_string(program) + "/fd";
    for (fs::directory_iterator open(descriptors, has_gone), end; open != end;
         open.increment(has_gone)) {
        if (fs::read_symlink(*open, has_gone) == copy / "lock") {
            return true;
        }
    }
    return false;
}

// A cluster backup is complete with its own manifest and one for each node.
bool has_unfinished_upload(const fs::path& copy, std::size_t nodes) {
    const auto newest_in = [&](const char* directory) {
        const auto names = names_below(copy / directory);
        return names.empty() ? "" : names.rbegin()->string().substr(0, 15);  // to the second
    };
    const auto is_newest = [&](const fs::path& name) {
        return name.string().starts_with(newest_in("packs")) && name.extension() == ".manifest";
    };
    const auto manifests = std::ranges::count_if(names_below(copy / "manifests"), is_newest);
    return std::cmp_less(manifests, nodes);
}

class Continuous {
protected:
    struct Moment {
        Timestamp stated;
        fs::path snapshot;
        Holdings unprocessed;
    };

    void await_first_ledger() {
        record_ledgers();
        harness::wait_for("a copy of the first ledger", [&] {
            record_ledgers();
            return stated_time(page_of(site.any_node())) > ledgers_.begin()->first;
        });
    }

    Moment lose_at_random() {
        site.live_through({});
        const auto end = hot_backup::now() + site.dice().below(10'000) * 1ms;
        while (hot_backup::now() < end) {
            record_ledgers();
            std::this_thread::sleep_for(300ms);
        }
        return take_moment(stated_time(page_of(site.any_node())));
    }

    // The uploader is suspended when its first file appears.
    Moment lose_during_upload() {
        const auto& node = site.any_node();
        record_ledgers();
        const auto stated = stated_time(page_of(node));
        const auto deadline = hot_backup::now() + harness::default_deadline;
        while (hot_backup::now() < deadline) {
            const auto packs = names_below(copy_ / "packs");
            const auto upload = find_upload(node);
            if (!upload) {
                continue;
            }
            while (is_upload(*upload, copy_) && names_below(copy_ / "packs") == packs) {
                std::this_thread::yield();
            }
            if (is_upload(*upload, copy_) && ::kill(*upload, SIGSTOP) == 0) {
                auto moment = take_moment(std::max(stated, stated_time(page_of(node))));
                ::kill(*upload, SIGCONT);
                return moment;
            }
        }
        throw std::runtime_error("no upload could be suspended");
    }

    void recover(const Moment& moment) {
        CAPTURE(moment.snapshot, hot_backup::to_text(moment.stated));
        const auto later = ledgers_.upper_bound(moment.stated);
        REQUIRE(later != ledgers_.begin());
        compared_messages += replacement.check_recovery(moment.snapshot, std::prev(later)->second,
                                                        moment.unprocessed);
        fs::remove_all(moment.snapshot);
    }

    void forget_ledgers() { ledgers_.clear(); }

    Site& site = shared_site();
    Replacement replacement{site, Recipe::of_setup};
    std::size_t moments = 0;
    std::size_t unfinished_uploads = 0;
    std::size_t compared_messages = 0;

private:
    // An upload takes some milliseconds, and listing the processes about as long.
    std::optional<pid_t> find_upload(const harness::Broker& node) const {
        const auto programs = harness::descendants(node.pid());
        for (const auto end = hot_backup::now() + 1s; hot_backup::now() < end;) {
            for (const auto program : programs) {
                if (is_upload(program, copy_)) {
                    return program;
                }
            }
            std::this_thread::sleep_for(500us);
        }
        return std::nullopt;
    }

    void record_ledgers() {
        auto settled = holdings_of(site, &Application::settled_backlog);
        ledgers_[hot_backup::now()] = std::move(settled);
    }

    Moment take_moment(Timestamp stated) {
        const auto snapshot = site.nodes().offsite() / ("moment-" + std::to_string(++moments));
        take_snapshot(copy_, snapshot);
        if (has_unfinished_upload(snapshot, site.nodes().size())) {
            ++unfinished_uploads;
        }
        return {stated, snapshot, holdings_of(site, &Application::outstanding)};
    }

    fs::path copy_ = site.nodes().offsite() / "copies";
    std::map<Timestamp, Holdings> ledgers_;
};

}  // namespace

TEST_CASE_METHOD(Continuous, "a continuous copy restores all that the verdict states") {
    CAPTURE(harness::seed());
    const std::size_t wanted = harness::is_soak() ? 50 : 4;
    // The restores take long, so they follow each series of moments.
    while (moments < wanted || unfinished_uploads == 0) {
        REQUIRE(moments < wanted + 20);
        forget_ledgers();
        await_first_ledger();
        std::vector<Moment> series;
        while (series.size() < std::min<std::size_t>(wanted, 10)) {
            series.push_back(lose_at_random());
            series.push_back(lose_during_upload());
        }
        for (const auto& moment : series) {
            recover(moment);
        }
    }
    CHECK(compared_messages > 100 * moments);
    CHECK(site.audit() == "");
    std::cout << moments << " moments, " << unfinished_uploads << " with an unfinished upload, "
              << replacement.restores() << " restores, " << compared_messages << " messages\n";
}

}  // namespace continuous_cases
