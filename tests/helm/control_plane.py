"""A real Kubernetes control plane: etcd, the API server, the scheduler and the controllers that the chart needs."""

import json
import secrets
import ssl
import subprocess
import urllib.error
import urllib.request

from cluster import ENVIRONMENT, wait_until

ADDRESS = "10.77.0.254"  # the bridge of network.py, where pods reach it
PORT = 6443
GATES = "MaxUnavailableStatefulSet=true"  # the default of newer releases
CONTROLLERS = ("statefulset,job,cronjob,deployment,replicaset,disruption,serviceaccount,garbagecollector,namespace,"
               "endpointslice,persistentvolume-binder,pvc-protection,root-ca-cert-publisher")


class ControlPlane:
    """REQUIRES: this process has a network of its own, and is process 1, so that the servers end with it."""

    def __init__(self, directory):
        self.directory = directory
        self.token = secrets.token_hex(16)
        self.processes = []
        certificate, key, config = directory / "apiserver.crt", directory / "accounts.key", directory / "kubeconfig"
        # For helm and kubectl.
        self.environment = {**ENVIRONMENT, "KUBECONFIG": str(config), "HOME": str(directory)}
        config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{ADDRESS}:{PORT}", "certificate-authority": str(certificate)}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        config.chmod(0o600)
        (directory / "tokens.csv").write_text(f"{self.token},test,test,system:masters\n")
        subprocess.run(["openssl", "genpkey", "-quiet", "-algorithm", "RSA", "-out", key], check=True)

        self._start("etcd", data_dir=directory / "etcd")
        self._start("kube-apiserver", etcd_servers="http://127.0.0.1:2379", bind_address=ADDRESS, advertise_address=ADDRESS,
                    secure_port=PORT, cert_dir=directory, token_auth_file=directory / "tokens.csv", authorization_mode="RBAC",
                    service_account_key_file=key, service_account_signing_key_file=key, service_account_issuer="https://test",
                    service_cluster_ip_range="10.78.0.0/24", disable_admission_plugins="TaintNodesByCondition", feature_gates=GATES)
        wait_until("the API server answers", lambda: self._connect(certificate), 180)
        shared = {"kubeconfig": config, "secure_port": 0, "leader_elect": "false"}
        self._start("kube-controller-manager", controllers=CONTROLLERS, root_ca_file=certificate, feature_gates=GATES, **shared)
        self._start("kube-scheduler", **shared)
        wait_until("the controllers run", lambda: self.get("/api/v1/namespaces/default/serviceaccounts/default"), 180)
        self.call("POST", "/apis/storage.k8s.io/v1/storageclasses", {
            "metadata": {"name": "disks", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "provisioner": "kubernetes.io/no-provisioner", "allowVolumeExpansion": True})

    def _start(self, program, **flags):
        words = [f"--{name.replace('_', '-')}={value}" for name, value in flags.items()]
        with open(self.directory / f"{program}.log", "wb") as log:
            self.processes.append(subprocess.Popen([program, *words], stdout=log, stderr=log, env=self.environment))

    def _connect(self, certificate):
        try:
            self.trust = ssl.create_default_context(cafile=certificate)
            return self.get("/api/v1/namespaces/default/services/kubernetes")
        except OSError:
            return None

    def call(self, method, path, body=None):
        """The answer. None if the object is gone, or another has taken its name."""
        kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(f"https://{ADDRESS}:{PORT}{path}", body and json.dumps(body).encode(), method=method,
                                         headers={"Authorization": f"Bearer {self.token}", "Content-Type": kind})
        try:
            with urllib.request.urlopen(request, timeout=60, context=self.trust) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            with error:
                if error.code in (404, 409):
                    return None
                raise OSError(f"{method} {path}: {error.read().decode()}") from None

    def get(self, path):
        return self.call("GET", path)

    def add_host(self, name, zone):
        room = {"cpu": "16", "memory": "64Gi", "pods": "100"}
        self.call("POST", "/api/v1/nodes", {
            "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone}},
            "status": {"capacity": room, "allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}})

    def add_volume(self, directory):
        """One that every host can mount, as a network disk."""
        directory.mkdir(parents=True)
        self.call("POST", "/api/v1/persistentvolumes", {
            "metadata": {"name": directory.name},
            "spec": {"capacity": {"storage": "20Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": str(directory)},
                     "storageClassName": "disks"}})
