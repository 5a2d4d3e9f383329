import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import {
  api,
  AtLeast,
  Checkbox,
  type Column,
  ErrorNotice,
  formatBytes,
  formatCount,
  FormDialog,
  type Incomplete,
  known,
  Loaded,
  Notice,
  type Paged,
  plural,
  Row,
  SelectField,
  Table,
  TextField,
  useGet,
} from '../ui';
import { nameOf, type Status } from './model';
import { Replicas } from './Replicas';
import { useThrottle } from './throttle';

interface Move {
  topic: string;
  partition: number;
  from: number[];
  to: number[];
  size: number;
}

interface Load {
  replicas: number;
  preferredLeaders: number;
  bytes: number;
}

interface BrokerChange {
  id: number;
  before: Load;
  after: Load;
}

interface Plan extends Incomplete {
  moves: Move[];
  total: number;
  brokers: BrokerChange[];
}

const GOALS = [
  { value: 'even', label: 'Even out all brokers' },
  { value: 'drain', label: 'Empty a broker' },
  { value: 'topic', label: 'Edit a topic’s replicas' },
];

const without = (ids: number[], excluded: number[]) => ids.filter((id) => !excluded.includes(id));

/** Returns the broker ids in a text, or none if it is not a list of different ids. */
function parseReplicas(text: string) {
  const words = text.split(/[\s,]+/).filter(Boolean);
  const ids = words.map(Number);
  return words.every((word) => /^\d{1,9}$/.test(word)) && new Set(ids).size === ids.length ? ids : [];
}

export function PlanDialog({ topic: linked, status, onClose }: { topic: string; status: Status; onClose: () => void }) {
  const [goal, setGoal] = useState(linked ? 'topic' : 'even');
  const [topic, setTopic] = useState(linked);
  const [drained, setDrained] = useState('');
  const [ignoreRacks, setIgnoreRacks] = useState(false);
  const throttle = useThrottle(status);
  const brokers = status.brokers.map((b) => b.id);
  const [edits, setEdits] = useState<Record<string, string>>({});

  // A plan reads the whole cluster, so it is not requested for a name that is half typed.
  const names = useGet<Paged<{ name: string }>>('/api/topics', { q: topic, internal: true }, { enabled: goal === 'topic', keep: true });
  const topics = known(names)?.rows.map((t) => t.name);
  const complete = goal === 'even' || (goal === 'drain' ? /^\d{1,9}$/.test(drained) : topics?.includes(topic) === true);
  const body = goal === 'topic' ? { topic } : { ignoreRacks, drain: goal === 'drain' ? [Number(drained)] : [] };
  const query = useQuery({
    queryKey: ['reassignment-plan', body],
    queryFn: ({ signal }) => api<Plan>('POST', '/api/reassignments/plan', { body, signal }),
    enabled: complete,
    gcTime: 0,
    refetchOnWindowFocus: false,
  });

  const textOf = (m: Move) => edits[nameOf(m)] ?? m.from.join(', ');
  const rows = (complete && query.isSuccess ? query.data.moves : []).map((m) =>
    goal === 'topic' ? { ...m, to: parseReplicas(textOf(m)) } : m,
  );
  const moves = rows.filter((m) => m.to.join() !== m.from.join());
  const valid = moves.length > 0 && moves.every((m) => m.to.length > 0);
  const shrinking = moves.filter((m) => m.to.length > 0 && m.to.length < m.from.length).length;
  const editor: Column<Move> = {
    header: 'New replicas',
    width: 170,
    cell: (m) => (
      <input
        aria-label={`New replicas of ${nameOf(m)}`}
        aria-invalid={m.to.length === 0 || undefined}
        value={textOf(m)}
        onChange={(event) => setEdits({ ...edits, [nameOf(m)]: event.target.value })}
      />
    ),
  };
  return (
    <FormDialog
      wide
      title="Plan a reassignment"
      submit="Start"
      danger={shrinking > 0}
      done="The reassignment has started."
      disabled={!valid || !throttle.valid}
      onConflict={throttle.reload}
      onClose={onClose}
      onSubmit={() => api('POST', '/api/reassignments', { body: { moves, rate: throttle.rate }, basis: throttle.basis })}
    >
      <Row>
        <SelectField label="Goal" value={goal} onChange={setGoal} options={GOALS} />
        {goal === 'drain' && (
          <TextField label="Broker id" value={drained} onChange={setDrained} list={brokers.map(String)} hint="It may be down." />
        )}
        {goal === 'topic' && <TextField label="Topic" value={topic} onChange={setTopic} list={topics} />}
        {throttle.field}
      </Row>
      {throttle.warning}
      {goal === 'topic' && <ErrorNotice error={names.error} retry={() => void names.refetch()} />}
      {goal !== 'topic' && <Checkbox label="Ignore racks" checked={ignoreRacks} onChange={setIgnoreRacks} />}
      {!complete ? (
        <p className="muted">Name {goal === 'topic' ? 'an existing topic' : 'a broker'} to see the plan.</p>
      ) : (
        <Loaded query={query}>
          {(plan) => (
            <>
              {plan.total > rows.length && (
                <Notice tone="warn" title={`These are the first ${formatCount(rows.length)} of ${plural(plan.total, 'partition')}`}>
                  <code>barnabas cluster rebalance</code> runs a plan of any size in batches.
                </Notice>
              )}
              <p role="status">
                <strong>{plural(moves.length, 'partition changes', 'partitions change')}</strong>, with{' '}
                <strong>
                  <AtLeast incomplete={plan.unknown !== undefined}>
                    {formatBytes(moves.reduce((sum, m) => sum + m.size * without(m.to, m.from).length, 0))}
                  </AtLeast>
                </strong>{' '}
                to copy.{' '}
                {goal === 'topic'
                  ? `The first replica is the preferred leader. The live brokers are ${brokers.join(', ')}.`
                  : moves.length === 0 && 'The replicas are already where this goal wants them.'}
              </p>
              {shrinking > 0 && (
                <Notice tone="warn">
                  This lowers the replication factor of {plural(shrinking, 'partition')}, and deletes the removed replicas.
                </Notice>
              )}
              {plan.brokers.length > 0 && <BrokerTable brokers={plan.brokers} />}
              {rows.length > 0 && (
                <Table
                  label="Moves"
                  rows={rows}
                  rowKey={nameOf}
                  columns={[
                    { header: 'Partition', cell: nameOf },
                    { header: 'Size', right: true, cell: (m) => formatBytes(m.size) },
                    { header: 'Replicas now', cell: (m) => m.from.join(', ') },
                    ...(goal === 'topic' ? [editor] : []),
                    {
                      header: 'Change',
                      cell: (m) =>
                        m.to.length === 0 ? (
                          <span className="field-error">List different broker ids.</span>
                        ) : (
                          <Replicas
                            replicas={[...m.to, ...without(m.from, m.to)]}
                            adding={without(m.to, m.from)}
                            removing={without(m.from, m.to)}
                          />
                        ),
                    },
                  ]}
                />
              )}
            </>
          )}
        </Loaded>
      )}
    </FormDialog>
  );
}

function BrokerTable({ brokers }: { brokers: BrokerChange[] }) {
  const column = (header: string, key: keyof Load, format: (n: number) => string): Column<BrokerChange> => ({
    header,
    right: true,
    cell: ({ before, after }) => (before[key] === after[key] ? format(after[key]) : `${format(before[key])} → ${format(after[key])}`),
  });
  return (
    <Table
      label="Brokers after the plan"
      rows={brokers}
      rowKey={(b) => b.id}
      columns={[
        { header: 'Broker', cell: (b) => b.id },
        column('Replicas', 'replicas', formatCount),
        column('Preferred leaders', 'preferredLeaders', formatCount),
        column('Size', 'bytes', formatBytes),
      ]}
    />
  );
}
