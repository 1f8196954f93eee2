// Numbers, times and names as people read them. What is not known is a dash.
const digits = (options) => new Intl.NumberFormat("en", options).format;
const whole = digits({ maximumFractionDigits: 0 });
const rough = digits({ maximumSignificantDigits: 3 });
const coarse = digits({ maximumSignificantDigits: 2 });
const short = digits({ maximumSignificantDigits: 3, notation: "compact" });
const known = (format) => (value) => (Number.isFinite(value) ? format(value) : "–");

export const count = known(whole);
export const compact = known(short);
export const rate = known((value) => `${short(Math.round(value * 100) / 100)}/s`);
// Never 100% of what is less, nor 0% of what is more.
export const percent = known((part) => `${(part < 0.1 ? coarse : rough)(part < 1 - 1e-9 ? Math.min(part * 100, 99.9) : part * 100)}%`);
export const latency = known((seconds) => (seconds < 1 ? `${rough(seconds * 1000)}\u00a0ms` : `${rough(seconds)}\u00a0s`));

export const bytes = known((value) => {
  const power = Math.min(Math.max(Math.floor(Math.log2(value) / 10), 0), 5);
  const scaled = value / 1024 ** power;
  return `${scaled.toFixed(power > 0 && scaled < 9.95 ? 1 : 0)}\u00a0${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][power]}`;
});

export const duration = known((ms) => {
  const units = [[86_400_000, "d"], [3_600_000, "h"], [60_000, "m"], [1000, "s"]];
  const first = units.findIndex(([length]) => ms >= length);
  if (first < 0) return `${Math.max(Math.floor(ms), 0)}ms`;
  const [[length, unit], [smaller, smallerUnit] = []] = units.slice(first);
  const rest = Math.floor((ms % length) / smaller);
  return `${Math.floor(ms / length)}${unit}${rest > 0 ? rest + smallerUnit : ""}`;
});

export const clock = (ms) => new Date(ms).toTimeString().slice(0, 8);
export const day = known((ms) => `${new Date(ms).toISOString().slice(0, 16).replace("T", " ")} UTC`);

export const many = (number, one, several = `${one}s`) => `${whole(number)} ${number === 1 ? one : several}`;
export const isUp = (node) => node.state === "UP";
export const sum = (items, of = (item) => item) => items.reduce((all, item) => all + (of(item) ?? 0), 0);

// Gives each node its label, and the cluster the map `byId`. Nodes on one machine often share a name.
export function labelled(cluster) {
  const nodes = [...cluster.nodes, ...cluster.leavers];
  const uses = new Map();
  for (const { name } of nodes) uses.set(name, (uses.get(name) ?? 0) + 1);
  for (const node of nodes) {
    node.label = !node.name ? node.address || node.id : uses.get(node.name) > 1 ? `${node.name} (${node.id.slice(0, 8)})` : node.name;
  }
  return { ...cluster, byId: new Map(nodes.map((node) => [node.id, node])) };
}
export const nameOf = (node) => node.label;
// Sentences refer to a node as "ID" or "ID (NAME)".
export const withNames = (text, cluster) => text.replace(/\b([Nn]ode )?([0-9a-f]{16})\b( \(\S+\))?/g, (all, noun = "", id) => {
  const label = cluster.byId?.get(id)?.label;
  return label ? (/^node\b/.test(label) ? "" : noun) + label : all;
});

// One word of a shell's command, whatever is in it.
export const quoted = (word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

// The inverse, for a command that a node has quoted. Quoting its words again keeps a wrong one harmless.
export const wordsOf = (line) => (line.match(/(?:'[^']*'|\\.|[^ ])+/gs) ?? []).map((word) => word.replace(/'([^']*)'|\\(.)/gs, "$1$2"));

// A key that would not survive being copied is shown in base64.
export function keyText(base64) {
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(Uint8Array.from(atob(base64), (byte) => byte.charCodeAt(0)));
  return /[\p{C}\ufffd]|[^\S ]|^ | $|^base64:/u.test(text) ? `base64:${base64}` : text;
}

// The inverse, in the base64 of URLs.
export function keyParameter(text) {
  const base64 = text.startsWith("base64:") ? text.slice(7).trim() : btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(""));
  return base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}
