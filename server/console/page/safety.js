// What it means for data that some replicas cannot serve. The console works out which keys lack a quorum (documents.cc).
import { percent, some } from "./words.js";

export const isUp = (node) => node.state === "UP";
export const isDamaged = (node) => node.since?.damage || (isUp(node) && (node.damage || node.compactions_stopped));

const copiesText = (copies) => ["no copy", "one copy", "two copies"][copies] ?? `${copies} copies`;
const inKeyspaces = (found) => `${found.length === 1 ? "keyspace" : "keyspaces"} ${some(found.map((each) => each.name))}`;

// Rows then lie by two layouts, perhaps with two N, of which only the new one is told.
const WHILE_MOVING = { level: "warning", data: "How many copies are left cannot be told while data moves: keep all disks until that is over." };

// The keys that are "unreadable", "unwritable" or "exposed", as words; "" where there are none.
function keysThatAre(keyspaces, kind) {
  const found = keyspaces.map((each) => ({ name: each.name, part: each[kind] })).filter((each) => each.part > 0);
  const parts = new Set(found.map((each) => each.part));
  return found.length === 0 ? "" : `${parts.size > 1 ? "up to " : ""}${percent(Math.max(...parts))} of keys in ${inKeyspaces(found)}`;
}

// Of the N that most keyspaces have.
function copiesLeft(cluster) {
  const keyspaces = cluster.keyspaces.map(({ n }) => cluster.copies[n].readable).map((parts) => ({ parts, replicas: parts.length - 1 }));
  const alike = (one) => keyspaces.filter((each) => each.replicas === one.replicas).length;
  const { parts, replicas } = keyspaces.reduce((most, each) => (alike(each) > alike(most) ? each : most));
  const lacking = parts.slice(0, -1).flatMap((part, k) => (part > 0 ? [`${percent(part)} of keys have ${copiesText(k)}`] : []));
  return lacking.length === 0 ? "" : `${lacking.join(", ")} (N = ${replicas}).`;
}

// Why an acknowledged write may be on no node that is well, although fewer than W of its replicas are missing; or "".
function doubt(cluster, keyspaces, missing) {
  const others = cluster.leavers.filter((node) => !node.handed_over && !node.given_up).length +
    cluster.nodes.filter((node) => node.member && isDamaged(node) && !missing.includes(node)).length;
  if (keyspaces.some((each) => !each.strict && missing.length >= each.writes_need)) {
    return "Writes for which one of them stood in as a fallback may be only on these nodes: keep their disks.";
  }
  return others > 0 ? "Another node is damaged, or has left without handing over, so some writes may be only here: keep all disks." : "";
}

// For members that are away, or have lost their stores: { level, verdict, data }.
export function ofMissingCopies(cluster) {
  if (cluster.moving) return WHILE_MOVING;
  const { keyspaces } = cluster;
  if (keyspaces.length === 0) return { level: "warning", data: "There is no keyspace." };
  const missing = cluster.nodes.filter((node) => node.member && (!isUp(node) || node.filling));
  const unreadable = keysThatAre(keyspaces, "unreadable");
  const takers = cluster.nodes.filter((node) => node.member && isUp(node)).length;  // each may stand in as a fallback
  const unwritable = keysThatAre(keyspaces.filter((each) => each.strict || takers < each.writes_need), "unwritable");
  const failing = [unreadable && "reads", unwritable && "writes"].filter(Boolean).join(" and ");
  // A write was acknowledged by W nodes, which may be just those that are missing.
  const exposed = keysThatAre(keyspaces, "exposed");
  const fate = missing.every(isUp) ? "may have gone with the lost stores" : "may be only on these nodes: keep their disks";
  const loss = exposed ? `Some writes to ${exposed} ${fate}.` : doubt(cluster, keyspaces, missing);
  return {
    level: failing || exposed ? "critical" : "warning",
    verdict: failing ? `${failing} can fail` : exposed ? "writes are at risk" : loss ? "every key can be read" : "no key can be lost",
    data: [loss || "No key can be lost by this, unless it was written with a lower W than its keyspace has now.", copiesLeft(cluster),
      unreadable && `Reads of ${unreadable} can fail for want of a quorum.`,
      unwritable && `Writes to ${unwritable} can fail for want of a quorum.`].filter(Boolean).join(" "),
  };
}

// The same for members whose disks take no writes.
export function ofRefusedWrites(cluster) {
  const failing = keysThatAre(cluster.keyspaces, "unwritable");
  if (failing) {
    return { level: "critical", verdict: "writes can fail", data: `Writes to ${failing} can fail for want of a quorum. What is stored stays.` };
  }
  if (cluster.moving) return WHILE_MOVING;
  return { level: "warning", verdict: "the others take them", data: "What is stored stays, and is read. The others keep what it misses, as hints." };
}
