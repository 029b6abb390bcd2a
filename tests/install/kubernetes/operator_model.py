"""A model of RabbitMQ's cluster operator, as of August 2026, without probes, hooks and services.

Reads a RabbitmqCluster as JSON, and prints the resources that it owns, the StatefulSet last.
"""
import json
import sys

DEFAULT_RESOURCES = {
    "requests": {"cpu": "1", "memory": "2Gi"},
    "limits": {"cpu": "2", "memory": "2Gi"},
}
RESTRICTED = {
    "readOnlyRootFilesystem": True,
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
}
DEFAULT_PLUGINS = ["rabbitmq_management", "rabbitmq_prometheus", "rabbitmq_peer_discovery_k8s"]

cluster = json.load(sys.stdin)
spec = cluster["spec"]
name, namespace, uid = (cluster["metadata"][key] for key in ("name", "namespace", "uid"))


def owned(kind, suffix, **fields):
    owner = {"apiVersion": cluster["apiVersion"], "kind": cluster["kind"], "name": name, "uid": uid}
    metadata = {"name": f"{name}-{suffix}", "ownerReferences": [owner]}
    return {"apiVersion": "v1", "kind": kind, "metadata": metadata, **fields}


def settings(values):
    return "".join(f"{key} = {value}\n" for key, value in values.items())


def configuration():
    """A cluster that is created again has a new UID, and so a new cookie and default user."""
    user, password = f"user-{uid}", f"password-{uid}"
    return [
        owned("Secret", "erlang-cookie", stringData={".erlang.cookie": uid}),
        owned("Secret", "default-user", stringData={
            "username": user,
            "password": password,
            "default_user.conf": settings({"default_user": user, "default_pass": password}),
        }),
        owned("ConfigMap", "server-conf", data={
            "operatorDefaults.conf": settings({
                "cluster_name": name,
                "cluster_formation.peer_discovery_backend": "k8s",
                "cluster_formation.target_cluster_size_hint": spec["replicas"],
                "cluster_partition_handling": "pause_minority",
                "disk_free_limit.absolute": "2GB",
            }),
            "userDefinedConfiguration.conf": spec["rabbitmq"].get("additionalConfig", ""),
        }),
    ]


def mount(volume, path, **fields):
    return {"name": volume, "mountPath": path, **fields}


def common_mounts():
    return [
        mount("rabbitmq-erlang-cookie", "/var/lib/rabbitmq"),
        mount("persistence", "/var/lib/rabbitmq/mnesia"),
        mount("rabbitmq-plugins", "/operator"),
    ]


def setup_container():
    plugins = ",".join(DEFAULT_PLUGINS + spec["rabbitmq"]["additionalPlugins"])
    script = f"""install -m 600 /mnt/.erlang.cookie /var/lib/rabbitmq/
        echo '[{plugins}].' > /operator/enabled_plugins"""
    return {
        "name": "setup-container",
        "image": spec["image"],
        "command": ["sh", "-ec", script],
        "resources": {"limits": {"cpu": "500m", "memory": "64Mi"}},
        "securityContext": RESTRICTED,
        "volumeMounts": common_mounts() + [mount("erlang-cookie-secret", "/mnt")],
    }


def complete_broker(broker):
    broker["image"] = spec["image"]
    broker["resources"] = spec.get("resources", DEFAULT_RESOURCES)
    broker["securityContext"] = RESTRICTED
    broker["env"] = [
        {"name": "MY_POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
        {"name": "RABBITMQ_NODENAME", "value": f"rabbit@$(MY_POD_NAME).{name}-nodes.{namespace}"},
        {"name": "RABBITMQ_USE_LONGNAME", "value": "true"},
        {"name": "RABBITMQ_ENABLED_PLUGINS_FILE", "value": "/operator/enabled_plugins"},
    ] + broker.get("env", [])
    broker["volumeMounts"] += common_mounts()
    for file in "10-operatorDefaults", "11-default_user", "90-userDefinedConfiguration":
        key = file.split("-")[1] + ".conf"
        broker["volumeMounts"].append(
            mount("rabbitmq-confd", f"/etc/rabbitmq/conf.d/{file}.conf", subPath=key))


def pod_spec():
    pod = spec["override"]["statefulSet"]["spec"]["template"]["spec"]
    complete_broker(next(each for each in pod["containers"] if each["name"] == "rabbitmq"))
    pod["initContainers"].append(setup_container())
    pod["securityContext"] = {
        "runAsUser": 999,
        "runAsNonRoot": True,
        "fsGroup": 0,
        "seccompProfile": {"type": "RuntimeDefault"},
    }
    pod["volumes"] += [
        {"name": "rabbitmq-erlang-cookie", "emptyDir": {}},
        {"name": "rabbitmq-plugins", "emptyDir": {}},
        {"name": "erlang-cookie-secret", "secret": {"secretName": f"{name}-erlang-cookie"}},
        {"name": "rabbitmq-confd", "projected": {"sources": [
            {"configMap": {"name": f"{name}-server-conf"}},
            {"secret": {"name": f"{name}-default-user"}},
        ]}},
    ]
    return pod


def stateful_set():
    labels = {"app.kubernetes.io/name": name}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": spec["persistence"]}}
    return owned("StatefulSet", "server", apiVersion="apps/v1", spec={
        "replicas": spec["replicas"],
        "serviceName": f"{name}-nodes",
        "selector": {"matchLabels": labels},
        "podManagementPolicy": "Parallel",
        # No kubelet reports pods as ready, so the tests replace them one at a time.
        "updateStrategy": {"type": "OnDelete"},
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"},
        "volumeClaimTemplates": [{"metadata": {"name": "persistence"}, "spec": claim}],
        "template": {"metadata": {"labels": labels}, "spec": pod_spec()},
    })


resources = configuration() + [stateful_set()]
json.dump({"apiVersion": "v1", "kind": "List", "items": resources}, sys.stdout)
