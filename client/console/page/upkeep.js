// What a cluster does by itself: movement, repair, hints, and collecting deletes.
import { Charts } from "./charts.js";
import { membersOf, stateColumn } from "./nodes.js";
import { Card, Command, Figures, Table, html, nodeColumn, number, text } from "./parts.js";
import { bytes, count, duration, isUp, nameOf, percent, sum, withNames } from "./words.js";

const NO_BOUND = 2 ** 34; // bytes a second
const STEPS = { none: "starting", ack: "streaming", sync: "streamed", "sync-ack": "reads switched", done: "done" };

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

const isAway = (node) => !isUp(node) || node.silent;

// Of all that the nodes fetch.
function progressOf(cluster) {
  const all = cluster.nodes.flatMap((node) => (node.moves?.ranges > 0 ? node.moves : []));
  const of = (field) => sum(all, (moves) => moves[field]);
  const stands = cluster.nodes.some((node) => node.moves?.ranges_done < node.moves?.ranges && (node.moves.paused || isAway(node)));
  return {
    part: of("keys") > 0 ? of("keys_done") / of("keys") : of("ranges_done") / of("ranges"),
    keys: of("keys"), keys_done: of("keys_done"), bytes_done: of("bytes_done"),
    seconds_left: stands || all.length === 0 ? NaN : Math.max(...all.map((moves) => moves.seconds_left)),
  };
}

const waitsOf = (cluster) => cluster.rebalance_waits_for && `Now: ${withNames(cluster.rebalance_waits_for, cluster)}.`;

export function Movement({ cluster }) {
  if (!cluster.moving && !cluster.nodes.some((node) => node.member && node.filling && !node.given_up)) {
    const dropping = cluster.nodes.filter((node) => node.member && node.dropping).length;
    return html`
      <${Card} title="No rebalance is under way">
        <p>Layout ${cluster.epoch} is in place.${dropping > 0 && ` Nodes that still clean up moved rows: ${count(dropping)}.`}</p>
      <//>
      <${Charts} names=${["moved", "stored"]} cluster=${cluster} />`;
  }
  const all = progressOf(cluster);
  const moves = (node) => (node.moves?.ranges > 0 ? node.moves : {});
  const bar = (node) => (moves(node).ranges ? html`<progress value=${progressOf({ nodes: [node] }).part} aria-label="Fetched by ${nameOf(node)}" />` : "–");
  const away = cluster.nodes.filter((node) => node.member && !node.given_up && isAway(node) && (cluster.moving || node.filling));
  const old = away.map((node) => `${nameOf(node)} does not answer, so ${node.moves ? "its progress is the last that it reported" : "the totals lack its progress"}.`);
  const title = cluster.moving ? `Rebalance to layout ${cluster.epoch}` : "Refill of a lost store";
  return html`<${Upkeep} cluster=${cluster} title=${title} command=${["moves"]} charts=${["moved", "stored"]}
    about="Each node fetches the ranges that it lacks. The time left assumes the recent rate. ${waitsOf(cluster)} ${old.slice(0, 3).join(" ")}"
    figures=${{ Done: percent(all.part), "Time left": duration(all.seconds_left * 1000), Keys: all.keys > 0 ? `${count(all.keys_done)} of ${count(all.keys)}` : "–", Fetched: bytes(all.bytes_done) }}
    rank=${(node) => moves(node).ranges ?? 0}
    columns=${[
      text("Step", (node) => (moves(node).paused && cluster.moving ? "paused" : STEPS[node.step])), text("Progress", (node) => moves(node).keys_done, bar),
      number("Ranges left", (node) => moves(node).ranges - moves(node).ranges_done), number("Rate limit per second", (node) => (moves(node).rate < NO_BOUND ? moves(node).rate : undefined), bytes),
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
  about="When a replica misses a write, another node keeps a hint, and delivers it once the replica is back."
  figures=${{ "Hints owed": total(cluster, "hints_owed"), "Nodes that missed writes": count(cluster.nodes.filter((node) => node.hints_owed).length) }}
  rank=${(node) => node.hints_owed}
  columns=${[number("Hints for it", (node) => node.hints_owed), number("Hints it holds", (node) => node.hints_held), lasting("Holding for", "hints_held", cluster)]} />`;

export const Deletes = ({ cluster }) => html`<${Upkeep} cluster=${cluster} title="Tombstones" command=${["status"]} charts=${["collectible", "stored"]}
  about="A tombstone is erased once all replicas have seen it. A short delay is normal. A value with a TTL counts here from its put until it is erased."
  figures=${{
    "Collected up to": cluster.cut_lag_ms === undefined ? "nothing yet" : `${duration(cluster.cut_lag_ms)} ago`,
    "Tombstones and expiring values": total(cluster, "collectible"), "Nodes waited for": count(Object.keys(cluster.cut_blockers).length),
  }}
  rank=${(node) => node.id in cluster.cut_blockers}
  columns=${[text("Waited for, because", (node) => cluster.cut_blockers[node.id]), number("Tombstones and expiring values", (node) => node.collectible)]} />`;
