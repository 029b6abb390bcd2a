#include "sidecar/repository/encryption/key_wrapping.hpp"

namespace hot_backup {
namespace {

constexpr std::string_view master_purpose = "rabbitmq-hot-backup master key ";

Secret wrapping_key(const std::string& material, const std::string& salt, std::uint32_t number) {
    return derive_key(material, salt, std::string(master_purpose) + std::to_string(number));
}

std::string shared_material(const Secret& own, const std::string& other, const Secret& before) {
    return std::string(agree(own, other).bytes()).append(before.bytes());
}

RingKey::Wrapped wrap_with(const Secret& key, std::uint32_t number, std::string from,
                           const Secret& master) {
    RingKey::Wrapped wrapped{
        number, std::move(from), random_bytes(AuthenticatedCipher::nonce_size), {}};
    wrapped.sealed.resize(Secret::size + AuthenticatedCipher::tag_size);
    AuthenticatedCipher(key).seal(wrapped.nonce, {}, master.bytes(), wrapped.sealed.data());
    return wrapped;
}

}  // namespace

KeyPairOfKey::KeyPairOfKey(const Secret& secret)
    : secret_(secret),
      private_(derive_key(secret.bytes(), {}, "rabbitmq-hot-backup pair of keys")),
      public_(public_key_of(private_)) {}

RingKey::Wrapped wrap_master(const KeyPairOfKey& key, std::uint32_t number, const Secret& master) {
    return wrap_with(wrapping_key(std::string(key.secret().bytes()), key.public_key(), number),
                     number, {}, master);
}

RingKey::Wrapped wrap_master(const std::string& public_key, std::uint32_t number,
                             const Secret& master, const Secret& before) {
    const Secret once = Secret::random();
    const std::string from = public_key_of(once);
    return wrap_with(
        wrapping_key(shared_material(once, public_key, before), from + public_key, number), number,
        from, master);
}

MasterKeys unwrap_masters(const RingKey& key, const KeyPairOfKey& pair) {
    MasterKeys masters;
    for (const RingKey::Wrapped& wrapped : key.masters) {
        const auto before = masters.find(wrapped.master - 1);
        std::string master(Secret::size, '\0');
        const bool fits = wrapped.from.empty() || before != masters.end();
        if (!fits || !AuthenticatedCipher(
                          wrapped.from.empty()
                              ? wrapping_key(std::string(pair.secret().bytes()), pair.public_key(),
                                             wrapped.master)
                              : wrapping_key(shared_material(pair.private_key(), wrapped.from,
                                                             before->second),
                                             wrapped.from + pair.public_key(), wrapped.master))
                          .open(wrapped.nonce, {}, wrapped.sealed, master.data())) {
            throw Error(ErrorCode::damaged,
                        "master key " + std::to_string(wrapped.master) + " of key " + key.name +
                            " was not created with a key of this repository",
                        "The repository's keys/ directory was tampered with. Restore it from a "
                        "copy, and find out who changed it.");
        }
        masters.emplace(wrapped.master, Secret(master));
    }
    return masters;
}

}  // namespace hot_backup
