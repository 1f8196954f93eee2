"""deploy/: the unit, the packages, the containers, and what watches a cluster, as far as a machine can check them here."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import tempfile
import tomllib
import unittest

from cases import ClusterTest
from cluster import ENVIRONMENT, GYRE, GYRED, free_ports, run, wait_until
from http_gateway import Gateway, uuid7
from secured import SecuredCluster
from fronts import Front, Unsigned
from losing import wait_status
from regional import RegionalCluster
from secured import SecuredCluster

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
DEPLOY = os.path.join(ROOT, "deploy")
BUILD = os.path.dirname(os.path.abspath(GYRED))
EXPOSURE_MAX = 2.5  # of 10; what systemd calls OK
# Words of PromQL and Grafana that look like metrics.
METRIC = re.compile(r"\bgyre_[a-z_]+\b")


def need(tool):
    if shutil.which(tool) is None:
        raise unittest.SkipTest(f"skipped: there is no {tool} here")


def text_of(*names):
    with open(os.path.join(DEPLOY, *names), encoding="utf-8") as file:
        return file.read()


def output(*arguments, seconds=120, environment=ENVIRONMENT):
    result = run(list(arguments), seconds=seconds, environment=environment)
    assert result.code == 0, result
    return result.stdout.decode()


class Units(unittest.TestCase):
    def test_units_are_hardened(self):
        need("systemd-analyze")
        if "--offline" not in output("systemd-analyze", "--help"):
            raise unittest.SkipTest("skipped: this systemd-analyze cannot judge a unit that is not installed")
        for unit in ("gyred.service", "gyred@.service", "gyre-dynamodb.service", "gyre-http.service", "gyre-backup.service"):
            said = output("systemd-analyze", "security", "--offline=true", os.path.join(DEPLOY, "systemd", unit))
            exposure = float(re.search(r"Overall exposure level for \S+: ([0-9.]+)", said).group(1))
            self.assertLess(exposure, EXPOSURE_MAX, said)

    def test_no_unit_dumps_core(self):
        units = [name for name in os.listdir(os.path.join(DEPLOY, "systemd")) if name.endswith(".service")]
        self.assertEqual([re.findall(r"(?m)^LimitCORE=.*", text_of("systemd", unit)) for unit in units], [["LimitCORE=0"]] * 5)

    def test_compactions_may_step_back(self):
        """Of several filters the later one wins."""
        self.assertEqual(re.findall(r"^SystemCallFilter=(.*)", text_of("systemd", "gyred.service"), re.MULTILINE)[-1], "setpriority")

    def test_a_node_that_has_left_is_not_restarted(self):
        unit = text_of("systemd", "gyred.service")
        code = str(tomllib.loads(output(GYRED, "--print-config", environment=ENVIRONMENT))["node"]["final_exit_code"])
        self.assertEqual(re.findall(r"^RestartPreventExitStatus=(.*)", unit, re.MULTILINE), [f"2 {code}"])
        self.assertNotIn(code, ("1", "2"))

    def test_backups_have_a_writable_home(self):
        unit = text_of("systemd", "gyre-backup.service")
        state, = re.findall(r"^StateDirectory=(.*)", unit, re.MULTILINE)
        self.assertIn(f"\nEnvironment=HOME=/var/lib/{state}\n", unit)

    def test_both_units_say_the_same(self):
        one = text_of("systemd", "gyred.service").splitlines()[1:]
        template = text_of("systemd", "gyred@.service").splitlines()[1:]
        different = [(a, b) for a, b in zip(one, template) if a != b]
        self.assertEqual([a.split("=")[0] for a, _ in different],
                         ["Description", "ExecStart", "ExecReload", "StateDirectory", "WorkingDirectory"])
        self.assertTrue(all("%i" in b for _, b in different))


class Notify(unittest.TestCase):
    def test_systemd_is_told(self):
        """READY when the node answers, STOPPING when it was told to end, as Type=notify wants it."""
        import socket
        with tempfile.TemporaryDirectory(prefix="gyre-test-") as directory:
            path = os.path.join(directory, "notify")
            client, peer, http = free_ports(3)
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as listener:
                listener.bind(path)
                listener.settimeout(30)
                process = subprocess.Popen(
                    ["setpriv", "--pdeathsig", "KILL", GYRED, f"--node.data_dir={directory}/data", f"--listen.client=127.0.0.1:{client}",
                     f"--listen.peer=127.0.0.1:{peer}", f"--listen.http=127.0.0.1:{http}"],
                    env={**ENVIRONMENT, "NOTIFY_SOCKET": path}, stderr=subprocess.DEVNULL)
                try:
                    self.assertIn(b"READY=1", listener.recv(4096))
                    result = run([GYRE, "--endpoints", f"127.0.0.1:{client}", "cluster", "status"])
                    self.assertEqual(result.code, 0, result)
                    process.terminate()
                    self.assertIn(b"STOPPING=1", listener.recv(4096))
                    self.assertEqual(process.wait(30), 0)
                finally:
                    process.kill()
                    process.wait()


class DebianPackages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        need("dpkg-deb")
        need("dpkg-shlibdeps")
        cls.directory = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="gyre-test-"))
        output("cpack", "-G", "DEB", "--config", os.path.join(BUILD, "CPackConfig.cmake"), "-B", cls.directory, seconds=240)
        cls.packages = {name.split("_")[0]: os.path.join(cls.directory, name)
                        for name in os.listdir(cls.directory) if name.endswith(".deb")}

    def test_there_are_six(self):
        self.assertEqual(sorted(self.packages), ["gyre-cli", "gyre-dynamodb", "gyre-http", "gyre-server", "libgyre-dev", "libgyre0.9"])

    def test_lintian_finds_no_error_and_no_warning(self):
        need("lintian")
        harmless = ["initial-upload-closes-no-bugs",  # they are not for Debian's archive
                    "pkg-config-unavailable-for-cross-compilation",  # the library lies in lib/, as in any other prefix
                    "wrong-name-for-upstream-changelog"]  # the manual links to it by its name
        result = run(["lintian", "--fail-on", "error,warning", "--allow-root", "--suppress-tags", ",".join(harmless),
                      *self.packages.values()], seconds=240)
        self.assertEqual(result.code, 0, result.stdout.decode() + result.stderr)

    def test_each_program_loads_the_runtime_of_its_own_package(self):
        for part, program in (("server", "gyred"), ("cli", "gyre"), ("dynamodb", "gyre-dynamodb"), ("http", "gyre-http")):
            root = os.path.join(self.directory, "alone-" + part)
            output("dpkg", "-x", self.packages["gyre-" + part], root)
            loaded = re.findall(r"libstdc\+\+\S* => (\S+)", output("ldd", os.path.join(root, "usr/bin", program)))
            self.assertEqual([os.path.normpath(path) for path in loaded], [f"{root}/usr/lib/gyre/{part}/libstdc++.so.6"])

    def test_no_program_searches_the_current_directory_for_libraries(self):
        for part, program in (("server", GYRED), ("cli", GYRE)):
            self.assertEqual(re.findall(r"R(?:UN)?PATH\).*\[(.*)\]", output("readelf", "--dynamic", program)),
                             ["$ORIGIN/../lib/gyre/" + part])

    def test_what_is_unpacked_runs(self):
        root = os.path.join(self.directory, "unpacked")
        for package in self.packages.values():
            output("dpkg", "-x", package, root)
        programs = {**ENVIRONMENT, "LD_LIBRARY_PATH": os.path.join(root, "usr", "lib")}
        gyre = os.path.join(root, "usr", "bin", "gyre")
        self.assertEqual(output(gyre, "version", environment=programs), "gyre 0.9.0\n")
        self.assertIn("gyred 0.9.0", output(os.path.join(root, "usr", "bin", "gyred"), "--version", environment=programs))
        # The settings that the package brings are whole and right.
        shown = output(os.path.join(root, "usr", "bin", "gyred"), "--config", os.path.join(root, "usr/share/gyre/gyred.toml"),
                       "--print-config", environment=programs)
        self.assertIn('"/var/lib/gyre/node"', shown)
        for path in ("lib/systemd/system/gyred.service", "lib/sysusers.d/gyre.conf", "share/bash-completion/completions/gyre",
                     "share/zsh/vendor-completions/_gyre", "share/fish/vendor_completions.d/gyre.fish", "share/man/man1/gyre.1.gz",
                     "share/man/man8/gyred.8.gz", "include/gyre/client.h", "lib/libgyre.so.0.9", "lib/pkgconfig/gyre.pc",
                     "lib/cmake/gyre/gyreConfig.cmake", "share/gyre/rolling-restart", "share/gyre/gyre/v1/kv.proto",
                     "share/gyre/gyre/v1/admin.proto", "share/gyre/openapi.yaml", "share/doc/gyre-cli/docs/operations.md"):
            self.assertTrue(os.path.exists(os.path.join(root, "usr", path)), path)

    def test_the_http_gateway_runs_from_its_package_against_a_cluster_with_tls(self):
        root = os.path.join(self.directory, "http")
        output("dpkg", "-x", self.packages["gyre-http"], root)
        with SecuredCluster(permissions=["shop default read+write", "shop orders read+write+delete+scan"]) as cluster:
            cluster.create_keyspace("orders", n=3, conflict="linearizable", partition_until=b"/")
            cluster.create_keyspace("hidden", n=3)
            shop = cluster.authority.user("client", "shop")
            flags = cluster.authority.flags(shop)
            with Gateway(cluster, *flags, through=["env", "--chdir", root], program="usr/bin/gyre-http") as gateway:
                self.assertEqual(gateway.ask("PUT", "default/cart", b"milk").status, 200)
                self.assertEqual(gateway.ask("GET", "default/cart").body, b"milk")
                self.assertEqual([gateway.ask("GET", path).status for path in ("default", "/v1/watch/default")], [403, 403])
                keyspaces = gateway.ask("GET", "/v1/kv").json()["keyspaces"]
                self.assertEqual([each["name"] for each in keyspaces], ["default", "orders"])
                self.assertEqual(json.loads(cluster.cli("-o", "json", "keyspace", "list", user=shop).stdout), keyspaces)
                with gateway.watch("orders/ada/1?from_now=true") as events:
                    self.assertEqual(next(events)["event"], "started")
                    results = gateway.batch("orders", [{"op": "put", "key": f"ada/{day}", "value": "7"} for day in (1, 2)])
                    self.assertEqual(([each["status"] for each in results], next(events)["key"]), ([200, 200], "ada/1"))
                self.assertEqual(gateway.ask("GET", "orders?prefix=ada/&reverse=true&limit=1").json()["rows"], [{"key": "ada/2", "value": "7"}])
                self.assertEqual(gateway.ask("POST", "/v1/touch/orders/ada/1?ttl=1h").body, b"7")
                key = {"Idempotency-Key": uuid7()}
                self.assertEqual([gateway.ask("POST", "orders/ada/1?add=1", headers=key).json()["value"] for _ in range(2)], [8, 8])
                self.assertEqual(gateway.ask("DELETE", "orders/ada/1", headers={"If-Match": "*"}).status, 200)
            inspected = json.loads(cluster.cli("-o", "json", "inspect", "cart", user=shop).stdout)
            self.assertEqual((inspected["values"], inspected["replicas"]), ([{"bytes": 4, "ttl_ms": None}], []))
            self.assertEqual(cluster.cli("inspect", "cart", "-k", "hidden", user=shop).code, 7)

    def test_manual_pages_are_clean(self):
        need("man")
        root = os.path.join(self.directory, "pages")
        for package in self.packages.values():
            output("dpkg", "-x", package, root)
        for page, words in (("man1/gyre.1.gz", "can-restart"), ("man8/gyred.8.gz", "cluster.bootstrap_expect"),
                            ("man8/gyred.8.gz", "FILES"), ("man8/gyre-dynamodb.8.gz", "several"), ("man8/gyre-http.8.gz", "unix:PATH")):
            result = run(["man", "--warnings", "--local-file", os.path.join(root, "usr/share/man", page)],
                         environment={**ENVIRONMENT, "MANWIDTH": "120", "LC_ALL": "C.UTF-8", "MANROFFOPT": ""})
            self.assertEqual((result.code, result.stderr), (0, ""), page)
            self.assertIn(words, re.sub(".\b", "", result.stdout.decode()))


class Containers(unittest.TestCase):
    def settings_hold(self, environment):
        """The node takes these settings."""
        result = run([GYRED, "--print-config"], environment={**ENVIRONMENT, **environment})
        self.assertEqual(result.code, 0, result)
        return result.stdout.decode()

    def test_compose(self):
        import yaml
        compose = yaml.safe_load(text_of("docker", "compose.yaml"))
        self.assertEqual(sorted(compose["services"]), ["gyre-1", "gyre-2", "gyre-3"])
        [build] = [service["build"] for service in compose["services"].values() if "build" in service]  # two would race for the tag
        self.assertTrue(os.path.exists(os.path.join(DEPLOY, "docker", build["context"], build["dockerfile"])))
        for name, service in compose["services"].items():
            self.assertIn(f'"{name}:7401"', self.settings_hold(service["environment"]))
            self.assertIn(name, compose["volumes"])
            self.assertEqual(service["environment"]["GYRE_NODE_NAME"], name)
            self.assertTrue(all(port.startswith("127.0.0.1:") for port in service.get("ports", [])))

    def test_pods_have_the_job_that_the_alerts_name(self):
        import yaml
        labels = yaml.safe_load(text_of("kubernetes", "statefulset.yaml"))["spec"]["template"]["metadata"].get("labels", {})
        self.assertEqual(set(re.findall(r'job="(\w+)"', text_of("prometheus", "alerts.yaml"))), {labels.get("job")})

    def test_dockerfile(self):
        lines = text_of("docker", "Dockerfile").splitlines()
        self.assertEqual(sum(line.startswith("FROM ") for line in lines), 2, "it is built in one stage and runs in another")
        users = [line.split()[1] for line in lines if line.startswith("USER ")]
        self.assertEqual(len(users), 1)
        self.assertRegex(users[0], r"^[1-9][0-9]*:[1-9][0-9]*$")
        for source in re.findall(r"^COPY (?!--from)(.*) \S+$", text_of("docker", "Dockerfile"), re.MULTILINE):
            for path in source.split():
                self.assertTrue(os.path.exists(os.path.join(ROOT, path)), path)

    def test_the_memory_limits_the_compilers_of_the_image(self):
        jobs, = re.findall(r'ninja -C build -j (".*") ', text_of("docker", "Dockerfile"))
        machine = "nproc() { echo 64; }; cat() { echo 1000000000; }; export -f nproc cat"  # 64 cores, and a limit of 1 GB
        for argument, expected in (("", "1"), ("5", "5")):
            script = f'cd "$0"; {machine}; export CMAKE_BUILD_PARALLEL_LEVEL={argument}; echo {jobs}'
            self.assertEqual(output("bash", "-c", script, ROOT).strip(), expected)

    def test_kubernetes(self):
        import yaml
        if shutil.which("kubectl"):
            built = output("kubectl", "kustomize", os.path.join(DEPLOY, "kubernetes"))
        elif shutil.which("kustomize"):
            built = output("kustomize", "build", os.path.join(DEPLOY, "kubernetes"))
        else:
            raise unittest.SkipTest("skipped: there is neither kubectl nor kustomize here")
        parts = {(part["kind"], part["metadata"]["name"]): part["spec"] for part in yaml.safe_load_all(built)}
        nodes = parts["Service", "gyre-nodes"]
        self.assertEqual((nodes["clusterIP"], nodes["publishNotReadyAddresses"]), ("None", True))
        budget = parts["PodDisruptionBudget", "gyre"]
        self.assertEqual(budget["maxUnavailable"], 1)
        stateful = parts["StatefulSet", "gyre"]
        self.assertEqual(stateful["serviceName"], "gyre-nodes")
        self.assertEqual(stateful["podManagementPolicy"], "Parallel")
        labels = stateful["template"]["metadata"]["labels"]
        for selector in (budget["selector"], stateful["selector"]):
            self.assertEqual(selector["matchLabels"].items() - labels.items(), set())
        pod = stateful["template"]["spec"]
        self.assertTrue(pod["securityContext"]["runAsNonRoot"])
        self.assertGreater(pod["securityContext"]["runAsUser"], 0)
        container = pod["containers"][0]
        self.assertEqual(container["livenessProbe"]["httpGet"]["path"], "/livez")
        self.assertEqual(container["readinessProbe"]["httpGet"]["path"], "/readyz")
        ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        settings = {}
        for variable in container["env"]:
            if "value" in variable and variable["name"].startswith("GYRE_"):
                settings[variable["name"]] = re.sub(r"\$\(POD_NAME\)", "gyre-0", variable["value"]).replace("$(POD_NAMESPACE)", "default")
        shown = self.settings_hold(settings)
        for name in ("client", "peer", "http"):
            self.assertIn(f"0.0.0.0:{ports[name]}", shown)
        self.assertEqual(settings["GYRE_CLUSTER_BOOTSTRAP_EXPECT"], str(stateful["replicas"]))


class Watched(ClusterTest):
    def scrape(self, node=None):
        status, text = (node or self.nodes[0]).http("/metrics")
        self.assertEqual(status, 200)
        return text

    def names(self, node=None):
        """The names under which a scrape can be asked."""
        return {line.split()[0].split("{")[0] for line in self.scrape(node).splitlines() if line and not line.startswith("#")}

    def test_metrics_are_clean(self):
        need("promtool")
        result = run(["promtool", "check", "metrics"], stdin=self.scrape().encode())
        self.assertEqual((result.code, result.stdout, result.stderr), (0, b"", ""))

    def test_alerts(self):
        need("promtool")
        output("promtool", "check", "rules", os.path.join(DEPLOY, "prometheus", "alerts.yaml"))
        output("promtool", "test", "rules", os.path.join(DEPLOY, "prometheus", "alerts_test.yaml"))
        output("promtool", "test", "rules", os.path.join(DEPLOY, "prometheus", "dynamodb-alerts_test.yaml"))

    def test_every_metric_of_the_front_that_is_named_exists(self):
        named = set(METRIC.findall(text_of("prometheus", "dynamodb-alerts.yaml") + text_of("grafana", "gyre-dynamodb.json")))
        self.assertGreater(len(named), 8)
        with Front(self.cluster) as front:
            Unsigned(front.port).must("ListTables")
            self.assertEqual(named - set(METRIC.findall(front.get("/metrics")[1])), set())

    def test_every_metric_that_is_named_exists(self):
        alerts = set(METRIC.findall(text_of("prometheus", "alerts.yaml")))
        dashboard = set(METRIC.findall(text_of("grafana", "gyre.json")))
        self.assertGreater(len(alerts), 10)
        self.assertGreater(len(dashboard), 20)
        with SecuredCluster(1) as secured:  # a node with certificates has more to tell
            names = self.names() | self.names(secured.nodes[0])
        with RegionalCluster({"east": 1, "west": 1}) as regional:
            names |= self.names(regional.nodes[0])
        self.assertEqual((alerts | dashboard) - names, set())

    def test_the_dashboard_names_no_data_source(self):
        dashboard = json.loads(text_of("grafana", "gyre.json"))
        self.assertIn({"name": "datasource", "type": "datasource"},
                      [{key: variable[key] for key in ("name", "type")} for variable in dashboard["templating"]["list"]])
        for panel in dashboard["panels"]:
            for source in [panel["datasource"], *(target["datasource"] for target in panel["targets"])]:
                self.assertEqual(source["uid"], "${datasource}")


class RollingRestart(ClusterTest):
    def test_one_after_the_other_under_load(self):
        """Restarts all three while a client writes with a quorum: no call fails."""
        script = os.path.join(self.cluster.directory, "restart")
        # The nodes belong to this process, which restarts them when the script asks it by a file.
        with open(script, "w", encoding="utf-8") as file:
            file.write(f'#!/bin/sh\necho "$NODE_ADDRESS" >"{script}.new" && mv "{script}.new" "{script}.ask"\n'
                       f'while [ -e "{script}.ask" ]; do sleep 0.1; done\n')
        os.chmod(script, 0o755)
        environment = {**ENVIRONMENT, "GYRE_ENDPOINTS": self.cluster.endpoints()}
        bench = subprocess.Popen([GYRE, "-o", "json", "bench", "--op", "put", "--seconds", "15", "--rate", "200"], env=environment,
                                 stdout=subprocess.PIPE)
        process = subprocess.Popen([os.path.join(DEPLOY, "rolling-restart"), "--gyre", GYRE, "--timeout", "60", script],
                                   env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        restarted = []

        def step():
            with contextlib.suppress(FileNotFoundError), open(script + ".ask", encoding="utf-8") as file:
                address = file.read().strip()
                node = next(node for node in self.nodes if node.address == address)
                node.stop()
                node.start()
                node.wait_ready()
                restarted.append(address)
                os.remove(script + ".ask")
            return process.poll() is not None

        try:
            wait_until("all are restarted", step, 120)
            said = process.stdout.read().decode()
            self.assertEqual(process.returncode, 0, said)
            self.assertEqual(sorted(restarted), sorted(node.address for node in self.nodes))
            self.assertIn("all nodes were restarted", said)
            report = json.loads(bench.communicate(timeout=60)[0])
            self.assertEqual(report["errors"], {})
        finally:
            for one in (process, bench):
                one.kill()
                one.wait()

    def test_it_waits_for_a_node_that_is_away(self):
        self.nodes[0].kill()
        environment = {**ENVIRONMENT, "GYRE_ENDPOINTS": self.cluster.endpoints()}
        # A node that is only suspected is still asked for its own claim, which gives another message.
        for asked in self.nodes[1:]:
            wait_status(self.cluster, "it is down", lambda now: any(node["state"] == "down" for node in now["nodes"]),
                        nodes=[asked])
        result = run([os.path.join(DEPLOY, "rolling-restart"), "--gyre", GYRE, "--timeout", "2", "true"], environment=environment)
        self.assertEqual(result.code, 1, result)
        self.assertRegex(result.stderr, "gyre: waiting: keyspace|is not whole again")


if __name__ == "__main__":
    unittest.main()
