#include "sidecar/storage/s3/credential_services.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/http/metadata_service.hpp"
#include "sidecar/storage/http/retries.hpp"
#include "sidecar/storage/http/store_answer.hpp"
#include "sidecar/storage/http/token_service.hpp"
#include "sidecar/storage/s3/aws_endpoints.hpp"
#include "sidecar/storage/s3/credential_process.hpp"

#include <strings.h>

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

// Reads a token from a file, for use in a header or a form.
std::string read_token(const std::string& name) {
    const std::string text = read_credentials_file(name);
    return text.substr(0, text.find_first_of("\r\n"));
}

// For a rejected request, only the code and message are shown: the rest may contain a secret.
HttpAnswer ask_service(HttpClient& http, const HttpRequest& request, const std::string& service) {
    HttpAnswer answer = http.exchange(request);
    if (answer.status == 200) {
        return answer;
    }
    const auto document = xml_in(answer);
    const XmlElement* error = document ? document->find("Error") : nullptr;
    const std::string code = error == nullptr ? "" : (*error)["Code"];
    const std::string message = error == nullptr ? "" : (*error)["Message"];
    const std::string refusal = service + " returned no credentials (" +
                                std::to_string(answer.status) +
                                (code.empty() ? "" : ' ' + as_part(code)) +
                                (message.empty() ? "" : ", " + as_part(message)) + ')';
    if (answer.status >= 500 || answer.status == 429 || code == "IDPCommunicationError" ||
        code == "Throttling" || code == "RequestLimitExceeded") {
        throw HttpFailure(refusal, true);
    }
    // STS also says this when it briefly cannot fetch the identity provider's keys.
    if (code == "InvalidIdentityToken") {
        throw HttpFailure(
            refusal, brief_outage,
            "Check that IAM has an OIDC provider for the token's issuer and audience.");
    }
    throw Error(ErrorCode::failed, refusal, "Check the requested role and its trust policy.");
}

// RFC 3339. Programs also write it with an offset from UTC.
std::optional<Timestamp> parse_expiration(const std::string& text) {
    const auto sign = text.find_last_of("+-");
    if (sign == text.npos || sign + std::string_view("+00:00").size() != text.size()) {
        return parse_timestamp(text);
    }
    const auto local = parse_timestamp(text.substr(0, sign) + 'Z');
    const auto offset = parse_timestamp("1970-01-01T" + text.substr(sign + 1) + ":00Z");
    if (!local || !offset) {
        return std::nullopt;
    }
    return *local + offset->time_since_epoch() * (text[sign] == '+' ? -1 : 1);
}

IssuedKey issued_key(AccessKey key, const std::string& end, const std::string& service) {
    const auto time = parse_expiration(end);
    if (key.id.empty() || key.secret.empty() || (!end.empty() && !time)) {
        throw Error(ErrorCode::failed, "the response of " + service + " contains no credentials");
    }
    IssuedKey issued{std::move(key), std::nullopt, service};
    if (time) {
        issued.end = std::chrono::floor<std::chrono::seconds>(*time);
    }
    return issued;
}

IssuedKey key_in_json(const std::string& text, const std::string& service,
                      const char* token_field = "Token") {
    const Json answer = parse_small_json(text);
    const auto field = [&answer](const char* name) {
        const bool is_there =
            answer.is_object() && answer.contains(name) && answer[name].is_string();
        return is_there ? answer[name].get<std::string>() : std::string();
    };
    return issued_key({field("AccessKeyId"), field("SecretAccessKey"), field(token_field)},
                      field("Expiration"), service);
}

HttpUrl service_url(const std::string& text, const std::string& variable) {
    const auto url = parse_http_url(text);
    if (!url) {
        throw Error(ErrorCode::usage, variable + " is not a valid URL");
    }
    return *url;
}

HttpUrl security_token_service(const CredentialContext& context) {
    auto named = aws_setting(context.config, {"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"},
                             {"sts.endpoint_url", "endpoint_url"});
    if (!named) {
        named = {"the region", aws_sts_endpoint(context.region, endpoint_variant(context.config))};
    }
    return service_url(named->value, named->name);
}

// Without a caller the request is not signed.
IssuedKey ask_for_role(const CredentialContext& context, const std::string& action,
                       const RoleRequest& role, std::map<std::string, std::string> fields,
                       const std::optional<AccessKey>& caller) {
    fields.insert(
        {{"Action", action},
         {"Version", "2011-06-15"},
         {"RoleArn", role.arn},
         {"RoleSessionName", role.session_name.empty() ? "rabbitmq-hot-backup" : role.session_name},
         {"DurationSeconds", role.duration_seconds}});
    std::erase_if(fields, [](const auto& field) { return field.second.empty(); });
    const std::string form = canonical_query(fields);
    HttpRequest request;
    request.method = "POST";
    request.url = security_token_service(context);
    request.headers = {{"content-type", "application/x-www-form-urlencoded"},
                       {"host", request.url.authority()}};
    request.body = form;
    if (caller) {
        SignedRequest to_sign{request.method, request.url.target, {}, request.headers, "sts"};
        sign(to_sign, *caller, context.region, to_hex(sha256(form)),
             std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now()));
        request.headers = to_sign.headers;
    }
    HttpClient http(context.options);
    const std::string service =
        "the security token service at " + request.url.origin() + " for the role " + role.arn;
    const XmlElement answer = xml_in(ask_service(http, request, service)).value_or(XmlElement());
    const XmlElement* result = answer.find(action + "Result");
    const XmlElement* found = result == nullptr ? nullptr : result->find("Credentials");
    const XmlElement& key = found == nullptr ? answer : *found;
    return issued_key({key["AccessKeyId"], key["SecretAccessKey"], key["SessionToken"]},
                      key["Expiration"], service);
}

bool is_neighbour(const std::string& host) {
    // Where ECS and EKS have their services.
    static constexpr std::array<std::string_view, 3> hosts{"169.254.170.2", "169.254.170.23",
                                                           "fd00:ec2::23"};
    return is_loopback(host) || std::ranges::contains(hosts, host);
}

// The session token of IMDSv2. Empty if the machine seems to have no such service.
std::string instance_session(HttpClient& http, const InstanceService& service) {
    HttpRequest request;
    request.method = "PUT";
    request.url = service.url;
    request.url.target = "/latest/api/token";
    request.headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "21600"}};
    request.is_direct = true;
    const bool exists = service.is_configured || machine_vendor() == "Amazon EC2";
    std::string problem;
    auto outage = brief_outage;
    for (int attempt = 0; attempt < 2; ++attempt) {
        try {
            const HttpAnswer answer = http.exchange(request);
            if (!is_transient_status(answer.status)) {
                return answer.status == 200 ? answer.body : "";
            }
            problem = std::to_string(answer.status);
            // Outside EC2, such a status comes from a gateway on the way.
            if (exists) {
                outage = std::chrono::seconds(30);
            }
        } catch (const HttpFailure& failure) {
            if (exists) {
                problem = failure.what();
            }
        }
    }
    if (problem.empty()) {
        return {};
    }
    throw HttpFailure(
        "no credentials were found, and the instance metadata service is unavailable (" + problem +
            ')',
        outage, std::string("Try again, or configure an access key. ") + hop_limit_hint);
}

}  // namespace

IssuedKey assume_role(const CredentialContext& context, const RoleRequest& role,
                      const AccessKey& caller) {
    return ask_for_role(context, "AssumeRole", role, {{"ExternalId", role.external_id}}, caller);
}

IssuedKey assume_role_with_web_identity(const CredentialContext& context, const RoleRequest& role,
                                        const std::string& token_file) {
    // The file is read each time: its token is renewed, too.
    return ask_for_role(context, "AssumeRoleWithWebIdentity", role,
                        {{"WebIdentityToken", read_token(token_file)}}, std::nullopt);
}

IssuedKey key_of_process(const CredentialContext& context, const Profile& profile) {
    return key_in_json(
        run_credential_process(profile, context.config, context.options.while_waiting),
        "credential_process of the profile " + profile.name(), "SessionToken");
}

std::optional<HttpUrl> container_service() {
    if (const auto path = environment_value("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")) {
        return service_url("http://169.254.170.2" + *path,
                           "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    }
    static constexpr const char* variable = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
    const auto full = environment_value(variable);
    if (!full) {
        return std::nullopt;
    }
    HttpUrl url = service_url(*full, variable);
    if (!url.tls && !is_neighbour(url.host)) {
        throw Error(ErrorCode::usage,
                    std::string(variable) + " would send a token to " + url.host + " unencrypted",
                    "Use https. Plain http is allowed only for this machine.");
    }
    return url;
}

std::optional<IssuedKey> key_of_container(const CredentialContext& context) {
    const auto url = container_service();
    if (!url) {
        return std::nullopt;
    }
    HttpRequest request;
    request.url = *url;
    request.is_direct = !url->tls;
    if (const auto file = environment_value("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")) {
        request.headers["authorization"] = read_token(*file);
    } else if (const auto token = environment_value("AWS_CONTAINER_AUTHORIZATION_TOKEN")) {
        request.headers["authorization"] = *token;
    }
    HttpClient http(context.options);
    const std::string service = "the container credentials service at " + url->origin();
    return key_in_json(ask_service(http, request, service).body, service);
}

InstanceService instance_service(const StoreConfig& config) {
    if (const auto endpoint = aws_setting(config, {"AWS_EC2_METADATA_SERVICE_ENDPOINT"},
                                          {"ec2_metadata_service_endpoint"})) {
        return {service_url(endpoint->value, endpoint->name), true};
    }
    const auto mode = aws_setting(config, {"AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"},
                                  {"ec2_metadata_service_endpoint_mode"});
    const bool is_ipv6 = mode && ::strcasecmp(mode->value.c_str(), "IPv6") == 0;
    if (mode && !is_ipv6 && ::strcasecmp(mode->value.c_str(), "IPv4") != 0) {
        throw Error(ErrorCode::usage, mode->name + " has the invalid value " + mode->value,
                    "Expected IPv4 or IPv6.");
    }
    return {parse_http_url(is_ipv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254").value(),
            is_ipv6};
}

std::optional<IssuedKey> key_of_instance(const CredentialContext& context) {
    const std::string disabled = environment_value("AWS_EC2_METADATA_DISABLED").value_or("");
    if (::strcasecmp(disabled.c_str(), "true") == 0) {
        return std::nullopt;
    }
    const InstanceService instance = instance_service(context.config);
    HttpOptions brief = context.options;
    brief.silence = std::min<std::chrono::milliseconds>(brief.silence, std::chrono::seconds(2));
    HttpClient http(brief);
    const std::string token = instance_session(http, instance);
    if (token.empty()) {
        return std::nullopt;
    }
    HttpRequest request;
    request.url = instance.url;
    request.headers = {{"x-aws-ec2-metadata-token", token}};
    request.is_direct = true;
    const std::string service = "the instance metadata service";
    const auto ask = [&](const std::string& path) {
        request.url.target = path;
        return ask_service(http, request, service).body;
    };
    const std::string roles = "/latest/meta-data/iam/security-credentials/";
    const std::string role = ask(roles);
    return key_in_json(ask(roles + role.substr(0, role.find('\n'))), service);
}

}  // namespace hot_backup
