// What the group coordinators and Connect report about their clients. It is no part of the cluster's health.
import { StuckGap } from '../groups/model';
import { Columns, formatCount, href, Link, Notice, type Paged, plural, Table, useGet, useSession } from '../ui';
import { ReadingCard } from './Reading';

const SHOWN = 5;
const REFRESH_MS = 5000;

interface Groups extends Paged<{ id: string; lag: number | null }> {
  pageOnly: boolean;
  warning: string;
  stuckGap: string;
}

type Connectors = Paged<{ name: string; state: string; failed: number; stalled: number }>;

export function Clients() {
  const { connect } = useSession();
  if (!connect) return <StuckGroups />;
  return (
    <Columns>
      <StuckGroups />
      <FailedTasks />
    </Columns>
  );
}

const showAll = (to: string) => (list: Paged<unknown>) => list.total > SHOWN && <Link to={to}>Show all {formatCount(list.total)}</Link>;

function StuckGroups() {
  const query = useGet<Groups>('/api/groups', { stuck: true, sort: 'lag', desc: true, limit: SHOWN }, { every: REFRESH_MS });
  return (
    <ReadingCard title="Stuck groups" query={query} actions={showAll('/groups?stuck=true')}>
      {({ rows, pageOnly, warning, stuckGap, unknown }) => (
        <>
          <Table
            label="Stuck groups"
            rows={rows}
            rowKey={(g) => g.id}
            columns={[
              { header: 'Group', cell: (g) => <Link to={href('groups', g.id)}>{g.id || '(empty id)'}</Link> },
              { header: 'Lag', right: true, cell: (g) => formatCount(g.lag) },
            ]}
            empty={query.error || pageOnly || warning || unknown ? <></> : <p className="muted">No group is known to be stuck.</p>}
          />
          {(pageOnly || warning) && (
            <Notice tone="warn" title="This is incomplete">
              {pageOnly ? 'The cluster has too many groups to check them all here.' : warning}
            </Notice>
          )}
          {stuckGap && <StuckGap reason={stuckGap} />}
        </>
      )}
    </ReadingCard>
  );
}

function FailedTasks() {
  const query = useGet<Connectors>('/api/connectors', { troubled: true, limit: SHOWN }, { every: REFRESH_MS });
  return (
    <ReadingCard title="Failed tasks" query={query} actions={showAll('/connectors')}>
      {({ rows, unknown }) => (
        <Table
          label="Failed tasks"
          rows={rows}
          rowKey={(c) => c.name}
          columns={[
            { header: 'Connector', cell: (c) => <Link to={href('connectors', c.name)}>{c.name}</Link> },
            { header: 'Problem', cell: describeTrouble },
          ]}
          empty={query.error || unknown ? <></> : <p className="muted">No connector or task has failed.</p>}
        />
      )}
    </ReadingCard>
  );
}

function describeTrouble({ state, failed, stalled }: Connectors['rows'][number]) {
  const parts = [
    state === 'FAILED' && failed === 0 && 'Connector failed',
    failed > 0 && `${plural(failed, 'task')} failed`,
    stalled > 0 && `${plural(stalled, 'task')} stalled`,
  ];
  return parts.filter(Boolean).join(', ') || 'See the connector';
}
