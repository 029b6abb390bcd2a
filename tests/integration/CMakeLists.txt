# The finished product on real brokers. Each suite starts its own brokers: what shares one is together.
add_library(integration_support STATIC support.cpp service_watch.cpp stall_watch.cpp)
target_link_libraries(integration_support PUBLIC test_tools Catch2::Catch2 hot_backup_backup)

function(add_integration_test name)
    add_hot_backup_test(integration.${name}
        LABEL integration
        TIMEOUT 600
        SOURCES ${ARGN}
        LIBRARIES integration_support)
endfunction()

add_integration_test(backup
    backup_test.cpp broker_definitions.cpp repository_pin_test.cpp port_backup_test.cpp PROGRAM default)
add_hot_backup_test(integration.metadata_store
    LABEL integration
    TIMED
    TIMEOUT 900
    SOURCES metadata_store_test.cpp broker_definitions.cpp
    LIBRARIES integration_support)
add_integration_test(consistency consistency_test.cpp)
add_integration_test(cluster cluster_test.cpp ram_node_test.cpp PROGRAM default)
add_integration_test(cluster_tls cluster_tls_test.cpp)
add_integration_test(late_writes late_writes_test.cpp)
add_integration_test(queue_memory flush_test.cpp transient_test.cpp)
add_integration_test(standby_operations standby_operations_test.cpp)

# Clusters in a network of their own: as root.
add_library(network_cluster STATIC network_cluster.cpp)
target_link_libraries(network_cluster PUBLIC integration_support)
add_executable(part_engine part_engine.cpp)
target_link_libraries(part_engine PRIVATE hot_backup_backup test_harness)
foreach(name cluster_network cluster_deaths cluster_members)
    add_hot_backup_test(integration.${name}
        LABEL integration
        TIMEOUT 900
        SOURCES ${name}_test.cpp
        LIBRARIES network_cluster)
    # Each has four brokers that must not take each other for lost.
    set_tests_properties(integration.${name} PROPERTIES RESOURCE_LOCK network_cluster)
    suites_need(root integration.${name})
endforeach()
add_dependencies(integration_integration part_engine)

add_integration_test(session session_failure_test.cpp hostile_test.cpp)
add_integration_test(killed_program killed_create_test.cpp killed_port_test.cpp)
add_integration_test(conflict conflict_test.cpp unreachable_test.cpp slow_reader_test.cpp)
add_integration_test(harmless harmless_test.cpp TIMED)
add_integration_test(unknown_release unknown_release_test.cpp)
add_integration_test(broker_end broker_death_test.cpp exhaustion_test.cpp lifecycle_test.cpp)

add_executable(faulty_engine faulty_engine.cpp)
target_link_libraries(faulty_engine PRIVATE hot_backup_backup test_harness)
add_integration_test(stop_failure stop_failure_test.cpp)
add_dependencies(integration_integration faulty_engine)

# Mnesia's checkpoint: that it is exact, on one node and in a cluster, and released after every failure. RAM nodes.
also_on_debian(
    integration.backup
    integration.broker_end
    integration.cluster
    integration.consistency
    integration.killed_program
    integration.late_writes
    integration.metadata_store
    integration.metadata_store.timed
    integration.queue_memory
    integration.session
    integration.standby_operations)
