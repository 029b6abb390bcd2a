# The proof that images are exact: clients that keep book, images booted beside the node that they are of, and a verdict.
add_library(exactness_verdict STATIC ledger.cpp message.cpp verdict.cpp)
target_link_libraries(exactness_verdict PUBLIC hot_backup_flags hot_backup_repository)
optimize(exactness_verdict)

add_library(exactness_support STATIC
    clients.cpp
    contents.cpp
    examination.cpp
    gate.cpp
    listing.cpp
    load.cpp
    removal_observer.cpp
    scenarios.cpp
    steady_traffic.cpp
    ${PROJECT_SOURCE_DIR}/tests/integration/broker_definitions.cpp)
target_link_libraries(exactness_support PUBLIC exactness_verdict hot_backup_capture test_tools integration_support)

add_hot_backup_test(exactness.verdict LABEL unit SOURCES verdict_test.cpp LIBRARIES exactness_verdict)
add_hot_backup_test(exactness.controls
    LABEL integration
    TIMEOUT 1200
    SOURCES controls_test.cpp
    LIBRARIES exactness_support hot_backup_backup)
# HOT_BACKUP_SOAK=1: fifty cuts in the place of three.
add_hot_backup_test(exactness.cuts
    LABEL integration
    TIMEOUT 5400
    SOURCES clean_start_test.cpp exactness_test.cpp
    LIBRARIES exactness_support hot_backup_backup)
add_hot_backup_test(exactness.cluster
    LABEL integration
    TIMEOUT 5400
    SOURCES cluster_test.cpp
    LIBRARIES exactness_support)
also_on_debian(exactness.controls exactness.cuts exactness.cluster)
set_property(TEST exactness.cuts.debian exactness.cluster.debian APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_CUTS=2)
set_property(TEST exactness.cluster.debian APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_STORE=minio)

add_hot_backup_test(exactness.acknowledgements LABEL integration SOURCES acknowledgements_test.cpp)
only_on_debian(exactness.acknowledgements)
