import type { UseQueryResult } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { StuckGap } from '../groups/model';
import { Badge, Card, Columns, formatCount, href, Link, type Paged, plural, Table, useGet, useSession } from '../ui';

const SHOWN = 5;
const REFRESH_MS = 5000;

interface Groups extends Paged<{ id: string; lag: number | null }> {
  pageOnly: boolean;
  warning: string;
  stuckGap: string;
}

type Connectors = Paged<{ name: string; state: string; failed: number; stalled: number }>;

/** The consumers and connectors that do not work although the brokers may be healthy. */
export function Attention() {
  const { connect } = useSession();
  const groups = useGet<Groups>('/api/groups', { stuck: true, sort: 'lag', desc: true, limit: SHOWN }, { every: REFRESH_MS });
  const connectors = useGet<Connectors>('/api/connectors', { troubled: true, limit: SHOWN }, { every: REFRESH_MS, enabled: connect });
  if (!connect) return <StuckGroups query={groups} />;
  return (
    <Columns>
      <StuckGroups query={groups} />
      <FailedTasks query={connectors} />
    </Columns>
  );
}

/** A result that could not be read is unknown, never "none". */
function Findings<T extends Paged<unknown>>({
  title,
  query,
  all,
  children,
}: {
  title: string;
  query: UseQueryResult<T>;
  all: string;
  children: (data: T) => ReactNode;
}) {
  const total = query.error ? 0 : (query.data?.total ?? 0);
  return (
    <Card title={title} actions={total > SHOWN && <Link to={all}>Show all {formatCount(total)}</Link>}>
      {query.error ? (
        <p>
          <Badge tone="warn">Unknown</Badge> {query.error.message}
        </p>
      ) : query.data ? (
        children(query.data)
      ) : (
        <p className="muted">Checking…</p>
      )}
    </Card>
  );
}

const StuckGroups = ({ query }: { query: UseQueryResult<Groups> }) => (
  <Findings title="Stuck groups" query={query} all="/groups?stuck=true">
    {({ rows, pageOnly, warning, stuckGap }) => (
      <>
        <Table
          label="Stuck groups"
          rows={rows}
          rowKey={(g) => g.id}
          columns={[
            { header: 'Group', cell: (g) => <Link to={href('groups', g.id)}>{g.id || '(empty id)'}</Link> },
            { header: 'State', cell: () => <Badge tone="bad">Stuck</Badge> },
            { header: 'Lag', right: true, cell: (g) => formatCount(g.lag) },
          ]}
          empty={!pageOnly && !warning ? <p className="muted">No group is known to be stuck.</p> : <></>}
        />
        {(pageOnly || warning) && (
          <p>
            <Badge tone="warn">Incomplete</Badge> {pageOnly ? 'The cluster has too many groups to check them all here.' : warning}
          </p>
        )}
        {stuckGap && <StuckGap reason={stuckGap} />}
      </>
    )}
  </Findings>
);

const FailedTasks = ({ query }: { query: UseQueryResult<Connectors> }) => (
  <Findings title="Failed tasks" query={query} all="/connectors">
    {({ rows }) => (
      <Table
        label="Failed tasks"
        rows={rows}
        rowKey={(c) => c.name}
        columns={[
          { header: 'Connector', cell: (c) => <Link to={href('connectors', c.name)}>{c.name}</Link> },
          {
            header: 'State',
            cell: (c) => (
              <>
                {c.state === 'FAILED' && <Badge tone="bad">Connector failed</Badge>}
                {c.failed > 0 && <Badge tone="bad">{plural(c.failed, 'task')} failed</Badge>}
                {c.stalled > 0 && <Badge tone="warn">{plural(c.stalled, 'task')} stalled</Badge>}
              </>
            ),
          },
        ]}
        empty={<p className="muted">No connector or task has failed.</p>}
      />
    )}
  </Findings>
);
