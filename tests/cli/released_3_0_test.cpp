// What version 3.0.0 added to format 5, written on RabbitMQ 4.2.5: 3.0.0.tar.xz. The build
// that wrote it still had the version number 2.0.0.
//
//   copies    unencrypted copies of two backups of three nodes, with federation links, and a secret
//             in rabbitmq-env.conf. The parts of b and c are relocated
//   aliases   copies of two brokers that have used the same pack name. The newer backup is of node
//             a's restored directory
//   expected  the messages of the queues `classic`, `quorum` and `stream`, which are in both
//
// tests/recover has the samples of the recovery file and the succession record.
#include "sidecar/repository/repository.hpp"
#include "tests/cli/released.hpp"

#include <catch2/catch.hpp>

namespace released_3_0_cases {

using namespace hot_backup;
using Catch::Contains;

struct Sample : cli_test::Released {
    const std::string cluster_backup = "20270110T014731.166Z";
    const std::string backup_with_alias = "20270110T014841.003Z";

    Sample() : Released("3.0.0", "repository-2.0.0") {}

    Summary summary_in(const std::string& repository, const std::string& manifest) const {
        const auto opened = Repository::open(posix_file_system(), path() / repository);
        return opened.read_manifest(manifest).summary();
    }

    void check_messages(const std::string& backup, const std::string& repository) const {
        type("verify --all -r " + repository);
        for (const std::string queue : {"classic", "quorum", "stream"}) {
            CAPTURE(repository, queue);
            CHECK((type("messages " + backup + " -r " + repository + " --queue " + queue) ==
                   harness::read_file(path() / "expected" / (queue + ".jsonl"))));
        }
    }
};

TEST_CASE_METHOD(Sample, "the relocated parts of version 3.0.0 are read and copied on") {
    CHECK(summary_in("copies", "20270110T014731.204Z").relocated);
    check_messages(cluster_backup, "copies");
    type("copy " + cluster_backup + " -r copies --to again");
    check_messages(cluster_backup, "again");
}

TEST_CASE_METHOD(Sample, "a pack with an alias of version 3.0.0 is read and copied on") {
    CHECK(summary_in("aliases", backup_with_alias).relocated);
    check_messages(backup_with_alias, "aliases");
    type("copy " + backup_with_alias + " -r aliases --to again");
    check_messages(backup_with_alias, "again");
}

TEST_CASE_METHOD(Sample, "a manifest of version 3.0.0 has the name that federation links use") {
    CHECK(summary_in("copies", "20270110T014731.203Z").federation_name == "a@vm");
}

TEST_CASE_METHOD(Sample, "a restore names the secret that version 3.0.0 has omitted") {
    const auto output =
        type("restore " + cluster_backup + " -r copies --hold-links --target-dir restored");
    CHECK_THAT(output, Contains("not encrypted: AWS_SECRET_ACCESS_KEY\n"));
    CHECK(harness::read_file(path() / "restored/a@localhost-configuration/rabbitmq-env.conf") ==
          "AWS_SECRET_ACCESS_KEY_OMITTED_FROM_BACKUP=true\nSCHEDULER_BIND_TYPE=u\n");
}

}  // namespace released_3_0_cases
