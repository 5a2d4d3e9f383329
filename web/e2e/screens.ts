// Every screen of the console, with real data behind it. The specs that go through all screens share this list.
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from '@playwright/test';
import { test as base, cli, createTopic, expect, produce, stack, unique } from './harness';
import { type Child, serve, start, startConsole, stop } from './processes';

/** The names of what exists in the shared cluster, and the URL of a console that also has a backup. */
export interface World {
  url: string;
  /** Of a topic, a group, a transaction, a connector and a user. */
  name: string;
}

export interface Screen {
  path: (name: string) => string;
  /** The button that opens a dialog, or the link to a further page. */
  click?: string | RegExp;
}

export const SCREENS: Record<string, Screen> = {
  overview: { path: () => '/' },
  brokers: { path: () => '/brokers' },
  broker: { path: () => '/brokers/1' },
  reassignments: { path: () => '/reassignments' },
  'reassignments-plan': { path: () => '/reassignments', click: /^Plan/ },
  topics: { path: (name) => `/topics?q=${name}` },
  'topics-create': { path: (name) => `/topics?q=${name}`, click: 'Create topic' },
  messages: { path: (name) => `/topics/${name}` },
  message: { path: (name) => `/topics/${name}`, click: /^Open offset/ },
  produce: { path: (name) => `/topics/${name}`, click: 'Produce' },
  'topic-delete': { path: (name) => `/topics/${name}/partitions`, click: 'Delete topic' },
  partitions: { path: (name) => `/topics/${name}/partitions` },
  configuration: { path: (name) => `/topics/${name}/configuration` },
  retention: { path: (name) => `/topics/${name}/retention` },
  groups: { path: (name) => `/groups?q=${name}` },
  group: { path: (name) => `/groups/${name}` },
  members: { path: (name) => `/groups/${name}/members` },
  rebalances: { path: (name) => `/groups/${name}/rebalances` },
  reset: { path: (name) => `/groups/${name}-idle`, click: 'Reset offsets' },
  transactions: { path: () => '/transactions' },
  transaction: { path: (name) => `/transactions/${name}` },
  hanging: { path: () => '/transactions?view=hanging' },
  schemas: { path: (name) => `/schemas?q=${name}` },
  subject: { path: (name) => `/schemas/${name}-value` },
  diff: { path: (name) => `/schemas/${name}-value/diff` },
  register: { path: (name) => `/schemas?q=${name}`, click: 'Register schema' },
  connectors: { path: (name) => `/connectors?q=${name}` },
  connector: { path: (name) => `/connectors/${name}` },
  'connector-configuration': { path: (name) => `/connectors/${name}/config` },
  'connector-classes': { path: () => '/connectors?view=new' },
  acls: { path: (name) => `/acls?q=${name}` },
  'acls-add': { path: (name) => `/acls?q=${name}`, click: 'Add ACLs' },
  users: { path: (name) => `/users?q=${name}` },
  'users-delete': { path: (name) => `/users?q=${name}`, click: /^Delete / },
  quotas: { path: (name) => `/quotas?q=${name}` },
};

export async function openScreen(page: Page, { url, name }: World, { path, click }: Screen) {
  await page.goto(url + path(name));
  if (click) await page.getByRole('main').getByRole('button', { name: click, exact: true }).first().click();
}

async function send(method: string, url: string, body?: object) {
  const response = await fetch(url, { method, headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) });
  expect(response.ok, await response.text()).toBe(true);
}

async function createData(name: string) {
  await Promise.all([createTopic(name, 3), createTopic(`${name}.ledger`)]);
  const orders = Array.from({ length: 30 }, (_, i) => `customer-${i}\t{"order":${i},"status":"paid","total":${i * 7.5}}`);
  await produce(name, orders, ['--reader-property', 'parse.key=true']);
  const fields = [
    { name: 'order', type: 'long' },
    { name: 'total', type: 'double', default: 0 },
  ];
  for (const count of [1, 2]) {
    const schema = JSON.stringify({ type: 'record', name: 'Order', fields: fields.slice(0, count) });
    await send('POST', `${stack().registry}/subjects/${name}-value/versions`, { schema });
  }
  const user = ['--alter', '--entity-type', 'users', '--entity-name', name, '--add-config'];
  await cli('consumer-groups', ['--reset-offsets', '--group', `${name}-idle`, '--topic', name, '--to-offset', '2', '--execute']);
  await cli('configs', [...user, 'SCRAM-SHA-512=[password=correct-horse]']);
  await cli('configs', [...user, 'producer_byte_rate=1048576']);
  await cli('acls', ['--add', '--allow-principal', `User:${name}`, '--operation', 'Read', '--group', name]);
  await send('PUT', `${stack().connect}/connectors/${name}/config`, {
    'connector.class': 'FileStreamSink',
    topics: name,
    file: join(stack().dir, `${name}.txt`),
    'key.converter': 'org.apache.kafka.connect.storage.StringConverter',
    'value.converter': 'org.apache.kafka.connect.storage.StringConverter',
  });
}

/** Starts a member of a group, and a producer with an open transaction. */
function startClients(name: string): Child[] {
  const load = '--num-records 100000 --record-size 10 --throughput 1 --transaction-duration-ms 800000';
  const commands = [
    `console-consumer --topic ${name} --group ${name} --from-beginning --command-property auto.commit.interval.ms=200`,
    `producer-perf-test --topic ${name}.ledger --transactional-id ${name} ${load} --command-property transaction.timeout.ms=900000`,
  ];
  return commands.map((command) => {
    const child = start([...command.split(' '), '--bootstrap-server', stack().bootstrap]);
    child.stdout.resume();
    child.stderr.resume();
    return child;
  });
}

async function startBackup(name: string) {
  const store = mkdtempSync(join(stack().dir, 'backup-'));
  const settings = [`bootstrap.servers=${stack().bootstrap}`, `store=file://${store}`, `topics=${name}`, 'listeners=http://127.0.0.1:0'];
  const ready = /is ready at (\S+) /;
  const { child, output } = await serve(['backup', ...settings.flatMap((setting) => ['--override', setting])], ready);
  return { child, url: ready.exec(output)![1]! };
}

/** Defines world for the tests of one file. It is removed afterwards, because an open transaction would affect other specs. */
export function useWorld(): World {
  const world = { url: '', name: '' };
  const children: Child[] = [];
  base.beforeAll(async () => {
    const name = unique('shop.orders');
    const { bootstrap, registry, connect } = stack();
    await createData(name);
    const backup = await startBackup(name);
    const services = ['--schema-registry-url', registry, '--connect-url', connect, '--backup-url', backup.url];
    const web = await startConsole(['--bootstrap-server', bootstrap, ...services]);
    children.push(...startClients(name), backup.child, web.child);
    Object.assign(world, { url: web.url, name });
    await expect.poll(() => cli('transactions', ['list'])).toMatch(new RegExp(`${name}.*Ongoing`));
    await expect.poll(() => cli('consumer-groups', ['--describe', '--group', name, '--state']).catch(String)).toContain('Stable');
  });
  base.afterAll(async () => {
    await Promise.all(children.map(stop));
    await cli('transactions', ['forceTerminateTransaction', '--transactionalId', world.name]);
    await send('DELETE', `${stack().connect}/connectors/${world.name}`);
  });
  return world;
}
