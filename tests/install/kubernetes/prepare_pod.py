"""Prepares a pod's volumes and variables as a kubelet would, and prints it for `podman kube play`.

usage: kubectl get pods,pvc,secrets,configmaps -o json | prepare_pod.py POD VOLUMES_DIRECTORY

A volume's directory is named after the UID of its pod or PVC, so it is lost with that resource.
"""
import base64
import json
import shutil
import sys
from pathlib import Path

resources = {
    (item["kind"], item["metadata"]["name"]): item for item in json.load(sys.stdin)["items"]
}
pod = resources["Pod", sys.argv[1]]
volumes = Path(sys.argv[2])


def data_of(kind, reference):
    if reference.get("optional") and (kind, reference["name"]) not in resources:
        return {}
    data = resources[kind, reference["name"]]["data"]
    if kind == "Secret":
        return {key: base64.b64decode(value).decode() for key, value in data.items()}
    return data


def value_from(source):
    if "secretKeyRef" in source:
        return data_of("Secret", source["secretKeyRef"])[source["secretKeyRef"]["key"]]
    return pod["metadata"][source["fieldRef"]["fieldPath"].removeprefix("metadata.")]


def files_of(source):
    if "secret" in source:
        return data_of("Secret", source["secret"])
    if "configMap" in source:
        return data_of("ConfigMap", source["configMap"])
    return {item["path"]: value_from(item) for item in source["downwardAPI"]["items"]}


def project(directory, sources):
    """The kubelet mounts these as links to files of root."""
    if directory.exists():
        shutil.rmtree(directory)
    (directory / "..data").mkdir(parents=True)
    for source in sources:
        for name, text in files_of(source).items():
            (directory / "..data" / name).write_text(text)
            (directory / name).symlink_to(f"..data/{name}")


def prepare_volume(volume):
    directory = volumes / pod["metadata"]["uid"] / volume["name"]
    if "persistentVolumeClaim" in volume:
        claim = resources["PersistentVolumeClaim", volume["persistentVolumeClaim"]["claimName"]]
        directory = volumes / claim["metadata"]["uid"]
    if "secret" in volume:
        project(directory, [{"secret": {"name": volume["secret"]["secretName"]}}])
    elif "projected" in volume:
        project(directory, volume["projected"]["sources"])
    else:
        directory.mkdir(parents=True, exist_ok=True)
        directory.chmod(0o2775)
    return {"name": volume["name"], "hostPath": {"path": str(directory)}}


def resolve_variables(container):
    variables = {}
    for source in container.pop("envFrom", []):
        variables.update(data_of("Secret", source["secretRef"]))
    for variable in container.get("env", []):
        value = value_from(variable["valueFrom"]) if "valueFrom" in variable else variable["value"]
        for name, earlier in variables.items():
            value = value.replace(f"$({name})", earlier)
        variables[variable["name"]] = value
    container["env"] = [{"name": name, "value": value} for name, value in variables.items()]


spec = pod["spec"]
spec["restartPolicy"] = "Never"
spec["securityContext"]["supplementalGroups"] = [spec["securityContext"]["fsGroup"]]
spec["volumes"].append({"name": "nothing", "emptyDir": {}})
spec["volumes"] = [prepare_volume(volume) for volume in spec["volumes"]]
for container in spec["initContainers"] + spec["containers"]:
    resolve_variables(container)
    # Unlike Kubernetes, Podman adds writable temporary directories to a read-only root.
    if container["securityContext"].get("readOnlyRootFilesystem"):
        for path in "/tmp", "/var/tmp":
            mount = {"name": "nothing", "mountPath": path, "readOnly": True}
            container["volumeMounts"].append(mount)

# Otherwise Podman removes init containers, with their logs.
annotations = {"io.podman.annotations.init.container.type": "always"}
metadata = {"name": pod["metadata"]["name"], "annotations": annotations}
json.dump({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}, sys.stdout)
