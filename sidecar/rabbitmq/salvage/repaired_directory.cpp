#include "sidecar/rabbitmq/salvage/repaired_directory.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::uint64_t size_of_piece(const FilePiece& piece) {
    if (const auto* bytes = std::get_if<std::string>(&piece)) {
        return bytes->size();
    }
    const auto* range = std::get_if<FileRange>(&piece);
    return range != nullptr ? range->size : std::get<ZeroBytes>(piece).size;
}

// The entries of a map by path that are below `directory`.
template <class Map>
auto entries_below(Map& by_path, std::string_view directory) {
    if (directory.empty()) {
        return std::pair(by_path.begin(), by_path.end());
    }
    const std::string prefix(directory);
    return std::pair(by_path.lower_bound(prefix + '/'),
                     by_path.lower_bound(prefix + static_cast<char>('/' + 1)));
}

}  // namespace

void RepairedDirectory::replace(const std::string& path, std::vector<FilePiece> pieces) {
    Replacement replacement{std::move(pieces), {}};
    for (const auto& piece : replacement.pieces) {
        replacement.ends.push_back(replacement.size() + size_of_piece(piece));
    }
    replaced_.insert_or_assign(path, std::move(replacement));
}

void RepairedDirectory::remove(const std::string& path) {
    const auto [first, last] = entries_below(replaced_, path);
    replaced_.erase(first, last);
    replaced_.erase(path);
    removed_.insert(path);
}

void RepairedDirectory::move_directory(const std::string& from, const std::string& to) {
    for (const auto& file : list(from)) {
        const auto found = replaced_.find(file.path);
        replace(to + file.path.substr(from.size()),
                found != replaced_.end()
                    ? found->second.pieces
                    : std::vector<FilePiece>{FileRange{file.path, 0, file.size}});
    }
    remove(from);
}

bool RepairedDirectory::is_unchanged(std::string_view path) const {
    for (auto end = path.find('/'); end != std::string_view::npos; end = path.find('/', end + 1)) {
        if (removed_.contains(path.substr(0, end))) {
            return false;
        }
    }
    return !removed_.contains(path) && !replaced_.contains(path);
}

std::vector<DataFile> RepairedDirectory::replaced_files() const {
    std::vector<DataFile> files;
    for (const auto& [path, replacement] : replaced_) {
        files.push_back({path, replacement.size()});
    }
    return files;
}

std::vector<DataFile> RepairedDirectory::list(std::string_view directory) const {
    auto files = original_.list(directory);
    std::erase_if(files, [this](const DataFile& file) { return !is_unchanged(file.path); });
    for (auto [entry, last] = entries_below(replaced_, directory); entry != last; ++entry) {
        files.push_back({entry->first, entry->second.size()});
    }
    std::ranges::sort(files, {}, &DataFile::path);
    return files;
}

std::optional<DataFile> RepairedDirectory::find(std::string_view path) const {
    if (const auto found = replaced_.find(path); found != replaced_.end()) {
        return DataFile{found->first, found->second.size()};
    }
    return is_unchanged(path) ? original_.find(path) : std::nullopt;
}

bool RepairedDirectory::has_directory(std::string_view directory) const {
    const auto [first, last] = entries_below(replaced_, directory);
    return first != last || (is_unchanged(directory) && original_.has_directory(directory));
}

std::string_view RepairedDirectory::read(const DataFile& file, std::uint64_t offset,
                                         std::uint64_t size) {
    const auto found = replaced_.find(file.path);
    if (found == replaced_.end()) {
        return original_.read(file, offset, size);
    }
    const auto& [pieces, ends] = found->second;
    buffer_.clear();
    auto number = static_cast<std::size_t>(std::ranges::upper_bound(ends, offset) - ends.begin());
    for (; number < pieces.size() && size > 0; ++number) {
        const auto begin = number == 0 ? 0 : ends[number - 1];
        const auto taken = std::min(size, ends[number] - offset);
        append(pieces[number], offset - begin, taken);
        offset += taken;
        size -= taken;
    }
    return buffer_;
}

void RepairedDirectory::append(const FilePiece& piece, std::uint64_t offset, std::uint64_t size) {
    if (const auto* bytes = std::get_if<std::string>(&piece)) {
        buffer_.append(*bytes, offset, size);
    } else if (const auto* range = std::get_if<FileRange>(&piece)) {
        buffer_ +=
            original_.read(original_.find(range->path).value(), range->offset + offset, size);
    } else {
        buffer_.append(size, '\0');
    }
}

}  // namespace hot_backup
