# The linters as suites, and the tests of tests/run.sh's own parts.
foreach(linter actionlint clang-format clang-tidy erlang-columns eslint shellcheck)
    add_watched_test(lint.${linter} lint 3000 sh ${PROJECT_SOURCE_DIR}/tests/lint.sh --only ${linter})
endforeach()
foreach(name ci extended lint warnings)
    add_watched_test(runner.${name} script 300 sh ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.sh)
endforeach()

add_watched_test(runner.tiers script 300 env HOT_BACKUP_BUILD=${PROJECT_BINARY_DIR}
    node --test --test-reporter=tap ${CMAKE_CURRENT_SOURCE_DIR}/tiers.test.js)

add_executable(summary_sample summary_sample.cpp)
target_link_libraries(summary_sample PRIVATE test_main)
add_watched_test(runner.summary script 300 sh ${CMAKE_CURRENT_SOURCE_DIR}/summary_test.sh $<TARGET_FILE:summary_sample>)
