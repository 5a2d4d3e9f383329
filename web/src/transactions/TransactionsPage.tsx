import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import {
  api,
  Badge,
  Button,
  Checkbox,
  Confirm,
  Empty,
  formatCount,
  formatDuration,
  href,
  type Incomplete,
  Link,
  Loaded,
  Notice,
  Page,
  type Paged,
  plural,
  SearchBox,
  setSearch,
  Table,
  Tabs,
  TextField,
  Toolbar,
  UNKNOWN,
  useGet,
  usePaging,
  useSearch,
} from '../ui';
import { toneOf, type Transaction } from './TransactionPage';

function addressOf(params: Record<string, string>) {
  const search = new URLSearchParams(Object.entries(params).filter(([, value]) => value !== ''));
  return search.size > 0 ? `/transactions?${search}` : '/transactions';
}

export function TransactionsPage() {
  const [view] = useSearch('view', 'open');
  const [topic] = useSearch('topic');
  return (
    <Page title="Transactions" subtitle="An open transaction holds back read_committed consumers and compaction in its partitions.">
      <Tabs
        current={view}
        tabs={[
          { id: 'open', label: 'Open', to: addressOf({ topic }) },
          { id: 'hanging', label: 'Hanging', to: addressOf({ view: 'hanging', topic }) },
        ]}
      />
      {view === 'hanging' ? <HangingSearch /> : <Open />}
    </Page>
  );
}

function Open() {
  const [q, setQ] = useSearch('q');
  const [all, setAll] = useSearch('all');
  const [topic, setTopic] = useSearch('topic');
  const paging = usePaging();
  const query = useGet<Paged<Transaction>>('/api/transactions', { ...paging.params, q, topic, all }, { every: 2000, keep: true });
  return (
    <>
      <Toolbar>
        <SearchBox label="Search transactional ids" value={q} onChange={setQ} />
        <TextField label="Topic" placeholder="All topics" value={topic} onChange={setTopic} />
        <Checkbox label="Show ids without an open transaction" checked={all === 'true'} onChange={(on) => setAll(on ? 'true' : '')} />
      </Toolbar>
      <Loaded query={query}>
        {(list) => (
          <Table
            label="Transactions"
            rows={list.rows}
            rowKey={(t) => t.id}
            paging={paging}
            total={list.total}
            columns={[
              { header: 'Transactional id', cell: (t) => <Link to={href('transactions', t.id)}>{t.id}</Link> },
              { header: 'State', cell: (t) => <Badge tone={toneOf(t)}>{t.state}</Badge> },
              { header: 'Open for', right: true, cell: (t) => (t.startedMs ? formatDuration(t.openMs) : UNKNOWN) },
              { header: 'Timeout', right: true, cell: (t) => formatDuration(t.timeoutMs) },
              { header: 'Partitions', right: true, cell: (t) => formatCount(t.partitionCount) },
              { header: 'Producer id', right: true, cell: (t) => t.producerId },
              { header: 'Coordinator', right: true, cell: (t) => t.coordinator },
            ]}
            empty={
              <Empty title={list.unknown ? 'No transaction is known' : q || topic ? 'No transaction matches' : 'No open transactions'}>
                Only ids that you may describe are listed. If read_committed consumers are blocked all the same, search for a{' '}
                <Link to={addressOf({ view: 'hanging', topic })}>hanging transaction</Link>.
              </Empty>
            }
          />
        )}
      </Loaded>
    </>
  );
}

interface Hanging {
  topic: string;
  partition: number;
  producerId: number;
  firstOffset: number;
  idleMs: number;
}

function HangingSearch() {
  const [topic] = useSearch('topic');
  const [minutes] = useSearch('minutes', '15');
  const [draft, setDraft] = useState({ topic, minutes });
  const [aborting, setAborting] = useState<Hanging>();
  // A search asks every partition, so it is repeated only on request.
  const query = useQuery({
    queryKey: ['hanging', topic, minutes],
    queryFn: ({ signal }) =>
      api<Incomplete & { rows: Hanging[]; searched: number; unconfirmed: boolean }>('GET', '/api/transactions/hanging', {
        params: { topic, minutes },
        signal,
      }),
    refetchOnWindowFocus: false,
  });
  return (
    <>
      <form
        className="toolbar"
        onSubmit={(event) => {
          event.preventDefault();
          if (draft.topic === topic && draft.minutes === minutes) void query.refetch();
          else setSearch(draft);
        }}
      >
        <TextField label="Topic" placeholder="All topics" value={draft.topic} onChange={(value) => setDraft({ ...draft, topic: value })} />
        <TextField
          label="Idle minutes"
          type="number"
          min={0}
          required
          value={draft.minutes}
          onChange={(value) => setDraft({ ...draft, minutes: value })}
        />
        <Button type="submit">Search</Button>
      </form>
      <Loaded query={query}>
        {(found) => (
          <>
            {found.unconfirmed && (
              <Notice tone="warn" title="These transactions may be live">
                The console aborts one only if it can establish that no coordinator knows it.
              </Notice>
            )}
            <Table
              label="Hanging transactions"
              rows={found.rows}
              rowKey={(h) => `${h.topic}/${h.partition}/${h.producerId}`}
              columns={[
                { header: 'Topic', cell: (h) => <Link to={href('topics', h.topic)}>{h.topic}</Link> },
                { header: 'Partition', right: true, cell: (h) => h.partition },
                { header: 'Producer id', right: true, cell: (h) => h.producerId },
                { header: 'First offset', right: true, cell: (h) => formatCount(h.firstOffset) },
                { header: 'Idle for', right: true, cell: (h) => formatDuration(h.idleMs) },
                {
                  header: '',
                  right: true,
                  cell: (h) => (
                    <Button kind="danger" writes disabled={found.unconfirmed} onClick={() => setAborting(h)}>
                      Abort
                    </Button>
                  ),
                },
              ]}
              empty={
                <Empty
                  title={`No hanging transactions in ${plural(found.searched, 'partition')}${found.unknown ? ' that could be read' : ''}`}
                >
                  A hanging transaction is open in a partition although no coordinator knows it, so it never times out. Lower the idle time
                  to find recent ones.
                </Empty>
              }
            />
          </>
        )}
      </Loaded>
      {aborting && (
        <Confirm
          title="Abort hanging transaction"
          confirm="Abort"
          done="The transaction was aborted."
          onClose={() => setAborting(undefined)}
          onConfirm={() => api('POST', '/api/transactions/hanging/abort', { body: aborting })}
        >
          An abort marker is written to {aborting.topic}-{aborting.partition}. Consumers with read_committed never see the records of
          producer {aborting.producerId} from offset {aborting.firstOffset} on.
        </Confirm>
      )}
    </>
  );
}
