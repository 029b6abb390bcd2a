#include "tests/harness/s3_server.hpp"

#include "sidecar/base/error.hpp"
#include "tests/harness/http_client.hpp"
#include "tests/harness/programs.hpp"
#include "tests/harness/wait.hpp"

#include <csignal>
#include <cstdlib>
#include <system_error>

namespace harness {
namespace {

std::optional<std::filesystem::path> find_weed() {
    return find_program("weed", "seaweedfs", "HOT_BACKUP_TEST_WEED");
}

std::optional<std::filesystem::path> find_minio() {
    return find_program("minio", "minio", "HOT_BACKUP_TEST_MINIO");
}

// Beside the server: the `mc` in PATH is usually Midnight Commander.
std::filesystem::path minio_client() {
    return find_minio().value().parent_path() / "mc";
}

void openssl(const std::vector<std::string>& arguments) {
    const Result result = run("openssl", arguments);
    if (result.exit_code != 0) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed, "openssl: " + result.error_output);
    }
}

}  // namespace

bool S3Server::is_installed(S3Product product) {
    return product == S3Product::minio ? find_minio() && std::filesystem::exists(minio_client())
                                       : find_weed().has_value();
}

S3Server::S3Server(S3Product product, const std::filesystem::path& contents,
                   const NetworkHost* host)
    : product_(product), host_(host), contents_(contents.empty() ? files_ / "data" : contents) {
    make_certificates();
    std::filesystem::create_directory(files_ / "data");
    start();
}

S3Server::~S3Server() {
    kill();
    // Whatever it is told, SeaweedFS also listens on sockets there.
    for (const Port& port : ports_) {
        for (const char* part : {"master-grpc", "volume-grpc", "filer-grpc", "s3-grpc"}) {
            std::error_code error;
            std::filesystem::remove("/tmp/seaweedfs-" + std::string(part) + '-' +
                                        std::to_string(port.number()) + ".sock",
                                    error);
        }
    }
}

std::vector<std::string> S3Server::launcher() const {
    return host_ != nullptr ? host_->launcher() : std::vector<std::string>{};
}

void S3Server::make_certificates() {
    const std::string key = files_ / "server.key";
    const std::string request = files_ / "server.csr";
    const std::string ca_key = files_ / "ca.key";
    openssl({"req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj",
             "/CN=an authority of this test", "-keyout", ca_key, "-out", ca_file_});
    openssl({"req", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-addext",
             "subjectAltName=DNS:localhost,IP:" + address() + ",IP:::ffff:127.0.0.1", "-keyout",
             key, "-out", request});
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
            {"RABBITMQ_HOT_BACKUP_UNENCRYPTED", "true"},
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
    if (product_ == S3Product::minio) {
        start_minio();
    } else {
        start_seaweedfs();
    }
    const std::string name = product_name(product_);
    wait_for(name + " to begin", std::chrono::seconds(60), [&] {
        if (!process_->running()) {
            throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                    name + " ended: " + process_->error_output());
        }
        const Visit visit(host_);
        return accepts_connections(port()) && make_bucket();
    });
}

void S3Server::start_seaweedfs() {
    write_file(files_ / "users.json",
               R"({"identities": [{"name": "test", "actions": ["Admin"], "credentials": [)"
               R"({"accessKey": ")" +
                   std::string(access_key) + R"(", "secretKey": ")" + secret_key + R"("}]}]})");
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
}

void S3Server::start_minio() {
    const auto certificates = files_ / "certificates";
    std::filesystem::create_directory(certificates);
    write_file(certificates / "public.crt", read_file(files_ / "server.pem"));
    write_file(certificates / "private.key", read_file(files_ / "server.key"));
    const std::string key_in_base64 = std::string(43, 'A') + '=';
    process_.emplace(
        *find_minio(),
        std::vector<std::string>{"server", "--quiet", "--certs-dir", certificates, "--address",
                                 (host_ != nullptr ? ":" : "127.0.0.1:") + std::to_string(port()),
                                 contents_},
        ProcessOptions{
            .environment = {{"MINIO_ROOT_USER", access_key},
                            {"MINIO_ROOT_PASSWORD", secret_key},
                            {"MINIO_KMS_SECRET_KEY", std::string(kms_key) + ':' + key_in_base64},
                            {"MINIO_UPDATE", "off"},
                            {"MINIO_CALLHOME_ENABLE", "off"},
                            {"MINIO_BROWSER", "off"},
                            {"HOME", files_.path()}},
            .directory = files_.path(),
            .launcher = launcher()});
}

std::string S3Server::administer(const std::vector<std::string>& arguments) const {
    const std::string url = "https://" + std::string(access_key) + ':' + secret_key + '@' +
                            address() + ':' + std::to_string(port());
    const Result result = run(minio_client(), arguments,
                              {.environment = {{"MC_HOST_store", url},
                                               {"MC_CONFIG_DIR", files_ / "mc"},
                                               {"MC_UPDATE", "off"},
                                               {"SSL_CERT_FILE", ca_file_},
                                               {"HOME", files_.path()}},
                               .launcher = launcher()});
    if (result.exit_code != 0) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                "mc: " + result.output + result.error_output);
    }
    return result.output;
}

Environment S3Server::add_user(const std::string& name, const std::string& policy) const {
    write_file(files_ / "policy", policy);
    administer({"admin", "policy", "create", "store", name, files_ / "policy"});
    administer({"admin", "user", "add", "store", name, user_secret});
    administer({"admin", "policy", "attach", "store", name, "--user", name});
    Environment of_user = environment();
    of_user["AWS_ACCESS_KEY_ID"] = name;
    of_user["AWS_SECRET_ACCESS_KEY"] = user_secret;
    return of_user;
}

bool S3Server::make_bucket() const {
    try {
        if (product_ == S3Product::minio) {
            administer({"mb", "--ignore-existing", "store/" + std::string(bucket)});
            return true;
        }
        // To SeaweedFS a bucket is a directory of its own file system.
        const auto answer = HttpClient(ports_[1].number(), std::nullopt)
                                .request("POST", "/buckets/" + std::string(bucket) + '/');
        return answer.status == 201 || answer.status == 409;  // made, or there already
    } catch (const hot_backup::Error&) {
        return false;
    }
}

}  // namespace harness
