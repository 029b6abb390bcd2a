# One suite for each source file of erlang_port, so that a failure names what broke.
add_library(erlang_port_recorded STATIC recorded.cpp)
target_link_libraries(erlang_port_recorded PUBLIC test_paths)

function(add_erlang_port_test name)
    cmake_parse_arguments(PARSE_ARGV 1 unit "OPTIMIZED" "" "")
    if(unit_OPTIMIZED)
        set(optimized OPTIMIZED)
    endif()
    add_hot_backup_test(erlang_port.${name} LABEL unit ${optimized}
        SOURCES ${name}_test.cpp ${unit_UNPARSED_ARGUMENTS}
        LIBRARIES erlang_port erlang_port_recorded ei)
endfunction()

add_erlang_port_test(term)
add_erlang_port_test(term_view)
add_erlang_port_test(external_term)
add_erlang_port_test(libei)
add_erlang_port_test(mutation OPTIMIZED)
add_erlang_port_test(frame)
add_erlang_port_test(cookie)
add_erlang_port_test(epmd)
add_erlang_port_test(connection scripted_channel.cpp)
add_erlang_port_test(messages scripted_channel.cpp)
add_erlang_port_test(node_channel test_node.cpp)
add_erlang_port_test(tls test_node.cpp)
add_erlang_port_test(libei_setup test_node.cpp)

# The module that node_channel attaches to.
set(fake_plugin_source ${CMAKE_CURRENT_SOURCE_DIR}/fake_plugin/rabbit_hot_backup_session.erl)
set(fake_plugin_dir ${CMAKE_CURRENT_BINARY_DIR}/fake_plugin)
file(MAKE_DIRECTORY ${fake_plugin_dir})
find_program(ERLC_EXECUTABLE erlc REQUIRED)
add_custom_command(
    OUTPUT ${fake_plugin_dir}/rabbit_hot_backup_session.beam
    COMMAND ${ERLC_EXECUTABLE} ${HOT_BACKUP_ERLANG_WERROR} -o ${fake_plugin_dir} ${fake_plugin_source}
    DEPENDS ${fake_plugin_source})
target_sources(erlang_port_unit PRIVATE
    ${fake_plugin_dir}/rabbit_hot_backup_session.beam)

add_fuzzer(fuzz_external_term erlang_port)
