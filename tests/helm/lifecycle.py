"""The chart from installation to removal, beside clients that check every answer. tests/helm/run starts it."""

import collections
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

from checking_client import CheckingClient
from cluster import GYRE, run, wait_until
from control_plane import ControlPlane
from names import resolv_conf
from network import Network
from pages import ROOT, blocks, play, read
from pods import PODS_MAX, Kubelet

CHART = "deploy/helm/gyre"
SECONDS = 600
BACKUPS = "backup.enabled=true,backup.volumeClaim=backups,backup.passphraseSecret=passphrase"
ACCESS_KEY, SECRET = "shop", "0123456789abcdef01234567"


def section(title):
    return re.search(rf"^#+ {title}\n(.*?)^##", read("docs/operating/kubernetes.md"), re.MULTILINE | re.DOTALL)[1]


class Lifecycle(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        Network(PODS_MAX)
        (WORK / "resolv.conf").write_text(resolv_conf("default"))
        subprocess.run(["mount", "--bind", WORK / "resolv.conf", "/etc/resolv.conf"], check=True)
        (WORK / "deploy").symlink_to(ROOT / "deploy")
        (WORK / "bin").mkdir()
        for name in ("gyre", "gyred", "gyre-dynamodb"):
            shutil.copy(pathlib.Path(GYRE).with_name(name), WORK / "bin")
        shutil.copy(ROOT / "deploy/certs", WORK / "bin/gyre-certs")
        cls.api = ControlPlane(WORK)
        for number in range(6):
            cls.api.add_host(f"host-{number}", zone="abc"[number % 3])
        for number in range(50):
            cls.api.add_volume(WORK / "volumes" / f"volume-{number}")
        cls.kubelet = Kubelet(cls.api, WORK / "pods", WORK / "bin")

    def setUp(self):
        self.clients = []
        self.must("kubectl label --overwrite namespace default pod-security.kubernetes.io/enforce=restricted")
        self.must("kubectl delete pvc,secret,job --all")
        print()

    def shell(self, command):
        return run(["bash", "-o", "pipefail", "-c", f"PATH=$PWD/bin:$PATH; {command}"], seconds=SECONDS, environment=self.api.environment)

    def must(self, command):
        result = self.shell(command)
        self.assertEqual(result.code, 0, f"{command}: {result}")
        return result.stdout.decode()

    def hook_refuses(self, command, why, release="gyre"):
        # An installation also starts the plain job, whose pod may appear last and be deleted before it runs.
        logs = f"pods/*-{release}-members-*/log"
        earlier = set(WORK.glob(logs))
        self.assertEqual(self.shell(command).code, 1)
        self.assertIn(why, "".join(log.read_text() for log in set(WORK.glob(logs)) - earlier))

    @staticmethod
    def upgrade(values, release="gyre"):
        return f"helm upgrade {release} {CHART} --reset-then-reuse-values --timeout 9m --set {values}"

    def gyre(self, *arguments, pod="gyre-0"):
        """As with kubectl exec."""
        result = self.kubelet.newest(pod).exec("gyre", "-o", "json", *arguments)
        self.assertEqual(result.code, 0, result)
        return json.loads(result.stdout)

    def members(self, pod="gyre-0"):
        return {node["name"]: node for node in self.gyre("cluster", "status", pod=pod)["nodes"] if node["member"]}

    def ids(self, pod="gyre-0"):
        return {name: node["id"] for name, node in self.members(pod).items()}

    def nodes(self):
        return {pod.name: pod for pod in self.kubelet.present() if pod.container["name"] == "gyred"}

    def settle(self, count):
        wait_until(f"{count} pods are ready, and no others are left", lambda: [
            pod.reported == ("Running", True) and not pod.deleted.is_set() for pod in self.nodes().values()] == [True] * count, SECONDS)

    def files_of(self, pod):
        return sorted(os.listdir(self.kubelet.newest(pod).sandbox.volumes["data"] / "node"))

    def start_client(self, service, keyspace, tls=True):
        flags = ["--ca=certs/ca.pem", "--cert=certs/client-shop.pem", "--key=certs/client-shop-key.pem"] if tls else []
        client = CheckingClient(["bin/gyre", f"--endpoints={service}:7400", *flags], keyspace)
        self.clients.append(client)
        wait_until("the client is at work", lambda: len(client.latest) > 50, SECONDS)

    def stop_clients(self):
        for client in self.clients:
            client.stop()
            client.check_all_keys()

    def wait_uninstalled(self):
        wait_until("all pods are gone", lambda: not self.nodes(), 90)

    @contextlib.contextmanager
    def step(self, name):
        begun = time.monotonic()
        yield
        self.assertEqual(self.kubelet.errors, [])
        wrong = [call for client in self.clients for call in client.wrong]
        self.assertFalse(wrong[:5], f"{name}: {len(wrong)} calls went wrong")
        print(f"{time.monotonic() - begun:5.0f} s  {name}; {sum(client.calls for client in self.clients)} calls so far, all right")

    def dynamodb(self, operation, **request):
        return json.loads(self.must(
            f"curl --silent --fail-with-body --cacert certs/ca.pem --aws-sigv4 aws:amz:any:dynamodb --user {ACCESS_KEY}:{SECRET} "
            f"-H 'X-Amz-Target: DynamoDB_20120810.{operation}' -d '{json.dumps(request)}' https://gyre-dynamodb:8000/"))

    def install_as_in_the_manual(self):
        (WORK / "gyre.yaml").write_text(blocks(section("Install"), "yaml")[0])
        play(section("Install"), self.shell)
        play(section("Connect an application"), self.shell)

    def test_authority(self):
        with self.step("install"):
            self.install_as_in_the_manual()
            self.start_client("gyre", "default")
            pods, ids = self.nodes(), self.ids()
        with self.step("an unrelated authority is refused"):
            self.assertIn("the Secret other is missing", self.shell(self.upgrade("tls.authoritySecret=other")).stderr)
            self.must("deploy/certs other ca && kubectl create secret tls other --cert other/ca.pem --key other/ca-key.pem")
            self.hook_refuses(self.upgrade("tls.authoritySecret=other"), "would split the cluster")
            self.assertEqual(self.nodes(), pods)
        with self.step("it is forced, and isolates a pod"):
            self.must("kubectl delete job gyre-members")  # Only a hook would replace the one that has failed.
            self.must(self.upgrade("tls.authoritySecret=other --no-hooks"))
            wait_until("the next pod waits for its turn", pods["gyre-1"].deleted.is_set, SECONDS)
            isolated = self.nodes()["gyre-2"]
            wait_until("it has been isolated for 30 s",
                       lambda: self.gyre("node", "stats", pod="gyre-2")["counters"]["gyre_isolated_since_start_seconds"] >= 30, SECONDS)
            for question in (["can-restart", "gyre-2"], ["claim-stop", "gyre-2"], ["claim-stop", "--self"]):
                self.assertEqual(isolated.exec("gyre", "cluster", *question).code, 1)
            self.assertFalse(pods["gyre-1"].gone)
        with self.step("roll back from the isolated pod"):
            play(section("Roll back a change that cuts a pod off"), self.shell)
            self.settle(3)
            self.assertTrue(isolated.gone)
            self.assertEqual({name: node["id"] for name, node in self.members().items() if node["state"] == "up"}, ids)
        with self.step("replace the authority in three steps"):
            trust, switch = section("Replace the authority").split("Now make your applications")
            play(trust, self.shell)
            self.must("cat new/ca.pem >>certs/ca.pem && deploy/certs new client shop && mv new/client-shop* certs")
            play(switch, self.shell)
            self.settle(3)
            self.assertEqual({pod.exec("cat", "/run/gyre/tls/ca.pem").stdout for pod in self.nodes().values()},
                             {(WORK / "new/ca.pem").read_bytes()})
            self.stop_clients()
        self.must("helm uninstall gyre")
        self.wait_uninstalled()

    def test_restore(self):
        with self.step("install, write and back up"):
            self.install_as_in_the_manual()
            self.gyre("keyspace", "create", "orders", "--conflict=linearizable")
            for keyspace in ("default", "orders"):
                self.start_client("gyre", keyspace)
            self.stop_clients()
            self.back_up()
        with self.step("lose all volumes, and install again"):
            self.must("helm uninstall gyre && kubectl delete pvc data-gyre-{0,1,2}")
            self.must(f"helm install gyre {CHART} --values gyre.yaml --set {BACKUPS} --wait")
            self.assertNotIn("orders", json.dumps(self.gyre("keyspace", "list")))
        with self.step("restore, and read every key"):
            play(section("Restore a backup"), self.shell)
            for client in self.clients:
                client.check_all_keys()
        self.must("helm uninstall gyre")
        self.wait_uninstalled()

    def test_trial(self):
        self.must("kubectl cordon host-{1..5}")
        self.addCleanup(self.must, "kubectl uncordon host-{1..5}")
        with self.step("the first install fails on one host, and is removed"):
            self.assertEqual(self.shell(f"helm install gyre {CHART} --wait --timeout 15s").code, 1)
            play(section("If the first install fails"), self.shell)
            self.assertEqual(self.must("kubectl get pvc,job -o name"), "")
        with self.step("install on one host"):
            play(section("A trial on one host"), self.shell)
            pods = self.nodes()
            self.assertEqual([pod.spec["nodeName"] for pod in pods.values()], ["host-0"] * 3)
            self.gyre("put", "cart", "milk")
        with self.step("grow the volumes"):
            play(section("Grow the volumes"), self.shell)
            self.assertEqual(self.must("kubectl get pvc,statefulset -o 'jsonpath={..requests.storage}'").split(), ["40Gi"] * 4)
            self.settle(3)
            self.assertEqual(self.nodes(), pods)
        with self.step("renew the certificates"):
            play(section("Renew certificates"), self.shell)
            self.settle(3)
            self.assertEqual([pod.gone for pod in pods.values()], [True] * 3)
            self.assertEqual(self.gyre("get", "cart")["values"][0]["value"], "milk")
        self.must("helm uninstall gyre")
        self.wait_uninstalled()

    def test_everyday_work(self):
        with self.step("install with TLS"):
            self.install_as_in_the_manual()
            first = self.nodes()
            self.assertEqual(sorted(node["zone"] for node in self.members().values()), ["a", "b", "c"])
            line_of_key = (WORK / "certs/ca-key.pem").read_text().splitlines()[2]
            self.assertEqual(first["gyre-0"].exec("grep", "-RqF", line_of_key, "/run", "/tmp", "/var").code, 1)
            self.gyre("keyspace", "create", "orders", "--conflict=linearizable")
            for keyspace in ("default", "orders"):
                self.start_client("gyre", keyspace)
        with self.step("grow from three to six"):
            play(section("Grow and shrink"), self.shell)
            self.assertEqual(collections.Counter(node["zone"] for node in self.members().values()), {"a": 2, "b": 2, "c": 2})
            self.assertLessEqual(first.items(), self.nodes().items(), "no pod restarts for that")
            six = self.ids()
        with self.step("roll out a new setting"):
            self.hook_refuses(self.upgrade("settings.limits.sibblings=16"), "no such setting")
            play(section("Change settings or the version"), self.shell)
            self.settle(6)
            self.assertEqual([pod.variables["GYRE_LIMITS_SIBLINGS"] for pod in self.nodes().values()], ["16"] * 6)
            self.assertEqual(self.ids(), six)
        with self.step("lose a volume"):
            lost = self.nodes()["gyre-1"]
            lost.sandbox.volumes["data"].chmod(0)
            lost.kill()
            play(section("Replace a lost volume"), self.shell)
            self.assertEqual([name for name, node in self.ids().items() if node != six[name]], ["gyre-1"])
        with self.step("shrink to three"):
            self.must(self.upgrade("nodes=3"))
            self.settle(3)
            self.assertEqual(sorted(self.ids()), ["gyre-0", "gyre-1", "gyre-2"])
            for name in ("gyre-3", "gyre-4", "gyre-5"):
                self.assertIn("its store and its identity were erased", self.kubelet.newest(name).log.read_text())
        with self.step("grow again, on the old volumes"):
            self.must(self.upgrade("nodes=6 --wait"))
            self.assertEqual(sorted(name for name, node in self.ids().items() if node != six[name]), [f"gyre-{i}" for i in (1, 3, 4, 5)])
            self.assertEqual([pod.restarts for pod in self.nodes().values()], [0] * 6)
            six = self.ids()
        with self.step("start gateways"):
            self.start_gateways()
        with self.step("back up"):
            self.back_up()
            self.stop_clients()
        with self.step("uninstall"):
            play(section("Uninstall"), self.shell)
            self.wait_uninstalled()
        with self.step("install again, and read every key"):
            self.must(f"helm install gyre {CHART} --values gyre.yaml --set nodes=6 --wait")
            self.assertEqual(self.ids(), six)
            for client in self.clients:
                client.check_all_keys()
        self.must("helm uninstall gyre")
        self.wait_uninstalled()

    def start_gateways(self):
        self.must(f"kubectl create secret generic keys --from-literal='access-keys={ACCESS_KEY} {SECRET} * read+write+manage'")
        self.must(self.upgrade("dynamodb.enabled=true,dynamodb.accessKeysSecret=keys --wait"))
        self.dynamodb("CreateTable", TableName="carts", BillingMode="PAY_PER_REQUEST",
                      KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                      AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
        wait_until("the table is active", lambda: self.dynamodb("DescribeTable", TableName="carts")["Table"]["TableStatus"] == "ACTIVE")
        item = {"id": {"S": "ada"}}
        self.dynamodb("PutItem", TableName="carts", Item=item)
        self.assertEqual(self.dynamodb("GetItem", TableName="carts", Key=item), {"Item": item})

    def back_up(self):
        self.api.call("POST", "/api/v1/namespaces/default/persistentvolumeclaims", {
            "metadata": {"name": "backups"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
        self.must("openssl rand -hex 20 >passphrase && kubectl create secret generic passphrase --from-file=passphrase")
        self.must(self.upgrade(BACKUPS))
        play(section("Backups, gateways and alerts"), self.shell)
        self.must(f"gyre backups check {self.kubelet.newest('first-backup').sandbox.volumes['backups']}/repository "
                  "--passphrase-file passphrase")

    def test_mishaps(self):
        with self.step("install five nodes, with hosts as zones"):
            self.must(f"helm install gyre {CHART} --set 'nodes=5,settings.security.permissions={{shop * read+write}}' --wait")
            self.assertEqual({name: node["zone"] for name, node in self.members().items()},
                             {name: pod.spec["nodeName"] for name, pod in self.nodes().items()})
            play(section("Connect an application"), self.shell)
            self.start_client("gyre", "default")
            self.assertIn("tls.enabled cannot change", self.shell(self.upgrade("tls.enabled=false")).stderr)
        with self.step("a shrink with another volume size moves no data"):
            self.assertIn("keep storage.size=20Gi", self.shell(self.upgrade("nodes=4,storage.size=40Gi")).stderr)
            self.assertEqual(len(self.ids()), 5)
        with self.step("a shrink times out, and is rolled back"):
            pods, before = self.nodes(), self.ids()
            self.gyre("cluster", "moves", "pause")
            self.assertEqual(self.shell(self.upgrade("nodes=4 --timeout 10s")).code, 1)
            wait_until("the rebalance has begun", lambda: self.gyre("cluster", "moves"), SECONDS)
            self.gyre("cluster", "moves", "resume")
            self.must("helm rollback gyre 1 --timeout 9m")
            self.assertEqual(self.nodes(), pods)
            self.assertEqual([name for name, node in self.ids().items() if node != before[name]], ["gyre-4"])
        with self.step("a pod returns on the volume of a node that was declared dead"):
            dead = self.ids()["gyre-4"]
            self.must("kubectl scale statefulset gyre --replicas=4")
            self.settle(4)
            wait_until("it is declared dead", lambda: pods["gyre-0"].exec("gyre", "cluster", "give-up", dead, "--yes").code == 0, SECONDS)
            self.must("kubectl scale statefulset gyre --replicas=5")
            self.must(self.upgrade("replaceEmpty=true"))
            self.assertNotEqual(self.ids()["gyre-4"], dead)
            self.assertEqual(self.files_of("gyre-4"), ["identity", "lock", f"removed-{dead}", "store"])
        with self.step("a pod returns on the volume of a node that was removed while it was down"):
            late = self.ids()["gyre-4"]
            self.must("kubectl scale statefulset gyre --replicas=4")
            self.settle(4)
            remove = f"gyre cluster plan --remove {late} --out /tmp/plan && gyre cluster apply /tmp/plan --wait"
            wait_until("it is removed", lambda: pods["gyre-0"].exec("sh", "-c", remove).code == 0, SECONDS)
            self.must(self.upgrade("replaceEmpty=false --force-conflicts"))
            self.assertNotEqual(self.ids()["gyre-4"], late)
            self.assertCountEqual(self.files_of("gyre-4"), ["identity", "lock", f"removed-{dead}", f"removed-{late}", "store"])
        with self.step("all pods are deleted at once"):
            self.must("kubectl delete pod -l app.kubernetes.io/component=node")
            self.settle(5)
        with self.step("read every key"):
            wait_until("the service leads to them", lambda: "gyre.default.svc.cluster.local" in self.kubelet.names.addresses)
            self.stop_clients()
        self.must("helm uninstall gyre")
        self.wait_uninstalled()

    def test_regions(self):
        def regions():
            return collections.Counter(node["region"] for node in self.members("gyre-east-0").values())

        with self.step("install two regions"):
            (WORK / "gyre.yaml").write_text(blocks(section("Install"), "yaml")[0])
            play(section("Regions"), self.shell)
            self.assertEqual(regions(), {"east": 3, "west": 3})
            play(re.sub(r"gyre(?=-authority|:7400)", "gyre-east", section("Connect an application")), self.shell)
            for region in ("east", "west"):
                self.gyre("keyspace", "create", region, "--copies=east=3,west=3", "--quorums=local", pod="gyre-east-0")
                self.start_client(f"gyre-{region}", region)
        with self.step("grow the west, and upgrade the east"):
            self.must(self.upgrade("nodes=4", "gyre-west"))
            self.must(self.upgrade("settings.limits.siblings=16 --wait", "gyre-east"))
            self.assertEqual(regions(), {"east": 3, "west": 4})
        with self.step("roll the west back to three"):
            self.must("helm rollback gyre-west 1")
            self.settle(6)
            self.assertEqual(regions(), {"east": 3, "west": 3})
        with self.step("a third release names the west, too"):
            self.hook_refuses(f"helm get values gyre-west -o yaml | helm install gyre-copy {CHART} --values - --set nodes=1",
                              "members that are not pods of this release", "gyre-copy")
            self.assertEqual(regions(), {"east": 3, "west": 3})
            self.stop_clients()
        self.must("helm uninstall gyre-copy gyre-west gyre-east")
        self.assertEqual(self.must("kubectl get jobs -o name"), "")
        self.wait_uninstalled()

    def test_without_tls(self):
        with self.step("install, and restart all pods"):
            self.must(f"helm install gyre {CHART} --set tls.enabled=false,dynamodb.enabled=true --wait")
            self.start_client("gyre", "default", tls=False)
            self.must("kubectl rollout restart statefulset gyre && kubectl rollout status statefulset gyre")
            self.stop_clients()
        self.must("helm uninstall gyre")
        self.wait_uninstalled()


if __name__ == "__main__":
    if os.getpid() != 1:
        sys.exit("start this with tests/helm/run, which gives it namespaces of its own")
    os.umask(0o022)
    WORK = pathlib.Path(tempfile.mkdtemp(prefix="gyre-helm-"))
    os.chdir(WORK)
    print(f"the logs are in {WORK}, which stays if a test fails")
    if not unittest.main(exit=False).result.wasSuccessful():
        sys.exit(1)
    shutil.rmtree(WORK, ignore_errors=True)
