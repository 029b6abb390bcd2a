# RabbitMQ Hot Backup. Dependencies point down: sidecar -> erlang_port -> sidecar/base. The plugin shares only docs/internals/protocol.md.
set(toolchain_hint "To install it for this shell, run: PATH=$(sh tests/packages.sh toolchain):$PATH")
if(CMAKE_VERSION VERSION_LESS 4.4)
    message(FATAL_ERROR "CMake 4.4 is required, but this is ${CMAKE_VERSION}. ${toolchain_hint}")
endif()
cmake_minimum_required(VERSION 4.4)

# A plugin is compiled for one release of Erlang, the program once for all: so on a machine with another Erlang only the plugin is.
set(HOT_BACKUP_PROGRAMS "" CACHE PATH "Directory of the programs when they were built elsewhere: then no C++ compiler is needed")
set(HOT_BACKUP_PLUGIN "" CACHE PATH "Directory of the plugin when that was built elsewhere, too: then only the packages are made")

# Said before anything is looked for: what is not found ends this with words that name a file, not a package. It may come from elsewhere, so
# this is no error.
if(NOT HOT_BACKUP_PROGRAMS)
    execute_process(COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/tests/packages.sh missing build
        OUTPUT_VARIABLE missing_packages OUTPUT_STRIP_TRAILING_WHITESPACE)
    if(missing_packages)
        message(NOTICE "Not installed as packages: ${missing_packages}\n`sh tests/packages.sh build` installs them.")
    endif()
endif()

project(rabbitmq_hot_backup VERSION 3.0.0 LANGUAGES NONE)

include(sidecar/warnings.cmake)

if(HOT_BACKUP_PROGRAMS)
    if(NOT HOT_BACKUP_PLUGIN)
        enable_testing()
        add_subdirectory(plugin)
        add_subdirectory(tests/plugin)
    endif()
    add_subdirectory(sidecar/debian)
    return()
endif()

enable_language(C)
enable_language(CXX)
# The cross compiler for ARM64 may be one release older (tests/packages.sh).
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16
   AND NOT CMAKE_CROSSCOMPILING)
    message(FATAL_ERROR "GCC 16 is required, but ${CMAKE_CXX_COMPILER} is "
        "${CMAKE_CXX_COMPILER_VERSION}. ${toolchain_hint}\nThen delete ${CMAKE_BINARY_DIR}.")
endif()

# By itself, Clang takes the C++ library of the distribution's GCC, which may lack C++23.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    execute_process(COMMAND g++ -print-libgcc-file-name
        OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
    cmake_path(GET libgcc PARENT_PATH gcc_directory)
    string(APPEND CMAKE_CXX_FLAGS " --gcc-install-dir=${gcc_directory}")
    file(REAL_PATH ${gcc_directory}/libstdc++.so libstdcxx)
    cmake_path(GET libstdcxx PARENT_PATH CMAKE_BUILD_RPATH)
endif()

# ccache, where it is installed: what was compiled once on this machine is not compiled again, in whichever checkout.
find_program(CCACHE_EXECUTABLE ccache)
if(CCACHE_EXECUTABLE)
    # Paths relative to the checkout, or another checkout would never hit. One locale, which is a part of the key: tests/run.sh has
    # another than a build by hand.
    set(environment ${CMAKE_COMMAND} -E env --unset=LC_ALL LANG=C.UTF-8 CCACHE_BASEDIR=${PROJECT_SOURCE_DIR})
    # Huge pages make the compilers a little faster.
    list(APPEND environment GLIBC_TUNABLES=glibc.malloc.hugetlb=1)
    set(CMAKE_C_COMPILER_LAUNCHER ${environment} ${CCACHE_EXECUTABLE})
    set(without_precompiled_header ${environment} ${CCACHE_EXECUTABLE})
    set(CMAKE_CXX_COMPILER_LAUNCHER ${without_precompiled_header})
    # For what only tests need: what ships is compiled without it. ccache would split a path at its spaces.
    if(NOT PROJECT_SOURCE_DIR MATCHES " ")
        list(APPEND environment CCACHE_PREFIX=${PROJECT_SOURCE_DIR}/tests/precompiled.sh)
    endif()
    set(with_precompiled_header ${environment} ${CCACHE_EXECUTABLE})
    add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}=.)
endif()

# GCC spends a tenth of its time on collecting its garbage. Where memory is plenty it begins only at 1 GiB.
cmake_host_system_information(RESULT megabytes QUERY TOTAL_PHYSICAL_MEMORY)
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR plenty "3000 * ${cores}")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND megabytes GREATER plenty)
    add_compile_options(--param=ggc-min-heapsize=1048576)
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# There are no modules, and files that are scanned for them are left out of unity builds.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

option(HOT_BACKUP_SANITIZE "AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(HOT_BACKUP_STATIC "Executables that need no shared library, not even libc: built once, they run on every Linux" OFF)

if(HOT_BACKUP_STATIC)
    set(CMAKE_FIND_LIBRARY_SUFFIXES .a)
    set(Boost_USE_STATIC_LIBS ON)
    set(OPENSSL_USE_STATIC_LIBS ON)
    # An archive does not name its dependencies. In Debian 13, LZ4 needs xxHash, and OpenSSL the other two.
    foreach(name xxhash z zstd)
        find_library(STATIC_${name}_LIBRARY ${name} REQUIRED)
        string(APPEND CMAKE_CXX_STANDARD_LIBRARIES " ${STATIC_${name}_LIBRARY}")
    endforeach()
endif()

find_package(Threads REQUIRED)

werror_option(werror ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION})
add_library(hot_backup_flags INTERFACE)
target_compile_options(hot_backup_flags INTERFACE
    -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wnon-virtual-dtor -Wold-style-cast ${werror})
target_include_directories(hot_backup_flags INTERFACE ${PROJECT_SOURCE_DIR})
if(HOT_BACKUP_STATIC)
    target_compile_definitions(hot_backup_flags INTERFACE HOT_BACKUP_STATIC)
    target_link_options(hot_backup_flags INTERFACE
        $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-static-pie>)
    # A libstdc++ that was built for glibc before 2.34, such as conda-forge's, refers to these only
    # weakly. A static link would leave them null, and the first call would crash.
    foreach(name cond_broadcast cond_destroy cond_signal cond_wait create detach getspecific join
            key_create key_delete mutex_lock mutex_unlock once rwlock_rdlock rwlock_unlock
            rwlock_wrlock setspecific)
        target_link_options(hot_backup_flags INTERFACE
            $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:LINKER:--undefined=pthread_${name}>)
    endforeach()
endif()
find_program(LLD_EXECUTABLE ld.lld)
if(HOT_BACKUP_SANITIZE)
    set(CMAKE_CXX_COMPILER_LAUNCHER ${with_precompiled_header})
    add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer)
    # Warnings count in the release build. Clang finds shadows between files that are compiled together, old calls within libstdc++,
    # and Catch2's __COUNTER__.
    target_compile_options(hot_backup_flags INTERFACE
        -Wno-error -Wno-shadow -Wno-deprecated-declarations -Wno-c2y-extensions)
    # At a fixed address a program starts without relocating the sanitizers' megabytes of tables.
    add_link_options(-fsanitize=address,undefined $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>)
    if(LLD_EXECUTABLE)
        set(CMAKE_LINKER_TYPE LLD)
    endif()
endif()

if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
    # `char` as on x86-64, where all tests run. The warning is wrong of std::optional there (GCC PR 80635).
    add_compile_options(-fsigned-char -Wno-maybe-uninitialized -Wno-psabi)
endif()

set(CMAKE_UNITY_BUILD ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 36)
add_subdirectory(erlang_port)
add_subdirectory(sidecar)
set(CMAKE_UNITY_BUILD OFF)

# Unoptimized, Clang compiles with sanitizers in less than half the time of GCC. These are optimized: the unit tests spend their time there.
if(HOT_BACKUP_SANITIZE AND CMAKE_BUILD_TYPE STREQUAL "Debug")
    foreach(target hot_backup_base erlang_port hot_backup_storage hot_backup_rabbitmq hot_backup_repository hot_backup_capture)
        target_compile_options(${target} PRIVATE -O1)
    endforeach()
endif()

add_subdirectory(plugin)

# Tests are built when they are asked for: `--target tests/all`, or one by its name. Who only installs does not have their packages.
find_package(Catch2 QUIET)
if(Catch2_VERSION VERSION_GREATER_EQUAL 2.13)
    enable_testing()
    add_subdirectory(tests EXCLUDE_FROM_ALL)
else()
    message(STATUS "No tests, because Catch2 2.13 or 3 was not found: `sh tests/packages.sh` installs what they need")
endif()

# Last: it packs what all the others install.
add_subdirectory(sidecar/debian)
