// What a cluster does by itself: movement, repair, hints, and collecting deletes.
import { Charts } from "./charts.js";
import { progressOf, waitsOf } from "./movement.js";
import { membersOf, stateColumn } from "./nodes.js";
import { Card, Command, Figures, Table, html, nodeColumn, number, text } from "./parts.js";
import { bytes, count, duration, nameOf, percent, sum } from "./words.js";

const NO_BOUND = 2 ** 34; // bytes a second
const STEPS = { none: "learns of it", ack: "fetches", sync: "has its keys", "sync-ack": "reads by it", done: "done" };

const total = (cluster, field) => count(sum(cluster.nodes, (node) => node[field]));
const lasting = (name, condition, cluster) => number(name, (node) => cluster.now_ms - node.since?.[condition], duration);

// The members, those first of which `rank` is highest.
const Upkeep = ({ cluster, title, about, figures, columns, rank, command, charts }) => html`
  <${Figures} of=${figures} />
  <${Card} title=${title}>
    <p class="dim">${about}</p>
    <${Table} columns=${[nodeColumn, stateColumn, ...columns]} rows=${membersOf(cluster).sort((a, b) => rank(b) - rank(a))} />
    <${Command} words=${["gyre", "cluster", ...command]} cluster=${cluster} />
  <//>
  <${Charts} names=${charts} cluster=${cluster} />`;

export function Movement({ cluster }) {
  if (!cluster.moving) {
    const dropping = cluster.nodes.filter((node) => node.member && node.dropping).length;
    return html`
      <${Card} title="No data moves">
        <p>Layout ${cluster.epoch} is in place.${dropping > 0 && ` Nodes that still drop old copies: ${count(dropping)}.`}</p>
        ${cluster.leavers.filter((node) => node.handed_over).map((node) => html`<p>Node ${nameOf(node)} has left, and may be stopped.</p>`)}
      <//>
      <${Charts} names=${["moved", "stored"]} cluster=${cluster} />`;
  }
  const all = progressOf(cluster);
  const moves = (node) => (node.moves?.ranges > 0 ? node.moves : {});
  const bar = (node) => (moves(node).ranges ? html`<progress value=${progressOf({ nodes: [node] }).part} aria-label="Fetched by ${nameOf(node)}" />` : "–");
  return html`<${Upkeep} cluster=${cluster} title="Movement to layout ${cluster.epoch}" command=${["moves"]} charts=${["moved", "stored"]}
    about="Each node fetches the ranges that it gains. The time left assumes the recent rate. ${waitsOf(cluster)}"
    figures=${{ Done: percent(all.part), "Time left": duration(all.seconds_left * 1000), Keys: `${count(all.keys_done)} of ${count(all.keys)}`, Fetched: bytes(all.bytes_done) }}
    rank=${(node) => moves(node).ranges ?? 0}
    columns=${[
      text("Step", (node) => (moves(node).paused ? "paused" : STEPS[node.step])), text("Progress", (node) => moves(node).keys_done, bar),
      number("Ranges left", (node) => moves(node).ranges - moves(node).ranges_done), number("Limit a second", (node) => (moves(node).rate < NO_BOUND ? moves(node).rate : undefined), bytes),
      number("Time left", (node) => progressOf({ nodes: [node] }).seconds_left * 1000, duration)]} />`;
}

export const Repair = ({ cluster }) => html`<${Upkeep} cluster=${cluster} title="Anti-entropy" command=${["repair", "--wait"]} charts=${["repaired"]}
  about="Replicas compare their Merkle trees, and send what the other lacks. While clients write, some ranges always differ for a moment."
  figures=${{ Converged: cluster.converged ? "yes" : "not now", "Ranges that differ": total(cluster, "unequal"), "Records sent": total(cluster, "repaired") }}
  rank=${(node) => node.unequal}
  columns=${[number("Ranges that differ", (node) => node.unequal), lasting("Unequal for", "unequal", cluster),
    number("Rounds", (node) => node.repair_rounds), number("Records sent", (node) => node.repaired),
    number("Rows healed", (node) => node.healed ?? 0), number("Since last scrub", (node) => Math.max(0, cluster.now_ms - node.scrubbed_ms), duration)]} />`;

export const Hints = ({ cluster }) => html`<${Upkeep} cluster=${cluster} title="Hinted handoff" command=${["hints"]} charts=${["held", "delivered"]}
  about="A node that misses a write is owed a hint, which is delivered when it takes writes again."
  figures=${{ "Hints owed": total(cluster, "hints_owed"), "Nodes that are owed": count(cluster.nodes.filter((node) => node.hints_owed).length) }}
  rank=${(node) => node.hints_owed}
  columns=${[number("Is owed", (node) => node.hints_owed), number("Holds for others", (node) => node.hints_held), lasting("Holding for", "hints_held", cluster)]} />`;

export const Deletes = ({ cluster }) => html`<${Upkeep} cluster=${cluster} title="Tombstones" command=${["status"]} charts=${["collectible", "stored"]}
  about="Tombstones and expired values leave the disks when the stable cut has passed them, which needs every member."
  figures=${{
    "Collected up to": cluster.cut_lag_ms === undefined ? "no time yet" : `${duration(cluster.cut_lag_ms)} ago`,
    "Rows to be collected": total(cluster, "collectible"), "Nodes that hold it back": count(Object.keys(cluster.cut_blockers).length),
  }}
  rank=${(node) => node.id in cluster.cut_blockers}
  columns=${[text("Holds it back, as", (node) => cluster.cut_blockers[node.id]), number("Rows to be collected", (node) => node.collectible)]} />`;
