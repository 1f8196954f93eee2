// How far a rebalance is, and its troubles, in the form that troubles.js describes.
import { advisedSteps } from "./losses.js";
import { isUp } from "./safety.js";
import { duration, many, nameOf, percent, some, sum } from "./words.js";

export const MINUTE = 60_000;
export const lasts = (node, condition, cluster, ms) => cluster.now_ms - node.since?.[condition] > ms;

// { part, seconds_left, paused, … } of all that is fetched.
export function progressOf(cluster) {
  const all = cluster.nodes.flatMap((node) => (node.moves?.ranges > 0 ? node.moves : []));
  const total = (field) => sum(all, (moves) => moves[field]);
  const paused = all.some((moves) => moves.paused && moves.ranges_done < moves.ranges);
  return {
    part: total("keys") > 0 ? total("keys_done") / total("keys") : total("ranges_done") / (total("ranges") || 1),
    keys: total("keys"), keys_done: total("keys_done"), bytes_done: total("bytes_done"), paused,
    seconds_left: paused || all.length === 0 ? NaN : Math.max(...all.map((moves) => moves.seconds_left)),
    going_back: cluster.nodes.some((node) => node.moves?.going_back),
  };
}

export const waitsOf = ({ rebalance_waits_for: waits }) => waits && `${waits[0].toUpperCase()}${waits.slice(1)}.`;
export const asked = (cluster) => cluster.nodes.find((node) => node.id === cluster.answered_by) ?? {};

export function movement(cluster) {
  if (!cluster.moving) return null;
  const { part, seconds_left, paused, going_back } = progressOf(cluster);
  const common = {
    since: asked(cluster).since?.moving, screens: ["movement", "ring", "deletes"], runbook: "Plans",
    data: "Reads and writes go on; old copies stay until the new ones are whole. Deletes are collected after it.",
  };
  const moves = ["gyre", "cluster", "moves"];
  if (paused) {
    return { ...common, level: "warning", title: `A movement is paused at ${percent(part)}`, cause: "An operator has paused it.",
      steps: [["Go on:", [...moves, "resume"]]] };
  }
  if (cluster.nodes.some((node) => node.since?.rebalance_blocked)) {
    return { ...common, level: "warning", title: `A movement waits for a node that is down, at ${percent(part)}`, cause: waitsOf(cluster), runbook: "What is lost",
      steps: [["Start that node again. What each node does:", moves], ...advisedSteps(cluster)] };
  }
  // Of one that tells no conditions, or was not asked yet, nothing is known.
  const stuck = (node) => node.owned !== undefined && !node.given_up && (!isUp(node) || (node.since?.moving && node.moves?.ranges_done < node.moves?.ranges));
  if (lasts(asked(cluster), "moving", cluster, 2 * MINUTE) && cluster.nodes.some(stuck) && !cluster.nodes.some((node) => node.since?.fetching)) {
    return { ...common, level: "warning", title: `A movement stands still at ${percent(part)}`,
      cause: `No key was fetched for a minute. It needs every member that stays to be up, and to take writes. ${waitsOf(cluster)}`,
      steps: [["See who is waited for:", moves], ["Or go back:", [...moves, "abort"]]] };
  }
  return { ...common, level: "note", title: `Data moves: ${percent(part)} done${seconds_left >= 1 ? `, about ${duration(seconds_left * 1000)} left` : ""}`,
    cause: `${going_back ? `A movement was aborted: layout ${cluster.epoch} goes back.` : `A plan was applied, as layout ${cluster.epoch}.`} ${waitsOf(cluster)}`,
    steps: [["Nothing. If clients suffer:", [...moves, "pause"]]] };
}

export function leavers(cluster) {
  const waited = cluster.leavers.filter((node) => !node.handed_over && !node.given_up);
  const gone = waited.filter((node) => !isUp(node));
  return waited.length > 0 && {
    level: "note", title: `${many(waited.length, "node has", "nodes have")} left, but not handed over`, cause: `Removed: ${some(waited.map(nameOf))}.`,
    data: "Hints, and writes with W=1, may be only there.", screens: ["movement", "deletes"], runbook: "Add a node, remove a node",
    steps: [["Let it run, or start it once more, until this says that it may be stopped:", ["gyre", "cluster", "moves"]],
      ...(gone.length > 0 ? [["If it is gone for good, deletes need not wait for it:", ["gyre", "cluster", "give-up", ...gone.map((node) => node.id)]]] : [])],
  };
}
