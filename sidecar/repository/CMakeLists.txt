# The repository on disk: docs/format.md. It knows nothing of Erlang, brokers and commands.
find_package(nlohmann_json 3.11 REQUIRED)
find_path(XXHASH_INCLUDE_DIR xxhash.h REQUIRED)
find_library(ZSTD_LIBRARY zstd REQUIRED)
find_package(OpenSSL REQUIRED COMPONENTS Crypto)
include(CheckCCompilerFlag)

# xxh3_functions(NAME OPTION...): XXH3 for the processors that the options are for.
function(xxh3_functions name)
    add_library(${name} OBJECT xxh3.c)
    target_compile_definitions(${name} PRIVATE HOT_BACKUP_XXH3=${name})
    # It does not compile with -Og.
    target_compile_options(${name} PRIVATE -O2 ${ARGN})
    target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR} SYSTEM PRIVATE ${XXHASH_INCLUDE_DIR})
    target_sources(hot_backup_repository PRIVATE $<TARGET_OBJECTS:${name}>)
endfunction()

add_library(hot_backup_repository STATIC
    archive.cpp
    backup_log.cpp
    backup_writer.cpp
    byte_ranges.cpp
    checksum.cpp
    cluster_manifest.cpp
    cluster_parts.cpp
    codec.cpp
    copy.cpp
    copy_packs.cpp
    earlier_backup.cpp
    encryption/crypto.cpp
    encryption/encrypted_file.cpp
    encryption/encrypted_file_system.cpp
    encryption/key_ring.cpp
    encryption/key_source.cpp
    encryption/key_text.cpp
    encryption/key_wrapping.cpp
    encryption/rewritten_file.cpp
    encryption/sealed_block.cpp
    encryption/stored_check.cpp
    file_entry.cpp
    file_line.cpp
    file_lists.cpp
    file_reader.cpp
    file_system.cpp
    healing.cpp
    identifier.cpp
    json_fields.cpp
    json_value.cpp
    lock.cpp
    lock_file.cpp
    manifest.cpp
    mark_file.cpp
    marks.cpp
    mended_pack.cpp
    names.cpp
    needed_extents.cpp
    needed_packs.cpp
    next_lists.cpp
    object_lock.cpp
    pack.cpp
    pack_table.cpp
    process_identity.cpp
    random_uuid.cpp
    removal.cpp
    repository.cpp
    repository_clusters.cpp
    repository_sweep.cpp
    retention.cpp
    sealed_text.cpp
    summary_fields.cpp
    tar.cpp
    thin_out.cpp
    thin_pack.cpp
    timestamp.cpp
    verify.cpp
    whole_backup.cpp)
target_link_libraries(hot_backup_repository PUBLIC hot_backup_flags nlohmann_json::nlohmann_json PRIVATE ${ZSTD_LIBRARY} OpenSSL::Crypto)

xxh3_functions(xxh3_generic)
check_c_compiler_flag(-mavx2 has_avx2)
if(has_avx2)
    xxh3_functions(xxh3_avx2 -mavx2)
    target_compile_definitions(hot_backup_repository PRIVATE HOT_BACKUP_XXH3_AVX2)
endif()
