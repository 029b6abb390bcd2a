# What the tests share: processes, brokers, an AMQP client. Each third-party header is behind one wrapper.
find_package(Boost 1.74 CONFIG REQUIRED COMPONENTS filesystem)
find_package(nlohmann_json 3.11 REQUIRED)
find_path(RABBITMQ_C_INCLUDE NAMES rabbitmq-c/amqp.h amqp.h REQUIRED)
find_library(RABBITMQ_C_LIBRARY rabbitmq REQUIRED)

add_library(test_paths STATIC paths.cpp)
target_link_libraries(test_paths PUBLIC hot_backup_flags)
target_compile_definitions(test_paths PRIVATE
    SOURCE_DIRECTORY="${PROJECT_SOURCE_DIR}" BUILD_DIRECTORY="${PROJECT_BINARY_DIR}")

add_library(test_harness STATIC
    administration.cpp
    amqp_client.cpp
    broker.cpp
    cli.cpp
    cluster.cpp
    datagrams.cpp
    epmd.cpp
    http_client.cpp
    live_queues.cpp
    network.cpp
    port.cpp
    process.cpp
    quick_boot.cpp
    rabbitmq.cpp
    s3_server.cpp
    second_act.cpp
    temp_dir.cpp)
target_link_libraries(test_harness
    PUBLIC erlang_port test_paths nlohmann_json::nlohmann_json
    PRIVATE Boost::filesystem ${RABBITMQ_C_LIBRARY} Threads::Threads)
target_include_directories(test_harness SYSTEM PRIVATE ${RABBITMQ_C_INCLUDE})

add_library(test_azure_server STATIC azure_server.cpp)
target_link_libraries(test_azure_server PUBLIC test_harness hot_backup_object_storage)

# Catch2's implementation is compiled into this file, so it cannot use the precompiled header.
add_library(test_main STATIC main.cpp)
target_link_libraries(test_main PUBLIC hot_backup_flags Catch2::Catch2)
set_target_properties(test_main PROPERTIES UNITY_BUILD OFF CXX_COMPILER_LAUNCHER "${without_precompiled_header}")
target_compile_options(test_main PRIVATE -O1 -fno-sanitize=all)

add_hot_backup_test(harness.process LABEL unit SOURCES process_test.cpp port_test.cpp)
add_hot_backup_test(harness.broker LABEL integration SOURCES broker_test.cpp amqp_client_test.cpp)
add_hot_backup_test(harness.network LABEL integration TIMED SOURCES network_test.cpp)
suites_need(root harness.network harness.network.timed)
