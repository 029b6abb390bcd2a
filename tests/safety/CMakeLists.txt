# The rules that keep stored backups safe (docs/reference/retention.md), across create, copy, verify and prune.
add_hot_backup_test(safety.rules
    LABEL unit
    SOURCES rules_test.cpp site.cpp source_node.cpp undo_window_test.cpp
    LIBRARIES hot_backup_backup storage_test_support snapshot_builder)
add_hot_backup_test(safety.pins
    LABEL unit
    SOURCES pins_test.cpp)
# What the schedule costs in object storage, and that its savings weaken no rule.
add_hot_backup_test(safety.cost
    LABEL unit
    SOURCES cost_test.cpp)
# With HOT_BACKUP_SOAK=1 the release build plays a hundred times the seeds.
add_hot_backup_test(safety.model
    LABEL unit
    TIMEOUT 7200
    SOURCES model_test.cpp simulated_broker.cpp)
# Where secrets may appear (docs/reference/production.md), across all commands and routes.
add_hot_backup_test(safety.canaries
    LABEL integration
    TIMEOUT 1200
    SOURCES canaries_test.cpp canary_search.cpp canary_site.cpp ../s3/stand_in.cpp
    LIBRARIES management_support)
