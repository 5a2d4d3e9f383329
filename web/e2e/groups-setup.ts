// Prepares groups, transactions and reassignments in the shared cluster.
import { once } from 'node:events';
import { connect } from 'node:net';
import { cli, expect, produce, stack, startCli, unique } from './harness';

export const records = (n: number) => Array.from({ length: n }, (_, i) => `record ${i}`);

export const commit = (group: string, topic: string, offset: number) =>
  cli('consumer-groups', ['--reset-offsets', '--group', group, '--topic', topic, '--to-offset', String(offset), '--execute']);

/** The committed offset of partition 0, as the command-line tool reports it. */
export async function committed(group: string, topic: string) {
  const described = await cli('consumer-groups', ['--describe', '--group', group]);
  return new RegExp(`${topic} +0 +(\\d+)`).exec(described)?.[1];
}

/** Creates a group at offset 30 of a topic with 40 records. */
export async function createGroup() {
  const [topic, group] = [unique('orders'), unique('shipping')];
  await cli('topics', ['--create', '--topic', topic, '--partitions', '1']);
  await produce(topic, records(40));
  await commit(group, topic, 30);
  return { topic, group };
}

/** Starts a producer that keeps one transaction open. */
export const openTransaction = (topic: string, id: string) =>
  startCli('producer-perf-test', [
    ...['--topic', topic, '--transactional-id', id, '--command-property', 'transaction.timeout.ms=600000'],
    ...'--num-records 100000 --record-size 10 --throughput 5 --transaction-duration-ms 600000'.split(' '),
  ]);

function crc32c(bytes: Buffer) {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc;
}

const int = (size: number, value: number) =>
  Buffer.from(
    BigInt.asUintN(8 * size, BigInt(value))
      .toString(16)
      .padStart(2 * size, '0'),
    'hex',
  );
const sized = (size: number, ...parts: Buffer[]) => Buffer.concat([int(size, Buffer.concat(parts).length), ...parts]);
const text = (value: string) => sized(2, Buffer.from(value));

/** A Produce request of version 7 with one transactional record of a producer that no coordinator knows. */
function hangingRequest(topic: string) {
  const [transactional, now, producerId] = [int(2, 0x10), int(8, Date.now()), int(8, 4242_4242)];
  const record = Buffer.from([12, 0, 0, 0, 1, 1, 0]);
  const checked = Buffer.concat([transactional, int(4, 0), now, now, producerId, int(2, 0), int(4, 0), int(4, 1), record]);
  const batch = [int(8, 0), sized(4, int(4, 0), int(1, 2), int(4, crc32c(checked)), checked)];
  const header = [int(2, 0), int(2, 7), int(4, 1), text('e2e')];
  return sized(4, ...header, text('lost'), int(2, -1), int(4, 30_000), int(4, 1), text(topic), int(4, 1), int(4, 0), sized(4, ...batch));
}

/** Creates a topic whose only record is in a hanging transaction. */
export async function createHangingTopic() {
  const topic = unique('hanging');
  const key = 'transaction.partition.verification.enable';
  const brokers = ['--alter', '--entity-type', 'brokers', '--entity-default'];
  await cli('topics', ['--create', '--topic', topic, '--replica-assignment', '1']);
  await cli('configs', [...brokers, '--add-config', `${key}=false`]);
  const [host, port] = stack().bootstrap.split(',')[0]!.split(':');
  await expect(async () => {
    const socket = connect(Number(port), host);
    socket.write(hangingRequest(topic));
    const [response] = (await once(socket, 'data')) as [Buffer];
    socket.destroy();
    expect(response.readInt16BE(22 + topic.length), 'the error code').toBe(0);
  }).toPass({ timeout: 20_000 });
  await cli('configs', [...brokers, '--delete-config', key]);
  return topic;
}

/** Sends a request as another user of the console does. */
export const send = (method: string, path: string, body?: object, url = stack().console) =>
  fetch(url + path, { method, headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) });

export const describeTopic = (topic: string) => cli('topics', ['--describe', '--topic', topic]);

export const LOAD = '--num-records 800 --record-size 10000 --throughput -1'.split(' ');

/** Creates a topic with so much data that a slow move does not end. */
export async function createLargeTopic(replicas: string) {
  const topic = unique('clicks');
  await cli('topics', ['--create', '--topic', topic, '--replica-assignment', replicas]);
  await cli('producer-perf-test', ['--topic', topic, ...LOAD]);
  return topic;
}

export async function move(topic: string, from: number[], to: number[], rate: number, url = stack().console) {
  await expect(async () => {
    const response = await send('POST', '/api/reassignments', { moves: [{ topic, partition: 0, from, to }], rate }, url);
    expect(response.ok, await response.text()).toBe(true);
  }).toPass({ timeout: 20_000 });
}

export const runningMoves = () => cli('reassign-partitions', ['--list']);

export async function endMoves() {
  await send('POST', '/api/reassignments/cancel', { all: true });
  await send('DELETE', '/api/reassignments/throttles');
}
