#include "sidecar/rabbitmq/salvage/ra_tables.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/crypto.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/message/retained_store.hpp"
#include "sidecar/rabbitmq/salvage/ra_terms.hpp"

#include <bit>

namespace hot_backup {
namespace {

constexpr std::uint64_t dets_cookie = 0xABCDEF;
constexpr std::uint64_t dets_in_use = 0x12345678;
// After the header, and the hash index of an empty table.
constexpr std::size_t dets_first_block = 5432;
constexpr std::uint64_t largest_ra_table = std::uint64_t{1} << 28U;

std::uint64_t dets_word(std::string_view file, std::size_t offset) {
    return from_big_endian(file.substr(offset, 4));
}

bool has_dets_header(std::string_view file) {
    if (file.size() < dets_first_block || dets_word(file, 4) != dets_cookie ||
        dets_word(file, 8) > 1 || dets_word(file, 16) != 9) {
        return false;
    }
    const auto digest = file.substr(168, 16);
    return digest == std::string(16, '\0') || digest == md5(file.substr(12, 156));
}

// Finds the blocks `Size:32 InUse:32` without the index, as Erlang's repair does. Each object in a
// block follows a size that includes itself.
std::vector<std::string_view> scan_dets_objects(std::string_view file) {
    std::vector<std::string_view> objects;
    for (std::size_t at = dets_first_block; at + 8 <= file.size(); at += 16) {
        if (dets_word(file, at + 4) != dets_in_use) {
            continue;
        }
        const auto block = file.substr(at, dets_word(file, at));
        std::size_t used = 8;
        while (used + 4 < block.size() && block[used + 4] == erlang::version_byte) {
            const auto size = dets_word(block, used);
            if (size <= 4 || size > block.size() - used) {
                break;
            }
            objects.push_back(block.substr(used + 4, size - 4));
            used += size;
        }
        at += (used - 1) / 16 * 16;
    }
    return objects;
}

// Up to Erlang 25, an atom is in Latin-1 if it can be.
std::string utf8_of_atom(erlang::TermView atom) {
    if (!atom.bytes().starts_with('d')) {
        return std::string(atom.atom());
    }
    std::string name;
    for (const char c : atom.atom()) {
        append_utf8(name, static_cast<unsigned char>(c));
    }
    return name;
}

template <class Row, class Add>
RaTable<Row> read_ra_table(DataDirectory& data, const std::string& path, const Add& add) {
    RaTable<Row> table{path};
    const auto found = data.find(path);
    if (!found || found->size == 0) {
        return table;
    }
    const auto file = data.read(*found, 0, largest_ra_table);
    const auto objects = scan_dets_objects(file);
    std::size_t rows = 0;
    for (const auto object : objects) {
        rows +=
            ra_decodes([&] { add(table.rows, erlang::TermView::of_message(object)); }) ? 1U : 0U;
    }
    table.damaged = !has_dets_header(file);
    if (!table.damaged && dets_word(file, 8) == 1) {
        std::size_t indexed = 0;
        table.closed = ra_decodes([&] { indexed = objects_of_dets_set(file).size(); }) &&
                       indexed == rows && indexed == dets_word(file, 32);
        table.damaged = !table.closed;
    }
    table.usable = !table.damaged;
    return table;
}

std::string unclosed_dets_set(const std::vector<erlang::Term>& rows) {
    std::string file;
    const std::uint64_t count = rows.size();
    // Free lists, cookie, closed, type, version, M, next, key position, objects, keys, fewest and
    // most slots, hash method, N.
    for (const auto word : std::initializer_list<std::uint64_t>{
             0, dets_cookie, 0, 1, 9, 256, 256, 1, count, count, 256, 1U << 25U, 1, 0}) {
        append_big_endian(file, word, 4);
    }
    file.resize(dets_first_block);
    for (const auto& row : rows) {
        const auto object = ra_external(row);
        auto block = to_big_endian(object.size() + 12, 4) + to_big_endian(dets_in_use, 4) +
                     to_big_endian(object.size() + 4, 4) + object;
        block.resize(std::bit_ceil(block.size()));
        file += block;
    }
    return file;
}

}  // namespace

RaNames read_ra_names(DataDirectory& data, const std::string& directory) {
    return read_ra_table<std::string>(data, directory + "/names.dets",
                                      [](auto& rows, erlang::TermView row) {
                                          const auto name = utf8_of_atom(row[0]);
                                          rows[std::string(row[1].binary())] = name;
                                      });
}

RaMeta read_ra_meta(DataDirectory& data, const std::string& directory) {
    return read_ra_table<RaProgress>(
        data, directory + "/meta.dets", [](auto& rows, erlang::TermView row) {
            const auto number = [](erlang::TermView term) {
                return term.is_atom("undefined") ? 0 : static_cast<std::uint64_t>(term.integer());
            };
            const RaProgress progress{number(row[1]), number(row[3]),
                                      row[2].is_atom("undefined") ? "" : utf8_of_atom(row[2][0])};
            rows[std::string(row[0].binary())] = progress;
        });
}

std::string ra_names_file(const std::map<std::string, std::string>& rows) {
    std::vector<erlang::Term> terms;
    for (const auto& [uid, name] : rows) {
        terms.push_back(erlang::tuple({erlang::atom(name), erlang::binary(uid)}));
    }
    return unclosed_dets_set(terms);
}

std::string ra_meta_file(const std::map<std::string, RaProgress>& rows) {
    std::vector<erlang::Term> terms;
    for (const auto& [uid, row] : rows) {
        terms.push_back(erlang::tuple({erlang::binary(uid), erlang::integer(row.term),
                                       erlang::atom("undefined"), erlang::integer(row.applied)}));
    }
    return unclosed_dets_set(terms);
}

}  // namespace hot_backup
