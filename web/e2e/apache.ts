// With APACHE_KAFKA, a directory of Apache Kafka's jars, its brokers replace the nodes of the shared clusters.
import { spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect } from '@playwright/test';
import { type Child, type Cluster, run, serve, startDev, stop } from './processes';

type Settings = Record<string, string>;

/** The tests that need a Barnabas node, by a part of their titles, and why. */
export const NEED_BARNABAS: Settings = {
  'show at once what has been stuck': 'Only the admin listener of a Barnabas node reports a partition that was stuck before the visit.',
  'a share group shows the record that comes back': 'Only that listener reports the records in flight.',
};

/** Guards the single steps that need the admin listener of a Barnabas node, in tests that run on both. */
export const hasAdminListeners = !process.env.APACHE_KAFKA;

/**
 * Gives the partitions of a killed broker a leader again. Apache Kafka waits for an operator if that broker had the
 * only replica, and the console would rightly report those partitions in all later tests.
 */
export async function electAfterCrash(bootstrap: string) {
  if (!process.env.APACHE_KAFKA) return;
  const admin = (tool: string, args: string[]) => run([tool, '--bootstrap-server', bootstrap, ...args]);
  await expect(async () => {
    await admin('leader-election', ['--election-type', 'unclean', '--all-topic-partitions']);
    expect(await admin('topics', ['--describe', '--unavailable-partitions'])).toBe('');
    expect(await admin('topics', ['--describe', '--under-replicated-partitions'])).toBe('');
  }).toPass({ timeout: 120_000 });
}

const PASSWORD = 'of-a-service';
const JSON_CONVERTER = 'org.apache.kafka.connect.json.JsonConverter';
const login = (user: string) =>
  `org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="${PASSWORD}";`;
const prefixed = (prefix: string, settings: Settings) =>
  Object.fromEntries(Object.entries(settings).map(([key, value]) => [prefix + key, value]));

function startBroker(nodeDir: string, nodes: number): Child {
  const log = openSync(join(nodeDir, 'apache.log'), 'a');
  const topics = ['offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic'];
  const settings = [
    'listener.name.client.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;',
    ...topics.map((topic) => `${topic}.replication.factor=${nodes}`),
    ...topics.slice(1).map((topic) => `${topic}.min.isr=${Math.min(nodes, 2)}`),
  ];
  const jvm = [
    '-Xmx512m',
    '-XX:TieredStopAtLevel=1',
    '-XX:+UseSerialGC',
    `-Dlog4j2.configurationFile=${resolve('../test/kit/log4j2.yaml')}`,
  ];
  const program = ['-cp', join(process.env.APACHE_KAFKA!, '*'), 'kafka.Kafka', join(nodeDir, 'server.properties')];
  const child = spawn('java', [...jvm, ...program, ...settings.flatMap((s) => ['--override', s])], { stdio: ['ignore', log, log] });
  closeSync(log);
  process.once('exit', () => child.kill('SIGKILL'));
  return child as Child;
}

/** Returns the security settings that barnabas dev --secure gives its services. Their users get a known password. */
async function secureServices(dir: string, admin: (tool: string, args: string[]) => Promise<string>) {
  for (const user of ['schema-registry', 'connect', 'connect-owners']) {
    const entity = ['--entity-type', 'users', '--entity-name', `barnabas-${user}`];
    await admin('configs', ['--alter', ...entity, '--add-config', `SCRAM-SHA-512=[password=${PASSWORD}]`]);
  }
  const trust = { 'ssl.truststore.location': join(dir, 'security', 'ca.pem') };
  const keys = { 'ssl.keystore.location': join(dir, 'security', 'node-1', 'node.pem') };
  const client = { ...trust, 'ssl.truststore.type': 'PEM', 'security.protocol': 'SASL_SSL', 'sasl.mechanism': 'SCRAM-SHA-512' };
  const listener = { listeners: 'https://127.0.0.1:0', 'authentication.method': 'KAFKA' };
  return {
    registry: { ...listener, ...keys, ...prefixed('kafkastore.', { ...client, 'sasl.jaas.config': login('barnabas-schema-registry') }) },
    connect: {
      ...listener,
      ...client,
      ...prefixed('listeners.https.', { ...keys, ...trust }),
      ...prefixed('schema.registry.', trust),
      'sasl.jaas.config': login('barnabas-connect'),
      'barnabas.owners.sasl.jaas.config': login('barnabas-connect-owners'),
      'barnabas.owners.directory': join(dir, 'owners'),
    },
    console: {
      ...listener,
      ...keys,
      ...prefixed('client.', client),
      ...prefixed('schema.registry.', trust),
      ...prefixed('connect.', trust),
    },
  };
}

async function startServices(dir: string, bootstrap: string, security: Record<string, Settings>, children: Child[]) {
  async function startService(command: string, settings: Settings) {
    const file = join(dir, `${command}.properties`);
    const lines = Object.entries({ listeners: 'http://127.0.0.1:0', ...settings }).map(([key, value]) => `${key}=${value}\n`);
    writeFileSync(file, lines.join(''), { mode: 0o600 });
    const ready = /is ready at (\S+) /;
    const { child, output } = await serve([command, file], ready, dir);
    children.push(child);
    return ready.exec(output)![1]!;
  }
  const registry = await startService('schema-registry', { 'kafkastore.bootstrap.servers': bootstrap, ...security.registry });
  const common = { 'bootstrap.servers': bootstrap, 'schema.registry.url': registry };
  const connect = await startService('connect-distributed', {
    ...common,
    ...Object.fromEntries(['config', 'offset', 'status'].map((kind) => [`${kind}.storage.topic`, `_connect-${kind}`])),
    'group.id': 'connect-dev',
    'key.converter': JSON_CONVERTER,
    'value.converter': JSON_CONVERTER,
    'config.providers': 'env,file',
    'offset.flush.interval.ms': '1000',
    'scheduled.rebalance.max.delay.ms': '0',
    'barnabas.file.allowed.directories': '.',
    ...security.connect,
  });
  return { registry, connect, console: await startService('console', { ...common, 'connect.url': connect, ...security.console }) };
}

/**
 * Starts what barnabas dev does with these arguments. With APACHE_KAFKA, that command only prepares the
 * directory. Apache Kafka's brokers then run on it, and Barnabas's services beside them.
 */
export async function startCluster(dir: string, args: string[]): Promise<{ cluster: Cluster; stop: () => Promise<void> }> {
  const { child, cluster } = await startDev(dir, args);
  if (!process.env.APACHE_KAFKA) return { cluster, stop: () => stop(child) };
  await stop(child);
  const secure = args.includes('--secure');
  const credentials = secure ? ['--command-config', join(dir, 'security', 'admin.properties')] : [];
  const admin = (tool: string, rest: string[]) => run([tool, '--bootstrap-server', cluster.bootstrap, ...credentials, ...rest]);
  const nodeDirs = cluster.pids.map((_, i) => join(dir, `node-${i + 1}`));
  const brokers: Child[] = [];
  // As in barnabas dev, a broker that is killed is restarted.
  function supervise(i: number) {
    brokers[i] = startBroker(nodeDirs[i]!, nodeDirs.length).on('exit', (_, signal) => {
      if (signal === 'SIGKILL' && !brokers[i]!.killed) supervise(i);
    });
  }
  for (const i of nodeDirs.keys()) supervise(i);
  const failure = () => nodeDirs.map((nodeDir) => readFileSync(join(nodeDir, 'apache.log'), 'utf8').slice(-2000)).join('\n');
  await expect
    .poll(() => admin('broker-api-versions', []).then((text) => text.match(/\(id: /g)?.length, failure), { timeout: 180_000 })
    .toBe(brokers.length);
  const services: Child[] = [];
  const urls = await startServices(dir, cluster.bootstrap, secure ? await secureServices(dir, admin) : {}, services);
  return {
    cluster: { ...cluster, ...urls, pids: brokers.map(({ pid }) => pid!) },
    async stop() {
      await Promise.all(services.map(stop));
      // The last brokers could not shut down in order, without a quorum.
      for (const broker of brokers) broker.kill('SIGKILL');
      await Promise.all(brokers.map(stop));
    },
  };
}
