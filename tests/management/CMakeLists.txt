# The HTTP API and the commands of rabbitmqctl, on real brokers.
add_library(management_support STATIC support.cpp)
target_link_libraries(management_support PUBLIC test_harness Catch2::Catch2)

function(add_management_test name)
    add_hot_backup_test(management.${name}
        LABEL integration
        TIMEOUT 1200
        SOURCES ${ARGN}
        LIBRARIES management_support)
endfunction()

add_management_test(api api_test.cpp restore_test.cpp shared_port_test.cpp finding_test.cpp)
add_management_test(cluster cluster_test.cpp all_nodes_test.cpp other_parts_test.cpp)
add_management_test(download download_test.cpp)
add_management_test(openapi openapi_test.cpp schema.cpp)
add_management_test(settings settings_test.cpp)
add_management_test(commands commands_test.cpp)
add_management_test(new_repository new_repository_test.cpp)
add_management_test(optional optional_test.cpp)
add_management_test(large large_test.cpp)
target_link_libraries(management_integration PRIVATE hot_backup_backup snapshot_builder)
