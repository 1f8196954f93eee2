// Makes the calls listed as JSON on stdin through client.js, all at once, and prints their outcomes.
// It takes the arguments of client.js. Each call starts at the first endpoint. Bytes are in base64.
'use strict';

const {json} = require('stream/consumers');
const {gyre, Failover, OutcomeUnknown, get, put, remove} = require('./client.js');

async function outcome([operation, fields]) {
  const kv = new Failover(gyre.Kv, process.argv[2].split(','));
  try {
    const reply = await {get, put, delete: remove}[operation](kv, fields);
    return operation === 'get' ? reply.values.map(({value}) => value.toString()) : 'ok';
  } catch (error) {
    return error instanceof OutcomeUnknown ? 'unknown' : error.code ?? error.stack;
  }
}

json(process.stdin)
    .then((calls) => Promise.all(calls.map(outcome)))
    .then((outcomes) => process.stdout.write(JSON.stringify(outcomes), () => process.exit(0)));
