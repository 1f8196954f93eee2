// Who owns what, how even that is, and the way of a key.
import { inOrder, stateMark, zoneColumn } from "./nodes.js";
import { Card, Component, Fetched, Figures, Table, byName, html, linkTo, nodeColumn, number, text } from "./parts.js";
import { count, isUp, keyParameter, keyText, many, nameOf, percent, sum } from "./words.js";

const HUES = 8;
const KEY_BASE64_MAX = Math.ceil((4096 * 4) / 3);
const pointAt = (part, radius) => `${(radius * Math.sin(2 * Math.PI * part)).toFixed(2)} ${(-radius * Math.cos(2 * Math.PI * part)).toFixed(2)}`;

// A track for each node, or where there are more nodes than hues for each zone, or else for up and down.
function Picture({ ring, members, owners, region, token }) {
  const groupOf = [nameOf, (node) => `zone ${node.zone || "without a name"}`, (node) => (isUp(node) ? "up" : "down")]
    .find((of) => new Set(owners.map(of)).size <= HUES);
  const groups = [...new Set(owners.map(groupOf))].sort(byName);
  const places = (ring.by_region?.[region] ?? ring.owners).map((index) => members[index] && groupOf(members[index]));
  const width = Math.min(44 / groups.length, 14);
  const track = (group, i) => {
    const radius = 94 - (i + 0.5) * width;
    const at = (place) => pointAt(place / places.length, radius);
    const path = places.map((each, place) => (each === group ? `${places[place - 1] === group ? "" : `M${at(place)}`}L${at(place + 1)}` : ""));
    return html`
      <circle r=${radius} fill="none" stroke="var(--page)" stroke-width=${width - 1} />
      <path d=${path.join("")} fill="none" stroke="var(--hue-${i})" stroke-width=${width - 1} stroke-linejoin="bevel" />`;
  };
  const part = token && parseInt(token, 16) / 2 ** 64;
  return html`
    <svg class="ring" viewBox="-100 -100 200 200" role="img" aria-label="The ring, with a track for each of: ${groups.join(", ")}">
      ${groups.map(track)}
      ${token && html`<path d="M${pointAt(part, 42)}L${pointAt(part, 100)}" stroke="var(--text)" stroke-width="1.5" />`}
      <text y="3">${region ?? many(ring.arcs, "token")}</text>
    </svg>
    <p class="row legend">
      <span class="dim">From outside:</span>
      ${groups.map((group, i) => html`<span><svg aria-hidden="true"><path d="M0 5H40" stroke="var(--hue-${i})" stroke-width="10" /></svg>${group}</span>`)}
    </p>`;
}

function Way({ location, cluster }) {
  const step = (role) => (id) => {
    const node = cluster.nodes.find((each) => each.id === id);
    return node && html`<li>${linkTo(node)} ${role}${node.region && ` in ${node.region}`}${node.zone && ` in zone ${node.zone}`}, ${stateMark(node)}</li>`;
  };
  const { primaries, fallbacks, old_primaries: old = primaries } = location;
  const former = old.filter((id) => !primaries.includes(id));
  const replica = (id) => step(old.includes(id) ? "holds a copy" : "is a new replica, which may still lack the key")(id);
  return html`
    <p>${location.partition_base64 ? `The token of its partition “${keyText(location.partition_base64)}”` : "Its token"} is <code>${location.token}</code>. Its replicas follow clockwise, in different zones where possible:</p>
    <ol>
      ${primaries.map(replica)}${former.map(step("is an old replica, which keeps its copy during the rebalance"))}
      ${fallbacks.filter((id) => !former.includes(id)).slice(0, 3).map(step("is a fallback"))}
    </ol>`;
}

export class Ring extends Component {
  // The look-up is kept in the address, as #ring/QUERY, so that it survives a reload and the way back.
  lookUp(change) {
    const query = new URLSearchParams({ ...Object.fromEntries(this.asked()), ...change });
    history.replaceState(null, "", `#ring/${query}`);
    this.forceUpdate();
  }
  asked() { return new URLSearchParams(location.hash.split("/")[1]); }

  render({ cluster }, { chosen }) {
    const key = this.asked().get("key") ?? "";
    const keyspace = (cluster.keyspaces.find(({ name }) => name === this.asked().get("keyspace")) ?? cluster.keyspaces[0])?.name;
    const version = `${cluster.epoch} ${cluster.moving}`;
    // The members of each region share the whole ring, so one region is shown at a time.
    const regions = cluster.health?.regions?.map(({ id }) => id) ?? [];
    const region = regions.includes(chosen) ? chosen : regions[0];
    const members = cluster.nodes.filter((node) => node.owned !== undefined);
    const owners = members.filter((node) => node.region === region);
    const fair = sum(owners, (node) => node.replicated) / sum(owners, (node) => node.weight);
    const load = (node) => node.replicated / node.weight / fair;
    const zones = [...new Set(owners.map((node) => node.zone))].sort(byName).map((id) => ({ id, nodes: owners.filter((node) => node.zone === id) }));
    const ofZone = (field) => (zone) => sum(zone.nodes, (node) => node[field]);
    const picture = (ring) => {
      const draw = (location, note) => html`
        <div class="stack" aria-live="polite">${location ? html`<${Way} location=${location} cluster=${cluster} />` : note}</div>
        <${Picture} ring=${ring} members=${members} owners=${owners} region=${region} token=${location?.token} />`;
      const key_base64 = keyParameter(key);
      if (key_base64.length > KEY_BASE64_MAX) return draw(null, "A key has at most 4,096 bytes.");
      if (!key) return draw();
      return html`<${Fetched} path="api/locate?${new URLSearchParams({ keyspace, key_base64 })}" version=${version} show=${draw} without=${draw()} />`;
    };
    return html`
      ${region && html`
        <label>Region
          <select name="region" value=${region} onChange=${({ target }) => this.setState({ chosen: target.value })}>
            ${regions.map((name) => html`<option>${name}</option>`)}
          </select>
        </label>`}
      <${Figures} of=${{
        Members: count(owners.length), Zones: count(zones.length),
        "Fullest node, against its fair share": percent(Math.max(...owners.map(load))), "Emptiest node, against its fair share": percent(Math.min(...owners.map(load))),
      }} />
      <div class="columns">
        <${Card} title="Where a key lives">
          <div class="row">
            <label>Key <input name="key" value=${key} autocomplete="off" autocapitalize="off" onInput=${({ target }) => this.lookUp({ key: target.value })} /></label>
            <label>Keyspace
              <select value=${keyspace} onChange=${({ target }) => this.lookUp({ keyspace: target.value })}>
                ${cluster.keyspaces.map(({ name }) => html`<option>${name}</option>`)}
              </select>
            </label>
          </div>
          <${Fetched} path="api/ring" version=${version} show=${picture} />
        <//>
        <${Card} title="Ownership" wide>
          <p class="dim">“Share” counts the keys whose first replica a node is. “Stores” counts all its keys in the keyspace “default”.</p>
          <${Table} rows=${inOrder(owners)} columns=${[
            nodeColumn, zoneColumn, number("Weight", (node) => node.weight), number("Share", (node) => node.owned, percent),
            number("Stores", (node) => node.replicated, percent), number("Against its fair share", load, percent)]} />
          <h2>Zones</h2>
          <${Table} rows=${zones} columns=${[
            text("Zone", (zone) => zone.id || "without a name"), number("Nodes", (zone) => zone.nodes.length),
            number("Up", (zone) => zone.nodes.filter(isUp).length), number("Weight", ofZone("weight")), number("Share", ofZone("owned"), percent)]} />
        <//>
      </div>`;
  }
}
