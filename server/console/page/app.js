// The frame around the screens, and the loop that keeps them current.
import { Keyspaces } from "./keyspaces.js";
import { Nodes, Overview } from "./nodes.js";
import { Trouble, ask, html } from "./parts.js";
import { Ring } from "./ring.js";
import { sentenceOf, troublesOf } from "./troubles.js";
import { Deletes, Hints, Movement, Repair } from "./upkeep.js";
import { render } from "./vendor/preact.mjs";
import { clock, count } from "./words.js";

const SCREENS = { Overview, Nodes, Ring, Keyspaces, Movement, Repair, Hints, Deletes };

function Console({ cluster, troubles }) {
  const [asked, chosen] = location.hash.slice(1).split("/");
  const screen = Object.keys(SCREENS).find((name) => name.toLowerCase() === asked) ?? "Overview";
  // The worst trouble is on every screen, the others where they belong.
  const here = troubles.filter((trouble, i) => screen === "Overview" || (i === 0 && trouble.level !== "note") ||
    (chosen ? trouble.nodes?.some((node) => node.id === chosen) : trouble.screens.includes(asked)));
  const { level, text } = cluster.now_ms ? sentenceOf(cluster, troubles) : { level: "note", text: "Asking the cluster…" };
  const awaited = cluster.nodes.filter((node) => node.state === "UP" && !node.answered_ms && !node.silent).length;
  document.title = `${text} ${screen} · Gyre`;
  return html`
    <header>
      <strong><img src="icon.svg" alt="" />Gyre</strong>
      <nav aria-label="Screens">
        ${Object.keys(SCREENS).map((name) => html`<a href="#${name.toLowerCase()}" aria-current=${name === screen ? "page" : null}>${name}</a>`)}
      </nav>
    </header>
    <main tabindex="-1">
      <h1 class="mark ${level}" aria-live=${level === "note" ? "off" : "polite"}>${text}</h1>
      <div class="columns">
        ${here.map((trouble) => html`<${Trouble} key=${trouble.key} trouble=${trouble} cluster=${cluster} titled=${troubles.length > 1} />`)}
      </div>
      ${awaited > 0 && html`<p class="dim">Rates, disks and certificates lack ${count(awaited)} nodes, which are still to be asked.</p>`}
      ${cluster.epoch > 0 && html`<${SCREENS[screen]} cluster=${cluster} chosen=${chosen} />`}
    </main>
    <footer>
      ${cluster.epoch > 0 && `Cluster ${cluster.id}, layout ${cluster.epoch}, as ${cluster.endpoint} saw it at ${clock(cluster.status_ms)}. `}
      This page only reads. <a href="vendor/licences.txt">Licences</a>
    </footer>`;
}

let cluster = { nodes: [] };
let heard = Date.now();
const noticed = [];

function show() {
  render(html`<${Console} cluster=${cluster} troubles=${cluster.now_ms ? troublesOf(cluster, noticed) : []} />`, document.getElementById("console"));
}

// The console answers when it has news, so it sets the pace.
async function follow() {
  let rest = 0;
  try {
    const news = await ask(`api/cluster?after=${cluster.now_ms}`);
    if (news) heard = Date.now();
    // What is old must not pass for the present.
    cluster = news ?? (Date.now() - heard > 8000 ? { ...cluster, now_ms: Date.now(), error: cluster.error || "The console still waits for an answer." } : cluster);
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
