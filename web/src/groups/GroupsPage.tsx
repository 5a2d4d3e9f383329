import { X } from 'lucide-react';
import {
  AtLeast,
  Badge,
  Button,
  Checkbox,
  Empty,
  formatCount,
  href,
  known,
  Link,
  Loaded,
  Notice,
  Page,
  type Paged,
  SearchBox,
  SelectField,
  Stat,
  Stats,
  Table,
  Toolbar,
  Unknown,
  useGet,
  usePaging,
  useSearch,
} from '../ui';
import { Lag, type LagBound, PERMITTED_ONLY, protocolOf, stateTone, StuckGap } from './model';

interface Row extends LagBound {
  id: string;
  type: string;
  protocol: string;
  state: string;
  members: number | null;
  stuck: boolean;
  topics: string[];
  topicCount: number;
}

interface List extends Paged<Row> {
  states: Record<string, number>;
  stuck: number;
  lag: number;
  pageOnly: boolean;
  groupsMissing: boolean;
  lagIncomplete: boolean;
  permittedOnly: boolean;
  stuckGap: string;
}

const REBALANCING = ['PreparingRebalance', 'CompletingRebalance', 'Assigning', 'Reconciling'];
const STATES = ['Stable', 'Empty', ...REBALANCING, 'NotReady'];

function Figures({ list: { states, stuck, lag, pageOnly, groupsMissing, lagIncomplete, permittedOnly } }: { list: List }) {
  const count = (names: string[]) => names.reduce((sum, name) => sum + (states[name] ?? 0), 0);
  const rebalancing = count(REBALANCING);
  const figure = (n: number, incomplete: boolean) => <AtLeast incomplete={incomplete}>{formatCount(n)}</AtLeast>;
  return (
    <Stats>
      <Stat label="Groups" value={figure(count(Object.keys(states)), groupsMissing)} />
      <Stat label="Stable" value={figure(count(['Stable']), groupsMissing)} />
      <Stat label="Rebalancing" value={figure(rebalancing, groupsMissing)} tone={rebalancing > 0 ? 'warn' : undefined} />
      <Stat label="Stuck" value={pageOnly ? <Unknown /> : figure(stuck, lagIncomplete)} tone={stuck > 0 ? 'bad' : undefined} />
      <Stat label="Total lag" value={pageOnly ? <Unknown /> : figure(lag, lagIncomplete)} hint={permittedOnly && PERMITTED_ONLY} />
    </Stats>
  );
}

const Topics = ({ row }: { row: Row }) => (
  <>
    {row.topics.map((topic, i) => (
      <span key={topic}>
        {i > 0 && ', '}
        <Link to={href('topics', topic)}>{topic}</Link>
      </span>
    ))}
    {row.topicCount > row.topics.length && <span className="muted"> and {formatCount(row.topicCount - row.topics.length)} more</span>}
  </>
);

export function GroupsPage() {
  const [q, setQ] = useSearch('q');
  const [state, setState] = useSearch('state');
  const [topic, setTopic] = useSearch('topic');
  const [stuck, setStuck] = useSearch('stuck');
  const paging = usePaging();
  const query = useGet<List>('/api/groups', { ...paging.params, q, state, topic, stuck: stuck === 'true' }, { every: 3000, keep: true });
  const current = known(query);
  return (
    <Page title="Consumer groups">
      {current && <Figures list={current} />}
      <Toolbar>
        <SearchBox label="Search groups and topics" value={q} onChange={setQ} />
        <SelectField label="State" value={state} onChange={setState} options={[{ value: '', label: 'All' }, ...STATES]} />
        <Checkbox label="Only stuck groups" checked={stuck === 'true'} onChange={(only) => setStuck(only ? 'true' : '')} />
        {topic && (
          <Button icon={X} title="Remove this filter" onClick={() => setTopic('')}>
            Topic: {topic}
          </Button>
        )}
      </Toolbar>
      <Loaded query={query}>
        {(list) => (
          <>
            {list.pageOnly && (
              <Notice>
                The cluster has so many groups that members, topics and lag are read only for this page, and cannot be sorted or searched.
              </Notice>
            )}
            <Table
              label="Groups"
              rows={list.rows}
              rowKey={(g) => g.id}
              paging={paging}
              total={list.total}
              columns={[
                { header: 'Group', sortKey: 'id', cell: (g) => <Link to={href('groups', g.id)}>{g.id || '(empty id)'}</Link> },
                {
                  header: 'State',
                  sortKey: 'state',
                  cell: (g) => (
                    <span className="nowrap">
                      <Badge tone={stateTone(g)}>{g.state || 'Unknown'}</Badge>
                      {g.uncommitted > 0 && g.lag === null && <Badge tone="warn">No commits</Badge>}
                      {g.beyondEnd > 0 && <Badge tone="warn">Offset beyond the end</Badge>}
                      {g.stuck && <Badge tone="bad">Stuck</Badge>}
                    </span>
                  ),
                },
                { header: 'Protocol', sortKey: 'type', cell: protocolOf },
                { header: 'Topics', cell: (g) => <Topics row={g} /> },
                { header: 'Members', sortKey: list.pageOnly ? undefined : 'members', right: true, cell: (g) => formatCount(g.members) },
                { header: 'Lag', sortKey: list.pageOnly ? undefined : 'lag', right: true, cell: (g) => <Lag of={g} /> },
              ]}
              empty={
                list.unknown ? (
                  <Empty title="No group is known">Some could not be read.</Empty>
                ) : q || state || topic || stuck ? (
                  <Empty title="No group matches">Change the search or the filters.</Empty>
                ) : (
                  <Empty title="No consumer groups">
                    A group appears when a consumer with a group.id starts, such as{' '}
                    <code>barnabas console-consumer --topic NAME --group readers</code>. Only groups that you may describe are listed.
                  </Empty>
                )
              }
            />
            {list.stuckGap && list.total > 0 && <StuckGap reason={list.stuckGap} />}
          </>
        )}
      </Loaded>
    </Page>
  );
}
