import type { UseQueryResult } from '@tanstack/react-query';
import {
  AtLeast,
  Badge,
  Chart,
  Columns,
  Empty,
  formatBytes,
  formatCount,
  formatDuration,
  href,
  known,
  Link,
  Page,
  Table,
  useGet,
  useSearch,
} from '../ui';
import { BackupCard } from './Backup';
import { Clients } from './Clients';
import { FindingsCard, Summary, useHealth } from './Health';
import { ReadingCard } from './Reading';
import { ReplicaMap } from './ReplicaMap';
import { StandbyCard } from './Standby';
import type { Cluster, Quorum, Rates, Throughput } from './types';

/** With more brokers, a chart shows their sum. */
const MAX_SERIES = 8;

export function OverviewPage() {
  const [filter, setFilter] = useSearch('q');
  const health = useHealth();
  const cluster = useGet<Cluster>('/api/overview', { q: filter }, { every: 1000, keep: true });
  const quorum = useGet<Quorum>('/api/quorum', undefined, { every: 2000 });
  const throughput = useGet<Throughput>('/api/throughput', undefined, { every: 2000 });
  return (
    <Page
      title="Overview"
      subtitle={
        cluster.data && (
          <>
            Cluster <code>{cluster.data.id}</code>
          </>
        )
      }
    >
      <Summary health={health} cluster={known(cluster)} quorum={known(quorum)} />
      <FindingsCard query={health} />
      <BackupCard />
      <StandbyCard />
      <Clients />
      <Columns>
        <RateChart title="Records written" query={throughput} field="records" format={(n) => `${formatCount(n)}/s`} />
        <RateChart title="Bytes written" query={throughput} field="bytes" format={(n) => `${formatBytes(n)}/s`} />
      </Columns>
      <ReplicaMap query={cluster} health={health} controller={known(quorum)?.leader} filter={filter} onFilter={setFilter} />
      <Columns>
        <QuorumCard query={quorum} />
        <Busiest query={throughput} />
      </Columns>
    </Page>
  );
}

const sum = (rates: Rates) => Object.values(rates).reduce((a, b) => a + b, 0);

function RateChart({
  title,
  query,
  field,
  format,
}: {
  title: string;
  query: UseQueryResult<Throughput>;
  field: 'records' | 'bytes';
  format: (n: number) => string;
}) {
  const samples = query.data?.samples ?? [];
  const rates = samples.map((sample) => sample[field]);
  const brokers = [...new Set(rates.flatMap((r) => Object.keys(r)))].sort((a, b) => Number(a) - Number(b));
  const series =
    brokers.length > MAX_SERIES || brokers.length === 0
      ? [{ label: 'All brokers', values: rates.map(sum) }]
      : brokers.map((id) => ({ label: `Broker ${id}`, values: rates.map((r) => r[id] ?? null) }));
  const unreported = brokers.length === 0 && samples.filter((sample) => Object.keys(sample.records).length > 0).length > 1;
  return (
    <ReadingCard
      title={title}
      query={query}
      actions={({ unknown }) =>
        brokers.length > 0 && (
          <b>
            <AtLeast incomplete={!!unknown}>{format(sum(rates.at(-1)!))}</AtLeast>
          </b>
        )
      }
    >
      {() =>
        unreported ? (
          <Empty title="The brokers report no sizes">This needs the permission to describe the cluster.</Empty>
        ) : (
          <Chart
            label={`${title} per second`}
            times={samples.map((s) => s.timeMs / 1000)}
            series={series}
            format={format}
            height={140}
            binary={field === 'bytes'}
          />
        )
      }
    </ReadingCard>
  );
}

function QuorumCard({ query }: { query: UseQueryResult<Quorum> }) {
  return (
    <ReadingCard
      title="Controller quorum"
      query={query}
      flush
      actions={({ epoch, highWatermark }) => (
        <span className="muted">
          Epoch {epoch} · offset {formatCount(highWatermark)} ·
        </span>
      )}
    >
      {({ leader, members }) => (
        <Table
          label="Controller quorum"
          rows={members}
          rowKey={(m) => `${m.id} ${m.voter}`}
          columns={[
            { header: 'Node', cell: (m) => m.id },
            {
              header: 'Role',
              cell: (m) =>
                m.id === leader && m.voter ? <Badge tone="info">Leader</Badge> : <Badge>{m.voter ? 'Follower' : 'Observer'}</Badge>,
            },
            { header: 'Lag', cell: (m) => formatCount(m.lag), right: true },
            { header: 'Since last fetch', cell: (m) => formatDuration(m.id === leader ? null : m.silentMs), right: true },
          ]}
        />
      )}
    </ReadingCard>
  );
}

function Busiest({ query }: { query: UseQueryResult<Throughput> }) {
  return (
    <ReadingCard title="Busiest topics" query={query} flush>
      {({ busiest, samples, unknown }) => (
        <Table
          label="Busiest topics"
          rows={busiest}
          rowKey={(t) => t.topic}
          columns={[
            { header: 'Topic', cell: (t) => <Link to={href('topics', t.topic)}>{t.topic}</Link> },
            { header: 'Records per second', cell: (t) => formatCount(t.records), right: true },
          ]}
          empty={
            unknown || query.error ? (
              <></>
            ) : samples.length > 0 ? (
              <Empty title="Nothing is being written">
                Open a <Link to="/topics">topic</Link> to produce a record.
              </Empty>
            ) : (
              <Empty title="Sampling">The rates appear in a few seconds.</Empty>
            )
          }
        />
      )}
    </ReadingCard>
  );
}
