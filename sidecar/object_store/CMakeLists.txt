# Stores of objects, such as S3. It knows nothing of backups, brokers and commands.
if(HOT_BACKUP_STATIC)
    set(OPENSSL_USE_STATIC_LIBS ON)
endif()
find_package(OpenSSL 3.0 REQUIRED)

add_library(hot_backup_object_store STATIC
    credential_services.cpp
    credentials.cpp
    digest.cpp
    http_client.cpp
    http_url.cpp
    profile.cpp
    s3_client.cpp
    s3_past.cpp
    s3_place.cpp
    s3_reading.cpp
    s3_store.cpp
    s3_upload.cpp
    signature.cpp
    times.cpp
    xml.cpp)
target_link_libraries(hot_backup_object_store PUBLIC hot_backup_flags PRIVATE erlang_port nlohmann_json::nlohmann_json OpenSSL::SSL)

# All of Asio and Beast is in this file: it takes longer than all the others.
set_source_files_properties(http_client.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
