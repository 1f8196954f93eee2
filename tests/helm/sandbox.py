"""What a container engine gives a pod: its volumes, its variables, its user and a read-only root."""

import base64
import functools
import os
import pathlib
import re
import shutil

from control_plane import ADDRESS, PORT
from names import resolv_conf
from network import Network


def _expand(text, variables):
    return re.sub(r"\$\$|\$\((\w+)\)", lambda found: variables.get(found[1], found[0]) if found[1] else "$", text)


class Sandbox:
    """The image is this machine's /usr, with `programs` as /usr/local/bin."""

    def __init__(self, api, pod, number, directory, programs):
        self.api, self.pod, self.number, self.directory, self.programs = api, pod, number, directory, programs
        self.namespace = f"/api/v1/namespaces/{pod['metadata']['namespace']}"
        self.user = pod["spec"]["securityContext"]
        (directory / "etc").mkdir(parents=True)
        (directory / "etc/resolv.conf").write_text(resolv_conf(pod["metadata"]["namespace"]))
        (directory / "etc/hosts").write_text("127.0.0.1 localhost\n")
        (directory / "etc/nsswitch.conf").write_text("hosts: files dns\n")
        (directory / "etc/ssl").mkdir()
        shutil.copy("/etc/ssl/openssl.cnf", directory / "etc/ssl")
        self.volumes = {volume["name"]: self._prepare(volume) for volume in pod["spec"]["volumes"]}

    def _prepare(self, volume):
        if "persistentVolumeClaim" in volume:
            claim = self.api.get(f"{self.namespace}/persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
            path = pathlib.Path(self.api.get(f"/api/v1/persistentvolumes/{claim['spec']['volumeName']}")["spec"]["hostPath"]["path"])
        else:
            path = self.directory / volume["name"]
            path.mkdir()
            for source in volume.get("projected", {}).get("sources", [volume]):
                for name, text in self._files(source).items():
                    (path / name).write_text(text)
                    (path / name).chmod(source.get("secret", {}).get("defaultMode", 0o644))
                    os.chown(path / name, 0, self.user["fsGroup"])
        os.chown(path, 0, self.user["fsGroup"])
        path.chmod(0o2775)
        return path

    def _files(self, source):
        match source:
            case {"emptyDir": _}:
                return {}
            case {"secret": {"secretName": name}} | {"secretRef": {"name": name}}:
                data = self.api.get(f"{self.namespace}/secrets/{name}")["data"]
                return {key: base64.b64decode(value).decode() for key, value in data.items()}
            case {"configMap": {"name": name}}:
                return self.api.get(f"{self.namespace}/configmaps/{name}")["data"]
            case {"serviceAccountToken": {"path": path}}:
                account = f"{self.namespace}/serviceaccounts/{self.pod['spec']['serviceAccountName']}"
                return {path: self.api.call("POST", account + "/token", {"spec": {}})["status"]["token"]}
        raise NotImplementedError(source)

    def variables(self, container):
        """As they are now. A container keeps those of its start."""
        found = {"PATH": "/usr/local/bin:/usr/bin", "HOME": "/", "GYRE_NODE_DATA_DIR": "/var/lib/gyre",
                 "KUBERNETES_SERVICE_HOST": ADDRESS, "KUBERNETES_SERVICE_PORT": str(PORT)}
        for source in container.get("envFrom", []):
            found.update(self._files(source))
        for variable in container.get("env", []):
            match variable.get("valueFrom"):
                case None:
                    value = _expand(variable.get("value", ""), found)
                case {"fieldRef": {"fieldPath": path}}:
                    value = functools.reduce(dict.get, path.split("."), self.pod)
                case {"configMapKeyRef": reference}:
                    value = self._files({"configMap": reference})[reference["key"]]
                case _:
                    raise NotImplementedError(variable)
            found[variable["name"]] = value
        return found

    def command(self, container, variables, words=None):
        """What runs the container's command as process 1, or `words` with the same files, network and variables."""
        line = [*Network.on(self.number), "bwrap", "--unshare-pid", "--unshare-uts", "--hostname", self.pod["metadata"]["name"],
                "--cap-add", "CAP_SETUID", "--cap-add", "CAP_SETGID", "--chdir", "/", "--proc", "/proc", "--dev", "/dev",
                "--ro-bind", "/usr", "/usr", "--ro-bind", self.programs, "/usr/local/bin", "--ro-bind", self.directory / "etc", "/etc",
                "--ro-bind", "/sys", "/sys", "--dir", "/run", "--dir", "/var/lib"]
        for name in ("bin", "lib", "lib64"):
            line += ["--symlink", f"usr/{name}", f"/{name}"]
        for mount in container["volumeMounts"]:
            line += ["--ro-bind" if mount.get("readOnly") else "--bind", self.volumes[mount["name"]], mount["mountPath"]]
        if words is None:
            line.append("--as-pid-1")
            words = [_expand(word, variables) for word in container["command"]]
        return [*line, "--remount-ro", "/", "/usr/bin/setpriv", f"--reuid={self.user['runAsUser']}", f"--regid={self.user['runAsGroup']}",
                "--clear-groups", "/usr/bin/env", "-i", *(f"{name}={value}" for name, value in variables.items()), *words]
