import { Ban } from 'lucide-react';
import { useState } from 'react';
import {
  api,
  Button,
  Card,
  Confirm,
  Empty,
  formatCount,
  formatDuration,
  formatTime,
  href,
  known,
  Link,
  Loaded,
  Page,
  Stat,
  Stats,
  Table,
  type Tone,
  UNKNOWN,
  useGet,
  useParams,
} from '../ui';

export interface Transaction {
  id: string;
  state: string;
  producerId: number;
  producerEpoch: number;
  coordinator: number;
  timeoutMs: number;
  /** 0 unless a transaction is open. */
  startedMs: number;
  openMs: number;
  partitionCount: number;
  basis: string;
  partitions?: { topic: string; partition: number; firstOffset: number | null; end: number | null }[];
}

/** A transaction that has used half of its timeout stands out. */
export const toneOf = (t: Transaction): Tone => (t.startedMs === 0 ? 'neutral' : 2 * t.openMs > t.timeoutMs ? 'warn' : 'info');

export function TransactionPage() {
  const { id = '' } = useParams();
  const query = useGet<Transaction>('/api/transactions/describe', { id }, { every: 2000 });
  // The dialog keeps the transaction that was shown, so that it never aborts a later one.
  const [aborting, setAborting] = useState<Transaction>();
  return (
    <Page
      title={id}
      crumbs={[{ label: 'Transactions', to: '/transactions' }]}
      actions={
        known(query)?.state === 'Ongoing' && (
          <Button icon={Ban} kind="danger" writes onClick={() => setAborting(query.data)}>
            Abort transaction
          </Button>
        )
      }
    >
      <Loaded query={query}>
        {(t) => (
          <>
            <Stats>
              <Stat label="State" value={t.state} tone={toneOf(t)} />
              <Stat
                label="Open for"
                value={t.startedMs ? formatDuration(t.openMs) : UNKNOWN}
                hint={t.startedMs > 0 && `since ${formatTime(t.startedMs)}`}
              />
              <Stat label="Timeout" value={formatDuration(t.timeoutMs)} />
              <Stat label="Producer id" value={t.producerId} hint={`epoch ${t.producerEpoch}`} />
              <Stat label="Coordinator" value={`Broker ${t.coordinator}`} />
            </Stats>
            <Card flush title="Partitions" actions={<span className="muted">A read_committed consumer stops at the first offset</span>}>
              <Table
                label="Partitions"
                rows={t.partitions ?? []}
                rowKey={(p) => `${p.topic}/${p.partition}`}
                columns={[
                  { header: 'Topic', cell: (p) => <Link to={href('topics', p.topic)}>{p.topic}</Link> },
                  { header: 'Partition', right: true, cell: (p) => p.partition },
                  { header: 'First offset', right: true, cell: (p) => formatCount(p.firstOffset) },
                  { header: 'Log end offset', right: true, cell: (p) => formatCount(p.end) },
                  {
                    header: 'Records held back',
                    right: true,
                    cell: (p) => formatCount(p.firstOffset === null || p.end === null ? null : Math.max(0, p.end - p.firstOffset)),
                  },
                ]}
                empty={<Empty title="No partitions">Partitions appear when the producer writes in a transaction.</Empty>}
              />
            </Card>
          </>
        )}
      </Loaded>
      {aborting && (
        <Confirm
          title="Abort transaction"
          confirm="Abort"
          done="The transaction was aborted."
          onClose={() => setAborting(undefined)}
          onConfirm={() => api('POST', '/api/transactions/abort', { body: { id, startedMs: aborting.startedMs }, basis: aborting.basis })}
        >
          Consumers with read_committed never see the records of this transaction. The producer of <strong>{id}</strong> is fenced and has
          to be restarted.
        </Confirm>
      )}
    </Page>
  );
}
