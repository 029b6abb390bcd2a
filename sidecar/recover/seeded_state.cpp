#include "sidecar/recover/seeded_state.hpp"

#include "sidecar/definitions/definition_comparison.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

constexpr std::string_view administrator_tag = "administrator";

// The declaration of a user is {user, Name, Properties}, and that of a vhost is alike.
erlang::Map declared_properties(const Definition& definition) {
    return *definition.declaration.element(2)->as<erlang::Map>();
}

std::string declared_tags(const Definition& user) {
    return declared_properties(user).find("tags")->as<erlang::Binary>()->bytes;
}

bool is_administrator(const Definition& user) {
    return (',' + declared_tags(user) + ',').contains(',' + std::string(administrator_tag) + ',');
}

erlang::Term as_administrator(const Definition& user) {
    auto properties = declared_properties(user);
    const auto tags = declared_tags(user);
    for (auto& [key, value] : properties.pairs) {
        if (key.is_atom("tags")) {
            value =
                erlang::binary(std::string(administrator_tag) + (tags.empty() ? "" : ",") + tags);
        }
    }
    return erlang::tuple({erlang::atom("user"), *user.declaration.element(1), properties});
}

class SeedPlanner {
public:
    SeedPlanner(const DefinitionSet& backup, const DefinitionSet& live, const Seeds& seeds,
                const SeedWishes& wishes)
        : backup_(backup), live_(live), seeds_(seeds), wishes_(wishes) {}

    SeedChanges plan() && {
        if (live_.contains(user_) && seeds_.has_seeded_password) {
            plan_user();
        }
        if (live_.contains(vhost_) && wishes_.includes_vhost) {
            plan_vhost();
        }
        return std::move(changes_);
    }

private:
    void plan_user() {
        const auto wanted = backup_.find(user_);
        const bool is_in_backup = wanted != backup_.end();
        if (is_in_backup && wanted->second.declaration == live_.at(user_).declaration) {
            plan_permission();
        } else if (!seeds_.is_password_common) {
            keeps_user_ = true;
            changes_.kept.push_back(
                describe(user_) + (is_in_backup ? " keeps its own password" : " stays") +
                ", because this broker's configuration sets it, and a platform may depend on it");
        } else if (is_in_backup) {
            overwrite_user(wanted->second);
            plan_permission();
        } else if (wishes_.is_backup_complete && provide_other_administrator()) {
            changes_.removes_user = true;
            changes_.changed.push_back(describe(user_) + " is deleted, as in the backup");
        } else {
            keeps_user_ = true;
            changes_.kept.push_back(describe(user_) +
                                    " stays with its first password, because no other "
                                    "administrator is certain to exist");
        }
    }

    void overwrite_user(const Definition& wanted) {
        const bool loses_last_administrator =
            !is_administrator(wanted) && !provide_other_administrator();
        if (loses_last_administrator) {
            changes_.kept.push_back(describe(user_) +
                                    " stays an administrator, because there is no other");
        }
        changes_.declarations.push_back(loses_last_administrator ? as_administrator(wanted)
                                                                 : wanted.declaration);
        changes_.changed.push_back(describe(user_) + " takes the backup's password");
    }

    // Declares one of the backup's if necessary, so that no interruption leaves the broker without.
    bool provide_other_administrator() {
        const auto is_other_administrator = [&](const DefinitionSet::value_type& user) {
            return user.first != user_ && is_administrator(user.second);
        };
        if (!is_administrator(live_.at(user_)) ||
            std::ranges::any_of(in_category(live_, Category::users), is_other_administrator)) {
            return true;
        }
        const auto users = in_category(backup_, Category::users);
        const auto missing = std::ranges::find_if(users, [&](const auto& user) {
            return is_other_administrator(user) && !live_.contains(user.first);
        });
        if (missing != users.end()) {
            changes_.declarations.push_back(missing->second.declaration);
        }
        return missing != users.end();
    }

    void plan_permission() {
        const DefinitionKey key{Category::permissions, seeds_.vhost, seeds_.user, seeds_.user};
        const auto present = live_.find(key);
        const auto wanted = backup_.find(key);
        if (present == live_.end() || !wishes_.includes_vhost) {
            return;
        }
        if (wanted == backup_.end()) {
            changes_.removes_permission = wishes_.is_backup_complete;
        } else if (wanted->second.declaration != present->second.declaration) {
            changes_.declarations.push_back(wanted->second.declaration);
        }
    }

    void plan_vhost() {
        const auto& present = live_.at(vhost_);
        if (!is_as_seeded(present)) {
            return;
        }
        if (const auto wanted = backup_.find(vhost_); wanted != backup_.end()) {
            overwrite_vhost(wanted->second, present);
        } else if (wishes_.is_backup_complete && !keeps_user_ && is_vhost_unused()) {
            changes_.removes_vhost = true;
            changes_.changed.push_back(describe(vhost_) + " is deleted, as in the backup");
        }
    }

    bool is_as_seeded(const Definition& vhost) const {
        const auto metadata = part_of(vhost.text, "metadata");
        const auto type = assumed_queue_type(vhost);
        return metadata.value("description", Json()) == "Default virtual host" &&
               metadata.value("tags", Json()).empty() &&
               (type == "classic" || type == seeds_.queue_type);
    }

    void overwrite_vhost(const Definition& wanted, const Definition& present) {
        const bool changes_type =
            !wishes_.keeps_queue_type && assumed_queue_type(wanted) != assumed_queue_type(present);
        if (!changes_type && are_equivalent(Category::vhosts, wanted, present)) {
            return;
        }
        auto metadata = declared_properties(wanted);
        std::erase_if(metadata.pairs, [&](const auto& pair) {
            return !changes_type && pair.first.is_atom("default_queue_type");
        });
        changes_.declarations.push_back(erlang::tuple(
            {erlang::atom("vhost_metadata"), erlang::binary(seeds_.vhost), std::move(metadata)}));
        changes_.changed.push_back(describe(vhost_) + " takes the backup's settings");
    }

    // The backup lacks the vhost, so any permission but the seeded one was granted here.
    bool is_vhost_unused() const {
        return !seeds_.has_queues_in_vhost &&
               std::ranges::none_of(live_ | std::views::keys, [&](const DefinitionKey& key) {
                   const bool is_seeded =
                       key.category == Category::permissions && key.name == seeds_.user;
                   return key.vhost == seeds_.vhost && !is_seeded;
               });
    }

    const DefinitionSet& backup_;
    const DefinitionSet& live_;
    const Seeds& seeds_;
    const SeedWishes& wishes_;
    const DefinitionKey user_{Category::users, {}, seeds_.user};
    const DefinitionKey vhost_{Category::vhosts, {}, seeds_.vhost};
    bool keeps_user_ = false;
    SeedChanges changes_;
};

}  // namespace

SeedChanges plan_seed_changes(const DefinitionSet& backup, const DefinitionSet& live,
                              const Seeds& seeds, const SeedWishes& wishes) {
    return SeedPlanner(backup, live, seeds, wishes).plan();
}

}  // namespace hot_backup
