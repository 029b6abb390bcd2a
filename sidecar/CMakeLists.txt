find_package(nlohmann_json REQUIRED)
find_package(CLI11 REQUIRED)

add_subdirectory(object_store)
add_subdirectory(repository)
add_subdirectory(storage)
add_subdirectory(capture)
add_subdirectory(definitions)
add_subdirectory(restore)
add_subdirectory(sandbox)

configure_file(engine/version.hpp.in ${PROJECT_BINARY_DIR}/generated/sidecar/engine/version.hpp @ONLY)

add_library(hot_backup_engine STATIC
    engine/affected_queues.cpp
    engine/backup.cpp
    engine/broker.cpp
    engine/broker_snapshot.cpp
    engine/cluster.cpp
    engine/configuration_files.cpp
    engine/fields.cpp
    engine/foundation.cpp
    engine/image.cpp
    engine/interrupt.cpp
    engine/making_log.cpp
    engine/named_files.cpp
    engine/neighbours.cpp
    engine/node_files.cpp
    engine/oom_score.cpp
    engine/own_repository.cpp
    engine/part.cpp
    engine/port_program.cpp
    engine/prompt_wakeup.cpp
    engine/self_check.cpp
    engine/stored_snapshot.cpp
    engine/stored_statistics.cpp)
target_include_directories(hot_backup_engine PUBLIC ${PROJECT_BINARY_DIR}/generated)
target_link_libraries(hot_backup_engine
    PUBLIC hot_backup_flags hot_backup_repository hot_backup_storage hot_backup_capture hot_backup_definitions erlang_port)

add_subdirectory(transfer)

add_executable(rabbitmq-hot-backup
    # These include CLI11: side by side, it is compiled once.
    cli/arguments.cpp
    cli/create_options.cpp
    cli/key_command.cpp
    cli/messages_options.cpp
    cli/parser.cpp
    cli/restore_options.cpp
    cli/show_options.cpp
    cli/upkeep_options.cpp

    cli/main.cpp
    cli/absent_files.cpp
    cli/archive_command.cpp
    cli/argument_checks.cpp
    cli/choose_backup.cpp
    cli/choose_repository.cpp
    cli/cluster_output.cpp
    cli/cluster_parts_output.cpp
    cli/configured_repository.cpp
    cli/copy_command.cpp
    cli/create_cluster_command.cpp
    cli/create_command.cpp
    cli/create_from_directory.cpp
    cli/created_backup.cpp
    cli/definitions_command.cpp
    cli/delete_command.cpp
    cli/diff_command.cpp
    cli/drill_command.cpp
    cli/framed_output.cpp
    cli/given_keys.cpp
    cli/help_text.cpp
    cli/import_command.cpp
    cli/line_reader.cpp
    cli/list_command.cpp
    cli/list_part.cpp
    cli/list_stamp.cpp
    cli/marks_output.cpp
    cli/message_server.cpp
    cli/messages_command.cpp
    cli/moment.cpp
    cli/neighbour_check.cpp
    cli/node_access.cpp
    cli/note_command.cpp
    cli/occupied_queues.cpp
    cli/ordered_backup.cpp
    cli/output.cpp
    cli/output_file.cpp
    cli/protect_command.cpp
    cli/proven_renaming.cpp
    cli/prune_command.cpp
    cli/quantity.cpp
    cli/recovery_forecast.cpp
    cli/restore_command.cpp
    cli/restore_into_command.cpp
    cli/restored_node.cpp
    cli/sandbox_options.cpp
    cli/show_cluster.cpp
    cli/show_command.cpp
    cli/show_list.cpp
    cli/show_queues.cpp
    cli/start_steps.cpp
    cli/store_environment.cpp
    cli/stray_bindings_output.cpp
    cli/summary_output.cpp
    cli/text_filter.cpp
    cli/transfer_ends.cpp
    cli/transfer_output.cpp
    cli/usage_error.cpp
    cli/verify_command.cpp
    cli/verify_stored.cpp
    cli/writer_lock.cpp)
target_link_libraries(rabbitmq-hot-backup
    PRIVATE hot_backup_engine hot_backup_transfer hot_backup_restore hot_backup_sandbox nlohmann_json::nlohmann_json CLI11::CLI11)

# What it boots needs these beside it.
add_dependencies(rabbitmq-hot-backup rabbitmq_hot_backup_sandbox)

# The program goes into every image of a broker. What mostly waits for others is compiled for size, and what nothing calls is left out.
if(HOT_BACKUP_STATIC)
    foreach(target rabbitmq-hot-backup hot_backup_engine hot_backup_object_store hot_backup_restore hot_backup_sandbox hot_backup_storage
            hot_backup_transfer)
        target_compile_options(${target} PRIVATE -Os)
    endforeach()
    target_link_options(rabbitmq-hot-backup PRIVATE LINKER:--gc-sections)
endif()
