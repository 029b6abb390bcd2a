# Tests of sidecar/cli: the executable, as an operator runs it, on repositories of every kind. Those labelled integration need RabbitMQ.
add_hot_backup_test(cli.commands
    LABEL unit
    SOURCES commands_test.cpp
    LIBRARIES backup_test_support)

add_hot_backup_test(cli.show
    LABEL unit
    SOURCES show_test.cpp
    LIBRARIES hot_backup_backup snapshot_builder)

add_hot_backup_test(cli.show_list
    LABEL unit
    SOURCES show_list_test.cpp
    LIBRARIES hot_backup_backup snapshot_builder)

add_hot_backup_test(cli.output
    LABEL unit
    SOURCES output_test.cpp ${PROJECT_SOURCE_DIR}/sidecar/cli/output/output.cpp
        ${PROJECT_SOURCE_DIR}/sidecar/cli/output/printable.cpp
        ${PROJECT_SOURCE_DIR}/sidecar/cli/output/progress_line.cpp
        ${PROJECT_SOURCE_DIR}/sidecar/cli/output/terminal_layout.cpp
        ${PROJECT_SOURCE_DIR}/sidecar/cli/completion/bash_words.cpp
        ${PROJECT_SOURCE_DIR}/sidecar/cli/maintenance/verdict_text.cpp
    LIBRARIES hot_backup_transfer)

add_hot_backup_test(cli.quantity
    LABEL unit
    SOURCES quantity_test.cpp
    LIBRARIES hot_backup_repository)

add_hot_backup_test(cli.moment
    LABEL unit
    SOURCES moment_test.cpp
    LIBRARIES hot_backup_repository)

add_hot_backup_test(cli.usage
    LABEL unit
    SOURCES usage_test.cpp samples.cpp
    LIBRARIES hot_backup_backup snapshot_builder repository_test_support)

add_hot_backup_test(cli.help
    LABEL unit
    SOURCES help_test.cpp samples.cpp
    LIBRARIES hot_backup_backup snapshot_builder repository_test_support)

add_hot_backup_test(cli.configured_repository
    LABEL unit
    SOURCES configured_repository_test.cpp samples.cpp
    LIBRARIES hot_backup_backup snapshot_builder repository_test_support)

add_hot_backup_test(cli.node_repository
    LABEL integration
    TIMEOUT 600
    SOURCES node_repository_test.cpp)

add_hot_backup_test(cli.released_messages
    LABEL integration
    SOURCES released_messages_test.cpp)

add_hot_backup_test(cli.released_node
    LABEL integration
    SOURCES released_node_test.cpp)

add_hot_backup_test(cli.check_broker
    LABEL integration
    SOURCES check_broker_test.cpp)
# A packaged node describes its directories differently.
also_on_debian(cli.check_broker)

foreach(name IN ITEMS absent_parts archive at check tag cluster cluster_verdict copy coverage diff history identity verdict key list local_settings annotations pins problem_codes prune relative_paths relay released released_1_0 released_1_1 released_1_2 released_1_3 released_1_4 released_2_0 released_3_0 released_writing dry_run setup_plan setup_storage terminal)
    add_hot_backup_test(cli.${name}
        LABEL unit
        SOURCES ${name}_test.cpp samples.cpp
        LIBRARIES hot_backup_transfer snapshot_builder repository_test_support)
endforeach()
add_dependencies(cli_unit rabbitmq-hot-backup)

add_hot_backup_test(cli.file_server
    LABEL unit
    SOURCES file_server_test.cpp samples.cpp
    LIBRARIES hot_backup_backup snapshot_builder repository_test_support)
