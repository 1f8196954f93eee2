// The first screen, the table of nodes, and one node.
import { Charts } from "./charts.js";
import { levelOf } from "./health.js";
import { Card, Command, Figures, Mark, Table, byName, html, nodeColumn, number, text } from "./parts.js";
import { bytes, count, day, duration, isUp, nameOf, percent, rate, sum } from "./words.js";

const HOUR = ["calls", "reads", "writes", "errors", "disk", "busy"];

// [level, words]
function stateOf(node) {
  if (node.given_up) return ["warning", "given up"];
  if (!node.member) return ["note", isUp(node) ? "not added" : "gone"];
  if (!isUp(node)) return ["critical", node.state === "SUSPECT" && node.refuses ? "read-only" : "down"];
  if (node.refuses) return ["warning", "read-only"];
  if (node.closed) return ["critical", "closed"];
  if (node.damaged) return ["warning", "damaged"];
  if (node.filling) return ["warning", "refilling"];
  if (node.no_vote) return ["warning", "no vote"];
  if (node.silent) return ["warning", "no answer"];
  return ["fine", "up"];
}

export const stateMark = (node) => html`<${Mark} level=${stateOf(node)[0]}>${stateOf(node)[1]}<//>`;
export const stateColumn = text("State", (node) => stateOf(node)[1], stateMark);
export const zoneColumn = text("Zone", (node) => node.zone);
const rankOf = (node) => Number(stateOf(node)[0] === "fine");
export const inOrder = (nodes) => [...nodes].sort((a, b) => rankOf(a) - rankOf(b) || byName(nameOf(a), nameOf(b)));
export const membersOf = (cluster) => inOrder(cluster.nodes.filter((node) => node.member));

const callsOf = (node) => node.disk_size && (node.calls ?? 0);
const errorsOf = (node) => node.disk_size && sum(Object.values(node.errors ?? {}));

function Regions({ regions }) {
  const columns = [
    text("Region", (region) => region.id),
    text("State", (region) => region.state, ({ state }) => html`<${Mark} level=${levelOf(state)}>${state}<//>`),
    text("Nodes up", (region) => `${count(region.up)} of ${count(region.members)}`),
    number("Behind", (region) => (region.lag_is_unknown ? undefined : region.lag_ms), duration),
    number("Pending hints", (region) => region.hints_owed),
  ];
  return html`
    <${Card} title="Regions">
      <${Table} columns=${columns} rows=${regions} />
      ${regions.map((region) => html`<p class="dim">${region.loss}</p>`)}
    <//>`;
}

export function Overview({ cluster }) {
  const members = cluster.nodes.filter((node) => node.member);
  return html`
    <${Figures} of=${{
      "Nodes up": `${count(members.filter(isUp).length)} of ${count(members.length)}`,
      Calls: rate(sum(cluster.nodes, callsOf)),
      Errors: rate(sum(cluster.nodes, errorsOf)),
      Data: bytes(sum(members, (node) => node.bytes)),
      "Least free disk": bytes(Math.min(...members.flatMap((node) => node.disk_free ?? []))),
      "Pending hints": count(sum(members, (node) => node.hints_owed)),
      "Last backup": cluster.last_backup_ms ? `${duration(Math.max(0, cluster.now_ms - cluster.last_backup_ms))} ago` : "none",
    }} />
    ${cluster.health?.regions && html`<${Regions} regions=${cluster.health.regions} />`}
    <${Charts} names=${HOUR} cluster=${cluster} />`;
}

function OneNode({ cluster, node }) {
  return html`
    <h2>Node ${nameOf(node)} <code class="dim">${node.id} at ${node.address}</code></h2>
    <${Figures} of=${{
      State: stateMark(node), For: duration(node.member ? cluster.status_ms - node.state_since : NaN), Zone: node.zone || "–", Rows: count(node.keys),
      ...(node.region && { Region: node.region }),
      "Last scrub": node.scrubbed_ms ? day(node.scrubbed_ms) : "none yet",
      Data: bytes(node.bytes), Version: node.version, ...(node.expires_s && { "Certificate expires": day(node.expires_s * 1000) }),
    }} />
    <${Charts} names=${HOUR} cluster=${cluster} node=${node} />
    <${Card} title="Before you restart it"><${Command} words=${["gyre", "cluster", "can-restart", node.id]} cluster=${cluster} /><//>`;
}

export function Nodes({ cluster, chosen }) {
  const node = cluster.nodes.find((each) => each.id === chosen);
  if (node) return html`<${OneNode} key=${chosen} cluster=${cluster} node=${node} />`;
  const columns = [
    nodeColumn, text("Address", (each) => each.address), stateColumn, ...(cluster.health?.regions ? [text("Region", (each) => each.region)] : []), zoneColumn,
    text("Version", (each) => each.version), number("Share", (each) => each.owned, percent),
    number("Rows", (each) => each.keys), number("Data", (each) => each.bytes, bytes), number("Free disk", (each) => each.disk_free, bytes),
    number("Calls", callsOf, rate), number("Errors", errorsOf, rate),
  ];
  if (cluster.expires_s) columns.push(number("TLS expires in", (each) => each.expires_s * 1000 - cluster.now_ms, duration));
  return html`
    <${Card} title="Nodes"><${Table} columns=${columns} rows=${inOrder(cluster.nodes)} /><//>
    <${Charts} names=${["stored", "disk", "busy"]} cluster=${cluster} />`;
}
