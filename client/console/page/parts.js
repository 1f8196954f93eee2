// What the screens are made of. All text goes through Preact, which makes text of it and never markup.
import htm from "./vendor/htm.mjs";
import { Component, h } from "./vendor/preact.mjs";
import { count, nameOf, quoted } from "./words.js";

export const html = htm.bind(h);
export { Component };

// The JSON at `path`; null where there is nothing new. Throws what the console said.
export async function ask(path) {
  const response = await fetch(path, { signal: AbortSignal.timeout(8000) });
  if (!response.ok) throw new Error(await response.text());
  return response.status === 204 ? null : response.json();
}

// What `show` makes of the JSON at `path`, which is asked for again when `version` changes, and after an error.
export class Fetched extends Component {
  componentDidMount() { this.load(); }
  componentDidUpdate(before) { if (before.path !== this.props.path || before.version !== this.props.version) this.load(); }
  componentWillUnmount() {
    this.ended = true;
    clearTimeout(this.retry);
  }

  async load() {
    const { path } = this.props;
    clearTimeout(this.retry);
    const state = await ask(path).then((found) => ({ found, error: null }), (error) => ({ error: error.message }));
    if (this.ended || path !== this.props.path) return;
    clearTimeout(this.retry);
    if (state.error) this.retry = setTimeout(() => this.load(), 2000);
    this.setState({ ...state, path });
  }

  // `without` is shown while there is no answer for this path.
  render({ show, path, without }, state) {
    if (state.path !== path) return without;
    return state.error ? [html`<p class="dim">${state.error}</p>`, without] : state.found && show(state.found);
  }
}

export const Card = ({ title, wide, children }) => html`<section class="card ${wide ? "wide" : ""}"><h2>${title}</h2>${children}</section>`;
export const Mark = ({ level, children }) => html`<span class="mark ${level}">${children}</span>`;
export const linkTo = (node) => html`<a href="#nodes/${node.id}">${nameOf(node)}</a>`;

export const Figures = ({ of }) => html`
  <dl class="card figures">${Object.entries(of).map(([name, figure]) => html`<div><dt>${name}</dt><dd>${figure}</dd></div>`)}</dl>`;

// One of `gyre` gets what it needs to reach this cluster.
export class Command extends Component {
  copy = async ({ currentTarget }) => {
    const code = currentTarget.previousElementSibling;
    getSelection().selectAllChildren(code);
    // Plain HTTP from another machine has no clipboard but the old one.
    const copied = await (navigator.clipboard?.writeText(code.textContent).then(() => true, () => false) ?? document.execCommand("copy"));
    this.setState({ said: copied ? "Copied" : "Selected", of: code.textContent });
  };

  render({ words, cluster }, state) {
    const reach = words[0] === "gyre" && cluster.endpoint ? ["--endpoints", cluster.endpoint, ...cluster.flags] : [];
    const said = state.of === [...words, ...reach].map(quoted).join(" ") ? state.said : null;
    const shown = [...words, ...reach].map((word, i) => [i > 0 && " ", html`<span class=${i < words.length ? "" : "dim"}>${quoted(word)}</span>`]);
    return html`
      <div class="command">
        <code>${shown}</code>
        <button onClick=${this.copy} onBlur=${() => this.setState({ said: null })} aria-label="${said ?? "Copy"}: ${words.join(" ")}">${said ?? "Copy"}</button>
      </div>`;
  }
}

// Columns of a Table: `of` gives what is sorted and searched by, `show` what is seen.
export const text = (name, of, show = (row) => of(row) || "–") => ({ name, of, show });
export const number = (name, of, format = count) => ({ name, of, show: (row) => format(of(row)), kind: "number" });
export const nodeColumn = text("Node", (node) => `${nameOf(node)} ${node.address} ${node.id}`, linkTo);

const ROWS = 25;
export const byName = new Intl.Collator("en", { numeric: true }).compare;

// Sorted by any column; a long one can be searched, and shows its first rows.
export class Table extends Component {
  state = { sought: "", shown: ROWS };

  found() {
    const { columns, rows } = this.props;
    const { sought, by, sign } = this.state;
    const found = rows.filter((row) => !sought || columns.some(({ of, kind }) => !kind && `${of(row)}`.toLowerCase().includes(sought.toLowerCase())));
    const { of, kind } = columns.find(({ name }) => name === by) ?? {};
    return of ? found.sort((a, b) => sign * (kind ? (of(a) || 0) - (of(b) || 0) : byName(of(a), of(b)))) : found;
  }

  render({ columns, rows, empty }, { sought, shown, by, sign }) {
    if (rows.length === 0) return html`<p class="dim">${empty}</p>`;
    const found = this.found();
    const head = ({ name, kind }) => html`
      <th class=${kind} aria-sort=${by === name ? (sign > 0 ? "ascending" : "descending") : null}>
        <button onClick=${() => this.setState({ by: name, sign: by === name ? -sign : kind ? -1 : 1 })}>${name}</button>
      </th>`;
    const line = (row) => html`<tr key=${row.id}>${columns.map(({ name, show, kind }) => html`<td class=${kind} data-name=${name}>${show(row)}</td>`)}</tr>`;
    return html`
      ${(rows.length > ROWS || sought) && html`
        <label>Search <input type="search" value=${sought} onInput=${({ target }) => this.setState({ sought: target.value })} /></label>`}
      <table><thead><tr>${columns.map(head)}</tr></thead><tbody>${found.slice(0, shown).map(line)}</tbody></table>
      ${found.length > shown && html`
        <p class="row">${count(shown)} of ${count(found.length)} <button onClick=${() => this.setState({ shown: shown * 4 })}>Show more</button></p>`}`;
  }
}
