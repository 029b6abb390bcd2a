# The program, as a stack of libraries. docs/internals/architecture.md says what each folder is for, and
# the test tools.layers that it includes only the folders below it.
find_package(Boost 1.74 CONFIG REQUIRED COMPONENTS filesystem)
find_package(CLI11 REQUIRED)
find_package(nlohmann_json 3.11 REQUIRED)
find_package(OpenSSL 3.0 REQUIRED)
find_library(DEFLATE_LIBRARY deflate REQUIRED)
find_library(LZ4_LIBRARY lz4 REQUIRED)
find_library(PCRE2_LIBRARY pcre2-8 REQUIRED)
find_library(PUGIXML_LIBRARY pugixml REQUIRED)
find_path(RABBITMQ_C_INCLUDE NAMES rabbitmq-c/amqp.h amqp.h REQUIRED)
find_library(RABBITMQ_C_LIBRARY rabbitmq REQUIRED)
find_library(SNAPPY_LIBRARY snappy REQUIRED)
find_library(UTF8PROC_LIBRARY utf8proc REQUIRED)
find_path(XXHASH_INCLUDE_DIR xxhash.h REQUIRED)
find_library(ZLIB_LIBRARY z REQUIRED)
find_library(ZSTD_LIBRARY zstd REQUIRED)

option(HOT_BACKUP_FOLDER_UNITS "Compile each folder separately: faster incremental builds, but a slower first build" OFF)

# add_folders(TARGET FOLDER...): compiles the folders as one unit, because every unit parses and instantiates the same
# library headers. So a file-local name must be unique within its target.
function(add_folders target)
    set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
    set(group all)
    foreach(folder ${ARGN})
        file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.cpp)
        if(HOT_BACKUP_FOLDER_UNITS)
            string(MAKE_C_IDENTIFIER ${folder} group)
        endif()
        set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${group})
        target_sources(${target} PRIVATE ${sources})
    endforeach()
endfunction()

# add_layer(NAME FOLDER...): the library hot_backup_NAME, on top of the layer that was added last.
function(add_layer name)
    add_library(hot_backup_${name} STATIC)
    add_folders(hot_backup_${name} ${ARGN})
    target_link_libraries(hot_backup_${name} PUBLIC ${top_layer})
    set(top_layer hot_backup_${name} PARENT_SCOPE)
endfunction()

set(top_layer hot_backup_flags nlohmann_json::nlohmann_json Threads::Threads)
add_layer(base base)
set(top_layer erlang_port)
add_layer(storage storage)
add_layer(object_storage storage/http storage/s3 storage/azure storage/google storage/object)
add_layer(rabbitmq rabbitmq rabbitmq/message rabbitmq/queue)
add_layer(salvage rabbitmq/salvage)
add_layer(repository definitions repository/format repository/encryption repository
    repository/lineage repository/maintenance repository/write repository/copy)
add_layer(capture message_log undo/log contents contents/replay undo/events contents/history
    contents/node undo/sweep capture)
add_layer(backup broker relay restore backup sandbox)
add_layer(controller controller controller/port)
# In a unit of included sources, GCC takes the frames of coroutines for classes in headers.
target_compile_options(hot_backup_controller PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
add_layer(transfer transfer/messages transfer/definitions transfer/target transfer/amqp
    transfer/source transfer/restore undo/plan standby lost_nodes drill diagnostics setup recover)
add_layer(cli cli/output cli/parsing cli cli/completion cli/create cli/inspect cli/restore
    cli/transfer cli/undo cli/maintenance cli/setup cli/recover cli/standby cli/worker)

# Apart from the rest, so that a test with a main() of its own can list the commands.
set_source_files_properties(cli/main.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# The linker keeps the first copy of an inline function, so the units that are optimized for speed come first.
set(objects base storage rabbitmq repository capture salvage object_storage backup controller transfer cli)
list(TRANSFORM objects REPLACE ".+" "$<TARGET_OBJECTS:hot_backup_\\0>")
add_executable(rabbitmq-hot-backup $<TARGET_OBJECTS:erlang_port> ${objects})
target_link_libraries(rabbitmq-hot-backup PRIVATE hot_backup_transfer)

configure_file(base/version.hpp.in ${PROJECT_BINARY_DIR}/generated/sidecar/base/version.hpp @ONLY)
target_include_directories(hot_backup_base PUBLIC ${PROJECT_BINARY_DIR}/generated)

target_link_libraries(hot_backup_base PRIVATE ${PCRE2_LIBRARY} ${UTF8PROC_LIBRARY} Boost::filesystem OpenSSL::SSL)
target_link_libraries(hot_backup_object_storage PRIVATE ${PUGIXML_LIBRARY} OpenSSL::SSL)
target_link_libraries(hot_backup_rabbitmq PRIVATE ${DEFLATE_LIBRARY} ${LZ4_LIBRARY} ${SNAPPY_LIBRARY} ${ZLIB_LIBRARY} ${ZSTD_LIBRARY})
target_link_libraries(hot_backup_repository PRIVATE ${ZSTD_LIBRARY})
target_link_libraries(hot_backup_transfer PRIVATE ${RABBITMQ_C_LIBRARY} OpenSSL::SSL)
target_link_libraries(hot_backup_cli PRIVATE CLI11::CLI11)
target_include_directories(hot_backup_transfer SYSTEM PRIVATE ${RABBITMQ_C_INCLUDE})

# Beast and most of Asio are in this file: it takes longer than all the others.
set_source_files_properties(storage/http/http_client.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# xxh3_functions(NAME OPTION...): XXH3 for the processors that the options are for.
function(xxh3_functions name)
    add_library(${name} OBJECT base/xxh3.c)
    target_compile_definitions(${name} PRIVATE HOT_BACKUP_XXH3=${name})
    # It does not compile with -Og.
    target_compile_options(${name} PRIVATE -O2 ${ARGN})
    target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR} SYSTEM PRIVATE ${XXHASH_INCLUDE_DIR})
    target_sources(hot_backup_base PRIVATE $<TARGET_OBJECTS:${name}>)
endfunction()
xxh3_functions(xxh3_generic)
include(CheckCCompilerFlag)
check_c_compiler_flag(-mavx2 has_avx2)
if(has_avx2)
    xxh3_functions(xxh3_avx2 -mavx2)
    target_compile_definitions(hot_backup_base PRIVATE HOT_BACKUP_XXH3_AVX2)
endif()

# Preloaded into the Erlang VM of a sandbox, which is not built with sanitizers and whose C library
# may be older than ours. It is installed beside the program.
add_library(rabbitmq_hot_backup_sandbox MODULE sandbox/preload/clock.cpp sandbox/preload/loopback.cpp)
target_link_libraries(rabbitmq_hot_backup_sandbox PRIVATE hot_backup_flags)
target_link_options(rabbitmq_hot_backup_sandbox PRIVATE -static-libgcc -static-libstdc++)
if(HOT_BACKUP_SANITIZE)
    target_compile_options(rabbitmq_hot_backup_sandbox PRIVATE -fno-sanitize=all)
    target_link_options(rabbitmq_hot_backup_sandbox PRIVATE -fno-sanitize=all)
    # With options of its own it would need a precompiled header of its own.
    set_target_properties(rabbitmq_hot_backup_sandbox PROPERTIES CXX_COMPILER_LAUNCHER "${without_precompiled_header}")
endif()
add_dependencies(rabbitmq-hot-backup rabbitmq_hot_backup_sandbox)

# The program goes into every image of a broker. Layers that mostly wait are compiled for size, and
# unused code is dropped.
if(HOT_BACKUP_STATIC)
    # For size, GCC copies with `rep movsb` on x86, which is slow for short strings. The linker may take
    # such a copy of a function of std::string for the whole program.
    check_c_compiler_flag(-mstringop-strategy=libcall has_stringop_strategy)
    foreach(target hot_backup_object_storage hot_backup_salvage hot_backup_backup hot_backup_transfer)
        target_compile_options(${target} PRIVATE -Os $<$<BOOL:${has_stringop_strategy}>:-mstringop-strategy=libcall>)
    endforeach()
    # In a large unit, GCC's budget for inlining runs out before it reaches the code for each message.
    foreach(target erlang_port hot_backup_rabbitmq)
        target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:--param=early-inlining-insns=24>)
    endforeach()
    # The CLI only parses and prints, and the controller only waits. -Og compiles in two thirds of the time.
    target_compile_options(hot_backup_cli PRIVATE -Og)
    target_compile_options(hot_backup_controller PRIVATE -Og)
    target_link_options(rabbitmq-hot-backup PRIVATE LINKER:--gc-sections)
endif()
