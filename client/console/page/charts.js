// The last hour, drawn by uPlot. Lines differ by their dashes as well as by their hues.
import { Component, Fetched, html } from "./parts.js";
import { CHARTS } from "./series.js";
import { clock, count } from "./words.js";

const DASHES = [[], [6, 3], [2, 3], [9, 3, 2, 3]];
const POWERS_OF_TWO = Array.from({ length: 60 }, (_, power) => 2 ** power);
const DARK = matchMedia("(prefers-color-scheme: dark)");
const style = (name) => getComputedStyle(document.documentElement).getPropertyValue(name);

// A line shows nothing of a sample between two gaps.
const lone = (plot, series) => plot.data[series].flatMap((value, i, all) => (value !== null && (all[i - 1] ?? null) === null && (all[i + 1] ?? null) === null ? i : []));

// Shades the times whose sums lack a member.
function shade(plot, { at_ms, series }, members) {
  plot.ctx.fillStyle = style("--line");
  at_ms.forEach((ms, i) => {
    const [from, to] = [ms - 10_000, ms].map((time) => Math.round(Math.max(plot.valToPos(time, "x", true), plot.bbox.left)));
    if (series.nodes?.[i] < members) plot.ctx.fillRect(from, plot.bbox.top, to - from, plot.bbox.height);
  });
}

class Chart extends Component {
  place = { current: null };
  sizes = new ResizeObserver(() => this.draw());

  componentDidMount() {
    this.sizes.observe(this.place.current);
    DARK.addEventListener("change", this.draw);
  }
  componentDidUpdate(before) { if (before.history !== this.props.history) this.draw(); }
  componentWillUnmount() {
    this.sizes.disconnect();
    DARK.removeEventListener("change", this.draw);
    this.plot?.destroy();
  }

  draw = () => {
    if (!this.place.current) return;
    const { chart, history, members } = this.props;
    const lines = chart.lines(history);
    const rem = parseFloat(style("font-size"));
    const axis = { stroke: style("--dim"), font: `${Math.round(0.8 * rem)}px system-ui`, ticks: { show: false }, grid: { stroke: style("--line"), width: 1 } };
    const last = history.at_ms.at(-1);
    this.plot?.destroy();
    this.plot = new uPlot({
      width: this.place.current.clientWidth, height: this.place.current.clientHeight, ms: 1,
      legend: { show: false }, cursor: { y: false, drag: { x: false } },
      scales: { x: { range: [Math.min(history.at_ms[0], last - 120_000), last] }, y: { range: (_, __, most) => [0, Math.max(most * 1.1, chart.least)] } },
      axes: [
        { ...axis, size: 1.7 * rem, gap: 0.6 * rem, space: 3.6 * rem, incrs: [1, 2, 5, 10, 15, 30, 60].map((minutes) => minutes * 60_000),
          values: (_, times) => times.map((ms) => clock(ms).slice(0, 5)) },
        { ...axis, size: 4.6 * rem, space: 2 * rem, ...(chart.binary && { incrs: POWERS_OF_TWO }), values: (_, values) => values.map(chart.format) },
      ],
      series: [{}, ...lines.map((_, i) => ({ stroke: style(`--hue-${i % 7}`), width: 2, dash: DASHES[i % 4].map((px) => px * devicePixelRatio),
        points: { show: false, filter: lone } }))],
      hooks: { drawClear: [(plot) => shade(plot, history, members)], setCursor: [(plot) => this.setState({ at: plot.cursor.idx })] },
    }, [history.at_ms, ...lines.map(([, values]) => values)], this.place.current);
  };

  render({ chart, history, members }, { at }) {
    const nodes = history.series.nodes?.at(at ?? -1);
    const lines = chart.lines(history);
    const peak = ([label, values]) => {
      const most = Math.max(...values);
      return most > 0 ? `${label}: highest ${chart.format(most)} at ${clock(history.at_ms[values.indexOf(most)])}` : `${label}: nothing`;
    };
    return html`
      <figure class="card">
        <figcaption>${chart.title}</figcaption>
        <div class="plot" ref=${this.place} role="img" aria-label=${lines.map(peak).join("; ")} />
        <p class="row legend">
          <span class="dim">${clock(history.at_ms.at(at ?? -1))}${nodes < members && `, ${count(nodes)} of ${count(members)} nodes`}</span>
          ${lines.map(([label, values], i) => html`
            <span>
              <svg aria-hidden="true"><path d="M0 5H40" stroke="var(--hue-${i % 7})" stroke-width="3" stroke-dasharray=${DASHES[i % 4].join(" ")} /></svg>
              ${label} <strong>${chart.format(values.at(at ?? -1))}</strong>
            </span>`)}
        </p>
      </figure>`;
  }
}

// Those of CHARTS that `names` says: of one node, or without one of all.
export function Charts({ names, cluster, node }) {
  const members = cluster.nodes.filter((each) => each.member && !each.given_up).length;
  const show = (history) => {
    if (history.at_ms.length === 0) return html`<p class="dim">There is nothing to draw yet: a node takes a sample every ten seconds.</p>`;
    const partial = history.series.nodes?.findLastIndex((nodes) => nodes < members) ?? -1;
    return html`
      ${partial >= 0 && html`
        <p class="dim">Shaded times lack the figures of some members, most recently at ${clock(history.at_ms[partial])}. A node keeps none from before its start.</p>`}
      <div class="columns">${names.map((name) => html`<${Chart} key=${name} chart=${CHARTS[name]} history=${history} members=${members} />`)}</div>`;
  };
  return html`<${Fetched} path="api/history${node ? `?node=${node.id}` : ""}" version=${Math.floor(cluster.status_ms / 5000)} show=${show} />`;
}
