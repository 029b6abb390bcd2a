# Labels: unit, optimized (unit tests compiled with -O2), plugin (Erlang), integration (a real broker), server (a real server of S3), ui, script, lint.
# A suite that runs on Debian's RabbitMQ instead of the release under test also has the label debian. Its tier is a label, too.
include(watched_test.cmake)
find_package(nlohmann_json 3.11 REQUIRED)
if(Catch2_VERSION VERSION_GREATER_EQUAL 3)
    include_directories(SYSTEM harness/catch2_v3)
    set(no_matching_case UnmatchedTestSpec)
else()
    set(no_matching_case NoTests)
endif()

if(HOT_BACKUP_SANITIZE)
    # Some tests play fewer rounds then.
    add_compile_definitions(HOT_BACKUP_SANITIZE)
else()
    # Code of tests takes longer to optimize than to run, and links in a third of the time with lld.
    add_compile_options(-Og)
    if(LLD_EXECUTABLE AND NOT CMAKE_CROSSCOMPILING)
        set(CMAKE_LINKER_TYPE LLD)
    endif()
endif()
set(CMAKE_CXX_COMPILER_LAUNCHER ${with_precompiled_header})
set(CMAKE_UNITY_BUILD ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 18)

# For the few whose loops go over every byte.
function(optimize target)
    target_compile_options(${target} PRIVATE $<IF:$<BOOL:${HOT_BACKUP_SANITIZE}>,-O1,-O2>)
endfunction()

# add_hot_backup_test(NAME LABEL label SOURCES file... [LIBRARIES target...] [WITHOUT tag] [TIMEOUT seconds] [PROGRAM name]
#                     [OPTIMIZED] [TIMED])
#
# A suite: one process that runs the cases of these files, but for those with the tag. NAME is also a target that builds it.
#
# The suites of a folder that have one label share an executable, FOLDER_LABEL, whose files are compiled together. So each
# NAME_test.cpp keeps its names in a namespace NAME_cases. PROGRAM selects FOLDER_name instead, so that the default tier does not
# compile the cases of other tiers.
#
# A unit test runs in the release build and with sanitizers. OPTIMIZED: the release build compiles it with -O2, for more rounds.
# TIMED: the cases with the tag [timed] bound a time. They are a suite of their own, NAME.timed, which runs alone.
function(add_hot_backup_test name)
    cmake_parse_arguments(PARSE_ARGV 1 test "OPTIMIZED;TIMED" "LABEL;PROGRAM;TIMEOUT;WITHOUT" "SOURCES;LIBRARIES")
    if(NOT DEFINED test_TIMEOUT)
        set(test_TIMEOUT 600)
    endif()
    if(test_OPTIMIZED AND NOT HOT_BACKUP_SANITIZE)
        set(test_LABEL optimized)
    endif()
    if(NOT DEFINED test_PROGRAM)
        set(test_PROGRAM ${test_LABEL})
    endif()

    get_filename_component(folder ${CMAKE_CURRENT_SOURCE_DIR} NAME)
    set(executable ${folder}_${test_PROGRAM})
    if(NOT TARGET ${executable})
        add_executable(${executable})
        target_link_libraries(${executable} PRIVATE hot_backup_flags test_main test_harness)
        if(test_LABEL STREQUAL "optimized")
            optimize(${executable})
        elseif(test_LABEL STREQUAL "integration")
            add_dependencies(${executable} rabbitmq-hot-backup hot_backup_plugin)
        endif()
    endif()
    target_sources(${executable} PRIVATE ${test_SOURCES})
    target_link_libraries(${executable} PRIVATE ${test_LIBRARIES})

    # Catch2 tags each case with the name of its file. Hidden cases stay hidden.
    set(cases ${test_SOURCES})
    list(FILTER cases INCLUDE REGEX "_test[.]cpp$")
    list(TRANSFORM cases REPLACE ".*/" "")
    list(TRANSFORM cases REPLACE "(.*)[.]cpp" "[#\\1]~[.]")
    if(test_WITHOUT)
        list(TRANSFORM cases APPEND "~[${test_WITHOUT}]")
    endif()
    set(suites ${name})
    if(test_TIMED)
        list(APPEND suites ${name}.timed)
    endif()
    foreach(suite ${suites})
        set(selected ${cases})
        if(suite MATCHES "[.]timed$")
            list(TRANSFORM selected APPEND "[timed]")
        elseif(test_TIMED)
            list(TRANSFORM selected APPEND "~[timed]")
        endif()
        list(JOIN selected "," selected)
        # In the order of the source, which is no longer the default from Catch2 3.9 on.
        add_watched_test(${suite} ${test_LABEL} ${test_TIMEOUT} $<TARGET_FILE:${executable}>
            --order decl --durations yes --warn ${no_matching_case} --filenames-as-tags ${selected})
    endforeach()
endfunction()

find_program(ESCRIPT_EXECUTABLE escript REQUIRED)
add_custom_command(OUTPUT fuzz_seeds.stamp
    COMMAND ${ESCRIPT_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tools/fuzz_seeds.escript ${PROJECT_BINARY_DIR}/corpus
    COMMAND ${CMAKE_COMMAND} -E touch fuzz_seeds.stamp
    DEPENDS tools/fuzz_seeds.escript)
add_custom_target(fuzz_seeds DEPENDS fuzz_seeds.stamp)
add_custom_target(fuzzers)

# add_fuzzer(NAME LIBRARY): the libFuzzer target NAME.cpp, and a unit test FOLDER.NAME that replays its seeds and fails if it has none.
# Only the preset `fuzz` adds the instrumentation that leads a fuzzer to new paths.
function(add_fuzzer name library)
    if(HOT_BACKUP_SANITIZE AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
        add_executable(${name} ${name}.cpp)
        target_link_options(${name} PRIVATE -fsanitize=fuzzer)
        target_link_libraries(${name} PRIVATE ${library})
        add_dependencies(${name} fuzz_seeds)
        add_dependencies(fuzzers ${name})
        get_filename_component(folder ${CMAKE_CURRENT_SOURCE_DIR} NAME)
        # The sanitizer enforces libFuzzer's memory limit. libFuzzer would start a thread for it,
        # which is reported as a leak if the replay ends while that thread starts.
        set(sanitizer_limit [[ASAN_OPTIONS="$ASAN_OPTIONS:hard_rss_limit_mb=2048"]])
        set(replay [[exec "$0" -rss_limit_mb=0 -malloc_limit_mb=2048 "$1"/*]])
        add_watched_test(${folder}.${name} unit 300 sh -c "${sanitizer_limit} ${replay}"
            $<TARGET_FILE:${name}> ${PROJECT_BINARY_DIR}/corpus/${name})
    endif()
endfunction()

foreach(directory base erlang_port protocol repository s3 clouds storage rabbitmq message_log undo_log capture definitions restore backup safety conformance transfer standby controller cli recover plugin harness runner tools integration connect production compatibility sandbox management schedule replay ordinary twin exactness applications gameday install ui bench)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${directory}/CMakeLists.txt)
        add_subdirectory(${directory})
    endif()
endforeach()
