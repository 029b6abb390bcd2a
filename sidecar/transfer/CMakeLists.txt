# Queues of a backup into a live broker: definitions, then messages. librabbitmq is behind queue_reader.cpp.
find_path(RABBITMQ_C_INCLUDE amqp.h REQUIRED)
find_library(RABBITMQ_C_LIBRARY rabbitmq REQUIRED)

add_library(hot_backup_transfer STATIC
    body_directory.cpp
    compressed_batches.cpp
    declaration.cpp
    delayed_messages.cpp
    definition_difference.cpp
    definition_set.cpp
    delivery.cpp
    field_bytes.cpp
    field_json.cpp
    journal.cpp
    lifetimes.cpp
    live_definitions.cpp
    message_choice.cpp
    message_json.cpp
    message_properties.cpp
    plan.cpp
    queue_keeper.cpp
    queue_pages.cpp
    queue_reader.cpp
    selection.cpp
    source_contents.cpp
    transfer.cpp
    version_changes.cpp)
target_link_libraries(hot_backup_transfer
    PUBLIC hot_backup_engine nlohmann_json::nlohmann_json
    PRIVATE ${RABBITMQ_C_LIBRARY})
target_include_directories(hot_backup_transfer SYSTEM PRIVATE ${RABBITMQ_C_INCLUDE})
