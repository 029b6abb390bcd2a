#include "sidecar/rabbitmq/queue/ra_tables.hpp"

#include "sidecar/rabbitmq/dets.hpp"
#include "sidecar/rabbitmq/queue/ra_terms.hpp"

namespace hot_backup {
namespace {

constexpr std::uint64_t largest_ra_table = std::uint64_t{1} << 28U;

// Up to Erlang 25, an atom is in Latin-1 if it can be.
std::string utf8_of_atom(erlang::TermView atom) {
    if (!atom.bytes().starts_with('d')) {
        return std::string(atom.atom());
    }
    return erlang::decode_item(atom.bytes()).as<erlang::Atom>()->name;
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
    const auto state = dets_state(file);
    table.damaged = state == DetsState::invalid;
    if (state == DetsState::closed) {
        std::size_t indexed = 0;
        table.closed = ra_decodes([&] { indexed = objects_of_dets_set(file).size(); }) &&
                       indexed == rows && indexed == dets_object_count(file);
        table.damaged = !table.closed;
    }
    table.usable = !table.damaged;
    return table;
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
