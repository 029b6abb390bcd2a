# The plugin: compiled with erlc into a directory plugin. An archive would not do, the broker
# unpacks it at each start.
#
# What it is compiled with decides where it loads: a beam runs on the same and some newer OTP releases.
# So its modules are in a directory that is named by the release, and `ebin` has what finds that one
# (loader/). Such directories of several releases make up one plugin (archive.sh).
find_program(ERLC_EXECUTABLE erlc REQUIRED)
execute_process(
    COMMAND erl -noshell -eval "io:put_chars(erlang:system_info(otp_release)), halt()."
    OUTPUT_VARIABLE release
    RESULT_VARIABLE failed)
if(failed)
    message(FATAL_ERROR "erl was not found: install erlang-base")
endif()
set(HOT_BACKUP_ERLANG_RELEASE ${release} CACHE INTERNAL "What the plugin is compiled with")
werror_option(erlang_werror Erlang ${release})
set(HOT_BACKUP_ERLANG_WERROR "${erlang_werror}" CACHE INTERNAL "")

set(HOT_BACKUP_EXECUTABLE "/usr/lib/rabbitmq-hot-backup/rabbitmq-hot-backup"
    CACHE STRING "The program that the plugin starts, where it is when installed; relative to the plugin's priv/")

set(plugin_name rabbitmq_hot_backup-${PROJECT_VERSION})
set(plugin_directory ${CMAKE_BINARY_DIR}/plugins/${plugin_name})
set(plugin_ebin ${plugin_directory}/ebin-${HOT_BACKUP_ERLANG_RELEASE})
set(loader_ebin ${plugin_directory}/ebin)
# What a test broker gets as its plugins directory, and where the beams are.
set(HOT_BACKUP_PLUGINS_DIR ${CMAKE_BINARY_DIR}/plugins CACHE INTERNAL "")
set(HOT_BACKUP_PLUGIN_EBIN ${plugin_ebin} CACHE INTERNAL "")
set(HOT_BACKUP_LOADER_EBIN ${loader_ebin} CACHE INTERNAL "")

# What RabbitMQ expects of extensions: only for the compiler.
file(GLOB behaviour_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/behaviours/*.erl)
set(behaviour_ebin ${CMAKE_CURRENT_BINARY_DIR}/behaviours)
set(HOT_BACKUP_BEHAVIOUR_EBIN ${behaviour_ebin} CACHE INTERNAL "")

file(GLOB plugin_sources CONFIGURE_DEPENDS
    ${CMAKE_CURRENT_SOURCE_DIR}/src/*.erl
    ${CMAKE_CURRENT_SOURCE_DIR}/src/*/*.erl
    ${CMAKE_CURRENT_SOURCE_DIR}/management/*.erl
    ${CMAKE_CURRENT_SOURCE_DIR}/cli/*.erl
    ${CMAKE_CURRENT_SOURCE_DIR}/offline/*.erl)
# The loader comes first in the application's list: rabbitmqctl has to meet it before the commands.
file(GLOB loader_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/loader/*.erl)
set(modules)
set(plugin_beams)
set(loader_beams)
foreach(source ${loader_sources} ${plugin_sources})
    get_filename_component(module ${source} NAME_WLE)
    # A broker loads every module of the application. Those of offline/ are loaded on demand, by sandboxes and renames only.
    if(NOT source MATCHES "/offline/[^/]*$")
        list(APPEND modules "'${module}'")
    endif()
    if(source IN_LIST loader_sources)
        list(APPEND loader_beams ${loader_ebin}/${module}.beam)
    else()
        list(APPEND plugin_beams ${plugin_ebin}/${module}.beam)
    endif()
endforeach()
# What an earlier build made of modules that are gone, or by another Erlang.
file(GLOB stale_beams ${plugin_directory}/ebin*/*.beam)
list(REMOVE_ITEM stale_beams ${plugin_beams} ${loader_beams})
foreach(beam ${stale_beams})
    get_filename_component(ebin ${beam} DIRECTORY)
    # tests/harness/recompile_plugin.sh keeps its own up to date.
    if(NOT EXISTS ${ebin}/.recompiled)
        file(REMOVE ${beam})
    endif()
endforeach()

file(MAKE_DIRECTORY ${plugin_ebin} ${loader_ebin} ${behaviour_ebin})
add_custom_command(
    OUTPUT ${plugin_beams}
    COMMAND ${CMAKE_COMMAND} -E env ERLC=${ERLC_EXECUTABLE} sh ${CMAKE_CURRENT_SOURCE_DIR}/modules.sh ${plugin_ebin} ${behaviour_ebin} ${erlang_werror}
    DEPENDS ${plugin_sources} ${behaviour_sources} modules.sh
    COMMENT "Compiling the plugin"
    VERBATIM)

# It has to load on every release. Only newer ones read types in the code, and from OTP 28 on atoms and literals are written in another way.
find_program(ESCRIPT_EXECUTABLE escript REQUIRED)
set(loader_options ${erlang_werror} +debug_info +deterministic +warn_missing_spec +warn_unused_import +no_type_opt)
if(HOT_BACKUP_ERLANG_RELEASE GREATER 27)
    list(APPEND loader_options +r27)
endif()
add_custom_command(
    OUTPUT ${loader_beams}
    COMMAND ${ERLC_EXECUTABLE} ${loader_options} -o ${loader_ebin} ${loader_sources}
    COMMAND ${ESCRIPT_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/loader/unbound.escript ${loader_beams}
    DEPENDS ${loader_sources} loader/unbound.escript
    COMMENT "Compiling the plugin's loader"
    VERBATIM)

# The schema, the application defaults and the program's table of settings.
execute_process(
    COMMAND ${ESCRIPT_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/settings.escript build
            ${plugin_directory}/priv/schema/rabbitmq_hot_backup.schema
            ${PROJECT_BINARY_DIR}/generated/sidecar/broker/setting_table.hpp
    OUTPUT_VARIABLE setting_defaults
    RESULT_VARIABLE failed)
if(failed)
    message(FATAL_ERROR "Cannot generate the settings: ${setting_defaults}")
endif()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
    settings.escript src/settings/rabbit_hot_backup_setting_table.erl)

# The page Admin > Backups. The management UI loads one script of a plugin, so its parts and its
# templates become one.
set(plugin_www ${plugin_directory}/priv/www)
set(page_scripts)
foreach(part format requests advice forms listing jobs findings pages accessibility sections chart timeline copies overview backup
        plan restoring history replay undo backup_first backup_holds messages search settings pruning setup
        recovery actions hot-backup)
    list(APPEND page_scripts ${CMAKE_CURRENT_SOURCE_DIR}/page/${part}.js)
endforeach()
file(GLOB page_templates CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/page/templates/*.ejs)
set(page_style ${CMAKE_CURRENT_SOURCE_DIR}/page/hot-backup.css)
add_custom_command(
    OUTPUT ${plugin_www}/js/hot-backup.js ${plugin_www}/css/hot-backup.css
    COMMAND ${ESCRIPT_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/page/compile.escript
            ${plugin_www}/js/hot-backup.js ${page_templates} ${page_scripts}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${plugin_www}/css
    COMMAND ${CMAKE_COMMAND} -E copy ${page_style} ${plugin_www}/css
    DEPENDS page/compile.escript ${page_templates} ${page_scripts} ${page_style}
    COMMENT "Compiling the management page"
    VERBATIM)
set(plugin_private ${plugin_www}/js/hot-backup.js ${plugin_www}/css/hot-backup.css)

add_custom_target(hot_backup_plugin ALL DEPENDS ${plugin_beams} ${loader_beams} ${plugin_private})

# It goes into the Erlang VM, which is not built with sanitizers, and lies beside the program, which is built once for all releases, too.
if(NOT HOT_BACKUP_PROGRAMS)
    find_path(ERL_NIF_INCLUDE_DIR erl_nif.h HINTS ${EI_INCLUDE_DIR} REQUIRED)
    add_library(rabbitmq_hot_backup_nap MODULE native/nap.c)
    target_include_directories(rabbitmq_hot_backup_nap SYSTEM PRIVATE ${ERL_NIF_INCLUDE_DIR})
    target_compile_options(rabbitmq_hot_backup_nap PRIVATE
        -Wall -Wextra -Wpedantic -Wconversion ${werror} -fno-sanitize=all -fno-stack-protector)
    target_link_options(rabbitmq_hot_backup_nap PRIVATE -nostdlib -fno-sanitize=all)
    set_target_properties(rabbitmq_hot_backup_nap PROPERTIES
        LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/sidecar)
    add_dependencies(hot_backup_plugin rabbitmq_hot_backup_nap)
endif()

# RabbitMQ unloads the modules that the .app names when the plugin is disabled.
list(JOIN modules ",\n            " modules)
configure_file(rabbitmq_hot_backup.app.in ${loader_ebin}/rabbitmq_hot_backup.app @ONLY)

# RabbitMQ looks for plugins here, whatever the architecture's library directory is.
install(DIRECTORY ${loader_ebin} ${plugin_ebin} ${plugin_directory}/priv DESTINATION lib/rabbitmq/plugins/${plugin_name})
