#include "sidecar/storage/s3/credential_services.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/http/xml.hpp"

#include <algorithm>
#include <array>
#include <fstream>
#include <iterator>

namespace hot_backup {
namespace {

// A token as a file has it, for a header or a form.
std::string read_token(const std::string& name) {
    std::ifstream file(name);
    std::string token{std::istreambuf_iterator<char>(file), {}};
    token.erase(std::find(token.begin(), token.end(), '\n'), token.end());
    if (token.empty()) {
        throw Error(ErrorCode::failed, "there is no token in " + name,
                    "The credentials for the store depend on it.");
    }
    return token;
}

// The answer itself stays out of messages: it may have a secret in it.
HttpAnswer ask_service(HttpClient& http, const HttpRequest& request, const std::string& service) {
    HttpAnswer answer = http.exchange(request);
    const std::string refusal =
        service + " gives no credentials (" + std::to_string(answer.status) + ")";
    if (answer.status >= 500 || answer.status == 429) {
        throw HttpFailure(refusal, true);
    }
    if (answer.status != 200) {
        throw Error(ErrorCode::failed, refusal, "Check the role that it is asked for.");
    }
    return answer;
}

IssuedKey issued_key(AccessKey key, const std::string& end, const std::string& service) {
    const auto time = parse_timestamp(end);
    if (key.id.empty() || key.secret.empty() || (!end.empty() && !time)) {
        throw Error(ErrorCode::failed, "the answer of " + service + " has no credentials in it");
    }
    IssuedKey issued{std::move(key), std::nullopt};
    if (time) {
        issued.end = std::chrono::floor<std::chrono::seconds>(*time);
    }
    return issued;
}

// As containers and machines get it.
IssuedKey key_in_json(const std::string& text, const std::string& service) {
    const Json answer = Json::parse(text, nullptr, false);
    const auto field = [&answer](const char* name) {
        const bool is_there =
            answer.is_object() && answer.contains(name) && answer[name].is_string();
        return is_there ? answer[name].get<std::string>() : std::string();
    };
    return issued_key({field("AccessKeyId"), field("SecretAccessKey"), field("Token")},
                      field("Expiration"), service);
}

HttpUrl service_url(const std::string& text, const char* variable) {
    const auto url = parse_http_url(text);
    if (!url) {
        throw Error(ErrorCode::usage, std::string(variable) + " is no address of a service");
    }
    return *url;
}

HttpUrl security_token_service(const std::string& region) {
    for (const char* name : {"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"}) {
        if (const auto value = environment_value(name)) {
            return service_url(*value, name);
        }
    }
    return *parse_http_url("https://sts." + region + ".amazonaws.com" +
                           (region.starts_with("cn-") ? ".cn" : ""));
}

bool is_neighbour(const std::string& host) {
    // This machine, and where ECS and EKS have their services.
    static constexpr std::array<std::string_view, 5> hosts{"localhost", "::1", "169.254.170.2",
                                                           "169.254.170.23", "fd00:ec2::23"};
    return host.starts_with("127.") || std::find(hosts.begin(), hosts.end(), host) != hosts.end();
}

}  // namespace

std::optional<IssuedKey> key_of_web_identity(const HttpOptions& options,
                                             const std::string& region) {
    const auto file = environment_value("AWS_WEB_IDENTITY_TOKEN_FILE");
    const auto role = environment_value("AWS_ROLE_ARN");
    if (!file || !role) {
        return std::nullopt;
    }
    // The file is read each time: its token is renewed, too.
    const std::string form =
        "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=" + percent_encode(*role) +
        "&RoleSessionName=" +
        percent_encode(environment_value("AWS_ROLE_SESSION_NAME").value_or("rabbitmq-hot-backup")) +
        "&WebIdentityToken=" + percent_encode(read_token(*file));
    HttpRequest request;
    request.method = "POST";
    request.url = security_token_service(region);
    request.headers = {{"content-type", "application/x-www-form-urlencoded"}};
    request.body = form;
    HttpClient http(options);
    const std::string service = "the security token service at " + request.url.origin();
    const XmlElement answer = parse_xml(ask_service(http, request, service).body);
    const XmlElement* result = answer.find("AssumeRoleWithWebIdentityResult");
    const XmlElement* found = result == nullptr ? nullptr : result->find("Credentials");
    const XmlElement& key = found == nullptr ? answer : *found;
    return issued_key({key["AccessKeyId"], key["SecretAccessKey"], key["SessionToken"]},
                      key["Expiration"], service);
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
                    "Without https it can only name this machine.");
    }
    return url;
}

std::optional<IssuedKey> key_of_container(const HttpOptions& options) {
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
    HttpClient http(options);
    const std::string service = "the service for containers at " + url->origin();
    return key_in_json(ask_service(http, request, service).body, service);
}

std::optional<IssuedKey> key_of_instance(const HttpOptions& options) {
    if (environment_value("AWS_EC2_METADATA_DISABLED") == "true") {
        return std::nullopt;
    }
    static constexpr const char* variable = "AWS_EC2_METADATA_SERVICE_ENDPOINT";
    const std::string base = environment_value(variable).value_or("http://169.254.169.254");
    HttpOptions brief = options;
    brief.silence = std::min<std::chrono::milliseconds>(options.silence, std::chrono::seconds(2));
    HttpClient http(brief);
    HttpRequest request;
    request.is_direct = true;
    const std::string service = "the metadata service of this machine";
    const auto ask = [&](const std::string& method, const std::string& path) {
        request.method = method;
        request.url = service_url(base, variable);
        request.url.target = path;
        return ask_service(http, request, service).body;
    };
    request.headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "21600"}};
    std::string token;
    try {
        token = ask("PUT", "/latest/api/token");
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
        return std::nullopt;
    }
    request.headers = {{"x-aws-ec2-metadata-token", token}};
    const std::string roles = "/latest/meta-data/iam/security-credentials/";
    const std::string role = ask("GET", roles);
    return key_in_json(ask("GET", roles + role.substr(0, role.find('\n'))), service);
}

}  // namespace hot_backup
