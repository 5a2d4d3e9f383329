import { RotateCcw, Trash2 } from 'lucide-react';
import { useState } from 'react';
import {
  Badge,
  Button,
  Card,
  Chart,
  type Column,
  Empty,
  formatCount,
  href,
  known,
  Link,
  Loaded,
  Missing,
  Page,
  plural,
  Progress,
  SearchBox,
  Stat,
  Stats,
  Table,
  Tabs,
  UNKNOWN,
  Unknown,
  useGet,
  useParams,
  useSearch,
} from '../ui';
import { DeleteGroupDialog, DeleteOffsetsDialog, topicsWithOffsets } from './DeleteDialogs';
import { Findings } from './Findings';
import { type Group, isShare, keyOf, Lag, type Member, type Partition, PERMITTED_ONLY, protocolOf, stateTone, type Why } from './model';
import { Rebalances } from './Rebalances';
import { ResetDialog } from './ResetDialog';
import { shareColumns, ShareFindings } from './shares';

export function GroupPage() {
  const { id = '', tab = 'partitions' } = useParams();
  const [dialog, setDialog] = useState<'reset' | 'delete' | 'forget'>();
  const query = useGet<Group>('/api/groups/describe', { group: id }, { every: 2200 });
  const why = useGet<Why>('/api/groups/why', { group: id }, { every: tab === 'rebalances' || isShare(query.data) ? 2200 : 10_000 });
  // A dialog stays open if a refresh fails. Its basis protects the change.
  const group = query.data;
  const report = known(why);
  const close = () => setDialog(undefined);
  return (
    <Page
      title={id || '(empty id)'}
      crumbs={[{ label: 'Consumer groups', to: '/groups' }]}
      actions={
        known(query) && (
          <>
            <Button icon={RotateCcw} onClick={() => setDialog('reset')}>
              Reset offsets
            </Button>
            <Button icon={Trash2} kind="ghost" writes onClick={() => setDialog('delete')}>
              Delete group
            </Button>
          </>
        )
      }
    >
      <Loaded query={query}>
        {(g) => (
          <>
            <Stats>
              <Stat label="State" value={g.state} tone={toneOf(g)} />
              <Stat
                label="Lag"
                value={<Lag of={g} />}
                hint={
                  <>
                    in {plural(g.partitionCount, 'partition')}
                    {g.permittedOnly && <div>{PERMITTED_ONLY}</div>}
                  </>
                }
              />
              <Stat label="Members" value={g.coordinator < 0 ? <Unknown /> : formatCount(g.members.length)} />
              <Stat label="Protocol" value={protocolOf(g)} hint={g.assignor && `${g.assignor} assignor`} />
              <Stat label="Coordinator" value={g.coordinator < 0 ? UNKNOWN : `Broker ${g.coordinator}`} />
            </Stats>
            <Findings group={g} stuck={report?.stuck} />
            {why.error && tab !== 'rebalances' && (
              <Missing from={{ unknown: [{ what: 'the coordinator’s report', reason: why.error.message }] }} />
            )}
            {isShare(g) && report && <ShareFindings why={report} />}
            {g.history.times.length > 0 && (
              <Card title="Lag over time" actions={<span className="muted">Sampled while a groups page is open</span>}>
                <Chart
                  label="Lag over time"
                  height={130}
                  times={g.history.times}
                  series={[{ label: isShare(g) ? 'Unfinished records' : 'Offsets behind', values: g.history.lag }]}
                />
              </Card>
            )}
            <Tabs
              current={tab}
              tabs={['Partitions', 'Members', 'Rebalances'].map((label) => ({
                id: label.toLowerCase(),
                label,
                to: href('groups', id, label.toLowerCase()),
              }))}
            />
            {tab === 'members' ? (
              <Members group={g} />
            ) : tab === 'rebalances' ? (
              <Loaded query={why}>{(w) => <Rebalances why={w} />}</Loaded>
            ) : (
              <Partitions group={g} why={report} onForget={() => setDialog('forget')} />
            )}
          </>
        )}
      </Loaded>
      {dialog === 'reset' && group && <ResetDialog group={group} onClose={close} />}
      {dialog === 'delete' && group && <DeleteGroupDialog group={group} onClose={close} />}
      {dialog === 'forget' && group && <DeleteOffsetsDialog group={group} onClose={close} />}
    </Page>
  );
}

const toneOf = (g: Group) => (g.findings.some((f) => f.tone !== 'info') ? 'warn' : stateTone(g));

function Partitions({ group, why, onForget }: { group: Group; why?: Why; onForget: () => void }) {
  const [q, setQ] = useSearch('q');
  const stuckKeys = new Set(why?.stuck.map(keyOf));
  const owner = (p: Partition) => group.members[p.member];
  const most = Math.max(0, ...group.partitions.map((p) => p.lag ?? 0));
  const ownerColumns: Column<Partition>[] = [
    {
      header: 'Member',
      sort: (p) => p.member,
      cell: (p) => (
        <>
          {owner(p)?.clientId} <span className="muted">{owner(p)?.host ?? 'none'}</span>{' '}
          {p.leaderless && <Badge tone="bad">No leader</Badge>}
          {stuckKeys.has(keyOf(p)) && owner(p) && <Badge tone="bad">Stuck</Badge>}
        </>
      ),
    },
    { header: 'Committed offset', right: true, sort: (p) => p.committed ?? -1, cell: (p) => formatCount(p.committed) },
  ];
  return (
    <Card
      flush
      title={
        group.partitionCount > group.partitions.length
          ? `The ${formatCount(group.partitions.length)} partitions with the most lag`
          : 'Offsets'
      }
      actions={
        <>
          <SearchBox label="Search topics" value={q} onChange={setQ} />
          <Button writes disabled={topicsWithOffsets(group).length === 0} onClick={onForget}>
            Delete offsets
          </Button>
        </>
      }
    >
      <Table
        label="Partitions"
        rows={group.partitions.filter((p) => p.topic.toLowerCase().includes(q.toLowerCase()))}
        rowKey={keyOf}
        columns={[
          { header: 'Topic', sort: (p) => p.topic, cell: (p) => <Link to={href('topics', p.topic)}>{p.topic}</Link> },
          { header: 'Partition', right: true, width: 100, sort: (p) => p.partition, cell: (p) => p.partition },
          ...(isShare(group) ? shareColumns(why) : ownerColumns),
          { header: 'Log end offset', right: true, sort: (p) => p.end ?? -1, cell: (p) => formatCount(p.end) },
          {
            header: 'Lag',
            right: true,
            sort: (p) => (p.lagUnknown ? Number.MAX_VALUE : (p.lag ?? -1)),
            cell: (p) => (p.lagUnknown ? <Unknown /> : formatCount(p.lag)),
          },
          {
            header: 'Relative lag',
            optional: true,
            width: 150,
            cell: (p) => p.lag !== null && <Progress label={`Lag of ${p.topic}-${p.partition}`} value={p.lag} max={most} />,
          },
        ]}
        empty={
          q ? (
            <Empty title="No topic matches">Change the search.</Empty>
          ) : (
            <Empty title="No offsets">
              Partitions appear when members get them or commit offsets. Reset offsets sets a starting point.
            </Empty>
          )
        }
      />
    </Card>
  );
}

/** Writes 0, 1, 2, 5 as "0–2, 5". */
function ranges(numbers: number[]) {
  const runs: [number, number][] = [];
  for (const n of numbers.toSorted((a, b) => a - b)) {
    const last = runs.at(-1);
    if (last?.[1] === n - 1) last[1] = n;
    else runs.push([n, n]);
  }
  return runs.map(([from, to]) => (from === to ? from : `${from}–${to}`)).join(', ');
}

const SHOWN_TOPICS = 10;

function Assignment({ member }: { member: Member }) {
  const topics = Object.entries(member.assignment);
  return (
    <>
      {topics.length === 0 && <span className="muted">none</span>}
      {topics.slice(0, SHOWN_TOPICS).map(([topic, partitions]) => (
        <div key={topic}>
          <Link to={href('topics', topic)}>{topic}</Link>: {ranges(partitions)}
        </div>
      ))}
      {topics.length > SHOWN_TOPICS && <div className="muted">and {plural(topics.length - SHOWN_TOPICS, 'more topic')}</div>}
      {member.revoking > 0 && <Badge tone="warn">Giving up {plural(member.revoking, 'partition')}</Badge>}
    </>
  );
}

const SHOWN_TASKS = 24;

function Tasks({ member: { tasks } }: { member: Member }) {
  const roles = Object.entries({ Active: tasks?.active ?? [], Standby: tasks?.standby ?? [], 'Warm-up': tasks?.warmup ?? [] }).filter(
    ([, names]) => names.length > 0,
  );
  return (
    <>
      {roles.length === 0 && <span className="muted">none</span>}
      {roles.map(([role, names]) => (
        <div key={role}>
          {role}: {names.slice(0, SHOWN_TASKS).join(', ')}
          {names.length > SHOWN_TASKS && <span className="muted"> and {formatCount(names.length - SHOWN_TASKS)} more</span>}
        </div>
      ))}
    </>
  );
}

const tasksColumn: Column<Member> = { header: 'Tasks', cell: (m) => <Tasks member={m} /> };
const lagColumn: Column<Member> = {
  header: 'Lag',
  right: true,
  sort: (m) => (m.lagIncomplete ? Number.MAX_VALUE : m.lag),
  cell: (m) => <Lag of={{ ...m, minLag: m.lag }} />,
};

const Members = ({ group }: { group: Group }) => (
  <Table
    label="Members"
    rows={group.members}
    rowKey={(m) => m.id}
    columns={[
      { header: 'Client id', sort: (m) => m.clientId, cell: (m) => m.clientId },
      { header: 'Host', sort: (m) => m.host, cell: (m) => <span className="nowrap">{m.host}</span> },
      {
        header: 'Member id',
        cell: (m) => (
          <>
            <span className="mono">{m.id}</span>
            {m.instanceId && <div className="muted">Static, as {m.instanceId}</div>}
            {m.tasks && <div className="muted">Process {m.tasks.process}</div>}
          </>
        ),
      },
      ...(group.type === 'Streams' ? [tasksColumn] : []),
      { header: 'Assigned partitions', cell: (m) => <Assignment member={m} /> },
      // The members of a share group read the same partitions, so none has a lag of its own.
      ...(isShare(group) ? [] : [lagColumn]),
    ]}
    empty={
      group.coordinator < 0 ? (
        <Empty title="The members are unknown" />
      ) : (
        <Empty title="No members">
          {isShare(group)
            ? 'Start a share consumer with this group.id.'
            : 'Start a consumer with this group.id. The group keeps its offsets until they expire.'}
        </Empty>
      )
    }
  />
);
