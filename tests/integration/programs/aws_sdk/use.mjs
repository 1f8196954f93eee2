// What a Node program does with a table, through the unmodified AWS SDK. It prints "ok" at the end. dynamodb_test.py runs it.
import assert from "node:assert/strict";
import process from "node:process";
import { DynamoDB, paginateQuery, waitUntilTableExists } from "@aws-sdk/client-dynamodb";

const client = new DynamoDB({ endpoint: process.env.DYNAMODB_ENDPOINT });
const TableName = "from-node";
await client.createTable({
  TableName,
  BillingMode: "PAY_PER_REQUEST",
  KeySchema: [{ AttributeName: "room", KeyType: "HASH" }, { AttributeName: "seat", KeyType: "RANGE" }],
  AttributeDefinitions: [{ AttributeName: "room", AttributeType: "S" }, { AttributeName: "seat", AttributeType: "N" }],
});
await waitUntilTableExists({ client, minDelay: 1, maxWaitTime: 30 }, { TableName });

const seatOf = (seat) => ({ room: { S: "größe" }, seat: { N: String(seat) }, ticket: { B: Uint8Array.of(0, 255) } });
const book = (seat) => client.putItem({
  TableName, Item: seatOf(seat), ConditionExpression: "attribute_not_exists(seat)", ReturnValuesOnConditionCheckFailure: "ALL_OLD",
});
await Promise.all([10, -1, 2.5].map(book));
await assert.rejects(book(10), { name: "ConditionalCheckFailedException", Item: seatOf(10) });

const items = [];
const query = { TableName, KeyConditionExpression: "room = :r", ExpressionAttributeValues: { ":r": { S: "größe" } } };
for await (const page of paginateQuery({ client, pageSize: 2 }, query)) items.push(...page.Items);
assert.deepEqual(items, [-1, 2.5, 10].map(seatOf));
process.stdout.write("ok");
