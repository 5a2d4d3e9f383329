import { Ban, Plus } from 'lucide-react';
import { useState } from 'react';
import {
  Badge,
  Button,
  Empty,
  formatBytes,
  formatCount,
  href,
  known,
  Link,
  Loaded,
  Notice,
  Page,
  plural,
  Progress,
  Stat,
  Stats,
  Table,
  UNKNOWN,
  Unknown,
  useGet,
  usePaging,
  useSearch,
} from '../ui';
import { CancelAllDialog, CancelDialog, ElectDialog, ReleaseDialog } from './confirmations';
import { nameOf, type Running, type Status } from './model';
import { PlanDialog } from './PlanDialog';
import { Replicas } from './Replicas';

const percent = ({ copied, bytes }: Status) => (bytes > 0 ? `${Math.floor((100 * copied) / bytes)}%` : UNKNOWN);

const DIALOGS = { cancelAll: CancelAllDialog, release: ReleaseDialog, elect: ElectDialog };

type Open = (dialog: keyof typeof DIALOGS) => void;

export function ReassignmentsPage() {
  // A link with ?topic=NAME opens the plan for that topic.
  const [topic, setTopic] = useSearch('topic');
  const [planning, setPlanning] = useState(topic !== '');
  const [cancelling, setCancelling] = useState<Running>();
  const [opened, setOpened] = useState<{ Dialog: typeof ElectDialog; seen: Status }>();
  const paging = usePaging();
  const query = useGet<Status>('/api/reassignments', paging.params, { every: 1000, keep: true });
  const current = known(query);
  const open: Open = (dialog) => setOpened(query.data && { Dialog: DIALOGS[dialog], seen: query.data });
  return (
    <Page
      title="Reassignments"
      actions={
        current && (
          <>
            {current.total > 0 && (
              <Button kind="danger" icon={Ban} writes onClick={() => open('cancelAll')}>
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
            <Obstacles status={status} />
            {status.total === 0 && <Leftovers status={status} open={open} />}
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
                  cell: (r) => <MoveProgress move={r} />,
                },
                {
                  header: 'Copied',
                  right: true,
                  cell: (r) => (r.sizesIncomplete ? <Unknown /> : `${formatBytes(r.copied)} of ${formatBytes(r.bytes)}`),
                },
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
          status={query.data}
          onClose={() => {
            setPlanning(false);
            setTopic('');
          }}
        />
      )}
      {cancelling && <CancelDialog move={cancelling} onClose={() => setCancelling(undefined)} />}
      {opened && <opened.Dialog seen={opened.seen} onClose={() => setOpened(undefined)} />}
    </Page>
  );
}

function Figures({ status }: { status: Status }) {
  const throttled = status.brokers.filter((b) => b.throttle !== null && b.throttle > 0).length;
  const unread = status.brokers.filter((b) => b.throttle === null).length;
  return (
    <Stats>
      <Stat label="Moving partitions" value={formatCount(status.total)} />
      <Stat
        label="Progress"
        value={status.sizesIncomplete ? <Unknown /> : percent(status)}
        hint={status.total > 0 && 'of the partitions that still move'}
      />
      <Stat label="Left to copy" value={status.sizesIncomplete ? <Unknown /> : formatBytes(status.bytes - status.copied)} />
      <Stat
        label="Throttle"
        value={throttled > 0 ? `${formatBytes(status.throttle)}/s` : unread > 0 ? <Unknown /> : 'None'}
        hint={throttled > 0 && `on ${unread > 0 ? 'at least ' : ''}${plural(throttled, 'broker')}`}
      />
    </Stats>
  );
}

const Obstacles = ({ status }: { status: Status }) =>
  Object.entries(status.obstacles).map(([reason, count]) => (
    <Notice key={reason} tone="bad" title={`${plural(count, 'move stands', 'moves stand')} still because ${reason}`}>
      A move continues by itself once that is repaired. Otherwise, cancel it.
    </Notice>
  ));

function MoveProgress({ move }: { move: Running }) {
  if (move.obstacle) return <Badge tone="bad">Waits: {move.obstacle}</Badge>;
  if (move.sizesIncomplete) return <Unknown />;
  return <Progress label={`Progress of ${nameOf(move)}`} value={move.copied} max={move.bytes} />;
}

/** What remains to be done after the last reassignment has ended. */
function Leftovers({ status, open }: { status: Status; open: Open }) {
  return (
    <>
      {status.brokers.some((b) => b.removable) && (
        <Notice
          tone="warn"
          title="A throttle is still set"
          action={
            <Button writes onClick={() => open('release')}>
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
            <Button writes onClick={() => open('elect')}>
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
