// Which settings `setup` stores on which member, and what it refuses.
#include "sidecar/broker/local_settings.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/encryption/key_text.hpp"

#include <catch2/catch.hpp>

namespace local_plan_cases {
namespace {

using namespace hot_backup;
using Catch::Contains;
using Names = std::set<std::string>;

constexpr const char* key = "encryption.key_file";
constexpr const char* url = "notify.url";

// `content`: that of every setting on every member.
LocalPlan plan_for(const LocalMembers& members, const LocalSettings& wanted,
                   const std::string& content = "old") {
    return plan_local_settings(members, wanted, [&](const auto&, const auto&) { return content; });
}

}  // namespace

TEST_CASE("a new local setting goes to every member, and becomes required") {
    const auto plan = plan_for({{"a", {}}, {"b", {}}}, {.files = {{key, "K"}, {url, "U"}}});
    CHECK(plan.by_member.at("a") == LocalChanges{{key, "K"}, {url, "U"}});
    CHECK(plan.by_member.at("b") == plan.by_member.at("a"));
    CHECK(plan.runtime_changes.at("required_settings") == "encryption.key_file,notify.url");
    CHECK(plan.replaced.empty());
    CHECK(plan.is_encrypted);
}

TEST_CASE("a stored setting is kept, replaced or removed") {
    const LocalMembers members{{"a", {.stored = {url}, .required = {url}}}};
    const auto same = plan_for(members, {.files = {{url, "old\n"}}});
    CHECK(same.changed.empty());
    CHECK(same.runtime_changes.empty());
    CHECK_FALSE(same.is_encrypted);
    CHECK(plan_for(members, {.files = {{url, "new"}}}).replaced == Names{url});
    const auto removal = plan_for(members, {.removed = {url}});
    CHECK(removal.by_member.at("a") == LocalChanges{{url, std::nullopt}});
    CHECK(removal.runtime_changes.at("required_settings") == "none");
    CHECK_THROWS_WITH(plan_for(members, {.removed = {"notify.ulr"}}), Contains("not stored"));
}

TEST_CASE("setup does not override a configuration file") {
    const LocalMembers members{{"a", {.configured = {url}}}};
    CHECK(plan_for(members, {.files = {{url, "old"}}}).changed.empty());
    CHECK_THROWS_WITH(plan_for(members, {.files = {{url, "new"}}}), Contains("configuration file"));
    CHECK_THROWS_WITH(plan_for(members, {.removed = {url}}), Contains("configuration file"));
    const LocalMembers requiring{{"a", {.stored = {url}, .required_by_files = {url}}}};
    CHECK_THROWS_WITH(plan_for(requiring, {.removed = {url}}), Contains("requires notify.url"));
}

TEST_CASE("a key in use is recognized in any form, and never replaced") {
    const auto secret = Secret::random();
    const auto text = key_file_text(secret);
    const LocalMembers members{{"a", {}}, {"b", {.stored = {key}}}};
    CHECK(plan_for(members, {.files = {{key, key_to_text(secret)}}}, text).by_member.size() == 1);
    CHECK_THROWS_WITH(plan_for(members, {.files = {{key, key_file_text(Secret::random())}}}, text),
                      Contains("b already has a key"));
    CHECK_THROWS_WITH(plan_for(members, {.removed = {key}}), Contains("b already has a key"));
}

TEST_CASE("a member that lacks a setting gets only what another one has stored") {
    LocalMembers members{{"a", {.required = {url}}}, {"b", {.configured = {url}}}};
    CHECK_THROWS_WITH(plan_for(members, {}), Contains("a lacks the required setting"));
    members["c"].stored = {url};
    const auto plan = plan_for(members, {});
    CHECK(plan.by_member.size() == 1);
    CHECK(plan.by_member.at("a") == LocalChanges{{url, "old"}});
}

TEST_CASE("after a change of the key, a new member gets the one in the configuration file") {
    const LocalMembers members{
        {"a", {.stored = {key}}}, {"b", {.configured = {key}}}, {"c", {.required = {key}}}};
    const auto plan = plan_local_settings(
        members, {}, [](const auto& node, const auto&) { return "key of " + node; });
    CHECK(plan.by_member.size() == 1);
    CHECK(plan.by_member.at("c") == LocalChanges{{key, "key of b"}});
}

TEST_CASE("a profile gains the lines that 1.3.0 has dropped, without --replace") {
    constexpr const char* name = "copy_to.s3.credentials_file";
    const LocalMembers members{{"a", {.stored = {name}}}};
    const auto plan = plan_for(members, {.files = {{name, "key = a\nregion = r\n"}}}, "key = a\n");
    CHECK(plan.changed == Names{name});
    CHECK(plan.replaced.empty());
    CHECK(plan_for(members, {.files = {{name, "key = ab\n"}}}, "key = a\n").replaced ==
          Names{name});
}

TEST_CASE("what a node has kept through a reset is required again, but does not spread") {
    LocalMembers members{{"a", {.stored = {url}}}};
    CHECK(plan_for(members, {}).runtime_changes.at("required_settings") == url);
    members["b"] = {};
    CHECK(plan_for(members, {}).changed.empty());
    CHECK(plan_for(members, {.removed = {url}}).changed == Names{url});
}

}  // namespace local_plan_cases
