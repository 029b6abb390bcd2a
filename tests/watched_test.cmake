# Suites begin in the order of their COST, which is their time limit unless it is one of these.
#
# The suites of exactness leave one place free. What only computes takes it, so that the cores are used while their brokers wait;
# after that a suite that only waits. Anything busier would make their backups take longer and their load grow.
set(cost_of_exactness 10003)
set(cost_of_computing 10002)
set(cost_of_waiting 10001)
# A minute or more within a short limit: begun late, such a suite would run alone at the end.
set(cost_of_minutes 1000)

# add_watched_test(NAME LABEL SECONDS COMMAND...): a test with a time limit, which says how busy the machine was when it fails.
function(add_watched_test name label seconds)
    # A thread of these suites does not take the core from another when it wakes. That saves a tenth of a broker's boot. The suites of
    # exactness, of capture and of the plugin look for races and measure pauses, so they keep the usual policy.
    if(label MATCHES "^(integration|server|ui)$" AND NOT name MATCHES "^exactness")
        set(policy chrt --batch 0)
    endif()
    add_test(NAME ${name} COMMAND sh ${PROJECT_SOURCE_DIR}/tests/watched.sh ${seconds} ${policy} ${ARGN})
    # The limit is watched.sh's; ctest's own would say nothing.
    math(EXPR backstop "${seconds} + 60")
    set_tests_properties(${name} PROPERTIES
        LABELS ${label} TIMEOUT ${backstop} COST ${seconds} SKIP_RETURN_CODE 77)
    set_property(DIRECTORY PROPERTY watched_test_${name} ${label} ${seconds} ${ARGN})
endfunction()

# only_on_debian(NAME...): these suites need the package rabbitmq-server, whichever release the others run on.
function(only_on_debian)
    set_property(TEST ${ARGN} APPEND PROPERTY LABELS debian)
    set_property(TEST ${ARGN} APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_RABBITMQ=debian)
endfunction()

# also_on_debian(NAME...): repeats each suite as NAME.debian on that package, which has Mnesia and classic queues of version 1.
# Call it after the suites' properties are set.
function(also_on_debian)
    foreach(name ${ARGN})
        get_property(arguments DIRECTORY PROPERTY watched_test_${name})
        add_watched_test(${name}.debian ${arguments})
        foreach(property COST PROCESSORS RESOURCE_LOCK)
            get_test_property(${name} ${property} value)
            if(value)
                set_tests_properties(${name}.debian PROPERTIES ${property} "${value}")
            endif()
        endforeach()
        only_on_debian(${name}.debian)
    endforeach()
endfunction()
