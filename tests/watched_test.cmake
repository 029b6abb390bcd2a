# add_watched_test(NAME LABEL SECONDS COMMAND...): a test with a time limit, which says how busy the machine was when it fails.
function(add_watched_test name label seconds)
    add_test(NAME ${name} COMMAND sh ${PROJECT_SOURCE_DIR}/tests/watched.sh ${seconds} ${ARGN})
    # The limit is watched.sh's; ctest's own would say nothing. What may take longest begins first.
    math(EXPR backstop "${seconds} + 60")
    set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT ${backstop} COST ${seconds})
endfunction()
