# A broker booted from a backup, and what is compared with it. Boost.Process is behind child_process.cpp.
find_package(Boost 1.74 REQUIRED COMPONENTS filesystem)

# By itself: the brokers of tests claim their ports in the same way.
add_library(hot_backup_claimed_port STATIC claimed_port.cpp)
target_link_libraries(hot_backup_claimed_port PUBLIC erlang_port)

add_library(hot_backup_sandbox STATIC
    child_process.cpp
    definition_differences.cpp
    difference.cpp
    last_writes.cpp
    own_files.cpp
    queue_differences.cpp
    queue_startup.cpp
    rabbitmq_installation.cpp
    renaming.cpp
    restore_drill.cpp
    revived_node.cpp
    sandbox.cpp
    sandbox_brokers.cpp
    sandbox_configuration.cpp
    sandbox_hosts.cpp
    scratch_directory.cpp
    stream_offsets.cpp)
target_link_libraries(hot_backup_sandbox
    PUBLIC hot_backup_claimed_port hot_backup_engine hot_backup_restore nlohmann_json::nlohmann_json
    PRIVATE Boost::filesystem)

# It goes into the Erlang VM, which is not built with sanitizers, and whose C library may be older than ours; and lies beside the program.
add_library(rabbitmq_hot_backup_sandbox MODULE clock.cpp loopback.cpp)
target_link_libraries(rabbitmq_hot_backup_sandbox PRIVATE hot_backup_flags)
target_link_options(rabbitmq_hot_backup_sandbox PRIVATE -static-libgcc -static-libstdc++)
if(HOT_BACKUP_SANITIZE)
    target_compile_options(rabbitmq_hot_backup_sandbox PRIVATE -fno-sanitize=all)
    target_link_options(rabbitmq_hot_backup_sandbox PRIVATE -fno-sanitize=all)
    # With options of its own it would need a precompiled header of its own.
    set_target_properties(rabbitmq_hot_backup_sandbox PROPERTIES CXX_COMPILER_LAUNCHER "${without_precompiled_header}")
endif()
set_target_properties(rabbitmq_hot_backup_sandbox PROPERTIES
    LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/sidecar)
