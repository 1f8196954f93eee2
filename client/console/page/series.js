// The charts that there are, and how their lines follow from the series of a history.
import { bytes, compact, latency, percent, rate, sum } from "./words.js";

// The series below `prefix`, as [rest of the name, values].
const under = (history, prefix) =>
  Object.entries(history.series).filter(([name]) => name.startsWith(prefix)).map(([name, values]) => [name.slice(prefix.length), values]);
const one = (name, label) => (history) => [[label, history.series[name] ?? history.at_ms.map(() => 0)]];
const all = (prefix) => (history) => (under(history, prefix).length > 0 ? under(history, prefix) : one(prefix, "none")(history));

// Calls are taken to be spread evenly within a bucket, which is named "FROM:TO". Null where there were none.
export function quantiles(history, prefix, quantile) {
  const buckets = under(history, prefix).map(([name, values]) => [...name.split(":").map(Number), values]).sort((a, b) => a[0] - b[0]);
  return history.at_ms.map((_, i) => {
    let left = quantile * sum(buckets, (bucket) => bucket[2][i]);
    for (const [from, to, values] of buckets) {
      if (values[i] > 0 && left <= values[i]) return from + ((to - from) * left) / values[i];
      left -= values[i];
    }
    return null;
  });
}

const percentiles = (prefix) => (history) => [["p50", quantiles(history, prefix, 0.5)], ["p99", quantiles(history, prefix, 0.99)]];

// `least`: how high the axis goes at least, so that nothing does not look like much.
export const CHARTS = {
  calls: { title: "Calls", format: rate, least: 4, lines: all("calls/") },
  reads: { title: "Read latency", format: latency, least: 0.001, lines: percentiles("read_seconds/") },
  writes: { title: "Write latency", format: latency, least: 0.001, lines: percentiles("write_seconds/") },
  errors: { title: "Errors by code", format: rate, least: 4, lines: all("errors/") },
  disk: { title: "Free disk", format: bytes, least: 4096, binary: true, lines: one("least/disk_free", "on the fullest disk") },
  busy: {
    title: "CPU use by thread", format: percent, least: 0.1,
    lines: (history) => ["lane", "courier", "commit", "readers", "pages", "grpc", "rocksdb"].flatMap((name) => one(`most/busy/${name}`, { lane: "event loop", courier: "encoder" }[name] ?? name)(history)),
  },
  stored: { title: "Disk used", format: bytes, least: 4096, binary: true, lines: one("occupied_bytes", "all nodes") },
  moved: { title: "Streamed per second", format: bytes, least: 4096, binary: true, lines: one("moved_bytes", "keys and records") },
  repaired: { title: "Sent by anti-entropy", format: rate, least: 4, lines: one("repaired", "records") },
  held: { title: "Hints held", format: compact, least: 4, lines: one("hints_held", "hints") },
  delivered: { title: "Hints delivered", format: rate, least: 4, lines: one("hints_delivered", "hints") },
  collectible: { title: "Tombstones and expiring values", format: compact, least: 4, lines: one("collectible", "rows") },
};
