# What `cmake --install` makes.
add_watched_test(install.layout integration 60
    sh ${CMAKE_CURRENT_SOURCE_DIR}/layout.sh ${CMAKE_BINARY_DIR} ${PROJECT_VERSION})

# The Debian package, on a system of its own.
add_watched_test(install.package integration 1200
    sh ${CMAKE_CURRENT_SOURCE_DIR}/package.sh ${CMAKE_BINARY_DIR} ${PROJECT_VERSION})
only_on_debian(install.layout install.package)
suites_need(sudo install.package)

# What README.md and docs/*.md say to type, typed: in the build directory that they name.
if(CMAKE_BINARY_DIR STREQUAL "${PROJECT_SOURCE_DIR}/build/release")
    set(isolate sh ${CMAKE_CURRENT_SOURCE_DIR}/platform/isolate.sh)
    add_watched_test(install.documents integration 1500
        env HOT_BACKUP_TEST_ROOTS=systemd ${isolate} sh ${CMAKE_CURRENT_SOURCE_DIR}/documents.sh)
    # In the soak, the first suite that upgrades builds the last release.
    add_watched_test(install.container integration 3000
        ${isolate} sh ${CMAKE_CURRENT_SOURCE_DIR}/compose.sh)
    add_watched_test(install.systemd integration 3000
        env HOT_BACKUP_TEST_ROOTS=systemd ${isolate} sh ${CMAKE_CURRENT_SOURCE_DIR}/systemd.sh)
    add_watched_test(install.dockerfile integration 3600
        env HOT_BACKUP_TEST_ROOTS=builder ${isolate} sh ${CMAKE_CURRENT_SOURCE_DIR}/dockerfile.sh)
    only_on_debian(install.systemd install.dockerfile)
    suites_need(sudo install.systemd install.dockerfile)
    add_watched_test(install.kubernetes integration 3600
        ${isolate} sh ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes/examples.sh)
    add_watched_test(install.quickstart integration 900
        sh ${CMAKE_CURRENT_SOURCE_DIR}/quickstart.sh ${PROJECT_SOURCE_DIR})
    # It compiles a clone, which takes seconds with ccache and ten minutes without.
    add_watched_test(install.release integration 3000
        sh ${CMAKE_CURRENT_SOURCE_DIR}/release.sh ${PROJECT_SOURCE_DIR})
    only_on_debian(install.documents install.container install.kubernetes install.release)
    also_on_debian(install.quickstart)
    suites_need(sudo install.documents install.container install.kubernetes install.quickstart install.quickstart.debian install.release)
endif()
