import { formatDuration, href, Link, Notice, plural } from '../ui';
import { type Blocker, type Group, keyOf, type Why } from './model';

function BlockerLink({ blocker: { topic, transactionalId } }: { blocker: Blocker }) {
  return transactionalId ? (
    <Link to={href('transactions', transactionalId)}>Show the transaction {transactionalId}</Link>
  ) : (
    <Link to={`/transactions?${new URLSearchParams({ topic })}`}>Look for the transaction in {topic}</Link>
  );
}

/** stuck lists the partitions that the coordinator has seen stand still. */
export function Findings({ group, stuck }: { group: Group; stuck: Why['stuck'] | undefined }) {
  const first = stuck?.[0];
  const blocked = first && group.partitions.some((p) => p.blocked && keyOf(p) === keyOf(first));
  return (
    <>
      {first && group.members.length > 0 && !group.findings.some((f) => f.tone === 'bad') && (
        <Notice tone="bad" title={`${plural(stuck.length, 'partition is', 'partitions are')} stuck`}>
          The group has members and unread records, but its offset of {first.topic}-{first.partition} has not moved for{' '}
          {formatDuration(first.stillSeconds * 1000)}. {blocked ? 'It waits for an open transaction.' : 'Check the member that owns it.'}
        </Notice>
      )}
      {group.findings.map((f) => (
        <Notice key={f.title} tone={f.tone} title={f.title}>
          {f.text} {f.blocker && <BlockerLink blocker={f.blocker} />}
        </Notice>
      ))}
    </>
  );
}
