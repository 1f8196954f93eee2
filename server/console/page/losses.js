// The way out when nodes or stores are lost for good. The cluster works it out (ClusterStatusReply.advice); this makes steps of it.
import { isUp } from "./safety.js";

const NODES_NAMED_MAX = 16;  // in one command
const APPLY = ["gyre", "cluster", "apply", "plan.json", "--wait"];

export const plan = (...change) => [["gyre", "cluster", "plan", ...change, "--out", "plan.json"], APPLY];
export const isMissing = (node) => node.member && !node.given_up && !isUp(node);

// A new node at the address of a lost one is meant to replace it.
function spareFor(id, cluster) {
  const address = cluster.nodes.find((node) => node.id === id)?.address;
  return cluster.nodes.find((node) => !node.member && isUp(node) && node.address === address)?.id;
}

function withSpare(word, cluster) {
  const old = word.match(/^(\w+)=NEW$/)?.[1];
  return old && spareFor(old, cluster) ? `${old}=${spareFor(old, cluster)}` : word;
}

export const advisedSteps = (cluster) => cluster.advice.map(({ kind, problem, command }) =>
  [problem, command.split(" ").map((word) => withSpare(word, cluster)), ...(kind === "replace" ? [APPLY] : [])]);

// For `missing` members that will not come back.
export function stepsIfGone(missing, cluster) {
  if (cluster.advice.length > 0) return advisedSteps(cluster);
  if (cluster.moving) return [];
  const several = missing.length > 1;
  const replacements = missing.slice(0, NODES_NAMED_MAX).flatMap((node) => ["--replace", withSpare(`${node.id}=NEW`, cluster)]);
  return [[several ? "If they are gone for good, start a new node for each, and:" : "If it is gone for good, start a new node, and:", ...plan(...replacements)]];
}

export function blockedLayouts(cluster) {
  const wait = ["Lost votes return by themselves once all members are up. Watch for it:", ["gyre", "cluster", "status", "--watch"]];
  return cluster.layout_blocked && {
    level: "warning", title: "Members and keyspaces cannot be changed", cause: `Votes are missing: ${cluster.layout_blocked}.`, screens: ["nodes", "keyspaces", "movement"],
    data: "Nothing by itself: reads and writes need no vote on the layout.", runbook: "What is lost",
    steps: cluster.advice.length > 0 ? advisedSteps(cluster) : [wait],
  };
}
