#!/bin/sh
# Within platform/isolate.sh: the manual's commands that compile, with and without plugin/Dockerfile.
# Its base images are made here. Their compiler does not optimize, and has a cache.
# shellcheck source=tests/install/platform/functions.sh
. "$PROJECT/tests/install/platform/functions.sh"
container=rabbitmq
# shellcheck source=tests/install/life_cycle.sh
. "$PROJECT/tests/install/life_cycle.sh"
debian=docker.io/library/debian:12-slim

run_matching() {  # PAGE HEADING REGEX [SHELL...]
    files=$(commands_of "$1" "$2" | xargs grep -lE "$3")
    shift 3
    for file in $files; do run_command "$file" "$@"; done
}

make_erlang_image() {  # RELEASE
    root=$STATE/erlang-$1
    environment=$(sh tests/packages.sh erlang "$1")
    overlay "$CACHE/roots/slim" "$root"
    copy_erlang "$environment" "$root/opt/lib"
    sed -i "s|$environment|/opt|" "$root/opt/lib/erlang/bin/erl"
    import_image "$root" "docker.io/library/erlang:$1-slim" \
        --change 'ENV PATH=/opt/lib/erlang/bin:/usr/bin'
}

# There is no network, so it already has what tests/packages.sh would download.
make_debian_image() {
    root=$STATE/debian
    overlay "$CACHE/roots/builder" "$root"
    mkdir -p "$root/root/.cache/rabbitmq-hot-backup"
    cp -a "$CACHE/busybox" "$root/root/.cache/rabbitmq-hot-backup/"
    printf '#!/bin/sh\nexec g++ "$@" -O0 -g0\n' | install /dev/stdin "$root/usr/local/bin/c++"
    # ccache recognizes a compiler by its size and time.
    touch --reference "$CACHE/toolchain/g++" "$root/usr/local/bin/c++"
    import_image "$root" $debian --change 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin' \
        --change 'ENV CXX=/usr/local/bin/c++' \
        --change 'ENV CCACHE_DIR=/ccache' --change 'ENV CCACHE_MAXSIZE=500M'
    mkdir -p "$CACHE/roots/ccache"
    volumes="'$CACHE/roots/ccache:/ccache'"
    for name in "gcc-$(uname -m)" cmake; do
        volumes="$volumes, '$CACHE/$name:/root/.cache/rabbitmq-hot-backup/$name'"
    done
    sed -i "/^\[containers\]/a volumes = [$volumes]" "$CONTAINERS_CONF"
}

make_micromamba_image() {
    root=$STATE/micromamba
    install -D "$(command -v micromamba)" "$root/bin/micromamba"
    import_image "$root" docker.io/mambaorg/micromamba:2
}

build_from_source() {
    mkdir "$STATE/build"
    set -- podman run --rm --volume "$PROJECT:/src" --volume "$STATE/build:/src/build" \
        --workdir /src $debian \
        sh -ec 'PATH=$(sh tests/packages.sh toolchain):$PATH; eval "$0"'
    run_matching docs/install.md 'Install from source' '^(sh|cmake) ' "$@"
    quietly "$@" 'build/release/sidecar/rabbitmq-hot-backup --version'
    output_has "^$version\$"
}

build_release_files() {
    rm -rf build/dist
    run_matching docs/install.md 'Build the release' '^docker build|sha256sum'
    [ "$(grep -c ': OK$' "$STATE/output")" -eq 4 ] || fail_with_output "expected four files"
    quietly tar -tf build/dist/*.tar.gz
    for release in 23 25 27; do
        output_has "/ebin-$release/rabbit_hot_backup_app.beam"
    done
}

build_image() {
    run_matching docs/docker.md 'Build the image' '^docker build'
    quietly docker run --rm "rabbitmq-hot-backup:$version" id -u
    output_has '^999$'
    quietly docker run --rm "rabbitmq-hot-backup:$version"
    output_has restore
}

back_up_and_restore() {
    quietly docker build --tag example docs/examples/docker
    quietly docker run --detach --name $container --hostname rabbitmq example
    await_container $container
    add_order
    quietly docker exec $container rabbitmqctl hot_backup
    purge_orders
    quietly hot_backup restore latest --queue orders
    expect_orders
}

enter_project
make_debian_image
run_case build_from_source
make_erlang_image 23
make_erlang_image 27
make_micromamba_image
run_case build_release_files
run_case build_image
run_case back_up_and_restore
