import { Ban, Plus } from 'lucide-react';
import { useState } from 'react';
import {
  api,
  Button,
  Confirm,
  Empty,
  ErrorNotice,
  formatBytes,
  formatCount,
  href,
  Link,
  Loaded,
  Notice,
  Page,
  type Paged,
  plural,
  Progress,
  Stat,
  Stats,
  Table,
  UNKNOWN,
  useAction,
  useGet,
  usePaging,
  useSearch,
} from '../ui';
import { PlanDialog } from './PlanDialog';
import { Replicas } from './Replicas';

interface Running {
  topic: string;
  partition: number;
  replicas: number[];
  adding: number[];
  removing: number[];
  bytes: number;
  copied: number;
}

interface Status extends Paged<Running> {
  bytes: number;
  copied: number;
  brokers: { id: number; throttle: number; removable: boolean }[];
  unpreferred: number;
}

const percent = ({ copied, bytes }: { copied: number; bytes: number }) => (bytes > 0 ? `${Math.floor((100 * copied) / bytes)}%` : UNKNOWN);

export function ReassignmentsPage() {
  // A link with ?topic=NAME opens the plan for that topic.
  const [topic, setTopic] = useSearch('topic');
  const [planning, setPlanning] = useState(topic !== '');
  const [cancelling, setCancelling] = useState<Running | 'all'>();
  const paging = usePaging();
  const query = useGet<Status>('/api/reassignments', paging.params, { every: 1000, keep: true });
  return (
    <Page
      title="Reassignments"
      actions={
        query.data && (
          <>
            {query.data.total > 0 && (
              <Button kind="danger" icon={Ban} writes onClick={() => setCancelling('all')}>
                Cancel all
              </Button>
            )}
            <Button kind="primary" icon={Plus} onClick={() => setPlanning(true)}>
              Plan a reassignment
            </Button>
          </>
        )
      }
    >
      <Loaded query={query}>
        {(status) => (
          <>
            <Figures status={status} />
            {status.total === 0 && <Leftovers status={status} />}
            <Table
              label="Running reassignments"
              rows={status.rows}
              rowKey={(r) => `${r.topic}/${r.partition}`}
              paging={paging}
              total={status.total}
              columns={[
                { header: 'Topic', cell: (r) => <Link to={href('topics', r.topic)}>{r.topic}</Link> },
                { header: 'Partition', right: true, width: 100, cell: (r) => r.partition },
                { header: 'Replicas', cell: (r) => <Replicas {...r} /> },
                {
                  header: 'Progress',
                  width: '28%',
                  cell: (r) => <Progress label={`Progress of ${r.topic}-${r.partition}`} value={r.copied} max={r.bytes} />,
                },
                { header: 'Copied', right: true, cell: (r) => `${formatBytes(r.copied)} of ${formatBytes(r.bytes)}` },
                {
                  header: '',
                  right: true,
                  cell: (r) => (
                    <Button kind="ghost" icon={Ban} label={`Cancel ${r.topic}-${r.partition}`} writes onClick={() => setCancelling(r)} />
                  ),
                },
              ]}
              empty={
                <Empty title="No reassignment is running">
                  Plan one to even out the brokers, to empty a broker, or to change the replicas of a topic.
                </Empty>
              }
            />
          </>
        )}
      </Loaded>
      {planning && query.data && (
        <PlanDialog
          topic={topic}
          brokers={query.data.brokers.map((b) => b.id)}
          onClose={() => {
            setPlanning(false);
            setTopic('');
          }}
        />
      )}
      {cancelling && (
        <Confirm
          title={
            cancelling === 'all' ? 'Cancel all reassignments' : `Cancel the reassignment of ${cancelling.topic}-${cancelling.partition}`
          }
          confirm="Stop moving"
          done="The reassignment was cancelled."
          onClose={() => setCancelling(undefined)}
          onConfirm={() =>
            api('POST', '/api/reassignments/cancel', {
              body: cancelling === 'all' ? { all: true } : { topic: cancelling.topic, partition: cancelling.partition },
            })
          }
        >
          A partition that is still moving returns to its previous replicas, and the data copied for it is deleted. This includes
          reassignments that other tools have started.
        </Confirm>
      )}
    </Page>
  );
}

function Figures({ status }: { status: Status }) {
  const throttled = status.brokers.filter((b) => b.throttle > 0);
  return (
    <Stats>
      <Stat label="Moving partitions" value={formatCount(status.total)} />
      <Stat label="Progress" value={percent(status)} hint={status.total > 0 && 'of the partitions that still move'} />
      <Stat label="Left to copy" value={formatBytes(status.bytes - status.copied)} />
      <Stat
        label="Throttle"
        value={throttled.length > 0 ? `${formatBytes(Math.min(...throttled.map((b) => b.throttle)))}/s` : 'None'}
        hint={throttled.length > 0 && `on ${plural(throttled.length, 'broker')}`}
      />
    </Stats>
  );
}

/** What remains to be done after the last reassignment has ended. */
function Leftovers({ status }: { status: Status }) {
  const release = useAction(() => api('DELETE', '/api/reassignments/throttles'), { done: 'The throttle was removed.' });
  const elect = useAction(() => api('POST', '/api/reassignments/elect'), { done: 'The preferred leaders were elected.' });
  return (
    <>
      <ErrorNotice error={release.error ?? elect.error} />
      {status.brokers.some((b) => b.removable) && (
        <Notice
          tone="warn"
          title="A throttle is still set"
          action={
            <Button writes disabled={release.isPending} onClick={() => release.mutate()}>
              Remove throttle
            </Button>
          }
        >
          Kafka keeps it after a reassignment, where it slows down replicas that have to catch up.
        </Notice>
      )}
      {status.unpreferred > 0 && (
        <Notice
          title={`${plural(status.unpreferred, 'partition is', 'partitions are')} not led by the preferred replica`}
          action={
            <Button writes disabled={elect.isPending} onClick={() => elect.mutate()}>
              Elect preferred leaders
            </Button>
          }
        >
          With auto.leader.rebalance.enable, the controller changes this within minutes.
        </Notice>
      )}
    </>
  );
}
