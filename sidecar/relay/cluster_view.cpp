#include "sidecar/relay/cluster_view.hpp"

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/cluster_parts.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {
namespace {

bool is_partly_deleted(const Repository& member, const std::string& id,
                       const std::vector<Repository>& all) {
    try {
        return std::ranges::any_of(
            place_parts(all, id, member.read_cluster(id)),
            [](const PlacedPart& placed) { return placed.state == PartState::missing; });
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
        // Whoever reads the backup reports any other error.
        return error.code() == ErrorCode::not_found;
    }
}

}  // namespace

ClusterView::ClusterView(const Path& directory, std::optional<Repository> own,
                         const std::vector<Repository>& members)
    : own_(std::move(own)),
      view_(Repository::view(*this, absolute_directory(directory), own_ ? &*own_ : nullptr)) {
    auto all = members;
    if (own_) {
        all.insert(all.begin(), *own_);
    }
    for (const Repository& member : members) {
        borrow_from(member, all);
    }
}

void ClusterView::borrow_from(const Repository& member, const std::vector<Repository>& all) {
    std::optional<AnnotationIndex> annotations;
    for (const std::string& id : member.clusters()) {
        if (lenders_.contains(view_.cluster_path(id)) || (own_ && own_->has_backup(id)) ||
            is_partly_deleted(member, id, all)) {
            continue;
        }
        lenders_.emplace(view_.cluster_path(id), member);
        if (!annotations) {
            annotations.emplace(member);
        }
        const auto& names = annotations->names();
        for (auto name = std::ranges::lower_bound(names, id);
             name != names.end() && name->starts_with(id); ++name) {
            lenders_.emplace(view_.annotations() / *name, member);
        }
    }
}

FileSystem& ClusterView::own() const {
    if (!own_) {
        throw SystemError(ENOENT, "open repository", view_.directory());
    }
    return own_->file_system();
}

std::pair<FileSystem&, Path> ClusterView::locate(const Path& path) const {
    const auto found = lenders_.find(path);
    if (found == lenders_.end()) {
        return {own(), path};
    }
    const Repository& lender = found->second;
    return {lender.file_system(), lender.directory() / path.lexically_relative(view_.directory())};
}

std::optional<FileStatus> ClusterView::status(const Path& path) {
    if (own_ || lenders_.contains(path)) {
        const auto [file_system, there] = locate(path);
        if (const auto found = file_system.status(there)) {
            return found;
        }
    }
    if (path == view_.cluster_manifests() || path == view_.annotations() ||
        (!own_ && (path == view_.manifests() || path == view_.packs()))) {
        return FileStatus{FileStatus::Type::directory, 0, {}};
    }
    return std::nullopt;
}

std::vector<std::string> ClusterView::list(const Path& directory) {
    std::set<std::string> names;
    if (own_ && own().status(directory)) {
        std::ranges::copy(own().list(directory), std::inserter(names, names.end()));
    }
    for (const auto& [path, lender] : lenders_) {
        if (path.parent_path() == directory) {
            names.insert(path.filename());
        }
    }
    return {names.begin(), names.end()};
}

std::unique_ptr<OpenFile> ClusterView::open(const Path& path, OpenMode mode) {
    const auto [file_system, there] = locate(path);
    return file_system.open(there, mode);
}

std::unique_ptr<NewFile> ClusterView::new_file(const Path& path, Writers writers) {
    const auto [file_system, there] = locate(path);
    return file_system.new_file(there, writers);
}

}  // namespace hot_backup
