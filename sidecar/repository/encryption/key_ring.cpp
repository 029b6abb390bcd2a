#include "sidecar/repository/encryption/key_ring.hpp"

#include "sidecar/base/json_fields.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/encryption/key_wrapping.hpp"
#include "sidecar/repository/encryption/password.hpp"
#include "sidecar/repository/format/checksummed_text.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

constexpr std::string_view ring_format = "rabbitmq-hot-backup keys";
constexpr unsigned ring_version = 1;
constexpr std::array<const char*, 2> ring_files{"ring", "ring.copy"};
constexpr std::size_t name_bytes = 4;
constexpr std::size_t password_salt_size = 16;
// The highest scrypt cost accepted from an untrusted ring: a gigabyte for a few seconds.
constexpr ScryptCost most_cost{std::uint64_t{1} << 20, 8, 16};

std::string bytes_field(const Fields& fields, const char* key, std::size_t size) {
    std::string bytes(size, '\0');
    if (!decode_hex(fields.text(key), bytes)) {
        throw BadField("\"" + std::string(key) + "\" does not have " + std::to_string(2 * size) +
                       " hexadecimal digits");
    }
    return bytes;
}

std::string name_of_key(std::string_view public_key) {
    return to_hex(sha256(public_key).substr(0, name_bytes));
}

OrderedJson ring_key_json(const RingKey& key) {
    OrderedJson json{
        {"key", key.name}, {"created", to_text(key.created)}, {"public", to_hex(key.public_key)}};
    if (key.password) {
        json["scrypt"] = {{"salt", to_hex(key.password->salt)},
                          {"n", key.password->cost.n},
                          {"r", key.password->cost.r},
                          {"p", key.password->cost.p}};
    }
    json["masters"] = OrderedJson::array();
    for (const RingKey::Wrapped& wrapped : key.masters) {
        OrderedJson master{{"master", wrapped.master}};
        if (!wrapped.from.empty()) {
            master["from"] = to_hex(wrapped.from);
        }
        master["nonce"] = to_hex(wrapped.nonce);
        master["sealed"] = to_hex(wrapped.sealed);
        json["masters"].push_back(std::move(master));
    }
    return json;
}

PasswordRecipe recipe_of(const Fields& fields) {
    PasswordRecipe recipe{bytes_field(fields, "salt", password_salt_size),
                          {fields.number("n", most_cost.n), fields.number("r", most_cost.r),
                           fields.number("p", most_cost.p)}};
    if (recipe.cost.n < 2 || (recipe.cost.n & (recipe.cost.n - 1)) != 0 || recipe.cost.r == 0 ||
        recipe.cost.p == 0) {
        throw BadField("\"scrypt\" has invalid parameters");
    }
    return recipe;
}

// Releases before 1.0.0 stretched a password as it was given, with N = 2^16. All later ones
// normalize it, and use a higher N.
bool predates_normalization(const PasswordRecipe& recipe) {
    return recipe.cost.n <= std::uint64_t{1} << 16;
}

RingKey ring_key_of(const Fields& fields) {
    RingKey key;
    key.name = fields.text("key");
    key.created = fields.time("created");
    key.public_key = bytes_field(fields, "public", Secret::size);
    if (key.name != name_of_key(key.public_key)) {
        throw BadField("\"key\" is not the name of the public key");
    }
    if (fields.has("scrypt")) {
        key.password = recipe_of(fields.object("scrypt"));
    }
    for (const JsonValue& item : fields.array("masters")) {
        const Fields master(item);
        key.masters.push_back(
            {static_cast<std::uint32_t>(master.number("master", UINT32_MAX)),
             master.has("from") ? bytes_field(master, "from", Secret::size) : std::string(),
             bytes_field(master, "nonce", AuthenticatedCipher::nonce_size),
             bytes_field(master, "sealed", Secret::size + AuthenticatedCipher::tag_size)});
    }
    if (key.masters.empty()) {
        throw BadField("a key has no master key");
    }
    return key;
}

}  // namespace

OpeningKey new_password_key(std::string_view password) {
    PasswordRecipe recipe{random_bytes(password_salt_size), {}};
    const Secret secret = stretch_password(canonical_password(password), recipe.salt, recipe.cost);
    return {secret, std::move(recipe)};
}

std::string key_name(const Secret& secret) {
    return name_of_key(KeyPairOfKey(secret).public_key());
}

KeyRing::KeyRing(const OpeningKey& first) {
    add(first, {{1, Secret::random()}});
}

KeyRing::KeyRing(FileSystem& file_system, const Path& keys) {
    std::array<std::optional<KeyRing>, ring_files.size()> found;
    std::optional<Error> error;
    for (std::size_t file = 0; file < ring_files.size(); ++file) {
        try {
            found[file] = read(file_system, keys / ring_files[file]);
        } catch (const Error& failed) {
            if (!is_damage(failed) && failed.code() != ErrorCode::not_found) {
                throw;
            }
            error = error.value_or(failed);
        }
    }
    auto& [one, two] = found;
    if (!one && !two) {
        throw Error(ErrorCode::damaged, error->what(),
                    "Restore the directory " + keys.string() +
                        " from a copy of the repository: no backup can be decrypted without it.");
    }
    const bool both = one && two;
    const bool differ = both && one->text() != two->text();
    *this = !two || (one && one->change_ >= two->change_) ? std::move(*one) : std::move(*two);
    problem_ = !both ? error->what() : differ ? "one of two files in keys/ is older" : "";
}

KeyRing KeyRing::read(FileSystem& file_system, const Path& file) {
    ChecksummedTextReader reader(file, read_current(file_system, file));
    KeyRing ring;
    try {
        const Fields head = parse_object(read_format_line(reader, ring_format, ring_version));
        ring.change_ = head.number("change");
        while (const auto line = reader.next_line()) {
            ring.keys_.push_back(ring_key_of(parse_object(*line)));
        }
        if (ring.keys_.empty()) {
            throw BadField("it has no key");
        }
        return ring;
    } catch (const BadField& bad) {
        throw reader.damaged(bad.what());
    }
}

std::string KeyRing::text() const {
    std::string text =
        to_line(
            OrderedJson{{"format", ring_format}, {"version", ring_version}, {"change", change_}}) +
        '\n';
    for (const RingKey& key : keys_) {
        text += to_line(ring_key_json(key)) + '\n';
    }
    return seal(std::move(text));
}

std::optional<KeyRing::Opened> KeyRing::open(const Secret& secret) const {
    const KeyPairOfKey pair(secret);
    const auto key = std::ranges::find(keys_, pair.public_key(), &RingKey::public_key);
    if (key == keys_.end()) {
        return std::nullopt;
    }
    return Opened{key->name, unwrap_masters(*key, pair)};
}

std::optional<KeyRing::Opened> KeyRing::open_with_password(std::string_view password) const {
    const std::string canonical = canonical_password(password);
    for (const std::string& variant : password_variants(password)) {
        for (const RingKey& key : keys_) {
            if (!key.password || (variant != canonical && !predates_normalization(*key.password))) {
                continue;
            }
            const KeyPairOfKey pair(
                stretch_password(variant, key.password->salt, key.password->cost));
            if (pair.public_key() == key.public_key) {
                auto masters = unwrap_masters(key, pair);
                return Opened{key.name, std::move(masters)};
            }
        }
    }
    return std::nullopt;
}

bool KeyRing::has_password() const {
    return std::ranges::any_of(keys_, [](const RingKey& key) { return key.password.has_value(); });
}

std::string KeyRing::add(const OpeningKey& opening, const MasterKeys& masters) {
    const KeyPairOfKey pair(opening.secret);
    RingKey key{name_of_key(pair.public_key()), now(), pair.public_key(), opening.password, {}};
    if (std::ranges::contains(keys_, key.name, &RingKey::name)) {
        throw Error(ErrorCode::failed, "the repository already has this key",
                    "Name another file. If it does not exist, a new key is generated.");
    }
    for (const auto& [number, master] : masters) {
        key.masters.push_back(wrap_master(pair, number, master));
    }
    keys_.push_back(std::move(key));
    return keys_.back().name;
}

void KeyRing::remove(std::string_view name) {
    std::erase_if(keys_, [&](const RingKey& key) { return key.name == name; });
}

void KeyRing::rotate(MasterKeys& masters) {
    const auto [last, before] = *masters.rbegin();
    const Secret master = Secret::random();
    for (RingKey& key : keys_) {
        key.masters.push_back(wrap_master(key.public_key, last + 1, master, before));
    }
    masters.emplace(last + 1, master);
}

void KeyRing::write(FileSystem& file_system, const Path& keys) {
    ++change_;
    for (const char* name : ring_files) {
        const auto file = file_system.new_file(keys / name);
        file->append(text());
        file->commit();
    }
    problem_.clear();
}

}  // namespace hot_backup
