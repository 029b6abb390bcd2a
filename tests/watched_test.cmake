# These begin first, in this order, so that no core is idle at the end. Suites that mostly wait stand between those that work.
set(long_suites
    capture.mutator schedule.cluster install.documents integration.cluster_deaths sandbox.cluster integration.cluster_network
    transfer.interrupted sandbox.drill schedule.runs restore.beside_cluster install.package restore.broker sandbox.from_directory
    install.container install.kubernetes transfer.lines integration.cluster_members
    engine.backup repository.encrypted_power_cut capture.interleavings)
list(REVERSE long_suites)

# add_watched_test(NAME LABEL SECONDS COMMAND...): a test with a time limit, which says how busy the machine was when it fails.
function(add_watched_test name label seconds)
    add_test(NAME ${name} COMMAND sh ${PROJECT_SOURCE_DIR}/tests/watched.sh ${seconds} ${ARGN})
    # The limit is watched.sh's; ctest's own would say nothing.
    math(EXPR backstop "${seconds} + 60")
    list(FIND long_suites ${name} rank)
    math(EXPR cost "(${rank} + 1) * 10000 + ${seconds}")
    set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT ${backstop} COST ${cost})
endfunction()
