// An example client with TLS, failover and retries. It makes a few calls, and prints their results as JSON.
//   node client.js ENDPOINT[,ENDPOINT...] PROTO_ROOT CA CERTIFICATE KEY MODULES
// The endpoints must be in one region. docs/using/other-languages.md explains the rules for retries.
'use strict';

const {randomBytes} = require('crypto');
const fs = require('fs');
const path = require('path');
const timers = require('timers/promises');

const [endpoints, protoRoot, ca, certificate, key, modules] = process.argv.slice(2);
const grpc = require(path.join(modules, '@grpc/grpc-js'));
const loader = require(path.join(modules, '@grpc/proto-loader'));
const protobuf = require(path.join(modules, 'protobufjs'));

const loaded = loader.loadSync(['proto/kv.proto', 'proto/admin.proto'], {
  includeDirs: [protoRoot], keepCase: true, longs: String, enums: String, defaults: true, oneofs: true});
const gyre = grpc.loadPackageDefinition(loaded).gyre.v1;
const Refusal = protobuf.loadSync(path.join(protoRoot, 'proto/kv.proto')).lookupType('gyre.v1.Refusal');
const credentials = grpc.credentials.createSsl(...[ca, key, certificate].map((f) => fs.readFileSync(f)));

const ATTEMPTS = 8;
const ATTEMPT_MS = 3000;
const {UNAVAILABLE, UNKNOWN, DEADLINE_EXCEEDED, CANCELLED, INTERNAL} = grpc.status;
// gRPC reports a reset stream as one of the last two.
const RETRYABLE = [UNAVAILABLE, UNKNOWN, DEADLINE_EXCEEDED, CANCELLED, INTERNAL];

// The write may have been applied, or may still be. A write that throws another error had no effect.
class OutcomeUnknown extends Error {
  constructor(cause) {
    super('the outcome of the write is unknown', {cause});
  }
}

// Uses one node until a call fails there, and then the next node.
class Failover {
  constructor(Service, addresses) {
    const options = {'grpc.max_receive_message_length': 32 << 20};
    this.stubs = addresses.map((address) => new Service(address, credentials, options));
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

// After an unknown outcome, sends the write again only if prepareRetry(request, topology) returns true.
async function write(kv, method, fields, prepareRetry) {
  const request = {...fields, write_id: randomBytes(16), stamp_ms: Date.now()};
  let failure;
  for (let attempt = 0; attempt < ATTEMPTS; ++attempt) {
    await backOff(attempt);
    try {
      if (request.retry && !prepareRetry(request, (await kv.call('Topology', {brief: true})).topology)) break;
      return await kv.call(method, request);
    } catch (error) {
      failure = error;
    }
    const trailers = failure.metadata?.getMap() ?? {};
    if ('gyre-refusal-bin' in trailers) {  // only in linearizable keyspaces
      if (failure.code === UNKNOWN) throw new OutcomeUnknown(failure);
      if (failure.code !== UNAVAILABLE) throw failure;  // no attempt had an effect
      // Our clock is wrong, so use the cluster's.
      if (!request.retry) request.stamp_ms = Number(Refusal.decode(trailers['gyre-refusal-bin']).stampMs);
    } else if (!RETRYABLE.includes(failure.code)) {
      break;
    } else if (failure.code !== UNAVAILABLE || !('gyre-acknowledgements-bin' in trailers)) {
      request.retry = true;  // this attempt may have had an effect
    }
  }
  throw request.retry ? new OutcomeUnknown(failure) : failure;
}

function put(kv, fields) {
  const started = performance.now();
  return write(kv, 'Put', fields, (request, topology) => {
    // The earlier of two clocks, so that one which is ahead cannot make the retry replace a later write.
    const byNode = Math.floor(Number(topology.now_ms) - (performance.now() - started));
    request.begun_ms = Math.min(request.stamp_ms, byNode);
    return true;
  });
}

function remove(kv, fields) {
  return write(kv, 'Delete', fields, (request, topology) => {
    // Any other retry could delete a value that was written after the first attempt.
    const conflict = topology.keyspaces.find(({name}) => name === (request.keyspace || 'default'))?.conflict;
    return conflict === 'linearizable' || (conflict === 'siblings' && Boolean(request.context));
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
  const replies = await session(kv, [1, 2].map((id) => ({
    id, timeout_ms: 5000, put: {key: Buffer.from(`node-js/${id}`), value: Buffer.from([id, 0, 255])}})));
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
