# Queues of a backup into a live broker.
add_library(transfer_support STATIC messages.cpp two_brokers.cpp)
target_link_libraries(transfer_support PUBLIC hot_backup_transfer test_harness Catch2::Catch2)
# The benchmark uses the file that needs no Catch2.
set_target_properties(transfer_support PROPERTIES UNITY_BUILD OFF)

add_hot_backup_test(transfer.parts
    LABEL unit
    SOURCES
        amqp_parts_test.cpp
        announcements_test.cpp
        chunk_builder_test.cpp
        content_filter_test.cpp
        definition_events_test.cpp
        delay_levels_test.cpp
        delayed_count_test.cpp
        earlier_restores_test.cpp
        foreign_storage_test.cpp
        missing_definitions_test.cpp
        missing_messages_test.cpp
        journal_test.cpp
        live_directory_test.cpp
        message_choice_test.cpp
        message_input_test.cpp
        message_json_test.cpp
        message_properties_test.cpp
        period_reader_test.cpp
        queue_audit_test.cpp
        queue_lifecycle_test.cpp
        queue_pages_test.cpp
        read_ahead_test.cpp
        scratch_cache_test.cpp
        selection_test.cpp
        shards_test.cpp
        ${PROJECT_SOURCE_DIR}/tests/definitions/snapshot_builder.cpp
    LIBRARIES hot_backup_transfer)
add_hot_backup_test(transfer.undo_rules
    LABEL unit
    SOURCES discard_rules_test.cpp undo_evidence_test.cpp undo_joining_test.cpp undo_outage_test.cpp
        undo_rules_test.cpp
    LIBRARIES hot_backup_transfer repository_test_support)
add_fuzzer(fuzz_content_filter hot_backup_transfer)
add_fuzzer(fuzz_message_input hot_backup_transfer)
add_hot_backup_test(transfer.messages
    LABEL integration
    SOURCES transfer_test.cpp
    LIBRARIES transfer_support)
add_hot_backup_test(transfer.undo_without_log
    LABEL integration
    TIMEOUT 600
    SOURCES undo_without_log_test.cpp
    LIBRARIES transfer_support)
also_on_debian(transfer.undo_without_log)
repeat_suite(transfer.undo_without_log transfer.undo_without_log.4.3 WITHOUT any_release)
only_on_4_3(transfer.undo_without_log.4.3)
add_hot_backup_test(transfer.undo_definitions
    LABEL integration
    SOURCES undo_definitions_test.cpp
    LIBRARIES transfer_support)
add_hot_backup_test(transfer.undo_habits
    LABEL integration TIMEOUT 1200
    SOURCES undo_habits_test.cpp
    LIBRARIES hot_backup_repository)
also_on_debian(transfer.undo_habits)
add_hot_backup_test(transfer.undo_advice
    LABEL integration
    SOURCES undo_advice_test.cpp
    LIBRARIES transfer_support)
add_hot_backup_test(transfer.interrupted
    LABEL integration
    TIMEOUT 600
    SOURCES interrupted_test.cpp overlap_test.cpp resume_test.cpp
    LIBRARIES transfer_support)
add_hot_backup_test(transfer.command
    LABEL integration
    TIMEOUT 600
    SOURCES command_test.cpp filter_test.cpp harm_test.cpp identity_test.cpp missing_test.cpp period_test.cpp
    LIBRARIES transfer_support)
add_hot_backup_test(transfer.many_queues
    LABEL integration
    SOURCES many_queues_test.cpp
    LIBRARIES transfer_support)
add_hot_backup_test(transfer.consumed
    LABEL integration
    TIMEOUT 600
    SOURCES consumed_test.cpp
    LIBRARIES transfer_support)
add_hot_backup_test(transfer.deadlines
    LABEL integration
    SOURCES deadlines_test.cpp
    LIBRARIES transfer_support)
add_hot_backup_test(transfer.defaults
    LABEL integration
    SOURCES defaults_test.cpp
    LIBRARIES transfer_support)

add_hot_backup_test(transfer.ledger
    LABEL integration
    SOURCES restore_ledger_test.cpp
    LIBRARIES transfer_support)

add_hot_backup_test(transfer.model
    LABEL integration
    TIMEOUT 600
    SOURCES rerouting_test.cpp restore_model_test.cpp scope_test.cpp
    LIBRARIES transfer_support)
add_hot_backup_test(transfer.unfinished
    LABEL integration
    SOURCES unfinished_test.cpp
    LIBRARIES transfer_support)
add_hot_backup_test(transfer.amqp
    LABEL integration
    TIMEOUT 600
    SOURCES amqp_test.cpp
    LIBRARIES transfer_support)
add_hot_backup_test(transfer.lines
    LABEL integration
    TIMEOUT 600
    SOURCES lines_test.cpp
    LIBRARIES transfer_support)
add_hot_backup_test(transfer.streams
    LABEL integration
    TIMEOUT 600
    SOURCES streams_test.cpp
    LIBRARIES transfer_support)
# That installs the client of the stream protocol.
set_tests_properties(transfer.streams PROPERTIES FIXTURES_REQUIRED ui_packages)
add_hot_backup_test(transfer.stream_offsets
    LABEL integration
    TIMEOUT 600
    SOURCES stream_offsets_test.cpp
    LIBRARIES transfer_support)
# A restore skips offsets inside the stream's writer, whose state differs between releases.
also_on_debian(transfer.stream_offsets)
repeat_suite(transfer.stream_offsets transfer.stream_offsets.4.3 WITHOUT any_release)
only_on_4_3(transfer.stream_offsets.4.3)
add_hot_backup_test(transfer.delayed
    LABEL integration
    TIMEOUT 900
    SOURCES delayed_test.cpp
    LIBRARIES standby_support transfer_support)
# With Mnesia they are in the checkpoint.
also_on_debian(transfer.delayed)
add_hot_backup_test(transfer.protocols
    LABEL integration
    TIMEOUT 600
    SOURCES protocols_test.cpp
    LIBRARIES standby_support transfer_support)
# It has its hash rings in Mnesia, and an older form of retained messages.
also_on_debian(transfer.protocols)
add_hot_backup_test(transfer.differential
    LABEL integration
    TIMEOUT 900
    SOURCES differential_test.cpp period_oracle.cpp planted_faults.cpp queue_listing.cpp random_traffic.cpp
    LIBRARIES transfer_support)
# Its quorum queues have an older machine version, and it has classic queues of version 1.
also_on_debian(transfer.differential)
# Its quorum queues have delayed retries, strict priorities and compacted logs.
repeat_suite(transfer.differential transfer.differential.4.3 WITHOUT cluster)
only_on_4_3(transfer.differential.4.3)
# From one RabbitMQ into another: tests/matrix/across.sh runs it, which knows where they are.
add_executable(transfer.across across_test.cpp)
target_link_libraries(transfer.across PRIVATE hot_backup_flags test_main transfer_support)
add_dependencies(transfer.across rabbitmq-hot-backup hot_backup_plugin)
