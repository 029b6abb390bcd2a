#include "sidecar/storage/s3/issued_credentials.hpp"

#include "sidecar/base/json.hpp"
#include "sidecar/base/text.hpp"

#include <boost/tokenizer.hpp>

#include <vector>

namespace hot_backup {
namespace {

using IssuedFields = std::map<std::string, std::string>;

IssuedFields fields_of_json(std::string_view text) {
    const auto whole = Json::parse(text, nullptr, false);
    if (!whole.is_object()) {
        return {};
    }
    const auto& key = whole.contains("AccessKey") ? whole.at("AccessKey") : whole;
    IssuedFields fields;
    for (const auto& field : key.items()) {
        if (field.value().is_string()) {
            fields[field.key()] = field.value();
        }
    }
    return fields;
}

std::vector<std::string> cells_of_row(std::string_view row) {
    using Separator = boost::escaped_list_separator<char>;
    const std::string line(trimmed(row));
    const boost::tokenizer<Separator> cells(line, Separator("", ",", "\""));
    return {cells.begin(), cells.end()};
}

// A heading and one row.
IssuedFields fields_of_csv(std::string_view text) {
    const auto end = text.find('\n');
    if (end == text.npos || end != text.rfind('\n')) {
        return {};
    }
    const auto names = cells_of_row(text.substr(0, end));
    const auto values = cells_of_row(text.substr(end + 1));
    IssuedFields fields;
    for (std::size_t column = 0; column < std::min(names.size(), values.size()); ++column) {
        fields[names[column]] = trimmed(values[column]);
    }
    return fields;
}

}  // namespace

std::map<std::string, std::string> read_issued_key(std::string_view text) {
    static const IssuedFields names_in_profile{{"accesskey", "aws_access_key_id"},
                                               {"accesskeyid", "aws_access_key_id"},
                                               {"secretkey", "aws_secret_access_key"},
                                               {"secretaccesskey", "aws_secret_access_key"},
                                               {"sessiontoken", "aws_session_token"}};
    text = trimmed(text, " \t\r\n");
    const auto fields = text.starts_with('{') ? fields_of_json(text) : fields_of_csv(text);
    IssuedFields key;
    for (const auto& [field, value] : fields) {
        auto name = to_ascii_lower(field);
        std::erase(name, ' ');
        if (const auto known = names_in_profile.find(name); known != names_in_profile.end()) {
            key[known->second] = value;
        }
    }
    return key;
}

}  // namespace hot_backup
