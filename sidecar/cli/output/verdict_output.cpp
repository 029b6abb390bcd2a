#include "sidecar/cli/output/verdict_output.hpp"

namespace hot_backup {
namespace {

OrderedJson judged_json(const JudgedBackup& backup) {
    OrderedJson json{{"backup", backup.origin.id},
                     {"instant", to_text(backup.origin.instant)},
                     {"plausible_from", to_text(plausible_from(backup.origin))}};
    if (!backup.condition.problems.empty()) {
        json["degraded"] = describe_problems(backup.origin, backup.condition);
    }
    return json;
}

OrderedJson histories_json(const std::vector<OtherHistory>& histories) {
    auto list = OrderedJson::array();
    for (const OtherHistory& other : histories) {
        list.push_back({{"identity", other.newest.identity},
                        {"timeline", other.newest.timeline},
                        {"backups", other.backups},
                        {"newest", other.newest.id},
                        {"through", other.newest.sequence},
                        {"concurrent", other.concurrent},
                        {"node", other.former_name}});
    }
    return list;
}

}  // namespace

void add_verdict(OrderedJson& json, const BackupCondition& condition) {
    json["verdict"] = condition.verdict();
    json["problems"] = OrderedJson::array();
    for (const BackupProblem problem : condition.problems) {
        json["problems"].push_back(name_of(problem));
    }
    json["checked"] = condition.checked;
}

void add_absent_parts(OrderedJson& json, const std::vector<std::string>& nodes) {
    if (!nodes.empty()) {
        json["absent_parts"] = nodes;
    }
}

OrderedJson to_json(const Assessment& assessment) {
    OrderedJson json{{"message_type", "assessment"},
                     {"relations", OrderedJson::object()},
                     {"other_identities", histories_json(assessment.other_identities)},
                     {"other_timelines", histories_json(assessment.other_timelines)}};
    for (const auto& [relation, ids] : assessment.relations) {
        json["relations"][std::string(relation)] = ids;
    }
    if (!assessment.skipped.empty()) {
        json["skipped"] = assessment.skipped;
    }
    if (assessment.last_good) {
        json["last_good"] = judged_json(*assessment.last_good);
    }
    if (assessment.last_checked) {
        json["last_checked"] = judged_json(*assessment.last_checked);
    }
    if (assessment.last_complete) {
        json["last_complete"] = judged_json(*assessment.last_complete);
    }
    if (!assessment.failure.empty()) {
        json["failure"] = assessment.failure;
    }
    if (assessment.message_log) {
        json["message_log"] = to_json(*assessment.message_log);
    }
    if (assessment.foreign_sequence) {
        json["foreign_sequence"] = *assessment.foreign_sequence;
    }
    return json;
}

}  // namespace hot_backup
