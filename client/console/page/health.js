// Shows the verdict and the findings of health.h, with names in place of ids.
import { Command, html, linkTo } from "./parts.js";
import { clock, count, duration, isUp, nameOf, withNames, wordsOf } from "./words.js";

// The style of each verdict and severity. The others look like a note.
const LEVELS = { healthy: "fine", warning: "warning", degraded: "warning", unavailable: "critical", unreachable: "critical", lost: "critical" };
export const levelOf = (word) => LEVELS[word] ?? "note";

// What is known without fresh answers.
export function outdated(cluster) {
  const server = cluster.lost && cluster.nodes.find((node) => node.id === cluster.served_by);
  const others = cluster.nodes.filter((node) => node !== server && node.member && isUp(node)).slice(0, 3);
  const nodes = cluster.nodes.map((node) => ({ ...node, word: `was ${node.word}`, severity: "note" }));
  return { ...cluster, nodes, isOld: true, server, endpoint: others.map((node) => node.address).join(",") || cluster.endpoint };
}

// Without fresh answers, the last verdict must not pass for the present one.
export function healthOf(cluster) {
  const blind = (summary, cause, text, command) => ({
    verdict: "unavailable", summary,
    findings: [{
      kind: "blind", severity: "unavailable", title: "The state of the cluster is not known", cause, since: cluster.status_ms,
      impact: "Any figures below are out of date.", steps: [{ text, commands: [command] }], nodes: [], screens: [],
    }],
  });
  if (cluster.server) {
    return blind(`${nameOf(cluster.server)}, which serves this page, does not answer.`, cluster.lost, "Look at the cluster through the other nodes:", "gyre console");
  }
  if (cluster.lost) return blind("The console does not answer.", cluster.lost, "Start it again, and open the new address that it prints. Each run has its own:", "gyre console");
  if (cluster.error) return blind("No node answers.", cluster.error, "Start the nodes, or check the network. Then ask again:", "gyre cluster status");
  return cluster.health ?? { verdict: "checking", summary: "Asking the cluster…", findings: [] };
}

// One line in place of the card, so that the screen's own content stays in view.
export function FindingLink({ finding: { severity, title }, cluster }) {
  return html`
    <p class="wide ${levelOf(severity)}">
      <span class="mark" role="img" aria-label=${severity} /><a href="#overview">${withNames(title, cluster)}</a>
    </p>`;
}

export function Finding({ finding, cluster }) {
  const { severity, title, cause, since, impact, steps, runbook } = finding;
  const nodes = finding.nodes.flatMap((id) => cluster.byId.get(id) ?? []);
  const named = (text) => withNames(text, cluster);
  return html`
    <section class="card wide trouble ${levelOf(severity)}">
      <h2><span class="mark" role="img" aria-label=${severity} />${named(title)}</h2>
      <dl>
        ${nodes.length > 1 && html`<dt>Nodes</dt><dd class="row">${nodes.slice(0, 8).map(linkTo)}${nodes.length > 8 && `and ${count(nodes.length - 8)} more`}</dd>`}
        ${cause && html`<dt>Cause</dt><dd>${named(cause)}</dd>`}
        ${since > 0 && html`<dt>Since</dt><dd>${clock(since)}, ${duration(cluster.now_ms - since)} ago</dd>`}
        ${impact && html`<dt>Impact</dt><dd>${named(impact)}</dd>`}
        <dt>To do</dt>
        <dd>${steps.map(({ text, commands }) => [html`<p>${named(text)}</p>`, commands.map((line) => html`<${Command} words=${wordsOf(line)} cluster=${cluster} />`)])}</dd>
        ${runbook && html`<dt>Runbook</dt><dd>“${runbook}” in docs/operations.md</dd>`}
      </dl>
    </section>`;
}
