// What it means for data that some replicas cannot serve. It promises only what follows from N, R and W.
import { many, percent, some, sum } from "./words.js";

export const isUp = (node) => node.state === "UP";

const needed = (count, replicas) => ({ ONE: 1, QUORUM: Math.floor(replicas / 2) + 1, ALL: replicas })[count] ?? count;
const copiesText = (copies) => ["no copy", "one copy", "two copies"][copies] ?? `${copies} copies`;
const inKeyspaces = (found) => `${found.length === 1 ? "keyspace" : "keyspaces"} ${some(found.map((each) => each.name))}`;

// By keyspace; `parts[k]` is the share of its keys with k copies. While data moves it lies by two rings, of which
// only the new one is known here: then the worst is assumed, that all who are `unable` hold the same keys.
function coverage(cluster, kind, unable) {
  return cluster.keyspaces.map(({ name, n, r, w }) => {
    const told = cluster.copies[n][kind];
    const replicas = told.length - 1;
    const parts = cluster.moving ? told.map((_, k) => Number(k === Math.max(replicas - unable.length, 0))) : told;
    return { name, replicas, parts, r: needed(r, replicas), w: needed(w, replicas) };
  });
}

// The keyspaces in which keys have fewer copies than `enough` says, as words; "" where there are none.
function below(cluster, keyspaces, enough) {
  const found = keyspaces.map((each) => ({ ...each, part: sum(each.parts.slice(0, Math.max(enough(each), 0))) })).filter((each) => each.part > 0);
  if (found.length === 0) return "";
  const parts = new Set(found.map((each) => each.part));
  const share = cluster.moving ? "some" : `${parts.size > 1 ? "up to " : ""}${percent(Math.max(...parts))} of`;
  return `${share} keys in ${inKeyspaces(found)}`;
}

// Of the N that most keyspaces have.
function copiesLeft(cluster, keyspaces) {
  const alike = (one) => keyspaces.filter((each) => each.replicas === one.replicas).length;
  const { parts, replicas } = keyspaces.reduce((most, each) => (alike(each) > alike(most) ? each : most));
  if (cluster.moving) return `While data moves, a key has at worst ${copiesText(parts.indexOf(1))} (N = ${replicas}).`;
  const lacking = parts.slice(0, -1).flatMap((part, k) => (part > 0 ? [`${percent(part)} of keys have ${copiesText(k)}`] : []));
  return lacking.length === 0 ? "" : `${lacking.join(", ")} (N = ${replicas}).`;
}

// For members that are away, or have lost their stores: { level, verdict, data }.
export function ofMissingCopies(cluster) {
  const unable = cluster.nodes.filter((node) => node.member && (!isUp(node) || node.filling));
  const keyspaces = coverage(cluster, "readable", unable);
  if (keyspaces.length === 0) return { level: "warning", data: "There is no keyspace." };
  const unreadable = below(cluster, keyspaces, (each) => each.r);
  // A write was acknowledged by W nodes, which may be just those that are missing; a fallback with its hint among them.
  const exposed = below(cluster, keyspaces, (each) => each.replicas - each.w + 1);
  const hints = keyspaces.some((each) => unable.length >= each.w) ? sum(unable, (node) => node.hints_held) : 0;
  let loss = "No key can be lost by this, unless a client asked for a lower W than its keyspace has.";
  if (hints > 0) loss = `Some writes may be only on these nodes, which hold ${many(hints, "hint")}: keep their disks.`;
  if (exposed) loss = `The latest writes to ${exposed} may be only on these nodes: keep their disks.`;
  const safe = !exposed && hints === 0;
  return {
    level: unreadable || !safe ? "critical" : "warning",
    verdict: unreadable ? "reads can fail" : safe ? "no key can be lost" : "writes are at risk",
    data: [loss, copiesLeft(cluster, keyspaces), unreadable && `Reads of ${unreadable} can fail for want of a quorum.`].join(" ").trim(),
  };
}

// The same for members whose disks take no writes.
export function ofRefusedWrites(cluster) {
  const unable = cluster.nodes.filter((node) => node.member && (!isUp(node) || node.refuses));
  const failing = below(cluster, coverage(cluster, "writable", unable), (each) => each.w);
  if (failing) {
    return { level: "critical", verdict: "writes can fail", data: `Writes to ${failing} can fail for want of a quorum. What is stored stays.` };
  }
  return { level: "warning", verdict: "the others take them", data: "What is stored stays, and is read. The others keep what it misses, as hints." };
}
