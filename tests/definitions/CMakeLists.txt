# Snapshots made by hand (unit), and those of a real broker compared with its own export (integration).
add_library(snapshot_builder STATIC snapshot_builder.cpp)
target_link_libraries(snapshot_builder PUBLIC erlang_port hot_backup_repository)

foreach(unit snapshot_reader definitions json_writer queue_statistics queue_inventory stray_bindings
        definition_differences link_hosts)
    add_hot_backup_test(definitions.${unit} LABEL unit
        SOURCES ${unit}_test.cpp
        LIBRARIES snapshot_builder)
endforeach()

add_hot_backup_test(definitions.broker LABEL integration
    SOURCES broker_definitions_test.cpp
    LIBRARIES snapshot_builder)
# The records of Mnesia's tables.
also_on_debian(definitions.broker)
