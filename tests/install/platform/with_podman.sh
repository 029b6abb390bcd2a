#!/bin/sh
# The last step of isolate.sh: configures Podman, starts its API for Compose, and runs the command.
# shellcheck source=tests/install/platform/functions.sh
. "$PROJECT/tests/install/platform/functions.sh"

export HOME="$STATE/home" KUBECONFIG="$STATE/kubeconfig"
export PATH="$STATE/bin:/usr/sbin:/usr/bin:$CACHE/podman/bin:$CACHE/kubernetes/bin:$PATH"
export CONTAINERS_CONF="$STATE/containers.conf" CONTAINERS_STORAGE_CONF="$STATE/storage.conf"
export DOCKER_HOST=unix:///run/podman.sock DOCKER_BUILDKIT=0 PODMAN_IGNORE_CGROUPSV1_WARNING=1
export HOT_BACKUP_NO_METADATA_SERVICE=true AWS_EC2_METADATA_DISABLED=true
# These could lead to the user's own engine.
unset CONTAINER_HOST CONTAINER_CONNECTION DOCKER_CONTEXT DOCKER_CONFIG XDG_CONFIG_HOME

mkdir -p "$STATE/bin" "$HOME/.config/containers"
for name in docker podman; do
    ln -s "$CACHE/podman/bin/podman" "$STATE/bin/$name"
done
ln -s "$CACHE/kubernetes/bin/kubectl" "$STATE/bin/"

cat > "$HOME/.config/containers/policy.json" << 'END'
{"default": [{"type": "insecureAcceptAnything"}],
 "transports": {"docker": {"": [{"type": "reject"}]}}}
END

# Podman's default limits may exceed ours, or need a controller that cgroup v2 does not delegate.
# Erlang shares the cores with other tests, so it neither spins nor is bound to one.
hard_limit() { prlimit "--$1" --noheadings --raw --output HARD | sed 's/unlimited/-1/'; }
cat > "$CONTAINERS_CONF" << END
[containers]
default_ulimits = ["nofile=$(hard_limit nofile)", "nproc=$(hard_limit nproc)"]
pids_limit = 0
log_driver = "k8s-file"
base_hosts_file = "none"
http_proxy = false
# Otherwise Podman loads a profile into the host's kernel.
apparmor_profile = "unconfined"
env = ["ERL_AFLAGS=+sbwt none +sbwtdcpu none +sbwtdio none", "RABBITMQ_SCHEDULER_BIND_TYPE=u",
       "HOT_BACKUP_NO_METADATA_SERVICE=true", "AWS_EC2_METADATA_DISABLED=true",
       "container=podman", "TZ=$(zone_at_noon)"]
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
pull_policy = "never"
runtime = "runc"
static_dir = "$STATE/libpod"
image_copy_tmp_dir = "$STATE"
helper_binaries_dir = ["/usr/lib/podman", "/usr/bin"]
compose_providers = ["$CACHE/podman/bin/docker-compose"]
compose_warning_logs = false
[network]
network_backend = "netavark"
network_config_dir = "$STATE/networks"
END
cat > "$CONTAINERS_STORAGE_CONF" << END
[storage]
driver = "overlay"
runroot = "/run/storage"
graphroot = "$STATE/storage"
END
store=$(sh "$PROJECT/tests/install/platform/rabbitmq_image.sh")
echo "options.additionalimagestores = [\"$store\"]" >> "$CONTAINERS_STORAGE_CONF"

podman system service --time 0 "$DOCKER_HOST" > /run/podman.log 2>&1 &
await "Podman's API does not start" curl --fail --unix-socket /run/podman.sock http://localhost/_ping
exec "$@"
