// A real S3 server for tests: SeaweedFS or MinIO, over https, on the loopback interface.
//
// It has one bucket, one user, and a certificate by an authority that only this object knows. Its
// data lives in a temporary directory and outlives the server's death, not the object's. Make the
// object on the main thread (tests/harness/process.hpp).
//
// Both start in two seconds, but for a quarter of a minute after each start SeaweedFS lets writes
// wait. So the test cases of a suite should share one.
#pragma once

#include "tests/harness/network.hpp"
#include "tests/harness/port.hpp"
#include "tests/harness/process.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"

#include <array>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace harness {

enum class S3Product { seaweedfs, minio };

inline const char* product_name(S3Product product) {
    return product == S3Product::minio ? "MinIO" : "SeaweedFS";
}

class S3Server {
public:
    static bool is_installed(S3Product product = S3Product::seaweedfs);
    // Inline, since programs without Catch2 link the harness, too.
    static void skip_unless_installed(S3Product product = S3Product::seaweedfs) {
        if (!is_installed(product)) {
            skip(std::string(product_name(product)) +
                 " is not installed: tests/packages.sh needs micromamba for it");
        }
    }

    // Ready when the constructor returns. Throws Error when it does not become so.
    // `contents`: a directory for the bytes of objects, in the place of its own.
    // `host`, for MinIO only: it runs there instead of on loopback. The host outlives the server.
    explicit S3Server(S3Product product, const std::filesystem::path& contents = {},
                      const NetworkHost* host = nullptr);
    explicit S3Server(const std::filesystem::path& contents = {})
        : S3Server(S3Product::seaweedfs, contents) {}
    ~S3Server();

    std::string endpoint() const {
        return "https://" + (host_ != nullptr ? address() : "localhost") + ":" +
               std::to_string(port());
    }
    std::uint16_t port() const { return ports_.front().number(); }
    const std::filesystem::path& ca_file() const noexcept { return ca_file_; }
    static constexpr const char* bucket = "backups";
    static constexpr const char* access_key = "test-key";
    static constexpr const char* secret_key = "test-secret";
    // The one key of MinIO's key management service.
    static constexpr const char* kms_key = "test-kms-key";

    // All that a program needs to find the server as s3://backups, and nothing that would lead it
    // elsewhere.
    Environment environment() const;
    // The same for this process.
    void select() const;

    // MinIO only: runs its client `mc` as the administrator, to whom the server is "store", as in
    // {"mb", "store/other"}. Returns the output; throws Error when it fails.
    std::string administer(const std::vector<std::string>& arguments) const;
    // MinIO only: adds a user with an IAM policy in JSON. Returns environment() with that user's
    // key.
    Environment add_user(const std::string& name, const std::string& policy) const;
    static constexpr const char* user_secret = "secret-of-a-user";

    // To the server, such as SIGSTOP.
    void signal(int number) { process_->signal(number); }
    // At once, as by a power cut.
    void kill();
    // After kill(): on the same ports, with what it had.
    void start();

private:
    std::string address() const { return host_ != nullptr ? host_->address() : "127.0.0.1"; }
    std::vector<std::string> launcher() const;
    void make_certificates();
    void start_seaweedfs();
    void start_minio();
    bool make_bucket() const;

    const S3Product product_;
    const NetworkHost* host_;
    TempDir files_;
    std::filesystem::path ca_file_ = files_ / "ca.pem";
    std::filesystem::path contents_;
    std::array<Port, 8> ports_;
    std::optional<Process> process_;
};

}  // namespace harness
