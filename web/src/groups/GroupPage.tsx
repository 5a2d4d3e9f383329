import { RotateCcw, Trash2 } from 'lucide-react';
import { useState } from 'react';
import {
  api,
  Badge,
  Button,
  Card,
  Chart,
  type Column,
  Confirm,
  Empty,
  formatCount,
  formatDuration,
  href,
  Link,
  Loaded,
  navigate,
  Notice,
  Page,
  plural,
  Progress,
  SearchBox,
  SelectField,
  Stat,
  Stats,
  Table,
  Tabs,
  UNKNOWN,
  useGet,
  useParams,
  useSearch,
} from '../ui';
import { type Group, isShare, keyOf, type Member, type Partition, protocolOf, stateTone, type Why } from './model';
import { Rebalances } from './Rebalances';
import { ResetDialog } from './ResetDialog';
import { shareColumns, ShareFindings } from './shares';

export function GroupPage() {
  const { id = '', tab = 'partitions' } = useParams();
  const [dialog, setDialog] = useState<'reset' | 'delete'>();
  const query = useGet<Group>('/api/groups/describe', { group: id }, { every: 2200 });
  const why = useGet<Why>('/api/groups/why', { group: id }, { every: tab === 'rebalances' || isShare(query.data) ? 2200 : 10_000 });
  const group = query.data;
  const close = () => setDialog(undefined);
  return (
    <Page
      title={id || '(empty id)'}
      crumbs={[{ label: 'Consumer groups', to: '/groups' }]}
      actions={
        group && (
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
              <Stat label="State" value={g.state} tone={stateTone(g.state)} />
              <Stat label="Lag" value={formatCount(g.lag)} hint={`in ${plural(g.partitionCount, 'partition')}`} />
              <Stat label="Members" value={formatCount(g.members.length)} />
              <Stat label="Protocol" value={protocolOf(g)} hint={g.assignor && `${g.assignor} assignor`} />
              <Stat label="Coordinator" value={g.coordinator < 0 ? UNKNOWN : `Broker ${g.coordinator}`} />
            </Stats>
            <Findings group={g} stuck={why.data?.stuck ?? []} />
            {isShare(g) && why.data && <ShareFindings why={why.data} />}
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
              <Partitions group={g} why={why.data} />
            )}
          </>
        )}
      </Loaded>
      {dialog === 'reset' && group && <ResetDialog group={group} onClose={close} />}
      {dialog === 'delete' && (
        <Confirm
          title="Delete group"
          confirm="Delete"
          typed={id}
          done="The group was deleted."
          onClose={close}
          onConfirm={async () => {
            await api('DELETE', '/api/groups', { params: { group: id } });
            navigate('/groups');
          }}
        >
          {isShare(group)
            ? 'The group’s start offsets, acknowledgements and delivery counts are deleted. A consumer that uses this id again starts where the group’s share.auto.offset.reset says.'
            : 'The group’s committed offsets are deleted. A consumer that uses this id again starts where its auto.offset.reset says.'}
          {group?.type === 'Streams' && ' The application’s internal topics and local state remain.'}
        </Confirm>
      )}
    </Page>
  );
}

function Findings({ group, stuck }: { group: Group; stuck: Why['stuck'] }) {
  const [first] = stuck;
  return (
    <>
      {first && group.members.length > 0 && !group.findings.some((f) => f.tone === 'bad') && (
        <Notice tone="bad" title={`${plural(stuck.length, 'partition is', 'partitions are')} stuck`}>
          The group has members and unread records, but its offset of {first.topic}-{first.partition} has not moved for{' '}
          {formatDuration(first.stillSeconds * 1000)}. Check the member that owns it.
        </Notice>
      )}
      {group.findings.map((f) => (
        <Notice key={f.title} tone={f.tone} title={f.title}>
          {f.text}
        </Notice>
      ))}
    </>
  );
}

function Partitions({ group, why }: { group: Group; why?: Why }) {
  const [q, setQ] = useSearch('q');
  const [forgetting, setForgetting] = useState<string>();
  const stuckKeys = new Set(why?.stuck.map(keyOf));
  const owner = (p: Partition) => group.members[p.member];
  const most = Math.max(0, ...group.partitions.map((p) => p.lag ?? 0));
  const withOffsets = [...new Set(group.partitions.filter((p) => p.committed !== null).map((p) => p.topic))];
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
          <Button writes disabled={withOffsets.length === 0} onClick={() => setForgetting(withOffsets[0])}>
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
          { header: 'Lag', right: true, sort: (p) => p.lag ?? -1, cell: (p) => formatCount(p.lag) },
          {
            header: 'Relative lag',
            optional: true,
            width: 150,
            cell: (p) => <Progress label={`Lag of ${p.topic}-${p.partition}`} value={p.lag ?? 0} max={most} />,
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
      {forgetting !== undefined && (
        <Confirm
          title="Delete offsets"
          confirm="Delete"
          done="The offsets were deleted."
          onClose={() => setForgetting(undefined)}
          onConfirm={() => api('DELETE', '/api/groups/offsets', { params: { group: group.id, topic: forgetting } })}
        >
          <SelectField
            label="Topic"
            value={forgetting}
            onChange={setForgetting}
            options={withOffsets}
            hint={`The group forgets its position in this topic. ${isShare(group) ? 'It must have no members.' : 'No member may subscribe to it.'}`}
          />
        </Confirm>
      )}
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
const lagColumn: Column<Member> = { header: 'Lag', right: true, sort: (m) => m.lag, cell: (m) => formatCount(m.lag) };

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
      <Empty title="No members">
        {isShare(group)
          ? 'Start a share consumer with this group.id.'
          : 'Start a consumer with this group.id. The group keeps its offsets until they expire.'}
      </Empty>
    }
  />
);
