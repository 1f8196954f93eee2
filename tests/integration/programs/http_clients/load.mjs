// As load.py, with Node's fetch: node load.mjs PORT CALLS_PER_SECOND
import {setTimeout} from 'timers/promises';

const [port, rate] = process.argv.slice(2).map(Number);
const SECONDS_MAX = 900;
const errors = [];

async function call(number) {
  const round = Math.floor(number / 3);
  const key = `default/node${round % 1000}`;
  const [method, path, body] = [['PUT', key, 'v'.repeat(100)], ['GET', key], ['POST', `exact/${round % 100}?add=1`]][number % 3];
  const response = await fetch(`http://127.0.0.1:${port}/v1/kv/${path}`, {method, body, signal: AbortSignal.timeout(30000)});
  const text = await response.text();
  if (!response.ok && !(method === 'GET' && response.status === 404)) errors.push(`${method}: ${response.status} ${text}`);
}

let running = true;
process.stdin.on('end', () => { running = false; }).resume();
const begin = performance.now();
const calls = [];
while (running && calls.length < SECONDS_MAX * rate) {
  while (calls.length < (performance.now() - begin) * rate / 1000) calls.push(call(calls.length));
  await setTimeout(2);
}
const seconds = (performance.now() - begin) / 1000;
await Promise.all(calls);
console.log(JSON.stringify({calls: calls.length, seconds, errors}));
