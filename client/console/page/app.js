// The frame around the screens, and the loop that keeps them current.
import { Finding, FindingLink, healthOf, levelOf, outdated } from "./health.js";
import { Keyspaces } from "./keyspaces.js";
import { Nodes, Overview } from "./nodes.js";
import { ask, html } from "./parts.js";
import { Ring } from "./ring.js";
import { Deletes, Hints, Movement, Repair } from "./upkeep.js";
import { render } from "./vendor/preact.mjs";
import { clock, count, labelled } from "./words.js";

const SCREENS = { Overview, Nodes, Ring, Keyspaces, Movement, Repair, Hints, Deletes };

function Console({ known }) {
  const cluster = known.lost || known.error ? outdated(known) : known;
  const [asked, chosen] = location.hash.slice(1).split("/");
  const screen = Object.keys(SCREENS).find((name) => name.toLowerCase() === asked) ?? "Overview";
  const { verdict, summary, findings } = healthOf(cluster);
  // The worst finding is on every screen, the others where they belong.
  const here = findings.filter((finding, i) => screen === "Overview" || (i === 0 && levelOf(finding.severity) !== "note") ||
    (chosen && screen === "Nodes" ? finding.nodes.includes(chosen) : finding.screens.includes(asked)));
  const Shown = screen === "Overview" ? Finding : FindingLink;
  const awaited = cluster.nodes.filter((node) => node.state === "UP" && !node.answered_ms && !node.silent).length;
  document.title = `${summary} ${screen} · Gyre`;
  return html`
    <header>
      <strong><img src="icon.svg" alt="" />Gyre</strong>
      <nav aria-label="Screens">
        ${Object.keys(SCREENS).map((name) => html`<a href="#${name.toLowerCase()}" aria-current=${name === screen ? "page" : null}>${name}</a>`)}
      </nav>
    </header>
    <main tabindex="-1">
      <h1 class="mark ${levelOf(verdict)}" aria-live=${verdict === "checking" ? "off" : "polite"}>${summary}</h1>
      <div class="columns">
        ${here.map((finding) => html`<${Shown} key=${finding.kind} finding=${finding} cluster=${cluster} />`)}
      </div>
      ${awaited > 0 && html`<p class="dim">Rates, disks and certificates are incomplete. Nodes still to be asked: ${count(awaited)}.</p>`}
      ${cluster.isOld && cluster.epoch > 0 && html`<p class="mark warning">Everything below is as it was at ${clock(cluster.status_ms)}.</p>`}
      ${cluster.epoch > 0 && html`<${SCREENS[screen]} cluster=${cluster} chosen=${chosen} />`}
    </main>
    <footer>
      ${cluster.epoch > 0 && `Cluster ${cluster.id}, layout ${cluster.epoch}, as ${known.endpoint} saw it at ${clock(cluster.status_ms)}. `}
      This page is read-only. <a href="vendor/licences.txt">Licences</a>
    </footer>`;
}

let cluster = { nodes: [] };
let heard = Date.now();

function show() {
  render(html`<${Console} known=${cluster} />`, document.getElementById("console"));
}

// The console answers when it has news, so it sets the pace.
async function follow() {
  let rest = 0;
  try {
    const news = await ask(`api/cluster?after=${cluster.now_ms}`);
    if (news) heard = Date.now();
    // What is old must not pass for the present.
    cluster = news ? labelled(news) : (Date.now() - heard > 8000 ? { ...cluster, now_ms: Date.now(), error: cluster.error || "The console still waits for an answer." } : cluster);
  } catch (error) {
    cluster = { ...cluster, now_ms: Date.now(), lost: `It has ended, or cannot be reached: ${error.message}` };
    rest = 1000;
  }
  setTimeout(follow, rest);
  show();
}

addEventListener("hashchange", () => {
  show();
  document.querySelector("main").focus({ preventScroll: true });
  scrollTo(0, 0);
});
follow();
show();
