# Erlang terms, channels and sessions over libei; knows nothing of backups.

# libei comes with Erlang and brings no package file; erl knows where it is, whatever its version.
find_program(ERL_EXECUTABLE erl)
if(ERL_EXECUTABLE)
    execute_process(
        COMMAND ${ERL_EXECUTABLE} -noshell -eval "io:put_chars(code:root_dir()), halt()."
        OUTPUT_VARIABLE erlang_root)
endif()
find_path(EI_INCLUDE_DIR ei.h HINTS ${erlang_root}/usr/include)
find_library(EI_LIBRARY ei HINTS ${erlang_root}/usr/lib)
if(NOT EI_INCLUDE_DIR OR NOT EI_LIBRARY)
    message(FATAL_ERROR "ei.h or libei was not found: install erlang-dev")
endif()

add_library(ei UNKNOWN IMPORTED)
# Without _REENTRANT ei.h declares an error variable that the library does not have.
set_target_properties(ei PROPERTIES
    IMPORTED_LOCATION ${EI_LIBRARY}
    INTERFACE_INCLUDE_DIRECTORIES ${EI_INCLUDE_DIR}
    INTERFACE_COMPILE_DEFINITIONS _REENTRANT)

add_library(erlang_port STATIC
    connection.cpp
    cookie.cpp
    ei_socket.cpp
    epmd.cpp
    external_bytes.cpp
    external_check.cpp
    external_encode.cpp
    external_term.cpp
    frame.cpp
    hosts.cpp
    node_channel.cpp
    node_connection.cpp
    plugin_error.cpp
    shared_port.cpp
    stdio_channel.cpp
    tcp.cpp
    term.cpp
    term_text.cpp
    term_view.cpp
    tls_tunnel.cpp)
find_package(OpenSSL REQUIRED)
target_link_libraries(erlang_port PUBLIC hot_backup_base PRIVATE ei OpenSSL::SSL Threads::Threads)
