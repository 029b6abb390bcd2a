# What `cmake --install` makes.
add_watched_test(install.layout integration 60
    sh ${CMAKE_CURRENT_SOURCE_DIR}/layout.sh ${CMAKE_BINARY_DIR} ${PROJECT_VERSION})

# The Debian package, on a system of its own.
add_watched_test(install.package integration 1200
    sh ${CMAKE_CURRENT_SOURCE_DIR}/package.sh ${CMAKE_BINARY_DIR} ${PROJECT_VERSION})
set_tests_properties(install.package PROPERTIES COST ${cost_of_minutes})
only_on_debian(install.layout install.package)

# What README.md and docs/*.md say to type, typed: in the build directory that they name.
if(CMAKE_BINARY_DIR STREQUAL "${PROJECT_SOURCE_DIR}/build/release")
    add_watched_test(install.documents integration 1500
        sh ${CMAKE_CURRENT_SOURCE_DIR}/documents.sh ${PROJECT_SOURCE_DIR})
    add_watched_test(install.container integration 600
        sh ${CMAKE_CURRENT_SOURCE_DIR}/container.sh ${PROJECT_SOURCE_DIR} docker)
    add_watched_test(install.kubernetes integration 900
        sh ${CMAKE_CURRENT_SOURCE_DIR}/container.sh ${PROJECT_SOURCE_DIR} kubernetes)
    add_watched_test(install.quickstart integration 900
        sh ${CMAKE_CURRENT_SOURCE_DIR}/quickstart.sh ${PROJECT_SOURCE_DIR})
    # It compiles a clone, which takes seconds with ccache and ten minutes without.
    add_watched_test(install.release integration 3000
        sh ${CMAKE_CURRENT_SOURCE_DIR}/release.sh ${PROJECT_SOURCE_DIR})
    set_tests_properties(install.container PROPERTIES COST ${cost_of_minutes})
    only_on_debian(install.documents install.container install.kubernetes install.quickstart install.release)
endif()
