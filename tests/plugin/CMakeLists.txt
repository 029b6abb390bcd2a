# EUnit suites of the plugin, and what xref and dialyzer say of it.
include(${PROJECT_SOURCE_DIR}/tests/watched_test.cmake)
find_program(ERL_EXECUTABLE erl REQUIRED)
find_program(ESCRIPT_EXECUTABLE escript REQUIRED)

set(test_ebin ${CMAKE_CURRENT_BINARY_DIR}/ebin)
file(MAKE_DIRECTORY ${test_ebin})
file(GLOB test_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.erl)
set(test_beams)
foreach(source ${test_sources})
    get_filename_component(module ${source} NAME_WE)
    list(APPEND test_beams ${test_ebin}/${module}.beam)
endforeach()
add_custom_command(
    OUTPUT ${test_beams}
    COMMAND ${ERLC_EXECUTABLE} ${HOT_BACKUP_ERLANG_WERROR} +debug_info -o ${test_ebin} ${test_sources}
    DEPENDS ${test_sources}
    COMMENT "Compiling the tests of the plugin"
    VERBATIM)
add_custom_target(hot_backup_plugin_tests ALL DEPENDS ${test_beams})
add_dependencies(hot_backup_plugin_tests hot_backup_plugin)

# What the program prints is read with RabbitMQ's own library.
file(GLOB rabbitmq_libraries /usr/lib/rabbitmq/lib/rabbitmq_server-*/plugins)

foreach(source ${test_sources})
    get_filename_component(module ${source} NAME_WE)
    if(module MATCHES "^(rabbit_hot_backup_.*)_tests$")
        string(REPLACE "rabbit_hot_backup_" "plugin." name ${CMAKE_MATCH_1})
        set(seconds 300)
        if(name STREQUAL "plugin.metadata")
            # It computes for a minute, on its share of a core.
            set(seconds 900)
        endif()
        add_watched_test(${name} plugin ${seconds}
            sh ${CMAKE_CURRENT_SOURCE_DIR}/eunit.sh ${ERL_EXECUTABLE}
                ${HOT_BACKUP_LOADER_EBIN} ${HOT_BACKUP_PLUGIN_EBIN} ${test_ebin} ${module})
        add_dependencies(${name} hot_backup_plugin_tests)
        set_tests_properties(${name} PROPERTIES ENVIRONMENT
            "HOT_BACKUP_MESSAGES=${PROJECT_SOURCE_DIR}/tests/protocol/messages.txt")
    endif()
endforeach()

set_property(TEST plugin.setting APPEND PROPERTY ENVIRONMENT
    "HOT_BACKUP_QUANTITIES=${PROJECT_SOURCE_DIR}/tests/cli/quantities.txt")

# The matrix runs it on every release.
set_property(TEST plugin.message_log APPEND PROPERTY LABELS broker)
file(STRINGS ${PROJECT_SOURCE_DIR}/tests/default_rabbitmq default_rabbitmq)
set_property(TEST plugin.message_log APPEND PROPERTY ENVIRONMENT "HOT_BACKUP_DEFAULT_RABBITMQ=${default_rabbitmq}")

# Where the library is that naps come from.
if(HOT_BACKUP_PROGRAMS)
    set(native ${HOT_BACKUP_PROGRAMS})
else()
    set(native $<TARGET_FILE_DIR:rabbitmq_hot_backup_nap>)
endif()
set_property(TEST plugin.nap APPEND PROPERTY ENVIRONMENT "HOT_BACKUP_NATIVE=${native}")

add_watched_test(plugin.settings_reference plugin 300
    ${ESCRIPT_EXECUTABLE} ${PROJECT_SOURCE_DIR}/plugin/settings.escript check-docs)
add_watched_test(plugin.xref plugin 300
    ${ESCRIPT_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/xref.escript ${HOT_BACKUP_PLUGIN_EBIN} ${HOT_BACKUP_LOADER_EBIN})
add_watched_test(plugin.layers plugin 300
    ${ESCRIPT_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/layers.escript
        ${PROJECT_SOURCE_DIR}/plugin ${HOT_BACKUP_PLUGIN_EBIN})
add_watched_test(plugin.guarded plugin 300
    ${ESCRIPT_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/guarded.escript ${PROJECT_SOURCE_DIR}/plugin)
add_watched_test(plugin.called_by_name plugin 300
    ${ESCRIPT_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/called_by_name.escript
        ${PROJECT_SOURCE_DIR} ${HOT_BACKUP_PLUGIN_EBIN} ${HOT_BACKUP_LOADER_EBIN})
add_watched_test(plugin.old_catch plugin 300
    ${ESCRIPT_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/old_catch.escript ${PROJECT_SOURCE_DIR}/plugin ${CMAKE_CURRENT_SOURCE_DIR})
add_watched_test(plugin.dialyzer plugin 900
    ${ESCRIPT_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/dialyzer.escript
        ${HOT_BACKUP_PLUGIN_EBIN} ${HOT_BACKUP_LOADER_EBIN} ${HOT_BACKUP_BEHAVIOUR_EBIN})

# Clocks are put forward and back there, as in Berlin.
set_property(TEST plugin.cron APPEND PROPERTY ENVIRONMENT "TZ=CET-1CEST,M3.5.0,M10.5.0/3")
set_property(TEST plugin.task plugin.setting plugin.keeper APPEND PROPERTY ENVIRONMENT "ERL_LIBS=${rabbitmq_libraries}")
