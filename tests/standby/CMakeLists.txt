# The warm standby: its planning by itself, and followers between real brokers.
add_library(standby_support STATIC rule_traffic.cpp support.cpp)
target_link_libraries(standby_support PUBLIC integration_support)

add_hot_backup_test(standby.difference LABEL unit
    SOURCES queue_difference_test.cpp source_choice_test.cpp
    LIBRARIES hot_backup_transfer)
add_hot_backup_test(standby.node LABEL integration TIMEOUT 1200
    SOURCES follow_test.cpp
    LIBRARIES standby_support)
add_hot_backup_test(standby.failover LABEL integration TIMEOUT 1200
    SOURCES failover_test.cpp
    LIBRARIES standby_support)
add_hot_backup_test(standby.delayed_retries.4.3 LABEL integration
    SOURCES delayed_retry_test.cpp
    LIBRARIES standby_support)
only_on_4_3(standby.delayed_retries.4.3)
add_hot_backup_test(standby.streams LABEL integration TIMEOUT 600
    SOURCES stream_test.cpp
    LIBRARIES hot_backup_transfer transfer_support)
add_hot_backup_test(standby.recipes LABEL integration TIMEOUT 1200
    SOURCES recipes_test.cpp
    LIBRARIES standby_support)
add_hot_backup_test(standby.exactness LABEL integration TIMEOUT 3600
    SOURCES oracle_test.cpp
    LIBRARIES standby_support exactness_support)
add_hot_backup_test(standby.plan LABEL unit
    SOURCES definition_plan_test.cpp
    LIBRARIES hot_backup_transfer snapshot_builder)
# Its brokers are its own: they need plugins, and the primary loses its vhost /.
add_hot_backup_test(standby.definitions LABEL integration
    SOURCES definitions_test.cpp
    LIBRARIES hot_backup_transfer transfer_support)
# Vhosts, users and hash rings have other functions with Mnesia.
also_on_debian(standby.definitions)
