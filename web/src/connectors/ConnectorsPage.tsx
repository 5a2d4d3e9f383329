import { ArrowDownToLine, ArrowUpFromLine, Plus } from 'lucide-react';
import {
  Badge,
  Button,
  Card,
  Empty,
  formatCount,
  href,
  known,
  Link,
  Loaded,
  navigate,
  Page,
  type Paged,
  SearchBox,
  Stat,
  Stats,
  Table,
  Toolbar,
  useGet,
  usePaging,
  useSearch,
  useSession,
} from '../ui';
import { ConnectorForm } from './ConnectorForm';
import { capitalized, CLASS_KEY, type Condition, shortClass } from './model';

interface Row {
  name: string;
  type: string;
  class: string;
  owner: string;
  condition: Condition;
  tasks: number;
  running: number;
  restarting: number;
  failed: number;
  stalled: number;
  skipping: number;
  altering: number;
}

interface List extends Paged<Row> {
  connectors: number;
  failing: number;
  tasks: number;
  failedTasks: number;
  stalledTasks: number;
}

// Creation is in the query string, because any path segment could be the name of a connector.
const NEW = '/connectors?view=new';
const CRUMBS = [{ label: 'Connectors', to: '/connectors' }];

export function ConnectorsPage() {
  const { connect } = useSession();
  const [view] = useSearch('view');
  const [className] = useSearch('class');
  if (!connect)
    return (
      <Page title="Connectors">
        <Empty title="The console knows no Connect cluster">
          Start the console with <code>--connect-url</code>. <code>barnabas connect-distributed</code> runs a worker.
        </Empty>
      </Page>
    );
  if (view !== 'new') return <Connectors />;
  if (className === '') return <Plugins />;
  return (
    <Page title={`New ${shortClass(className)}`} crumbs={[...CRUMBS, { label: 'New connector', to: NEW }]}>
      <ConnectorForm key={className} initial={{ [CLASS_KEY]: className }} />
    </Page>
  );
}

function Connectors() {
  const [q, setQ] = useSearch('q');
  const paging = usePaging();
  const query = useGet<List>('/api/connectors', { ...paging.params, q }, { every: 3000, keep: true });
  const all = known(query);
  return (
    <Page
      title="Connectors"
      actions={
        <Button kind="primary" icon={Plus} writes onClick={() => navigate(NEW)}>
          New connector
        </Button>
      }
    >
      {all && (
        <Stats>
          <Stat label="Connectors" value={formatCount(all.connectors)} />
          <Stat label="With failures" value={formatCount(all.failing)} tone={all.failing > 0 ? 'bad' : undefined} />
          <Stat label="Tasks" value={formatCount(all.tasks)} />
          <Stat label="Failed tasks" value={formatCount(all.failedTasks)} tone={all.failedTasks > 0 ? 'bad' : undefined} />
          <Stat label="Stalled tasks" value={formatCount(all.stalledTasks)} tone={all.stalledTasks > 0 ? 'bad' : undefined} />
        </Stats>
      )}
      <Toolbar>
        <SearchBox label="Search connectors" value={q} onChange={setQ} />
      </Toolbar>
      <Loaded query={query}>
        {(list) => (
          <Table
            label="Connectors"
            rows={list.rows}
            rowKey={(c) => c.name}
            paging={paging}
            total={list.total}
            columns={[
              { header: 'Connector', cell: (c) => <Link to={href('connectors', c.name)}>{c.name}</Link> },
              ...(list.rows.some((c) => c.owner) ? [{ header: 'Owner', cell: (c: Row) => c.owner || 'Administrators' }] : []),
              { header: 'State', cell: (c) => <Badge tone={c.condition.tone}>{c.condition.label}</Badge> },
              { header: 'Type', cell: (c) => capitalized(c.type) },
              { header: 'Class', cell: (c) => <span title={c.class}>{shortClass(c.class)}</span> },
              {
                header: 'Running tasks',
                right: true,
                cell: (c) => (
                  <>
                    {c.stalled > 0 && <Badge tone="bad">{c.stalled} stalled</Badge>}
                    {c.skipping > 0 && <Badge tone="warn">Skipped records</Badge>}
                    {c.altering > 0 && <Badge tone="info">Altered records</Badge>}
                    {c.restarting > 0 && <Badge tone="warn">{c.restarting} restarting</Badge>}
                    {c.failed > 0 && <Badge tone="bad">{c.failed} failed</Badge>} {c.running} of {c.tasks}
                  </>
                ),
              },
            ]}
            empty={
              q ? (
                <Empty title="No connector matches">Change the search.</Empty>
              ) : (
                <Empty title="No connectors">
                  A connector copies data between Kafka and another system. New connector lists those that the workers have.
                </Empty>
              )
            }
          />
        )}
      </Loaded>
    </Page>
  );
}

function Plugins() {
  const query = useGet<{ class: string; type: string; version: string }[]>('/api/connectors/plugins');
  const kinds = [
    { type: 'source', title: 'Sources write to Kafka', Icon: ArrowDownToLine },
    { type: 'sink', title: 'Sinks read from Kafka', Icon: ArrowUpFromLine },
  ];
  return (
    <Page title="New connector" crumbs={CRUMBS} subtitle="Choose one of the classes that the workers have.">
      <Loaded query={query}>
        {(plugins) =>
          kinds.map(({ type, title, Icon }) => (
            <Card key={type} title={title}>
              {!plugins.some((p) => p.type === type) && (
                <p className="muted">The workers have no such connector. Install one on each of them.</p>
              )}
              <div className="plugins">
                {plugins
                  .filter((p) => p.type === type)
                  .map((p) => (
                    <Link key={`${p.class} ${p.version}`} to={`${NEW}&class=${encodeURIComponent(p.class)}`}>
                      <Icon size={18} aria-hidden />
                      <strong>{shortClass(p.class)}</strong>
                      <small>{p.class.slice(0, Math.max(0, p.class.lastIndexOf('.'))) || p.version}</small>
                    </Link>
                  ))}
              </div>
            </Card>
          ))
        }
      </Loaded>
    </Page>
  );
}
