// Which receipts concern a new restore, and how they and a queue's skipped messages are stored.
#include "sidecar/transfer/restore/earlier_restores.hpp"

#include "sidecar/transfer/restore/journal.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace earlier_restores_cases {

using namespace hot_backup;

Timestamp at(int second) {
    return Timestamp(std::chrono::seconds(second));
}

const ReceiptJob job{"task", "source", "target"};

Receipt finished(int second, const ReceiptJob& of = job) {
    return {.time = at(second), .messages = 5, .delivery = {.selection = "all"}, .job = of};
}

Receipt unfinished(int second, const std::string& task) {
    return {
        .time = at(second), .delivery = {.selection = "all"}, .job = {task, "source", "target"}};
}

std::size_t concerning(std::vector<Receipt> receipts, bool is_same_broker = false) {
    return find_earlier_restores(std::move(receipts), {job, is_same_broker, at(100), "queue"})
        .size();
}

TEST_CASE("a restore concerns a backup that was made before it, or elsewhere") {
    CHECK(concerning({finished(110)}, true) == 1);
    CHECK(concerning({finished(90)}, true) == 0);
    CHECK(concerning({finished(90)}) == 1);
    CHECK(concerning({finished(90, {"", "third broker", "target"})}) == 0);
    CHECK(concerning({finished(110, {"", "third broker", "target"})}) == 1);
    // Version 2.0.0 recorded only a time and a count.
    CHECK(concerning({Receipt{.time = at(90), .messages = 5}}) == 1);
    CHECK(concerning({Receipt{.time = at(110), .messages = 0}}) == 0);
}

TEST_CASE("receipts end with their queue, and with the target's data") {
    auto of_deleted_queue = finished(110);
    of_deleted_queue.delivery.queue = "earlier queue";
    CHECK(concerning({of_deleted_queue}) == 0);
    CHECK(concerning({finished(110, {"task", "source", "before the reset"})}) == 0);

    auto declaring = finished(120);
    declaring.delivery.is_declared = true;
    CHECK(concerning({finished(110), unfinished(115, "other"), declaring}) == 1);
}

TEST_CASE("an unfinished restore counts unless it is resumed, or a later one has finished") {
    CHECK(concerning({unfinished(110, "other")}) == 1);
    CHECK(concerning({unfinished(110, "task")}) == 0);
    CHECK(concerning({unfinished(110, "other"), finished(120)}) == 1);
    CHECK(concerning({finished(110), unfinished(120, "other")}) == 2);
}

TEST_CASE("a receipt is read as it was written") {
    const QueueName queue{"/", "orders"};
    auto receipt = finished(110);
    receipt.delivery = {"all", "backup", {7, 9}, 3, "queue", true};
    CHECK(Receipts({receipt_line("job", true, {{queue, receipt}})}).of(queue) ==
          std::vector{receipt});
}

TEST_CASE("a message without a time of arrival may be in any range that is not empty") {
    const auto arrived = [](std::optional<std::uint64_t> time) {
        Message message;
        message.received = time;
        return message;
    };
    ArrivalRange range;
    CHECK_FALSE(range.may_contain(arrived(5)));
    CHECK_FALSE(range.may_contain(arrived({})));
    range.add(arrived(5));
    range.add(arrived(7));
    CHECK(range.may_contain(arrived(6)));
    CHECK(range.may_contain(arrived({})));
    CHECK_FALSE(range.may_contain(arrived(8)));
    range.add(arrived({}));
    CHECK(range == ArrivalRange::unknown());
}

TEST_CASE("new skipped messages replace a queue's journal entry in one line") {
    const harness::TempDir directory;
    const std::string path = directory / "journal";
    const QueueName queue{"/", "orders"};
    {
        Journal journal(path, {"backup", "node", "cluster", ""});
        auto entry = journal.find(queue);
        entry.sent = 10;
        journal.write(queue, entry);
        journal.restart(queue, {"all", {{1, 4}, {8, 8}}, 2, true});
    }
    auto journal = Journal::inspect(path);
    CHECK(journal.find(queue).sent == 0);
    CHECK(journal.has_entries());
    CHECK(journal.skipped(queue).numbers.at(1).first == 8);
    CHECK(journal.skipped(queue).restored_earlier == 2);
    journal.forget(queue);
    CHECK(journal.skipped(queue).numbers.empty());
}

}  // namespace earlier_restores_cases
