"""Machines for a runbook: each a host of network.py with /etc, /usr and /var of its own, on which packages can really be installed.

ssh, scp and sudo lead there. systemctl does with gyred.service what systemd would: its user, its directory, its command.
"""

import os
import pathlib
import subprocess

from cluster import DIE_WITH_PARENT, ENVIRONMENT, run, skip
from network import Network

_BOOT = """
cd "$1"
mkdir home changes
mount -t tmpfs tmpfs changes
for folder in etc usr var; do
  mkdir changes/$folder changes/$folder.work
  mount -t overlay overlay -o "lowerdir=/$folder,upperdir=$PWD/changes/$folder,workdir=$PWD/changes/$folder.work" /$folder ||
    { echo "no overlay"; exit; }
done
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/lib/apt/lists
mkdir -p /run/systemd/system
rm -f /etc/hosts /etc/resolv.conf /var/lib/man-db/auto-update /usr/sbin/policy-rc.d
cp ../hosts /etc/hosts
echo nameserver 127.0.0.1 >/etc/resolv.conf
sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf
cp --remove-destination ../bin/* /usr/bin
echo $$ >pid
echo ready
exec cat
"""

_TOOLS = {
    "sudo": 'exec "$@"',
    "ssh": """if [[ $1 == -n ]]; then shift; fi
host=$HOSTS/$1; shift
exec nsenter --target "$(cat "$host/pid")" --mount --net env --chdir="$host/home" HOME="$host/home" bash -c "$*"
""",
    "scp": 'to=${*: -1}; cp "${@:1:$#-1}" "$HOSTS/${to%%:*}/home/${to#*:}"',
    "systemctl": """while [[ $1 == -* ]]; do shift; done
echo "$*" >>"$HOME/../systemctl.log"
unit() { sed -n "s/^$1=//p" /usr/lib/systemd/system/gyred.service; }
case $* in
  "enable --now gyred")
    mkdir -p /etc/systemd/system/multi-user.target.wants
    ln -s /usr/lib/systemd/system/gyred.service /etc/systemd/system/multi-user.target.wants ;&
  "start gyred")
    install -d -o "$(unit User)" -g "$(unit Group)" "/var/lib/$(unit StateDirectory)"
    cd "$(unit WorkingDirectory)"
    setpriv --reuid "$(unit User)" --regid "$(unit Group)" --clear-groups sh -c "exec timeout 600 $(unit ExecStart)" \\
      </dev/null &>"$HOME/../gyred.log" &
    echo $! >/run/gyred.pid ;;
  "stop gyred"*)
    [[ -e /run/gyred.pid ]] || exit 0
    kill "$(cat /run/gyred.pid)"
    while [[ -e /proc/$(cat /run/gyred.pid)/exe ]]; do sleep 0.05; done
    rm /run/gyred.pid ;;
  daemon-reload) ;;
  *) exit 1 ;;
esac
""",
}


class Hosts:
    """REQUIRES: network.enter() was called."""

    def __init__(self, directory, names):
        self.directory = pathlib.Path(directory)
        self.directory.chmod(0o755)
        self.network = Network(len(names))
        (self.directory / "hosts").write_text("127.0.0.1 localhost\n" + "".join(
            f"{Network.address(number)} {name}\n" for number, name in enumerate(names, 1)))
        (self.directory / "bin").mkdir()
        for name, script in _TOOLS.items():
            (self.directory / "bin" / name).write_text("#!/bin/bash\nset -e\n" + script)
            (self.directory / "bin" / name).chmod(0o755)
        self.holders = {}
        for number, name in enumerate(names, 1):
            (self.directory / name).mkdir()
            self.holders[name] = subprocess.Popen(
                [*DIE_WITH_PARENT, *Network.on(number), "unshare", "--mount", "sh", "-ec", _BOOT, "boot", self.directory / name],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            said = self.holders[name].stdout.readline()
            if said == b"no overlay\n":
                skip("overlay file systems cannot be mounted here")
            assert said == b"ready\n", f"{name} does not boot"

    def run(self, host, command):
        environment = {name: value for name, value in ENVIRONMENT.items() if not name.startswith("XDG_")}
        environment.update(HOSTS=os.fspath(self.directory), PATH="/usr/sbin:/usr/bin")
        return run([self.directory / "bin/ssh", host, command], seconds=180, environment=environment)

    def close(self):
        for name, holder in self.holders.items():
            self.run(name, "systemctl stop gyred")
            holder.communicate(timeout=10)
