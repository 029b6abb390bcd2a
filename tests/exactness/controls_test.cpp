// The oracle on trial: an image that is exact for sure passes, one that is not is found out.
#include "sidecar/restore/stream_repair.hpp"
#include "tests/exactness/examination.hpp"
#include "tests/exactness/scripted_pipeline.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <csignal>
#include <iostream>

namespace controls_cases {

using namespace exactness;
using namespace std::chrono_literals;
using harness::Broker;
using harness::TempDir;

namespace {

// A broker holds back what it has to write about new quorum queues (Ra's tables of names) for some
// seconds: no copy of its files alone can be exact there, only a backup, which has it flushed.
const LoadOptions messages_only{.metadata = false};

// No thread of the process runs any more.
bool stands_still(pid_t process) {
    for (const auto& thread :
         std::filesystem::directory_iterator("/proc/" + std::to_string(process) + "/task")) {
        const std::string stat = harness::read_file(thread.path() / "stat");
        if (!stat.empty() && stat.at(stat.rfind(')') + 2) != 'T') {
            return false;
        }
    }
    return true;
}

// RabbitMQ does not recover a stream that crashed while it began a segment. A restore repairs that.
void repair_streams(const tools::Image& image) {
    const auto streams = image.data_directory() / "stream";
    if (std::filesystem::exists(streams)) {
        for (const auto& stream : std::filesystem::directory_iterator(streams)) {
            hot_backup::repair_stream(stream.path());
        }
    }
}

// How many problems the Raft logs have with these bytes in the place of the file's own.
std::size_t problems_with(const tools::Image& image, const std::filesystem::path& file,
                          const std::string& bytes) {
    const std::string own = harness::read_file(file);
    harness::write_file(file, bytes);
    const tools::RaReport report = tools::read_ra_logs(image.data_directory());
    harness::write_file(file, own);
    std::size_t problems = report.problems.size();
    for (const tools::RaServer& server : report.servers) {
        problems += server.problems.size();
    }
    return problems;
}

// Of all files with this ending, the largest.
std::filesystem::path largest(const tools::Image& image, const std::string& ending) {
    std::filesystem::path found;
    std::uintmax_t size = 0;
    for (const auto& entry :
         std::filesystem::recursive_directory_iterator(image.data_directory() / "quorum")) {
        if (entry.path().extension() == ending && entry.file_size() > size) {
            found = entry.path();
            size = entry.file_size();
        }
    }
    return found;
}

// Their formats are those of this broker: damage does not go unnoticed.
void check_damage_to_raft_logs_is_found(const tools::Image& image) {
    for (const char* ending : {".wal", ".segment"}) {
        const std::filesystem::path file = largest(image, ending);
        INFO(file);
        const std::string content = harness::read_file(file);
        // A queue that is about to be deleted may have some already.
        const std::size_t before = problems_with(image, file, content);
        // Behind it nothing is written yet. The newest write-ahead log may end within an entry,
        // which does not count then.
        const std::size_t end = content.find_last_not_of('\0');
        const bool ends_anywhere = file.extension() == ".wal";
        if (!ends_anywhere) {
            CHECK(problems_with(image, file, content.substr(0, content.size() - 1)) > before);
        }
        std::string flipped = content;
        flipped.at(ends_anywhere ? end / 2 : end) ^= 1;
        CHECK(problems_with(image, file, flipped) > before);
        CHECK(problems_with(image, file, "") > before);
    }
}

}  // namespace

TEST_CASE("the image of a broker that is stopped as a whole has only what it had written") {
    harness::BrokerOptions options = small_files();
    options.hot_backup = false;
    const Broker broker(options);
    Load load(broker, {.metadata = messages_only.metadata, .steady_traffic = true});
    load.resume();
    load.run_for(5000);

    const TempDir files;
    kill(broker.pid(), SIGSTOP);
    harness::wait_for("the stop of all threads", [&] { return stands_still(broker.pid()); });
    const Time begin = now();
    const tools::Image image = tools::copy_image(broker, files / "image");
    const tools::Image another = tools::copy_image(broker, files / "another");
    const Time end = now();
    kill(broker.pid(), SIGCONT);
    load.run_for(500);
    load.pause();

    repair_streams(image);
    const Examination examination = examine(image, broker, load, {begin, end});
    std::cout << "stopped: " << examination.summary() << std::endl;
    INFO(examination.problems());
    CHECK(examination.exact());
    CHECK(examination.verdict.checks > 2000);
    // Nothing was flushed, so the image must fail when it is judged as a backup.
    const Verdict as_backup =
        judge(load.ledger().records(), {}, examination.served, {begin, end, begin});
    std::cout << "without a flush: " << as_backup.count(Fault::lost) << " lost, "
              << as_backup.count(Fault::back) << " back" << std::endl;
    // Older queues also write by themselves, so that little or nothing may be buffered.
    if (harness::can_check_from({3, 13, 0}, "buffered writes")) {
        CHECK(as_backup.count(Fault::lost) > 0);
        CHECK(as_backup.count(Fault::back) > 0);
    }
    check_damage_to_raft_logs_is_found(another);
}

// The copy reaches the classic queue's files before the messages move, and the quorum queue's
// after.
TEST_CASE("a mere copy of the files of a running broker is found out") {
    const Broker broker({.hot_backup = false});
    ScriptedPipeline traffic(broker);
    // An image that does not know its queues would say little about the oracle.
    harness::sync_metadata(broker);
    broker.eval("[ok = dets:sync(Table) || Table <- dets:all()].");

    const TempDir files;
    const Time begin = now() + 1us;  // after the last confirm
    const tools::Image image = tools::copy_image(broker, files / "image");
    std::filesystem::rename(image.base, files / "early");
    traffic.move_all();
    tools::copy_image(broker, image.base);
    std::filesystem::remove_all(image.data_directory() / "msg_stores");
    std::filesystem::rename(files / "early" / image.node / "msg_stores",
                            image.data_directory() / "msg_stores");

    const Examination examination =
        examine({image}, traffic.ledger(), {traffic.pipeline()}, {begin, now()});
    INFO(examination.problems());
    REQUIRE(examination.boot_failure.empty());
    CHECK(examination.unavailable.empty());
    CHECK(examination.verdict.count(Fault::neither) == ScriptedPipeline::messages);
}

}  // namespace controls_cases
