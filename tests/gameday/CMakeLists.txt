# Game days: the cluster recipes of docs/restore.md, run from the manual's text. The clusters have a network of their own: as root.
add_hot_backup_test(gameday.ledger LABEL unit SOURCES ledger_test.cpp ledger.cpp)
add_hot_backup_test(gameday.recipes
    LABEL integration
    TIMEOUT 5400
    SOURCES recipes_test.cpp backups.cpp clients.cpp disasters.cpp ledger.cpp site.cpp
    LIBRARIES test_tools)
suites_need(root gameday.recipes)
