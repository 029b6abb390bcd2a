// A broker that has a canary in every kind of secret and copies to a bucket. Everything that its
// commands and routes answer is searched.
#pragma once

#include "tests/harness/broker.hpp"
#include "tests/harness/http_client.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/s3/stand_in.hpp"
#include "tests/safety/canary_search.hpp"
#include "tests/schedule/webhook.hpp"

namespace canaries {

class Site {
public:
    Site();

    // Runs a line of shell on the broker's machine. $IN has the files with secrets, and $OUT is for
    // archives and restored nodes.
    harness::Result run(const std::string& place, const std::string& line);
    harness::HttpResponse request(const std::string& place, const harness::HttpClient& client,
                                  const std::string& method, const std::string& path,
                                  const nlohmann::json& body = nullptr);
    // Searches the temporary files while it waits, because a job removes them when it ends.
    void await_jobs();

    // Changes the shovel's password.
    void change_shovel();
    // Deletes the shovel and the upstream, and purges the queue `orders`.
    void have_an_accident();
    void fail_notifications() { webhook_.answer_with(500); }

    // Puts a canary of the kind "control" into each place that search_surroundings() reads.
    void leak_on_purpose();
    void search_surroundings();

    const harness::Broker& broker() const { return *broker_; }
    const harness::HttpClient& administrator() const { return *administrator_; }
    const harness::HttpClient& other_user() const { return *other_user_; }
    const Search& search() const { return search_; }
    // Each of them selects the messages of `orders`.
    nlohmann::json message_filter() const;
    bool has_used_proxy() const { return proxy_.connections() > 0; }
    bool has_notified() const { return !webhook_.received().empty(); }

private:
    void write_secret_files();
    harness::BrokerOptions broker_options();
    void add_users_and_links();
    void publish_orders();
    void set_shovel(const std::string& user);
    std::string link_uri(const std::string& user, const std::string& kind);
    void administer(const std::string& method, const std::string& path,
                    const nlohmann::json& body = nullptr) const;

    Search search_;
    harness::TempDir in_;
    harness::TempDir out_;
    harness::TempDir temporary_;
    harness::TempDir objects_;
    harness::TempDir tools_;
    const std::string cookie_ = search_.plant("cookie");
    const std::string storage_key_ = search_.plant("storage key");
    const std::string filter_text_ = search_.plant("search text");
    harness::S3Server store_{harness::S3Product::minio, objects_.path()};
    StandIn proxy_;
    const std::string proxy_url_;
    schedule_tests::Webhook webhook_;
    std::optional<harness::Broker> broker_;
    std::optional<harness::HttpClient> administrator_;
    std::optional<harness::HttpClient> other_user_;
};

}  // namespace canaries
