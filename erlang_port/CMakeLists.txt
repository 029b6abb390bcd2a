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
    libei_setup.cpp
    node_channel.cpp
    node_connection.cpp
    plugin_error.cpp
    shared_port.cpp
    stdio_channel.cpp
    tcp.cpp
    term.cpp
    term_text.cpp
    term_view.cpp
    tls_context.cpp
    tls_tunnel.cpp)
find_package(OpenSSL REQUIRED)
target_link_libraries(erlang_port PUBLIC hot_backup_base PRIVATE ei OpenSSL::SSL Threads::Threads)

# replace_functions(SOURCE NAME...): in every program with this library, all calls of NAME go to __wrap_NAME in SOURCE, also those
# within static libraries. The linker must keep them, because it reads the C library after ours.
function(replace_functions source)
    target_sources(erlang_port PRIVATE ${source})
    set_source_files_properties(${source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
    foreach(name ${ARGN})
        target_link_options(erlang_port INTERFACE LINKER:--wrap=${name},--undefined=__wrap_${name})
    endforeach()
endfunction()

replace_functions(host_id.cpp gethostid)
if(HOT_BACKUP_STATIC)
    replace_functions(no_modules.cpp dlopen __libc_dlopen_mode OPENSSL_init_crypto)
endif()
