# A node's directory made again from a backup. It knows nothing of Erlang's runtime and of commands.
add_library(hot_backup_restore STATIC
    content_writer.cpp
    directory_copy.cpp
    erlang_text.cpp
    file_parts.cpp
    layout.cpp
    mapped_file.cpp
    message_store_repair.cpp
    mnesia_log.cpp
    node_directory.cpp
    node_repairs.cpp
    ownership.cpp
    queue_index_repair.cpp
    relocation.cpp
    restore.cpp
    running_node.cpp
    salvage.cpp
    staging.cpp
    stored_messages.cpp
    stray_binding_repair.cpp
    stream_files.cpp
    stream_repair.cpp
    target.cpp
    target_file.cpp
    untouched.cpp)
target_link_libraries(hot_backup_restore
    PUBLIC hot_backup_flags hot_backup_repository hot_backup_capture hot_backup_definitions
    PRIVATE erlang_port Threads::Threads)
