// The first screen, the table of nodes, and one node.
import { Charts } from "./charts.js";
import { levelOf } from "./health.js";
import { Card, Command, Figures, Mark, Table, byName, html, nodeColumn, number, text } from "./parts.js";
import { bytes, count, day, duration, isUp, nameOf, percent, rate, sum } from "./words.js";

const HOUR = ["calls", "reads", "writes", "errors", "disk", "busy"];

export const stateMark = (node) => html`<${Mark} level=${levelOf(node.severity)}>${node.word}<//>`;
export const stateColumn = text("State", (node) => node.word, stateMark);
export const zoneColumn = text("Zone", (node) => node.zone);
const rankOf = (node) => Number(node.severity === "healthy");
export const inOrder = (nodes) => [...nodes].sort((a, b) => rankOf(a) - rankOf(b) || byName(nameOf(a), nameOf(b)));
export const membersOf = (cluster) => inOrder(cluster.nodes.filter((node) => node.member));

const callsOf = (node) => node.disk_size && (node.calls ?? 0);
const errorsOf = (node) => node.disk_size && sum(Object.values(node.errors ?? {}));

// A long name may break, but not its port.
const addressOf = ({ address }) => [address.replace(/:\d+$/, ""), html`<span class="whole">${address.match(/:\d+$/)?.[0]}</span>`];

function Regions({ regions }) {
  const columns = [
    text("Region", (region) => region.id),
    text("State", (region) => region.state, ({ state }) => html`<${Mark} level=${levelOf(state)}>${state}<//>`),
    text("Nodes up", (region) => `${count(region.up)} of ${count(region.members)}`),
    number("Behind", (region) => (region.lag_is_unknown ? undefined : region.lag_ms), duration),
    number("Hints owed", (region) => region.hints_owed),
  ];
  return html`
    <${Card} title="Regions">
      <${Table} columns=${columns} rows=${regions} />
      ${regions.map((region) => html`<p class="dim">${region.loss}</p>`)}
    <//>`;
}

export function Overview({ cluster }) {
  const members = cluster.nodes.filter((node) => node.member);
  const up = members.filter(isUp);
  const answering = up.filter((node) => node.answered_ms && !node.silent);
  const over = (name, nodes) => (nodes.length < members.length ? `${name}, on ${count(nodes.length)} of ${count(members.length)} nodes` : name);
  return html`
    <${Figures} of=${{
      "Nodes up": `${count(members.filter(isUp).length)} of ${count(members.length)}`,
      [over("Calls", answering)]: rate(sum(answering, callsOf)),
      [over("Errors", answering)]: rate(sum(answering, errorsOf)),
      [over("Disk used", up)]: bytes(sum(up, (node) => node.occupied_bytes)),
      [over("Least free disk", answering)]: bytes(Math.min(...answering.map((node) => node.disk_free))),
      "Hints owed": count(sum(members, (node) => node.hints_owed)),
      "Last backup": cluster.last_backup_ms ? `${duration(Math.max(0, cluster.now_ms - cluster.last_backup_ms))} ago` : "none",
    }} />
    ${cluster.health?.regions && html`<${Regions} regions=${cluster.health.regions} />`}
    <${Charts} names=${HOUR} cluster=${cluster} />`;
}

function OneNode({ cluster, node }) {
  return html`
    <h2>${nameOf(node)} <code class="dim">${node.id} at ${node.address}</code></h2>
    <${Figures} of=${{
      State: stateMark(node), For: duration(node.member ? cluster.status_ms - node.state_since : NaN), Zone: node.zone || "–", Keys: count(node.keys),
      ...(node.region && { Region: node.region }),
      "Last scrub": node.scrubbed_ms ? day(node.scrubbed_ms) : "none yet",
      Disk: bytes(node.occupied_bytes), Version: node.version, ...(node.expires_s && { "Certificate expires": day(node.expires_s * 1000) }),
    }} />
    <${Charts} names=${HOUR} cluster=${cluster} node=${node} />
    <${Card} title="Before you restart it"><${Command} words=${["gyre", "cluster", "can-restart", node.id]} cluster=${cluster} /><//>`;
}

export function Nodes({ cluster, chosen }) {
  const node = cluster.nodes.find((each) => each.id === chosen);
  if (node) return html`<${OneNode} key=${chosen} cluster=${cluster} node=${node} />`;
  const columns = [
    nodeColumn, text("Address", (each) => each.address, addressOf), stateColumn, ...(cluster.health?.regions ? [text("Region", (each) => each.region)] : []), zoneColumn,
    text("Version", (each) => each.version), number("Share", (each) => each.owned, percent),
    number("Keys", (each) => each.keys), number("Disk", (each) => each.occupied_bytes, bytes), number("Free disk", (each) => each.disk_free, bytes),
    number("Calls", callsOf, rate), number("Errors", errorsOf, rate),
  ];
  if (cluster.expires_s) columns.push(number("TLS expires in", (each) => each.expires_s * 1000 - cluster.now_ms, duration));
  return html`
    ${chosen && html`<p class="mark note">This cluster has no node ${chosen}.</p>`}
    <${Card} title="Nodes"><${Table} columns=${columns} rows=${inOrder(cluster.nodes)} /><//>
    <${Charts} names=${["stored", "disk", "busy"]} cluster=${cluster} />`;
}
