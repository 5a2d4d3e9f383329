import { Badge, Empty, formatDuration, formatTime, plural, Table } from '../ui';
import type { Rebalance, Why } from './model';

/** Each cause that a coordinator reports, and what to do if it keeps coming. */
const CAUSES: Record<string, [string, string?]> = {
  'member-joined': ['A member joined'],
  'member-left': ['A member left'],
  'session-expired': [
    'A member’s session expired',
    'It sent no heartbeat for session.timeout.ms. Look for a crash, a long pause or a network fault.',
  ],
  'new-member-gone': ['A new member did not finish joining'],
  'sync-expired': ['A member did not fetch its assignment in time'],
  'subscription-changed': ['A member changed its subscription'],
  'leader-rejoined': ['The group’s leader joined again', 'Usually a topic has got more partitions.'],
  'static-member-replaced': ['A static member was replaced', 'If this repeats, two consumers share a group.instance.id.'],
  'assignment-not-stored': ['The assignment could not be stored', 'Check the health of __consumer_offsets.'],
  'group-too-large': ['The group has more members than group.max.size'],
  'topics-changed': ['A topic was created, deleted or got partitions'],
  'assignor-changed': ['Most members ask for another assignor'],
  'revocation-expired': ['A member did not give up its partitions in time', 'Poll more often, or raise max.poll.interval.ms.'],
  'rejoin-expired': ['A member did not join again in time', 'Poll more often, or raise max.poll.interval.ms.'],
  'protocol-converted': ['The group changed its protocol'],
  'partitions-initialized': ['New partitions are ready to be assigned'],
  'initialization-repeated': ['New partitions were initialized again', 'If this repeats, check the health of __share_group_state.'],
  'member-changed': ['A member changed its process, rack, endpoint or tags'],
  'config-changed': ['The number of standby tasks or the rack-aware tags changed'],
};

function Cause({ rebalance: r }: { rebalance: Rebalance }) {
  const [title, advice] = CAUSES[r.cause] ?? [r.cause];
  return (
    <>
      <strong>{title}</strong>
      {r.reason && <div className="muted">Its reason: {r.reason}</div>}
      {advice && <div className="muted">{advice}</div>}
      {r.lostCount > 0 && (
        <div className="muted">
          {plural(r.lostCount, 'member')} did not join again in time: {r.lost?.join(', ')}
        </div>
      )}
    </>
  );
}

export function Rebalances({ why }: { why: Why }) {
  if (why.unavailable) return <Empty title="The causes of rebalances are not available">{why.unavailable}</Empty>;
  return (
    <Table
      label="Rebalances"
      rows={why.rebalances}
      rowKey={(r) => why.rebalances.indexOf(r)}
      columns={[
        { header: 'Began', cell: (r) => <span className="nowrap">{formatTime(Date.parse(r.began))}</span> },
        { header: 'Cause', cell: (r) => <Cause rebalance={r} /> },
        { header: 'Client id', cell: (r) => <span title={r.member}>{r.client}</span> },
        {
          header: 'Outcome',
          cell: (r) => <Badge tone={r.outcome === 'stable' ? 'ok' : r.outcome === 'empty' ? 'neutral' : 'warn'}>{r.outcome}</Badge>,
        },
        { header: 'Took', right: true, cell: (r) => formatDuration(r.tookSeconds * 1000) },
        { header: 'Generation', right: true, cell: (r) => r.generation },
        { header: 'Members', right: true, cell: (r) => r.members },
      ]}
      empty={<Empty title="No rebalances">The coordinator remembers the last 16 rebalances since it took over the group.</Empty>}
    />
  );
}
