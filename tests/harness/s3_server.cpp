#include "tests/harness/s3_server.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "tests/harness/http_client.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/wait.hpp"

#include <csignal>
#include <cstdlib>
#include <sstream>
#include <system_error>

namespace harness {
namespace {

// Where it is looked for: as named, in PATH, where tests/packages.sh installs it.
std::optional<std::filesystem::path> find_weed() {
    std::vector<std::filesystem::path> places{
        hot_backup::environment_value("HOT_BACKUP_TEST_WEED").value_or("")};
    std::istringstream path(hot_backup::environment_value("PATH").value_or(""));
    for (std::string directory; std::getline(path, directory, ':');) {
        places.push_back(std::filesystem::path(directory) / "weed");
    }
    places.emplace_back(cached_path("seaweedfs/bin/weed"));
    for (const auto& place : places) {
        std::error_code error;
        if (std::filesystem::is_regular_file(place, error)) {
            return place;
        }
    }
    return std::nullopt;
}

void openssl(const std::vector<std::string>& arguments) {
    const Result result = run("openssl", arguments);
    if (result.exit_code != 0) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed, "openssl: " + result.error_output);
    }
}

}  // namespace

bool S3Server::is_installed() {
    return find_weed().has_value();
}

S3Server::S3Server(const std::filesystem::path& contents)
    : contents_(contents.empty() ? files_ / "data" : contents) {
    make_certificates();
    write_file(files_ / "users.json",
               R"({"identities": [{"name": "test", "actions": ["Admin"], "credentials": [)"
               R"({"accessKey": ")" +
                   std::string(access_key) + R"(", "secretKey": ")" + secret_key + R"("}]}]})");
    std::filesystem::create_directory(files_ / "data");
    start();
}

S3Server::~S3Server() {
    kill();
    // Whatever it is told, it also listens on sockets there.
    for (const Port& port : ports_) {
        for (const char* part : {"master-grpc", "volume-grpc", "filer-grpc", "s3-grpc"}) {
            std::error_code error;
            std::filesystem::remove("/tmp/seaweedfs-" + std::string(part) + '-' +
                                        std::to_string(port.number()) + ".sock",
                                    error);
        }
    }
}

void S3Server::make_certificates() {
    const std::string key = files_ / "server.key";
    const std::string request = files_ / "server.csr";
    const std::string ca_key = files_ / "ca.key";
    openssl({"req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj",
             "/CN=an authority of this test", "-keyout", ca_key, "-out", ca_file_});
    openssl({"req", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-addext",
             "subjectAltName=DNS:localhost,IP:127.0.0.1,IP:::ffff:127.0.0.1", "-keyout", key,
             "-out", request});
    openssl({"x509", "-req", "-in", request, "-CA", ca_file_, "-CAkey", ca_key, "-CAcreateserial",
             "-days", "2", "-copy_extensions", "copy", "-out", files_ / "server.pem"});
}

Environment S3Server::environment() const {
    return {{"AWS_ENDPOINT_URL_S3", endpoint()},
            {"AWS_ENDPOINT_URL", std::nullopt},
            {"AWS_REGION", "us-east-1"},
            {"AWS_CA_BUNDLE", ca_file_},
            {"AWS_ACCESS_KEY_ID", access_key},
            {"AWS_SECRET_ACCESS_KEY", secret_key},
            {"AWS_SESSION_TOKEN", std::nullopt},
            {"AWS_PROFILE", std::nullopt},
            {"AWS_CONFIG_FILE", "/dev/null"},
            {"AWS_SHARED_CREDENTIALS_FILE", "/dev/null"},
            {"AWS_WEB_IDENTITY_TOKEN_FILE", std::nullopt},
            {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", std::nullopt},
            {"AWS_CONTAINER_CREDENTIALS_FULL_URI", std::nullopt},
            {"AWS_EC2_METADATA_DISABLED", "true"},
            {"HOT_BACKUP_S3_PATH_STYLE", std::nullopt},
            {"HOT_BACKUP_S3_LOCK", std::nullopt},
            {"HOT_BACKUP_S3_AS_OF", std::nullopt},
            {"HTTPS_PROXY", std::nullopt},
            {"https_proxy", std::nullopt}};
}

void S3Server::select() const {
    for (const auto& [name, value] : environment()) {
        if (value) {
            ::setenv(name.c_str(), value->c_str(), 1);
        } else {
            ::unsetenv(name.c_str());
        }
    }
}

void S3Server::kill() {
    process_.reset();
}

void S3Server::start() {
    const auto option = [](const std::string& name, const std::string& value) {
        return '-' + name + '=' + value;
    };
    std::vector<std::string> arguments{
        "server", "-filer", "-s3", "-s3.iam=false", "-s3.port.iceberg=0", "-master.telemetry=false",
        "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
        // Otherwise the space on the disk decides how many it makes,
        // and each bucket begins with seven.
        "-master.volumeSizeLimitMB=1024", "-volume.max=100", option("dir", contents_),
        option("master.dir", files_ / "data"), option("s3.config", files_ / "users.json"),
        option("s3.cert.file", files_ / "server.pem"), option("s3.key.file", files_ / "server.key"),
        option("s3.localSocket", files_ / "s3.sock"),
        option("filer.localSocket", files_ / "filer.sock")};
    static constexpr std::array names{"s3.port",          "filer.port",      "master.port",
                                      "volume.port",      "s3.port.grpc",    "filer.port.grpc",
                                      "master.port.grpc", "volume.port.grpc"};
    static_assert(names.size() == std::tuple_size_v<decltype(ports_)>);
    for (std::size_t n = 0; n < names.size(); ++n) {
        arguments.push_back(option(names[n], std::to_string(ports_[n].number())));
    }
    // Its log files go to TMPDIR. It knows services of AWS itself, and shall not look for them.
    process_.emplace(*find_weed(), arguments,
                     ProcessOptions{.environment = {{"AWS_EC2_METADATA_DISABLED", "true"},
                                                    {"TMPDIR", files_.path()},
                                                    {"HOME", files_.path()}},
                                    .directory = files_.path()});
    wait_for("SeaweedFS to begin", std::chrono::seconds(60), [this] {
        if (!process_->running()) {
            throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                    "SeaweedFS ended: " + process_->error_output());
        }
        return accepts_connections(port()) && make_bucket();
    });
}

bool S3Server::make_bucket() const {
    // To the server a bucket is a directory of its own file system.
    try {
        const auto answer = HttpClient(ports_[1].number(), std::nullopt)
                                .request("POST", "/buckets/" + std::string(bucket) + '/');
        return answer.status == 201 || answer.status == 409;  // made, or there already
    } catch (const hot_backup::Error&) {
        return false;
    }
}

}  // namespace harness
