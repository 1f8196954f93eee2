"""The Helm chart lints, renders what it promises, and refuses wrong values. tests/helm/run tries it in a cluster."""

import json
import os
import pathlib
import re
import shutil
import tempfile
import unittest

import yaml

from cluster import ENVIRONMENT, GYRE, GYRED, run, skip
from pages import ROOT, read

CHART = ROOT / "deploy/helm/gyre"
DOMAIN = "gyre-nodes.shop.svc.cluster.local"
EVERYTHING = {
    "zoneLabel": "topology.kubernetes.io/zone", "region": "east", "image": {"pullSecrets": ["registry"]},
    "storage": {"size": "1Ti", "className": "fast"}, "nodeSelector": {"disk": "ssd"}, "resources": {"limits": {"memory": "8Gi"}},
    "stop": {"exceptKeyspaces": ["cache"]}, "monitoring": {"enabled": True, "labels": {"release": "prometheus"}},
    "dynamodb": {"enabled": True, "accessKeysSecret": "keys", "httpsSecret": "https"}, "replaceEmpty": True,
    "backup": {"enabled": True, "s3": "s3://backups/gyre", "environmentSecret": "aws", "passphraseSecret": "passphrase"},
}


def helm(*arguments, values, chart=CHART):
    return run(["helm", *arguments, chart, "--namespace=shop", "--values=-"], stdin=json.dumps(values).encode(), seconds=120,
               environment={**ENVIRONMENT, "KUBECONFIG": os.devnull})


def render(**values):
    """The objects by KIND/NAME, and the two hooks as "pre" and "post"."""
    result = helm("template", "gyre", values=values)
    assert result.code == 0, result
    objects = {}
    for each in filter(None, yaml.safe_load_all(result.stdout)):
        hook = each["metadata"].get("annotations", {}).get("helm.sh/hook", "")
        objects[hook.split("-")[0] or f"{each['kind']}/{each['metadata']['name']}"] = each
    return objects


def pod_of(workload):
    return workload["spec"].get("jobTemplate", workload)["spec"]["template"]["spec"]


def container_of(workload):
    return pod_of(workload)["containers"][0]


def variables_of(objects, workload):
    """As the pod gyre-0 on host-1 would get them."""
    sources = {"metadata.name": "gyre-0", "spec.nodeName": "host-1", **objects["ConfigMap/gyre"]["data"]}
    found = {}
    for variable in container_of(objects[workload])["env"]:
        if "valueFrom" in variable:
            source, = variable["valueFrom"].values()
            found[variable["name"]] = sources[source.get("key") or source["fieldPath"]]
        else:
            found[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda name: found[name[1]], variable["value"])
    return found


class Rendering(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.default, cls.full = render(), render(**EVERYTHING)

    def test_it_lints(self):
        for values in ({}, EVERYTHING):
            result = helm("lint", "--strict", values=values)
            self.assertEqual(result.code, 0, result)

    def test_the_alerts_are_copies_because_helm_warns_of_symlinks(self):
        self.assertEqual([path for path in CHART.rglob("*") if path.is_symlink()], [])
        for copy, original in (("node", "alerts"), ("dynamodb", "dynamodb-alerts")):
            copy, original = f"deploy/helm/gyre/alerts/{copy}.yaml", f"deploy/prometheus/{original}.yaml"
            self.assertEqual(read(copy), read(original), f"run: cp {original} {copy}")

    def test_the_gateway_is_told_that_shards_never_close(self):
        objects = render(dynamodb={**EVERYTHING["dynamodb"], "streamShardSeconds": 0})
        self.assertIn("--stream-shard-seconds=0", json.dumps(objects["Deployment/gyre-dynamodb"]))

    def chart_that_finds(self, stateful_set, has_secret=True):
        """Without a cluster, lookup finds nothing. This copy finds a release of four nodes, with that spec of its StatefulSet."""
        chart = shutil.copytree(CHART, pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "gyre")
        found = {"ConfigMap": {"data": {"tls": "true", "nodes": "4"}}, "StatefulSet": {"spec": stateful_set},
                 "Secret": {"kind": "Secret"} if has_secret else {}}
        checks = chart / "templates/checks.yaml"
        checks.write_text(re.sub(r'lookup "\S+" "(\w+)" .*\)', lambda call: f"fromJson `{json.dumps(found[call[1]])}`", checks.read_text()))
        return chart

    def test_no_upgrade_changes_the_volumes(self):
        chart = self.chart_that_finds({"volumeClaimTemplates": [{"spec": {"resources": {"requests": {"storage": "1536Mi"}}}}]})
        for storage, refused in (({"size": "1.5Gi"}, False), ({"size": "1536M"}, True), ({"size": "1536Mi", "className": "fast"}, True)):
            result = helm("template", "gyre", "--is-upgrade", values={"storage": storage}, chart=chart)
            self.assertEqual((result.code != 0, "keep storage.size=1536Mi" in result.stderr), (refused, refused), result)

    def test_no_upgrade_makes_a_new_authority(self):
        result = helm("template", "gyre", "--is-upgrade", values={}, chart=self.chart_that_finds({}, has_secret=False))
        self.assertIn("the Secret gyre-authority is missing", result.stderr)

    def test_certificates_last_as_long_as_the_authority_or_the_notes_warn(self):
        self.assertIn({"name": "DAYS", "value": "3650"}, pod_of(self.default["StatefulSet/gyre"])["initContainers"][0]["env"])
        for values, warns in (({}, False), ({"tls": {"days": 365}}, True)):
            result = helm("install", "gyre", "--dry-run=client", values=values)
            self.assertEqual((result.code, b"WARNING: each pod's certificates expire" in result.stdout), (0, warns), result.stderr)

    def test_no_upgrade_deletes_pods_that_were_added_by_hand(self):
        chart = self.chart_that_finds({"replicas": 6})
        for nodes, refused in ((3, False), (4, True), (5, True), (6, False), (7, False)):
            result = helm("template", "gyre", "--is-upgrade", values={"nodes": nodes}, chart=chart)
            self.assertEqual((result.code != 0, "first upgrade with --set nodes=6" in result.stderr), (refused, refused), result)

    def test_it_has_the_version_of_the_programs(self):
        chart = yaml.safe_load(read(CHART / "Chart.yaml"))
        self.assertEqual({chart["version"], chart["appVersion"]}, {run([GYRED, "--version"]).stdout.decode().split()[1]})

    def test_only_init_containers_get_the_authority_and_the_token(self):
        for name in ("StatefulSet/gyre", "Deployment/gyre-dynamodb", "CronJob/gyre-backup", "pre", "post"):
            with self.subTest(name):
                pod = pod_of(self.full[name])
                mounts = {(mount["name"], each["name"]) for each in pod["initContainers"] + pod["containers"]
                          for mount in each["volumeMounts"]}
                self.assertEqual({mount for mount in mounts if mount[0] in ("authority", "api")} - {("api", "find-zone")},
                                 {("authority", "issue")})
                self.assertEqual({volume for volume, _ in mounts} - {"data"}, {volume["name"] for volume in pod["volumes"]})
                self.assertEqual((pod["automountServiceAccountToken"], pod["nodeSelector"], pod["imagePullSecrets"]),
                                 (False, {"disk": "ssd"}, [{"name": "registry"}]))

    def test_tls_is_on_or_a_policy_guards_the_ports(self):
        plain = render(tls={"enabled": False})
        self.assertEqual(self.default.keys() - plain.keys(), {"Secret/gyre-authority"})
        self.assertEqual(plain.keys() - self.default.keys(), {"NetworkPolicy/gyre"})
        self.assertNotIn("GYRE_SECURITY_ALLOW_INSECURE", variables_of(self.default, "StatefulSet/gyre"))

    def test_volumes_and_the_authority_outlast_the_release(self):
        self.assertEqual(set(self.default["StatefulSet/gyre"]["spec"]["persistentVolumeClaimRetentionPolicy"].values()), {"Retain"})
        self.assertEqual(self.default["Secret/gyre-authority"]["metadata"]["annotations"], {"helm.sh/resource-policy": "keep"})

    def test_storage_resources_and_zones(self):
        nodes = self.full["StatefulSet/gyre"]
        claim = nodes["spec"]["volumeClaimTemplates"][0]["spec"]
        self.assertEqual((claim["storageClassName"], claim["resources"]), ("fast", {"requests": {"storage": "1Ti"}}))
        self.assertEqual(container_of(nodes)["resources"]["limits"], {"memory": "8Gi"})
        self.assertEqual(pod_of(nodes)["topologySpreadConstraints"][0]["topologyKey"], EVERYTHING["zoneLabel"])

    def test_no_node_restarts_for_what_does_not_concern_it(self):
        other = render(nodes=300, **{name: EVERYTHING[name] for name in ("dynamodb", "backup", "monitoring", "replaceEmpty")})
        self.assertEqual(other["StatefulSet/gyre"]["spec"], {**self.default["StatefulSet/gyre"]["spec"], "replicas": 300})

    def test_a_release_that_joins_cannot_form_a_cluster(self):
        west = render(region="west", join=["east:7401"], nodes=1, tls={"authoritySecret": "shared"})
        self.assertEqual(west["ConfigMap/gyre"]["data"], {"nodes": "1", "tls": "true", "seeds": "east:7401", "bootstrap-expect": "64",
                                                          "volume": f"{20 << 30}/"})

    def test_every_alert_is_there_and_sees_only_its_release(self):
        for name, file in (("gyre", "alerts.yaml"), ("gyre-dynamodb", "dynamodb-alerts.yaml")):
            spec = self.full[f"PrometheusRule/{name}"]["spec"]
            rendered, written = ([rule for group in each["groups"] for rule in group["rules"]]
                                 for each in (spec, yaml.safe_load(read(f"deploy/prometheus/{file}"))))
            self.assertEqual([rule | {"expr": ""} for rule in rendered], [rule | {"expr": ""} for rule in written])
            job = self.full[f"PodMonitor/{name}"]["spec"]["podMetricsEndpoints"][0]["relabelings"][0]["replacement"]
            for rule in rendered:
                self.assertEqual(set(re.findall(r'\b(?:up(?={)|gyre_\w+)(?:{job="(.*?)")?', rule["expr"])), {job}, rule)
            result = run(["promtool", "check", "rules", "/dev/stdin"], stdin=yaml.dump(spec).encode())
            self.assertEqual(result.code, 0, result)

    def test_wrong_values_are_refused(self):
        for values, said in [
                ({"replicas": 5}, "replicas"),
                ({"nodes": "many"}, "nodes"),
                ({"nodes": 2}, "at least 3"),
                ({"storage": {"size": "20GB"}}, "size"),
                ({"settings": {"cluster": {"auto_join": True}}}, "cluster"),
                ({"settings": {"node": {"data_dir": "/tmp"}}}, "remove settings.node.data_dir"),
                ({"join": ["east:7401"]}, "join needs a region"),
                ({"join": ["east:7401"], "region": "west"}, "join needs tls.authoritySecret"),
                ({"dynamodb": {"enabled": True}}, "set dynamodb.accessKeysSecret"),
                ({"backup": {"enabled": True}}, "set either backup.s3")]:
            with self.subTest(values):
                result = helm("template", "gyre", values=values)
                self.assertEqual(result.code, 1)
                self.assertIn(said, result.stderr)


class Commands(unittest.TestCase):
    """Runs what the pods would. Their `gyre` calls no cluster: it notes its arguments."""

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-")))
        self.stub("sleep", "")

    def stub(self, name, script):
        (self.directory / name).write_text(f"#!/bin/bash\ncd {self.directory}\n{script}\n")
        (self.directory / name).chmod(0o755)

    def execute(self, command, variables):
        """The result, and the calls that were noted."""
        (self.directory / "calls").write_text("")
        path = os.pathsep.join([str(self.directory), os.path.dirname(GYRED), ENVIRONMENT["PATH"]])
        result = run(command, environment={**ENVIRONMENT, **variables, "PATH": path, "TMPDIR": str(self.directory)})
        calls = [line.split() for line in (self.directory / "calls").read_text().splitlines()]
        for call in calls[:1]:
            for flag in (word.split("=")[0] for word in call if word.startswith("--")):
                self.assertIn(f"  {flag} ", run([GYRE, *call[:2], "--help"]).stdout.decode())
        return result, calls

    def hook(self, objects, which, members, **variables):
        status = json.dumps({"nodes": [{"member": True, **member} for member in members]})
        self.stub("gyre", f"""if [[ $* == *status ]]; then echo '{status}'; elif [[ $* != *stats ]]; then echo "$*" >>calls; fi""")
        return self.execute(container_of(objects[which])["command"], variables_of(objects, which) | variables)

    def test_gyred_takes_the_settings(self):
        objects = render(tls={"enabled": False}, region="east", settings={
            "storage": {"scrub_interval_ms": 86400000, "blob_files": True, "memory": "40%"},
            "security": {"permissions": ["a b read", "c d write"]}})
        self.stub("gyred", f"exec {GYRED} --print-config --security.ca=ca --security.certificate=node --security.key=key")
        command, variables = container_of(objects["StatefulSet/gyre"])["command"], variables_of(objects, "StatefulSet/gyre")
        result, _ = self.execute(command, variables)
        for line in ('machine = "host-1"', 'zone = "host-1"', 'region = "east"', "reset_after_removal = true", "bootstrap_expect = 3",
                     "scrub_interval_ms = 86400000", "blob_files = true", 'memory = "40%"', 'permissions = ["a b read", "c d write"]',
                     f'advertise_peer = "gyre-0.{DOMAIN}:7401"'):
            self.assertIn(f"\n{line} ", result.stdout.decode(), result)
        self.assertRegex(self.execute(command, variables | {"HOST": "h" * 100})[0].stdout, rb'zone = "h{55}-\w{8}"')

    def test_members_leave_before_their_pods_and_join_after_them(self):
        objects = render(nodes=4)
        self.assertEqual([objects[which]["metadata"]["annotations"]["helm.sh/hook"] for which in ("pre", "post")],
                         ["pre-upgrade,pre-rollback", "post-install,post-upgrade,post-rollback"])
        self.assertEqual(objects["Job/gyre-members"]["spec"], objects["post"]["spec"])
        self.assertEqual({objects[which]["metadata"]["name"] for which in ("pre", "post")}, {"gyre-members"})
        declared = [["cluster", "set-members", "--only-region=default", "--wait-for=10m", *(f"gyre-{i}.{DOMAIN}:7400" for i in range(4))]]
        for which, now, expected in (("pre", "10", declared), ("pre", "4", []), ("pre", "3", []), ("post", "4", declared)):
            result, calls = self.hook(objects, which, [{"address": f"gyre-0.{DOMAIN}:7400"}], NODES_NOW=now)
            self.assertEqual((result.code, calls), (0, expected), result)
        result, calls = self.hook(objects, "pre", [], NODES_NOW="10", GYRE_LIMITS_SIBLINGS="0")
        self.assertEqual((result.code, calls), (2, []), result)

    def test_no_member_leaves_in_a_rollback_to_other_volumes(self):
        result, calls = self.hook(render(), "pre", [{"address": f"gyre-0.{DOMAIN}:7400"}], NODES_NOW="4", VOLUME_NOW=f"{40 << 30}/")
        self.assertEqual((result.code, calls), (1, []))
        self.assertIn("storage cannot change", result.stderr)

    def test_an_authority_that_most_nodes_refuse_is_refused(self):
        objects = render()
        # The exit codes for gyre-0 to gyre-2: 7 is a refused certificate, and 5 a node that is down.
        for codes, refused in (("7 7 7", True), ("7 7 0", True), ("5 5 7", True), ("0 0 7", False), ("0 5 7", False), ("5 5 5", False)):
            self.stub("gyre", f"codes=({codes}); exit ${{codes[${{2:5:1}}]}}")
            result, _ = self.execute(container_of(objects["pre"])["command"], variables_of(objects, "pre"))
            self.assertEqual((result.code, "would split the cluster" in result.stderr), (int(refused), refused), codes)

    def test_a_release_removes_no_member_of_another(self):
        objects = render(**EVERYTHING)
        _, calls = self.hook(objects, "post", [{"address": "other:7400", "region": "west"}])
        self.assertEqual(calls[0][2:5], ["--only-region=east", "--wait-for=10m", "--replace-empty"])
        result, calls = self.hook(objects, "post", [{"address": "other:7400", "region": "east"}])
        self.assertEqual((result.code, calls), (1, []))
        self.assertIn("not pods of this release: other:7400", result.stderr)
        result, calls = self.hook(render(waitForNodes="1s"), "post", [{"address": ""}])
        self.assertEqual((result.code, calls), (1, []), "it might be another's")

    def grant_the_twentieth_claim(self, stats):
        self.stub("gyre", f'[[ $* != "node stats" ]] || exec echo {stats}; echo "$*" >>calls; (($(wc -l <calls) == 20))')

    def test_a_pod_that_was_isolated_from_its_start_needs_no_turn(self):
        self.stub("getent", "")
        for nodes in (render()["StatefulSet/gyre"], yaml.safe_load(read("deploy/kubernetes/statefulset.yaml"))):
            for seconds, attempts in ((29.0, 20), (30.0, 1)):
                self.grant_the_twentieth_claim(f"gyre_isolated_since_start_seconds {seconds}")
                result, calls = self.execute(container_of(nodes)["lifecycle"]["preStop"]["exec"]["command"], {})
                self.assertEqual((result.code, len(calls)), (0, attempts), result)

    def test_a_pod_waits_for_its_turn_unless_the_release_is_gone(self):
        command = container_of(render(**EVERYTHING)["StatefulSet/gyre"])["lifecycle"]["preStop"]["exec"]["command"]
        self.grant_the_twentieth_claim(stats="")
        for case, resolves, attempts in (("installed", "*", 20), ("no DNS", "nothing", 20), ("uninstalled", "kubernetes.*", 5)):
            self.stub("getent", f"[[ $2 == {resolves} ]]")
            result, calls = self.execute(command, {})
            self.assertEqual((result.code, calls), (0, [["cluster", "claim-stop", "--self", "--except=cache"]] * attempts), case)


if __name__ == "__main__":
    for tool in ("helm", "jq", "promtool"):
        if shutil.which(tool) is None:
            skip(f"there is no {tool} here")
    unittest.main()
