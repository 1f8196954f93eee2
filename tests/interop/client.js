// An example client with TLS, failover and retries. It makes a few calls, and prints their results as JSON.
//   node client.js ENDPOINT[,ENDPOINT...] PROTO_ROOT CA CERTIFICATE KEY MODULES
// The endpoints must be in one region. docs/using/other-languages.md explains the rules for retries.
'use strict';

const {randomBytes} = require('crypto');
const fs = require('fs');
const path = require('path');
const timers = require('timers/promises');
const tls = require('tls');

const [endpoints, protoRoot, ca, certificate, key, modules] = process.argv.slice(2);
const grpc = require(path.join(modules, '@grpc/grpc-js'));
const loader = require(path.join(modules, '@grpc/proto-loader'));
const protobuf = require(path.join(modules, 'protobufjs'));

const loaded = loader.loadSync(['gyre/v1/kv.proto', 'gyre/v1/admin.proto'], {
  includeDirs: [protoRoot], keepCase: true, longs: String, enums: String, defaults: true, oneofs: true});
const gyre = grpc.loadPackageDefinition(loaded).gyre.v1;
const Refusal = protobuf.loadSync(path.join(protoRoot, 'gyre/v1/kv.proto')).lookupType('gyre.v1.Refusal');
const pems = [ca, key, certificate].map((file) => fs.readFileSync(file));

const ATTEMPTS = 8;
const ATTEMPT_MS = 3000;
const LIMIT_MS = 1000;  // how long a write may take to get its timestamp; raise it for a slow link
const TOPOLOGY_MAX_AGE_MS = 10000;
const {UNAVAILABLE, UNKNOWN, DEADLINE_EXCEEDED, CANCELLED, INTERNAL} = grpc.status;
// gRPC reports a reset stream as one of the last two.
const RETRYABLE = [UNAVAILABLE, UNKNOWN, DEADLINE_EXCEEDED, CANCELLED, INTERNAL];

// The write may have been applied, or may still be. A write that throws another error had no effect.
class OutcomeUnknown extends Error {
  constructor(cause) {
    super('the outcome of the write is unknown', {cause});
  }
}

// grpc-js sends the host as the TLS server name, and Node refuses an IP address there. So this sends another
// name, and still checks the certificate against the host.
function connect(Service, address) {
  const host = address.replace(/^\[|\]?:\d+$/g, '');
  const checkServerIdentity = (_, peer) => tls.checkServerIdentity(host, peer);
  return new Service(address, grpc.credentials.createSsl(...pems, {checkServerIdentity}),
    {'grpc.max_receive_message_length': 32 << 20, 'grpc.ssl_target_name_override': 'gyre'});
}

// Uses one node until a call fails there, and then the next node.
class Failover {
  constructor(Service, addresses) {
    this.stubs = addresses.map((address) => connect(Service, address));
    this.current = 0;
  }

  call(method, request) {
    const index = this.current;
    return new Promise((resolve, reject) => {
      this.stubs[index][method](request, {deadline: Date.now() + ATTEMPT_MS}, (error, reply) => {
        if (!error) return resolve(reply);
        if (RETRYABLE.includes(error.code)) this.current = (index + 1) % this.stubs.length;
        reject(error);
      });
    });
  }
}

async function backOff(attempt) {
  if (attempt > 0) await timers.setTimeout(Math.min(20 * 2 ** attempt, 1000) * (1 + Math.random()) / 2);
}

// A read is always safe to retry.
async function read(service, method, request) {
  for (let attempt = 0; ; ++attempt) {
    await backOff(attempt);
    try {
      return await service.call(method, request);
    } catch (error) {
      if (!RETRYABLE.includes(error.code) || attempt === ATTEMPTS - 1) throw error;
    }
  }
}

const topologies = new WeakMap();  // by stub: the last topology, and when it arrived

// A recent topology, and the cluster's time in milliseconds. Our own wall clock may be wrong.
async function topologyAndTime(kv, refresh) {
  let [topology, arrived] = topologies.get(kv) ?? [];
  if (refresh || !topology || performance.now() - arrived > TOPOLOGY_MAX_AGE_MS) {
    topology = (await read(kv, 'Topology', {brief: true})).topology;
    arrived = performance.now();
    topologies.set(kv, [topology, arrived]);
  }
  return [topology, Number(topology.now_ms) + Math.floor(performance.now() - arrived)];
}

// After an unknown outcome, sends the write again only if prepareRetry(request, topology) returns true.
async function write(kv, method, fields, prepareRetry) {
  const request = {...fields, write_id: randomBytes(16)};
  let neededMs = 0;  // the next attempt's timestamp will be at least this
  let failure;
  for (let attempt = 0; attempt < ATTEMPTS; ++attempt) {
    await backOff(attempt);
    let topology, nowMs;
    try {
      [topology, nowMs] = await topologyAndTime(kv, attempt > 0);
    } catch (error) {
      failure = error;
      break;
    }
    if (request.retry && !prepareRetry(request, topology)) break;
    request.stamp_ms ??= nowMs;
    // If this attempt is delayed, its limit keeps it from undoing a later write.
    request.timestamp_limit_ms = Math.max(nowMs, neededMs) + LIMIT_MS;
    const limitPasses = performance.now() + LIMIT_MS;
    try {
      return await kv.call(method, request);
    } catch (error) {
      failure = error;
    }
    const trailers = failure.metadata?.getMap() ?? {};
    if ('gyre-refusal-bin' in trailers) {
      if (failure.code === UNKNOWN) throw new OutcomeUnknown(failure);
      if (failure.code !== UNAVAILABLE) throw failure;  // no attempt had an effect
      const stampMs = Number(Refusal.decode(trailers['gyre-refusal-bin']).stampMs);
      if (trailers['gyre-reason'] === 'REASON_TOO_LATE') neededMs = stampMs;  // this attempt had no effect
      else if (!request.retry) request.stamp_ms = stampMs;  // a linearizable keyspace rejected our stamp
    } else if (!RETRYABLE.includes(failure.code)) {
      break;
    } else if (failure.code !== UNAVAILABLE || !('gyre-acknowledgements-bin' in trailers)) {
      // This attempt may still have an effect, so whatever follows must get a higher timestamp.
      request.retry = true;
      request.timestamp_floor_ms = neededMs = request.timestamp_limit_ms;
      await timers.setTimeout(Math.max(0, limitPasses - performance.now()));
    }
  }
  throw request.retry ? new OutcomeUnknown(failure) : failure;
}

function put(kv, fields) {
  return write(kv, 'Put', fields, (request) => {
    request.begun_ms = request.stamp_ms;  // Without it, the retry would replace nothing.
    return true;
  });
}

function remove(kv, fields) {
  return write(kv, 'Delete', fields, (request, topology) => {
    // At a node that does not order writes, any other retry could delete a value that was written after the call.
    const conflict = topology.keyspaces.find(({name}) => name === (request.keyspace || 'default'))?.conflict;
    return topology.orders_writes || conflict === 'linearizable' || (conflict === 'siblings' && Boolean(request.context));
  });
}

const get = (kv, fields) => read(kv, 'Get', fields);

// Sends one batch, without retries. If the stream breaks, the outcome of its writes is unknown.
function session(kv, requests) {
  return new Promise((resolve, reject) => {
    const stream = kv.stubs[kv.current].Session({deadline: Date.now() + 10000});
    const replies = [];
    stream.on('data', (batch) => replies.push(...batch.replies));
    stream.on('error', reject);
    stream.on('end', () => resolve(replies));
    stream.write({requests});
    stream.end();
  });
}

const values = (reply) => reply.values.map((value) => value.value.toString()).sort();

async function scan(kv, prefix) {
  const keys = [];
  let cursor = Buffer.alloc(0);
  do {
    const page = await read(kv, 'Scan', {prefix: Buffer.from(prefix), cursor});
    keys.push(...page.rows.map((row) => row.key.toString()));
    cursor = page.next_cursor;
  } while (cursor.length > 0);
  return keys.sort();
}

async function main() {
  const kv = new Failover(gyre.Kv, endpoints.split(','));
  const admin = new Failover(gyre.Admin, endpoints.split(','));
  const name = Buffer.from('node-js/cart');
  const told = {};
  const first = await put(kv, {key: name, value: Buffer.from('milk'), w: {name: 'ALL'}});
  told.acks = first.acks;
  told.got = values(await get(kv, {key: name, r: {name: 'QUORUM'}}));
  for (const value of ['bread', 'eggs']) {
    await put(kv, {key: name, value: Buffer.from(value), context: first.context});
  }
  const siblings = await get(kv, {key: name});
  told.siblings = values(siblings);
  await put(kv, {key: name, value: Buffer.from('bread,eggs'), context: siblings.context});
  told.resolved = values(await get(kv, {key: name}));
  const [, nowMs] = await topologyAndTime(kv, false);
  const replies = await session(kv, [1, 2].map((id) => ({id, timeout_ms: 5000, put: {
    key: Buffer.from(`node-js/${id}`), value: Buffer.from([id, 0, 255]), timestamp_limit_ms: nowMs + 5000,
  }})));
  told.session = replies.map((reply) => [reply.id, reply.code]).sort();
  told.bytes = (await get(kv, {key: Buffer.from('node-js/1')})).values[0].value.toString('hex');
  told.scanned = await scan(kv, 'node-js/');
  await remove(kv, {key: name, context: (await get(kv, {key: name})).context});
  told.deleted = values(await get(kv, {key: name}));
  told.left = await scan(kv, 'node-js/');
  const status = await read(admin, 'ClusterStatus', {});
  told.nodes = status.topology.nodes.map((node) => [node.id, node.state]);
  // A connection attempt to a hung node would keep the process alive.
  process.stdout.write(JSON.stringify(told) + '\n', () => process.exit(0));
}

module.exports = {gyre, Failover, OutcomeUnknown, get, put, remove};

if (require.main === module) {
  main().catch((error) => {
    console.error(error);
    process.exit(1);
  });
}
