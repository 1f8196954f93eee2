// Keyspaces, and the keys that stand out.
import { Card, Fetched, Table, html, number, text } from "./parts.js";
import { bytes, duration, keyText, percent, rate } from "./words.js";

function Keys({ keys, partitions }) {
  const name = (row) => (row.key_base64 ? keyText(row.key_base64) : `token ${row.token}`);
  const ranking = (title, rows, column, about, what = "Key") => html`
    <${Card} title=${title} wide>
      <p class="dim">${about}${rows.some((row) => !row.key_base64) && " A node shows only positions on the ring; gyre console shows the names."}</p>
      <${Table} rows=${rows} empty="There are none." columns=${[
        text(what, name, (row) => html`<code>${name(row)}</code>`), text("Keyspace", (row) => row.keyspace), column]} />
    <//>`;
  const share = number("Share of calls", (row) => row.number / keys.calls, percent);
  const hot = (rows) => rows.filter((row) => row.number >= Math.max(keys.calls / 100, 100));
  return html`
    ${partitions && html`
      <div class="columns">
        ${ranking("Hot partitions", keys.hot_partitions, number("Calls", (row) => row.number, rate), "Partitions that get a quarter of a node’s calls, and at least 1,000 a second.", "Partition")}
        ${ranking("Large partitions", keys.large_partitions, number("Limit used", (row) => row.number, percent), "At 100% new keys are refused.", "Partition")}
      </div>`}
    <div class="columns">
      ${ranking("Hot keys", hot(keys.hot), share, "Keys that got at least 1% of the calls of the last 30 to 60 seconds, by a sample.")}
      ${ranking("Large keys", keys.large, number("Value", (row) => row.number, bytes), "The largest puts of the last hour, from 16 KiB on.")}
    </div>`;
}

export function Keyspaces({ cluster }) {
  const once = (field) => (keyspace) => keyspace[field] / keyspace.copies;
  const rule = (each) => (each.partition_bytes ? `first ${each.partition_bytes} bytes` : each.partition_until_base64 && `until ${keyText(each.partition_until_base64)}`);
  const partitions = cluster.keyspaces.some(rule);
  const columns = [
    text("Keyspace", (each) => each.name),
    text("N, R, W", (each) => `${each.by_region?.replaceAll(",", " ") ?? each.n}, ${each.r}, ${each.w}${each.strict ? ", strict" : ""}`.toLowerCase()),
    ...(cluster.health?.regions ? [text("Quorums", (each) => each.quorums)] : []),
    text("Conflicts", (each) => each.conflict),
    ...(partitions ? [text("Partitions", rule)] : []),
    number("TTL", (each) => each.ttl_ms || NaN, duration),
    number("Keys (estimate)", once("rows")), number("Size of one copy", once("bytes"), bytes), number("Calls", (each) => each.calls, rate),
  ];
  return html`
    <${Card} title="Keyspaces"><${Table} columns=${columns} rows=${cluster.keyspaces} empty="There are none." /><//>
    <${Fetched} path="api/keys" version=${cluster.status_ms} show=${(keys) => html`<${Keys} keys=${keys} partitions=${partitions} />`} />`;
}
