"""Each figure of the console is current, or says that it is not."""

import base64
import json
import re
import shlex
import unittest

from browser import SCREENS, Browser, console, running
from cluster import GYRE, Cluster, kv_pb2, wait_until
from losing import begin_slow_rebalance, put_keys, said, wipe_store
from moving import change, id_of


class Figures(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(Browser())

    def tearDown(self):
        self.browser.open("about:blank")
        self.assertEqual(self.browser.errors(), [])

    def start(self, nodes=3):
        self.cluster = self.enterContext(Cluster(nodes).named())
        return self.cluster.nodes

    def open(self, screen, served_by=None):
        url = f"http://gyre.test:{served_by.http_port}/" if served_by else self.enterContext(console(self.cluster.nodes[0].address))
        self.browser.open(url)
        self.browser.sees("nodes are up")
        self.browser.go(screen)

    def look_up(self, text):
        wait_until("the form is shown", lambda: self.browser.find("[name=key]"))
        self.browser.run("const input = document.querySelector('[name=key]'); input.value = arguments[0];"
                         "input.dispatchEvent(new Event('input'))", text)

    def location(self, key):
        return json.loads(said(self.cluster, "-o", "json", "locate", "--key-base64", base64.b64encode(key).decode()))

    def test_hot_keys_are_those_of_the_last_minute(self):
        node = self.start()[0]
        self.cluster.create_keyspace("dropped", n=3)
        node.session([{"get": kv_pb2.GetRequest(keyspace=keyspace, key=b"once-" + keyspace.encode())}
                      for keyspace in ("default", "dropped")] * 5000)
        self.open("keyspaces")
        self.browser.sees("once-default", "once-dropped")
        self.cluster.drop_keyspace("dropped")
        self.assertNotIn("once-dropped", said(self.cluster, "node", "hotkeys"))
        wait_until("only the cart is hot", lambda: node.session([{"get": kv_pb2.GetRequest(key=b"cart")}] * 10)
                   and "once-" not in self.browser.text(), seconds=90)
        self.browser.sees("cart default 100%", "the last 30 to 60 seconds")

    def test_a_rebalance_has_old_and_new_replicas(self):
        nodes = self.start(4)
        put_keys(nodes[0], "k", 50)
        key = next(key for key in (b"k%d" % number for number in range(50))
                   if "node-4" in [each["name"] for each in self.location(key)["preference_list"]])
        before = {each["name"] for each in self.location(key)["preference_list"]}
        said(self.cluster, "cluster", "moves", "pause")
        change(self.cluster, "--remove", id_of(nodes[3]), flags=())
        self.open("ring")
        self.look_up(key.decode())
        new, = {"node-1", "node-2", "node-3"} - before
        self.browser.sees(f"{new} is a new replica", "node-4 is an old replica, which keeps its copy during the rebalance, leaving")
        self.assertEqual(set(re.findall(r"(node-\d) holds a copy", self.browser.text())), before - {"node-4"})
        self.assertRegex(said(self.cluster, "cluster", "moves"), "paused")

    def test_the_node_that_serves_the_page_dies(self):
        first, second, third = self.start()
        self.open("overview", served_by=first)
        first.kill()
        self.browser.sees("node-1, which serves this page, does not answer.")
        command, = self.browser.commands()
        self.assertEqual(set(shlex.split(command)[-1].split(",")), {second.address, third.address})
        with running(GYRE, *shlex.split(command)[1:], "--no-browser") as (_, line):
            for screen in SCREENS:
                self.browser.go(screen)
                self.browser.sees("Everything below is as it was at")
            self.browser.go("nodes")
            self.browser.sees(f"node-1 {first.address} was up")
            self.browser.open(line.decode().strip())
            self.browser.sees("node-1 is down")

    def test_a_view_recovers_from_an_outage(self):
        node = self.start()[0]
        self.open("overview", served_by=node)
        node.kill()
        self.browser.sees("does not answer")
        self.browser.go("ring")
        self.browser.sees("Failed to fetch")
        node.start()
        self.browser.sees("From outside: node-1 node-2 node-3")

    def test_any_listed_key_can_be_looked_up(self):
        node = self.start()[0]
        keys = [b"\xff\x00binary", b"two  spaces", b" edge", b"base64:AAAA", "\ufeffmark".encode(), "é".encode() * 1500]
        for size, key in enumerate(keys):
            node.put(key, b"v" * (30_000 - size))
        self.open("keyspaces")
        wait_until("the large keys are listed", lambda: len(self.browser.find("td code")) == len(keys))
        copied = self.browser.run("return [...document.querySelectorAll('td code')].map((code) => "
                                  "(getSelection().selectAllChildren(code), getSelection().toString()))")
        self.browser.go("ring")
        for key, text in zip(keys, copied):
            self.look_up(text)
            self.browser.sees(self.location(key)["token"])
        self.look_up("x" * 4097)
        self.browser.sees("A key has at most 4,096 bytes.")
        self.assertNotIn("holds a copy", self.browser.text())

        self.look_up("a/b#c")
        token = self.location(b"a/b#c")["token"]
        self.browser.sees(token)
        self.assertLess(self.browser.run("return document.querySelector('ol').getBoundingClientRect().bottom"), 800)
        self.browser.find("ol a")[0].click()
        self.browser.sees("Before you restart it")
        for move in (self.browser.driver.back, self.browser.driver.refresh):
            move()
            self.browser.sees(token)

    def test_sums_that_lack_a_node_are_marked(self):
        nodes = self.start()
        self.open("overview", nodes[0])
        # A node that starts again within the same step of the history would fill that step.
        wait_until("the first step is over", lambda: len(json.loads(nodes[0].http("/api/history")[1])["at_ms"]) >= 2, 60)
        self.open("overview")
        self.browser.sees("Read latency")
        for node in nodes[1:]:
            node.kill()
        self.browser.sees("Calls, on 1 of 3 nodes", "Disk used, on 1 of 3 nodes")
        self.cluster.start()
        self.open("overview")  # A new console never saw the history that the two nodes have lost.
        self.browser.sees("Healthy", "Shaded times lack the figures of some members")

    def test_the_progress_of_a_dead_node_and_of_a_refill(self):
        nodes = self.start()
        put_keys(nodes[0], "k", 3000)
        newcomer = begin_slow_rebalance(self.cluster)
        self.open("movement")
        wait_until("some keys are fetched", lambda: re.search(r"Keys [1-9][0-9,]* of ", self.browser.text()))
        newcomer.kill()
        self.browser.sees("its progress is the last that it reported", "Time left –")
        self.assertRegex(self.browser.text(), r"Keys [1-9][0-9,]* of ")
        said(self.cluster, "cluster", "moves", "abort")
        self.browser.sees("No rebalance is under way")

    def test_a_refill_is_no_loss(self):
        nodes = self.start()
        put_keys(nodes[0], "k", 3000)
        self.open("keyspaces")
        self.browser.sees("3,000")
        nodes[2].kill()
        wipe_store(nodes[2])
        nodes[1].pause()  # A refill needs all other replicas.
        nodes[2].start()
        self.browser.go("movement")
        self.browser.sees("Refill of a lost store", "refilling")
        self.browser.go("keyspaces")
        self.browser.sees("3,000")

    def test_a_command_is_copied_from_a_page_of_another_host(self):
        node = self.start()[0]
        self.open("hints", served_by=node)
        self.assertFalse(self.browser.run("return isSecureContext"))
        self.browser.find(".command button")[0].click()
        self.browser.sees("Copied")
        command, = self.browser.commands()
        self.browser.go("repair")
        self.assertNotIn("Copied", self.browser.text())
        self.browser.go("ring")
        self.browser.find("[name=key]")[0].send_keys("\ue009v")  # Ctrl-V
        self.assertEqual(self.browser.find("[name=key]")[0].get_attribute("value"), command)
        self.assertIn("HOLDER", said(self.cluster, *shlex.split(command)[1:3]))
        self.browser.go("nodes/0123456789abcdef")
        self.browser.sees("This cluster has no node 0123456789abcdef.")


if __name__ == "__main__":
    unittest.main()
