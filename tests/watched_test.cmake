# How a suite is registered with CTest: its time limit, its row of tests/suites.txt, and its build target.
include_guard(GLOBAL)

if(NOT suite_table)
    set(suite_table ${CMAKE_CURRENT_LIST_DIR}/suites.txt)
endif()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${suite_table})
file(STRINGS ${suite_table} rows REGEX "^[a-z]")
foreach(row ${rows})
    string(REGEX MATCHALL "[^ ]+" fields "${row}")
    list(POP_FRONT fields key)
    set_property(GLOBAL PROPERTY "suite_row_${key}" ${fields})
endforeach()

# schedule_suite(NAME ROW): labels the suite with its tier. The most expensive suites start first.
function(schedule_suite name row)
    get_property(fields GLOBAL PROPERTY "suite_row_${row}")
    if(NOT fields)
        message(FATAL_ERROR "The suite ${row} is in no tier. Add the line \"${row} extended 1 0 0\" to ${suite_table}, "
                            "then measure it: sh tests/run.sh --record -R ${name}")
    endif()
    list(POP_FRONT fields tier slots cpu wall)
    set_property(TEST ${name} APPEND PROPERTY LABELS ${tier})
    math(EXPR cost "${slots} * ${wall} + 1")
    get_test_property(${name} LABELS labels)
    if(slots EQUAL 6)
        set_tests_properties(${name} PROPERTIES RUN_SERIAL TRUE)
    elseif(slots GREATER 1)
        # The widest first. Later, slots become free one at a time, and it would wait until all others have ended.
        math(EXPR cost "${cost} + ${slots} * 10000")
    elseif(cpu GREATER 5 AND NOT labels MATCHES "integration|server|ui")
        # These fill the remaining slots meanwhile. More brokers would make the backups take longer and the load grow.
        math(EXPR cost "${cost} + 10000")
    endif()
    if(slots EQUAL 5)
        # Its clients use every core that the machine has.
        cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
        math(EXPR slots "5 * ${cores} / 2")
    endif()
    set_tests_properties(${name} PROPERTIES COST ${cost} PROCESSORS ${slots})
endfunction()

# add_watched_test(NAME LABEL SECONDS COMMAND...): a test with a time limit, which says how busy the machine was when it fails.
# NAME is also a target that builds the programs in the command.
function(add_watched_test name label seconds)
    # A thread of these suites does not take the core from another when it wakes. That saves a tenth of a broker's boot. The suites of
    # exactness, of capture and of the plugin look for races and measure pauses, so they keep the usual policy.
    if(label MATCHES "^(integration|server|ui)$" AND NOT name MATCHES "^exactness")
        set(policy chrt --batch 0)
    endif()
    # In the soak, a suite plays many more rounds, beside others that do the same.
    set(limit ${seconds})
    if("$ENV{HOT_BACKUP_SOAK}")
        math(EXPR limit "${seconds} * 4")
    endif()
    set(row ${name})
    if(HOT_BACKUP_SANITIZE)
        set(row sanitized/${name})
    endif()
    add_test(NAME ${name} COMMAND sh ${PROJECT_SOURCE_DIR}/tests/watched.sh ${PROJECT_BINARY_DIR} ${row} ${limit} ${policy} ${ARGN})
    # The limit is watched.sh's; ctest's own would say nothing.
    math(EXPR backstop "${limit} + 60")
    set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT ${backstop} SKIP_RETURN_CODE 77)
    set_property(DIRECTORY PROPERTY watched_test_${name} ${label} ${seconds} ${ARGN})
    if(NOT HOT_BACKUP_SANITIZE OR label STREQUAL "unit")
        schedule_suite(${name} ${row})
    endif()

    add_custom_target(${name})
    foreach(word ${ARGN})
        if(word MATCHES "<TARGET_FILE:([^>]+)>")
            add_dependencies(${name} ${CMAKE_MATCH_1})
        endif()
    endforeach()
endfunction()

# repeat_suite(NAME AS [WITHOUT tag]): another suite with the same command, for another environment.
function(repeat_suite name as)
    get_property(arguments DIRECTORY PROPERTY watched_test_${name})
    cmake_parse_arguments(PARSE_ARGV 2 repeat "" WITHOUT "")
    if(repeat_WITHOUT)
        # Each filter of Catch2 already excludes the hidden cases.
        string(REPLACE "~[.]" "~[.]~[${repeat_WITHOUT}]" arguments "${arguments}")
    endif()
    add_watched_test(${as} ${arguments})
endfunction()

# suites_need(root|sudo NAME...): without that privilege, tests/watched.sh skips them.
function(suites_need privilege)
    foreach(name ${ARGN})
        get_test_property(${name} LABELS labels)
        if(default IN_LIST labels)
            message(FATAL_ERROR "The suite ${name} needs ${privilege}, so it cannot be in the default tier of ${suite_table}")
        endif()
    endforeach()
    set_property(TEST ${ARGN} APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_NEEDS=${privilege})
endfunction()

# only_on_debian(NAME...): these suites need the package rabbitmq-server, whichever release the others run on.
function(only_on_debian)
    set_property(TEST ${ARGN} APPEND PROPERTY LABELS debian)
    set_property(TEST ${ARGN} APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_RABBITMQ=debian)
endfunction()

# also_on_debian(NAME...): repeats each suite as NAME.debian on that package, which has Mnesia and classic queues of version 1.
# Cases with the tag [any_release] do not depend on the release, and are not repeated. Each file must keep one case without it.
function(also_on_debian)
    foreach(name ${ARGN})
        repeat_suite(${name} ${name}.debian WITHOUT any_release)
        only_on_debian(${name}.debian)
    endforeach()
endfunction()

# only_on_4_3(NAME...): these suites run on RabbitMQ 4.3, whichever release the others run on. Their names end with .4.3.
function(only_on_4_3)
    set_property(TEST ${ARGN} APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_RABBITMQ=4.3)
endfunction()
