// What is wrong with a cluster: for each trouble its cause, since when, what it means for data, and what helps.
//
// A trouble is { level, title, cause, since, data, steps, screens, runbook, nodes }. A step is a sentence and the
// words of the commands that go with it. `runbook` is a heading of docs/operations.md.
import { advisedSteps, blockedLayouts, isMissing, plan, stepsIfGone } from "./losses.js";
import { MINUTE, asked, lasts, leavers, movement } from "./movement.js";
import { isDamaged, isUp, ofMissingCopies, ofRefusedWrites } from "./safety.js";
import { bytes, count, day, duration, many, nameOf, percent, rate, some } from "./words.js";

const LEVELS = ["critical", "warning", "note"];
const DAY = 86_400_000;

const hostOf = (node) => node.address.replace(/:\d+$/, "").replace(/^\[|\]$/g, "") || "HOST";
// An address is what a node says of itself, and must not become an option of ssh.
const at = (node, ...words) => (/^(127\.|::1$|localhost$)/.test(hostOf(node)) ? words : ["ssh", hostOf(node).replace(/^-+/, ""), ...words]);
const log = (node) => at(node, "sudo", "journalctl", "-u", "gyred", "-n", "50");
const endsSoon = (expires_s, cluster, days) => expires_s > 0 && expires_s * 1000 - cluster.now_ms < days * DAY;
const ending = (expires_s, cluster) => (endsSoon(expires_s, cluster, 0) ? "has ended" : `ends in ${duration(expires_s * 1000 - cluster.now_ms)}`);

function stepsForDown(missing, cluster) {
  const staying = missing.filter((node) => !cluster.moving || node.owned !== undefined);
  if (staying.length === 0) return [["Nothing: it is being replaced or removed. How far that is:", ["gyre", "cluster", "moves"]], ...advisedSteps(cluster)];
  const starts = new Map(staying.map((node) => [hostOf(node), at(node, "sudo", "systemctl", "restart", "gyred")]));
  const start = staying.length === 1 ? "Start it again; it then gets what it missed:" : "Start each of them again; they then get what they missed:";
  return [[start, ...[...starts.values()].slice(0, 8)], ...stepsIfGone(staying, cluster)];
}

// Of nodes. One has it when `has` says so, or else while it tells of `condition`. `tell` is given the first of them.
const OF_NODES = [
  {
    has: isMissing,
    says: ["is down", "are down"],
    tell: (node, cluster, all) => ({
      ...ofMissingCopies(cluster),
      cause: `It ${node.state === "DOWN" ? "is neither linked nor heard of" : "has just lost its link, or is not heard of"}: ` +
        "it was stopped, or its process, its machine or the network has failed." +
        (all.length > 1 && node.zone && all.every((each) => each.zone === node.zone) ? ` All are in zone ${node.zone}.` : ""),
      since: Math.min(...all.map((each) => each.state_since)),
      steps: stepsForDown(all, cluster),
      screens: ["nodes", "ring", "hints", "deletes"],
      runbook: "What is lost",
    }),
  },
  {
    has: (node) => node.member && node.given_up,
    says: ["was given up", "were given up"],
    tell: (node, cluster) => ({
      ...ofMissingCopies(cluster),
      cause: "It never returns. It keeps its tokens, and counts as a replica that is down, until it is replaced or removed.",
      steps: cluster.advice.length > 0 ? advisedSteps(cluster) : [["Let the rebalance end first:", ["gyre", "cluster", "moves"]]],
      runbook: "What is lost",
    }),
  },
  {
    condition: "writes_refused",
    has: (node) => isUp(node) && node.refuses,
    says: ["refuses writes", "refuse writes"],
    tell: (node, cluster) => ({
      ...ofRefusedWrites(cluster),
      cause: node.refuses,
      steps: [["Make space, or mend the file system; writes then go on by themselves:", at(node, "df", "-h"), log(node)]],
      screens: ["nodes", "hints"],
      runbook: "Disks",
    }),
  },
  {
    condition: "filling",
    has: (node) => isUp(node) && node.filling,
    says: ["fills a lost store", "fill lost stores"],
    tell: (node, cluster) => ({
      ...ofMissingCopies(cluster),
      cause: "Its store was lost or rebuilt. It answers no reads in a range until it has compared that with the other replicas.",
      steps: [["Keep all members up, and restart no other until it is done:", ["gyre", "cluster", "status", "--watch"]],
        ["How far it is, and the time left:", ["gyre", "cluster", "moves"]]],
      screens: ["nodes", "repair"],
      runbook: "Disks",
    }),
  },
  {
    has: (node) => isUp(node) && node.closed,
    says: ["is closed to linearizable keys", "are closed to linearizable keys"],
    tell: () => ({
      level: "critical",
      cause: "Too many replicas have lost their stores to tell what was decided.",
      data: "Linearizable keys that need its vote are unavailable, and may have lost their last writes.",
      steps: [["See what is at stake:", ["gyre", "cluster", "accept-loss"]]],
      runbook: "Closed linearizable keys",
    }),
  },
  {
    condition: "damage",
    has: isDamaged,
    says: ["met damage in its store", "met damage in their stores"],
    tell: (node, cluster) => ({
      cause: (node.damage ? `It says: ${node.damage}.` : "A file of its store could not be read.") +
        (node.rebuild_obstacle ? ` The store is not rebuilt yet, because ${node.rebuild_obstacle}.` : "") +
        (node.compactions_stopped ? " Compactions have stopped, so reads get slower." : ""),
      data: "What cannot be read comes from the other replicas once all are up; with N = 1 only from a backup.",
      steps: [...advisedSteps({ ...cluster, advice: cluster.advice.filter(({ kind }) => kind === "accept-damage") }),
        ["See whether it waits for you, and replace the disk if it comes again:", log(node)]],
      runbook: "Disks",
    }),
  },
  {
    condition: "healed",
    says: ["had lost rows without an error", "had lost rows without an error"],
    tell: (node) => ({
      cause: `It got ${many(node.healed ?? 1, "old row")} back from other replicas, and scrubs its store to find more.`,
      data: "Reads with R = 1 may have missed them. If all replicas but one say this, deleted rows have reappeared on that one.",
      steps: [["Check all stores, and replace the disk if it comes again:", ["gyre", "node", "verify"], log(node)]],
      screens: ["repair"],
      runbook: "Disks",
    }),
  },
  {
    condition: "commit_failures",
    has: (node) => node.since?.commit_failures && !node.refuses,
    says: ["failed to write a short while ago", "failed to write a short while ago"],
    tell: (node) => ({
      cause: "Its disk refused a batch within the last five minutes, and takes writes again.",
      data: "It acknowledged none of those writes; hints and repair bring them.",
      steps: [["See what the disk said:", log(node)]],
      runbook: "Disks",
    }),
  },
  {
    condition: "disk_low",
    has: (node) => node.since?.disk_low && !node.refuses,
    says: ["runs out of disk", "run out of disk"],
    tell: (node) => ({
      cause: `${bytes(node.disk_free)} of ${bytes(node.disk_size)} are free; its store has ${bytes(node.bytes)}.`,
      data: "Nothing yet. At limits.disk_reserve_bytes it refuses writes.",
      steps: [["Make space, or add a node:", at(node, "df", "-h")]],
      runbook: "Disks",
    }),
  },
  {
    has: (node, cluster) => endsSoon(node.expires_s, cluster, 30),
    first: (a, b) => a.expires_s - b.expires_s,
    says: ["has a certificate that", "have certificates of which the first"],
    tell: (node, cluster) => ({
      level: endsSoon(node.expires_s, cluster, 3) ? "critical" : "warning",
      more: ending(node.expires_s, cluster),
      cause: `Its certificate, or the authority that signed it, is valid until ${day(node.expires_s * 1000)}.`,
      since: null,
      data: "No key is lost by it. From then on neither clients nor nodes can connect to it.",
      steps: [["Where the authority is, make a new one with all the node's names; put both files in place, without a restart:",
        ["/usr/share/gyre/certs", "certs", "node", node.id, hostOf(node), "OTHER_NAMES"]],
        ["If this says that the authority is what ends, replace that first, by the runbook:", log(node)]],
      runbook: "Certificates",
    }),
  },
  {
    condition: "certificate_refused",
    says: ["refused a new certificate", "refused new certificates"],
    tell: (node) => ({
      cause: "Within the last ten minutes its certificate, key and authority did not fit together.",
      data: "Nothing while it runs, with the certificate of before. With such files it would not start.",
      steps: [["See which file it was, and whether it has taken a new one since:", log(node)]],
      runbook: "Certificates",
    }),
  },
  {
    condition: "partition_large",
    first: (a, b) => b.partition_fullness - a.partition_fullness,
    says: ["holds a partition that is", "hold a partition that is"],
    tell: (node, cluster) => ({
      more: node.partition_fullness >= 1 ? "full" : "nearly full",
      cause: `Its fullest has ${percent(node.partition_fullness)} of limits.partition_rows or limits.partition_bytes. The screen Keyspaces names it.`,
      data: "Nothing is lost. At the limit only new keys are refused. Deleted and expired ones do not count, until they are ten times the limit.",
      steps: [["Delete keys of it, or have the application begin another partition. Which it is:", ["gyre", "node", "stats", "--node", node.id]]],
      screens: ["keyspaces"],
      runbook: "Large or hot partitions",
    }),
  },
  {
    condition: "partition_hot",
    says: ["serves a hot partition", "serve a hot partition"],
    tell: (node) => ({
      level: "note",
      cause: `One partition gets ${rate(node.partition_calls)} of its calls. The screen Keyspaces names it.`,
      data: "Nothing is lost. More nodes do not make one partition faster.",
      steps: [["Spread its keys over more partitions. Which it is:", ["gyre", "node", "stats", "--node", node.id]]],
      screens: ["keyspaces"],
      runbook: "Large or hot partitions",
    }),
  },
  {
    condition: "calls_fail",
    says: ["fails calls", "fail calls"],
    tell: (node) => ({
      cause: `More than one call in twenty: ${Object.entries(node.errors ?? {}).map(([code, each]) => `${code} ${rate(each)}`).join(", ")}.`,
      data: "A write that ended UNKNOWN may have taken effect; the others changed nothing.",
      steps: [["Mend the other troubles first. Each error tells its client why; the node's side is in:", log(node)]],
      runbook: "Slow or failing calls",
    }),
  },
  {
    condition: "slow",
    says: ["answers slowly", "answer slowly"],
    tell: (node) => ({
      cause: "More than one call a second takes longer than log.slow_request_ms.",
      data: "Nothing is lost; clients may run into their timeouts.",
      steps: [["See which calls, and which keys are hot:", log(node), ["gyre", "node", "hotkeys"]]],
      runbook: "Slow or failing calls",
    }),
  },
  {
    condition: "writes_slowed",
    says: ["slows writes down", "slow writes down"],
    tell: (node) => ({
      cause: "Its compactions cannot follow (a write stall): the disk or the processors are too slow for the load.",
      data: "Nothing is lost; writes take longer.",
      steps: [["Send less, or add a node. Who sends most:", ["gyre", "node", "hotkeys", "--node", node.id]]],
      runbook: "Slow or failing calls",
    }),
  },
  {
    condition: "clock_off",
    says: ["has a wrong clock", "have wrong clocks"],
    tell: (node) => ({
      cause: `It is ${duration(Math.abs(node.clock_offset_s) * 1000)} ${node.clock_offset_s > 0 ? "ahead of" : "behind"} the others.`,
      data: "Others coordinate its writes. Through it, values may seem to expire early or late.",
      steps: [["Set it right:", at(node, "sudo", "timedatectl", "set-ntp", "true")]],
      runbook: "Clocks and layouts",
    }),
  },
  {
    condition: "hints_refused",
    says: ["refuses hints", "refuse hints"],
    tell: () => ({
      cause: "It holds all that limits.hint_bytes allows, for a member has been away for long.",
      data: "No acknowledged write is lost by it: anti-entropy brings what the hints would have, later.",
      steps: [["Bring back, or replace, who is owed them:", ["gyre", "cluster", "hints"]]],
      screens: ["hints"],
      runbook: "Replace a dead node",
    }),
  },
  {
    condition: "unequal",
    has: (node, cluster) => lasts(node, "unequal", cluster, 60 * MINUTE),
    says: ["differs from other replicas", "differ from other replicas"],
    tell: (node) => ({
      cause: `No round of anti-entropy has found all equal for an hour; the last left ${many(node.unequal, "range")}.`,
      data: "Reads with R + W > N are right. Some keys may have fewer current copies than N.",
      steps: [["Look for damage, then compare again:", ["gyre", "node", "verify"], ["gyre", "cluster", "repair", "--wait"]]],
      screens: ["repair"],
      runbook: "Replicas that differ",
    }),
  },
  {
    has: (node, cluster) => node.member && isUp(node) && node.epoch !== cluster.epoch,
    after: 30_000,
    says: ["works by another layout", "work by another layout"],
    tell: (node, cluster) => ({
      cause: `It has layout ${node.epoch}, and ${cluster.endpoint} has ${cluster.epoch}: gossip does not get through, or a disk refuses.`,
      data: "Nothing is lost; calls through the one that is behind may fail.",
      steps: [["See whom it cannot reach:", log(node)]],
      runbook: "Clocks and layouts",
    }),
  },
  {
    has: (node) => node.member && node.silent,
    says: ["does not answer the console", "do not answer the console"],
    tell: (node) => ({
      cause: `The cluster takes it for up, but: ${node.silent}`,
      data: "Not known: its charts, disk and certificate are missing here. Clients may not reach it either.",
      steps: [["Try it from here:", ["gyre", "node", "stats", "--node", node.id]]],
    }),
  },
  {
    has: (node, cluster) => !node.member && isUp(node) && !cluster.moving,
    says: ["waits to be added", "wait to be added"],
    tell: (node, cluster, all) => ({
      level: "note",
      cause: "It has announced itself, and is no member.",
      data: "It holds none.",
      steps: [["See what would move, then do it:", ...plan(...all.slice(0, 16).flatMap((each) => ["--add", each.id]))]],
      screens: ["nodes", "movement"],
      runbook: "Add a node, remove a node",
    }),
  },
];

function ofNodes(kind, cluster) {
  const nodes = cluster.nodes.filter((node) => (kind.has ? kind.has(node, cluster) : node.since?.[kind.condition]));
  if (nodes.length === 0) return null;
  if (kind.first) nodes.sort(kind.first);
  const told = kind.tell(nodes[0], cluster, nodes);
  const title = nodes.length === 1 ? `Node ${nameOf(nodes[0])} ${kind.says[0]}` : `${count(nodes.length)} nodes ${kind.says[1]}`;
  const times = nodes.flatMap((node) => node.since?.[kind.condition] ?? []);
  return {
    level: "warning", screens: ["nodes"], since: times.length > 0 ? Math.min(...times) : undefined, ...told,
    title: told.more ? `${title} ${told.more}` : title, nodes, after: kind.after,
  };
}

function deletes(cluster) {
  const advances = cluster.cut_lag_ms < 60 * MINUTE; // some member is always a step behind
  return !advances && lasts(asked(cluster), "cut_blocked", cluster, 60 * MINUTE) && {
    level: "warning", title: "Deletes are not collected", since: asked(cluster).since.cut_blocked,
    cause: some(Object.entries(cluster.cut_blockers).map(([id, why]) => `${id}: ${why}`)),
    data: "Deleted keys stay deleted; their tombstones take space.", screens: ["deletes"], runbook: "Replace a dead node",
    steps: [["Bring back, or give up, who holds the stable cut back:", ["gyre", "cluster", "status"]]],
  };
}

function oldBackup(cluster) {
  const due = cluster.last_backup_ms + 1.5 * DAY;
  return cluster.now_ms > due && {
    level: "warning", title: "The backup is overdue", since: due,
    cause: `The last complete one was taken ${duration(cluster.now_ms - cluster.last_backup_ms)} ago.`,
    data: "What was written since cannot be restored.", screens: [], runbook: "Back up and restore",
    steps: [["Where backups run, see why they fail:", ["sudo", "journalctl", "-u", "gyre-backup", "-n", "50"]]],
  };
}

function mixedVersions(cluster) {
  const members = cluster.nodes.filter((node) => node.member && isUp(node) && node.version);
  const versions = [...new Set(members.map((node) => node.version))].sort();
  return versions.length > 1 && {
    level: "note", title: "The members run different versions", screens: ["nodes"], runbook: "Upgrade, or restart all nodes",
    cause: `${versions.map((version) => `${version}: ${some(members.filter((node) => node.version === version).map(nameOf))}`).join("; ")}.`,
    data: "Nothing. What the newer version adds is refused until all run it.",
    steps: [["Finish the upgrade, one node after the other. Which runs what:", ["gyre", "cluster", "status"]]],
  };
}

function ownCertificate(cluster) {
  return endsSoon(cluster.expires_s, cluster, 30) && {
    level: "warning", title: `Your own certificate ${ending(cluster.expires_s, cluster)}`, since: null,
    cause: `It, or its authority, is valid until ${day(cluster.expires_s * 1000)}.`, data: "Nothing; you will be locked out.",
    steps: [["Where the authority is, unless that is what ends:", ["/usr/share/gyre/certs", "certs", "admin", "NAME"]]], screens: [], runbook: "Certificates",
  };
}

// What makes all else unknown.
function blindness(cluster) {
  const unknown = { level: "critical", since: cluster.status_ms || undefined, data: "Not known. What is shown below is of that time." };
  if (cluster.lost) return { ...unknown, title: "The console does not answer", cause: cluster.lost, steps: [["Start it again, with its --port if it had one:", ["gyre", "console"]]] };
  const steps = [["Start the nodes if they are stopped, or look at the network in between. Then ask:", ["gyre", "cluster", "status"]]];
  if (cluster.error) return { ...unknown, title: "No node answers", cause: cluster.error, steps };
  return cluster.epoch === 0 && {
    level: "critical", title: "The cluster has not formed yet", since: asked(cluster).state_since, data: "No call is served.",
    cause: `It waits for as many nodes as cluster.bootstrap_expect says, and knows ${count(cluster.nodes.length)}.`,
    steps: [["Start the others, with the same cluster.seeds. What it waits for:", log(asked(cluster))]],
  };
}

const KINDS = [...OF_NODES.map((kind) => (cluster) => ofNodes(kind, cluster)), blockedLayouts, movement, leavers, deletes, oldBackup, mixedVersions, ownCertificate];

// The worst first. `noticed` is kept from call to call: when each was first seen here, for those of which no node says it.
export function troublesOf(cluster, noticed) {
  const blind = blindness(cluster);
  if (blind) return [{ ...blind, key: "blind", noticed: cluster.now_ms }];
  const troubles = KINDS.flatMap((find, key) => {
    const trouble = find(cluster);
    noticed[key] = trouble ? noticed[key] ?? cluster.now_ms : undefined;
    return trouble && !(cluster.now_ms - noticed[key] < trouble.after) ? { ...trouble, key, noticed: noticed[key] } : [];
  });
  return troubles.sort((a, b) => LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level));
}

// The state in one sentence: { level, text }.
export function sentenceOf(cluster, troubles) {
  const [worst, ...others] = troubles;
  const members = cluster.nodes.filter((node) => node.member).length;
  const up = members === 1 ? "The only node is up" : `All ${count(members)} nodes are up`;
  const untold = cluster.nodes.filter((node) => node.member && node.disk_free === undefined).length;
  if (!worst && untold > 0) return { level: "note", text: `${up}; ${count(untold)} ${untold === 1 ? "has" : "have"} told no more, being too old or not asked yet.` };
  if (!worst) return { level: "fine", text: `${up}, and nothing needs you.` };
  if (worst.level === "note") return { level: "note", text: `${up}. ${worst.title}.` };
  const more = others.filter((trouble) => trouble.level !== "note").length;
  return { level: worst.level, text: `${worst.title}${worst.verdict ? `; ${worst.verdict}` : ""}${more > 0 ? ` (and ${many(more, "more trouble")})` : ""}.` };
}
