import { Pause, Play, RotateCw, Square, Trash2 } from 'lucide-react';
import { useState } from 'react';
import {
  api,
  Button,
  Card,
  Code,
  Confirm,
  Empty,
  ErrorNotice,
  href,
  known,
  Link,
  Loaded,
  navigate,
  Notice,
  Page,
  plural,
  Stat,
  Stats,
  Table,
  Tabs,
  UNKNOWN,
  useAction,
  useGet,
  useParams,
  useSession,
} from '../ui';
import { ConnectorForm } from './ConnectorForm';
import {
  capitalized,
  CLASS_KEY,
  type Condition,
  type Config,
  isStalled,
  lossLines,
  OWNER_KEY,
  problemOf,
  shortClass,
  TaskState,
} from './model';

interface Instance {
  id: number;
  state: string;
  worker_id: string;
  trace: string;
}

interface Connector {
  type: string;
  connector: Instance;
  tasks: Instance[];
  config: Config;
  topics: string[];
  condition: Condition;
  basis: string;
}

type Act = (action: { action: string; task?: number }) => void;

const SHOWN_TRACES = 10;

export function ConnectorPage() {
  const { name = '', tab = 'status' } = useParams();
  const { readOnly } = useSession();
  const [deleting, setDeleting] = useState<Connector>();
  const query = useGet<Connector>('/api/connectors/describe', { name }, { every: 1000 });
  const current = known(query);
  const action = useAction(
    (body: Parameters<Act>[0]) => api('POST', '/api/connectors/action', { params: { name }, body, basis: query.data?.basis }),
    {
      done: 'The workers have accepted the request.',
    },
  );
  const state = current?.connector.state;
  const halted = state === 'PAUSED' || state === 'STOPPED';
  return (
    <Page
      title={name}
      crumbs={[{ label: 'Connectors', to: '/connectors' }]}
      actions={
        state && (
          <>
            <Button icon={halted ? Play : Pause} writes onClick={() => action.mutate({ action: halted ? 'resume' : 'pause' })}>
              {halted ? 'Resume' : 'Pause'}
            </Button>
            <Button icon={Square} writes disabled={state === 'STOPPED'} onClick={() => action.mutate({ action: 'stop' })}>
              Stop
            </Button>
            <Button icon={RotateCw} writes onClick={() => action.mutate({ action: 'restart' })}>
              Restart
            </Button>
            <Button icon={Trash2} kind="ghost" writes onClick={() => setDeleting(current)}>
              Delete connector
            </Button>
          </>
        )
      }
    >
      <ErrorNotice error={action.error} />
      <Loaded query={query}>
        {(c) => (
          <>
            <Stats>
              <Stat label="State" value={c.condition.label} tone={current && c.condition.tone} />
              <Stat
                label="Running tasks"
                value={`${c.tasks.filter((t) => t.state === 'RUNNING').length} of ${c.tasks.length}`}
                tone={c.tasks.some((t) => t.state === 'FAILED' || isStalled(t)) ? 'bad' : undefined}
              />
              <Stat label="Type" value={capitalized(c.type)} hint={shortClass(c.config[CLASS_KEY] ?? '')} />
              {c.config[OWNER_KEY] && <Stat label="Owner" value={c.config[OWNER_KEY]} />}
              <Stat label="Worker" value={c.connector.worker_id || UNKNOWN} />
            </Stats>
            <Tabs
              current={tab}
              tabs={[
                { id: 'status', label: 'Status', to: href('connectors', name) },
                { id: 'config', label: 'Configuration', to: href('connectors', name, 'config') },
              ]}
            />
            {tab !== 'config' ? (
              <Status connector={c} act={action.mutate} />
            ) : readOnly ? (
              <Code label="Configuration" json>
                {JSON.stringify(c.config)}
              </Code>
            ) : (
              <ConnectorEditor name={name} latest={c} />
            )}
          </>
        )}
      </Loaded>
      {deleting && (
        <Confirm
          title="Delete connector"
          confirm="Delete"
          typed={name}
          done="The connector was deleted."
          onClose={() => setDeleting(undefined)}
          onConfirm={async () => {
            await api('DELETE', '/api/connectors', { params: { name }, basis: deleting.basis });
            navigate('/connectors');
          }}
        >
          Its tasks stop and its configuration is deleted. Its topics and offsets stay, so a new connector with this name continues where it
          ended.
        </Confirm>
      )}
    </Page>
  );
}

/** The form keeps the configuration with which it was filled, whatever later polls bring. */
function ConnectorEditor({ name, latest }: { name: string; latest: Connector }) {
  const [seen, setSeen] = useState(latest);
  return (
    <ConnectorForm
      key={seen.basis}
      existing={name}
      initial={seen.config}
      basis={seen.basis}
      onReload={latest.basis === seen.basis ? undefined : () => setSeen(latest)}
    />
  );
}

function Status({ connector: c, act }: { connector: Connector; act: Act }) {
  const instances = [{ ...c.connector, label: 'the connector' }, ...c.tasks.map((t) => ({ ...t, label: `task ${t.id}` }))];
  const failures = instances.filter((i) => i.state === 'FAILED');
  const stalled = instances.filter(isStalled);
  // Barnabas's worker restarts a task by itself after a failure that may pass, and reports its cause.
  const retrying = instances.filter((i) => i.state === 'RESTARTING' && i.trace !== '' && !isStalled(i));
  const waiting = instances.filter((i) => i.state === 'RUNNING' && i.trace.startsWith('retrying: '));
  const reporting = instances.filter((i) => problemOf(i) !== '' && ![...failures, ...stalled, ...retrying, ...waiting].includes(i));
  const losses = instances.flatMap((i) => lossLines(i).map((line) => `${i.label} ${line}`));
  return (
    <>
      {failures.length > 0 && (
        <Notice
          tone="bad"
          title={
            c.connector.state === 'FAILED' ? 'The connector has failed' : `${plural(failures.length, 'task has', 'tasks have')} failed`
          }
          action={
            <Button icon={RotateCw} writes onClick={() => act({ action: 'restart-failed' })}>
              Restart failed
            </Button>
          }
        >
          The worker does not try again by itself. Remove the cause and restart, or correct the configuration.
        </Notice>
      )}
      {stalled.length > 0 && (
        <Notice tone="bad" title={`No progress in ${stalled.map((i) => i.label).join(', ')}`}>
          The worker keeps trying. Remove the cause or correct the configuration. Records that were skipped are not delivered again.
        </Notice>
      )}
      {retrying.length > 0 && (
        <Notice tone="warn" title={`The worker keeps restarting ${retrying.map((i) => i.label).join(', ')}`}>
          The failure may pass by itself. If it does not, remove the cause or correct the configuration.
        </Notice>
      )}
      {reporting.slice(0, SHOWN_TRACES).map((i) => (
        <Notice key={i.label} tone="warn" title={`${capitalized(i.label)} reports a problem`}>
          {problemOf(i)}
        </Notice>
      ))}
      {c.connector.state === 'RUNNING' && c.tasks.length === 0 && (
        <Notice tone="warn" title="The connector has no tasks, so it copies nothing">
          It is still starting, or has found nothing to copy. If this lasts, check the tables, topics or files that its configuration
          selects.
        </Notice>
      )}
      {losses.length > 0 && (
        <Card title="Records that were not delivered as they were">
          <Code label="Skipped, dropped and altered records">{losses.join('\n')}</Code>
        </Card>
      )}
      {waiting.slice(0, SHOWN_TRACES).map((w) => (
        <Card key={w.label} title={`Retries of ${w.label}`}>
          <Code label={`Retries of ${w.label}`}>{w.trace}</Code>
        </Card>
      ))}
      {[...failures, ...stalled, ...retrying].slice(0, SHOWN_TRACES).map((f) => (
        <Card key={f.label} title={`Failure of ${f.label}`}>
          <Code label={`Failure of ${f.label}`}>{f.trace || 'The worker reports no cause. Its log has it.'}</Code>
        </Card>
      ))}
      <Card flush title="Tasks">
        <Table
          label="Tasks"
          rows={c.tasks}
          rowKey={(t) => t.id}
          columns={[
            { header: 'Task', width: 100, sort: (t) => t.id, cell: (t) => t.id },
            {
              header: 'State',
              sort: (t) => t.state,
              cell: (t) => <TaskState task={t} />,
            },
            { header: 'Worker', sort: (t) => t.worker_id, cell: (t) => t.worker_id },
            {
              header: '',
              right: true,
              cell: (t) => (
                <Button
                  kind="ghost"
                  icon={RotateCw}
                  label={`Restart task ${t.id}`}
                  writes
                  onClick={() => act({ action: 'restart-task', task: t.id })}
                />
              ),
            },
          ]}
          empty={
            <Empty title="No tasks">
              {c.connector.state === 'STOPPED'
                ? 'Resume the connector to start its tasks.'
                : 'Tasks appear when the connector has started and has work to do.'}
            </Empty>
          }
        />
      </Card>
      {c.topics.length > 0 && (
        <Table
          label="Topics"
          rows={c.topics.map((topic) => ({ topic }))}
          rowKey={({ topic }) => topic}
          columns={[{ header: 'Topics that it has used', cell: ({ topic }) => <Link to={href('topics', topic)}>{topic}</Link> }]}
        />
      )}
    </>
  );
}
