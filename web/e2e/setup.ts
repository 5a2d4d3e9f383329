// Starts the cluster that all specs share: three nodes in three racks, with all services.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startCluster } from './apache';
import { startConsole, stop } from './processes';

const SETTINGS = [
  'broker.rack=rack-{node}',
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
  'group.initial.rebalance.delay.ms=0',
  'offsets.topic.num.partitions=3',
  'transaction.state.log.num.partitions=3',
  'share.coordinator.state.topic.num.partitions=3',
];

export default async function setup() {
  const dir = mkdtempSync(join(tmpdir(), 'barnabas-console-'));
  const { cluster, stop: stopCluster } = await startCluster(
    dir,
    SETTINGS.flatMap((setting) => ['--override', setting]),
  );
  const readOnly = await startConsole([
    '--bootstrap-server',
    cluster.bootstrap,
    '--schema-registry-url',
    cluster.registry,
    '--connect-url',
    cluster.connect,
    '--read-only',
  ]);
  process.env.CONSOLE_STACK = JSON.stringify({ ...cluster, readOnly: readOnly.url });
  return async () => {
    await Promise.all([stop(readOnly.child), stopCluster()]);
    rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
  };
}
