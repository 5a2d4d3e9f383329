import {
  Badge,
  Card,
  ErrorNotice,
  formatBytes,
  formatCount,
  href,
  known,
  Link,
  Loaded,
  Page,
  Progress,
  SettingsTable,
  Stat,
  Stats,
  Table,
  UNKNOWN,
  useGet,
  useParams,
} from '../ui';
import { Presence, presenceOf, useHealth } from './Health';
import type { Cluster } from './types';

interface LogDir {
  path: string;
  replicas: number;
  bytes: number;
  total: number;
  usable: number;
  error: string;
}

const useCluster = () => useGet<Cluster>('/api/overview', { q: '' }, { every: 2000 });

export function BrokersPage() {
  const health = useHealth();
  return (
    <Page title="Brokers" subtitle="A broker that is down is listed while it has replicas.">
      <ErrorNotice error={health.error} />
      <Loaded query={useCluster()}>
        {({ brokers }) => (
          <Card flush>
            <Table
              label="Brokers"
              rows={brokers}
              rowKey={(b) => b.id}
              columns={[
                { header: 'Broker', cell: (b) => <Link to={href('brokers', b.id)}>Broker {b.id}</Link>, sort: (b) => b.id },
                {
                  header: 'State',
                  cell: (b) => <Presence broker={b} health={health} />,
                  sort: (b) => presenceOf(b, health)[0],
                },
                { header: 'Address', cell: (b) => <code>{b.address || UNKNOWN}</code> },
                { header: 'Rack', cell: (b) => b.rack || UNKNOWN, sort: (b) => b.rack },
                { header: 'Leaders', cell: (b) => formatCount(b.leaders), sort: (b) => b.leaders, right: true },
                { header: 'Replicas', cell: (b) => formatCount(b.replicas), sort: (b) => b.replicas, right: true },
                { header: 'Out of sync', cell: (b) => formatCount(b.outOfSync), sort: (b) => b.outOfSync, right: true },
              ]}
            />
          </Card>
        )}
      </Loaded>
    </Page>
  );
}

export function BrokerPage() {
  const { id = '' } = useParams();
  const base = `/api/brokers/${encodeURIComponent(id)}`;
  const cluster = useCluster();
  const health = useHealth();
  const broker = known(cluster)?.brokers.find((b) => String(b.id) === id);
  const presence = broker && presenceOf(broker, health);
  const dirs = useGet<LogDir[]>(`${base}/log-dirs`, undefined, { every: 10_000 });
  return (
    <Page title={`Broker ${id}`} crumbs={[{ label: 'Brokers', to: '/brokers' }]} subtitle={<code>{broker?.address}</code>}>
      <ErrorNotice error={cluster.error ?? health.error} />
      {presence && (
        <Stats>
          <Stat label="State" value={presence[0]} tone={presence[1]} />
          <Stat label="Rack" value={broker.rack || UNKNOWN} />
          <Stat label="Leaders" value={formatCount(broker.leaders)} />
          <Stat label="Replicas" value={formatCount(broker.replicas)} />
          <Stat label="Out of sync" value={formatCount(broker.outOfSync)} />
        </Stats>
      )}
      <Loaded query={dirs}>
        {(rows) => (
          <>
            <Card title="Log directories" flush>
              <Table
                label="Log directories"
                rows={rows}
                rowKey={(d) => d.path}
                columns={[
                  {
                    header: 'Path',
                    cell: (d) => (
                      <>
                        <code>{d.path}</code> {d.error && <Badge tone="bad">{d.error}</Badge>}
                      </>
                    ),
                  },
                  { header: 'Replicas', cell: (d) => formatCount(d.replicas), right: true },
                  { header: 'Size', cell: (d) => formatBytes(d.bytes), right: true },
                  {
                    header: 'Volume in use',
                    cell: (d) => (d.total > 0 ? <Progress label="Volume in use" value={d.total - d.usable} max={d.total} /> : UNKNOWN),
                    width: 180,
                  },
                  {
                    header: 'Free',
                    cell: (d) => (d.total > 0 ? `${formatBytes(d.usable)} of ${formatBytes(d.total)}` : UNKNOWN),
                    right: true,
                  },
                ]}
              />
            </Card>
            <SettingsTable path={`${base}/configs`} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
