import { AtLeast, Badge, Button, formatBytes, formatCount, Missing, Notice, plural, Progress } from '../ui';
import { deletedText } from './markers';
import type { Position } from './selection';
import { MAX_KEPT, type Problem, type Query, type Scan } from './stream';
import { MAX_CONNECTED } from './turns';

const MAX_NAMED = 20;

const names = (partitions: (number | string)[]) =>
  partitions.slice(0, MAX_NAMED).join(', ') +
  (partitions.length > MAX_NAMED ? ` and ${formatCount(partitions.length - MAX_NAMED)} more` : '');

/** Something that a result lacks. */
interface Gap {
  id: string;
  text: string;
  first?: Problem;
}

function gapsOf({ last, stalled, reconnecting, running, waiting }: Scan): Gap[] {
  if (!last) return [];
  const gaps: Gap[] = [];
  const add = (id: string, text: string, first?: Problem) => gaps.push({ id, text, first });
  if (reconnecting) add('reconnecting', `${reconnecting} Nothing is being read. The live tail will continue where it has stopped.`);
  if (running && waiting)
    add(
      'waiting',
      `Over HTTP/1.1, a browser has connections for ${MAX_CONNECTED} live tails, and other tabs are using them. Click on this page, and its live tail will continue where it has stopped.`,
    );
  if (last.unsearched && last.keyPartitions) {
    const likely = names(last.keyPartitions.map(({ partition, producer }) => `${partition} for ${producer}`));
    add(
      'likely',
      `Only the key’s likely partitions were searched: ${likely}. It may also be in the ${plural(last.unsearched.length, 'other')}, if its producer or the number of partitions was different.`,
    );
  }
  if (stalled) add('stalled', `The search made no progress in these partitions: ${names(Object.keys(last.cursor ?? {}))}.`);
  if (last.uncommitted === null && !last.unknown) add('uncommitted', 'An open transaction may hide records at the end.');
  if (last.uncommitted) add('uncommitted', `An open transaction hides ${plural(last.uncommitted, 'offset')} at the end.`);
  if (last.undecoded.count > 0) add('undecoded', `${plural(last.undecoded.count, 'record')} could not be decoded.`, last.undecoded);
  if (last.failed.count > 0) add('failed', `The filter failed on ${plural(last.failed.count, 'record')}.`, last.failed);
  if (last.oversized.count > 0)
    add('oversized', `The filter reached its limit on ${plural(last.oversized.count, 'record')}.`, last.oversized);
  return gaps;
}

/** Returns a sentence for each way in which the list differs from the whole result of its query. */
export function omissionsOf(scan: Scan, query: Query): string[] {
  const { last, messages } = scan;
  const texts = gapsOf(scan).map(({ text }) => text);
  if (scan.error) texts.push('The search has failed.');
  if (!last) return texts;
  for (const { what, reason } of last.unknown ?? []) texts.push(`Could not read ${what}: ${reason}`);
  if (query.from === 'live') {
    if (last.matched > messages.length)
      texts.push(`The list has ${formatCount(messages.length)} of ${plural(last.matched, 'match', 'matches')}.`);
    if (last.skipped > 0) texts.push(`The live tail skipped ${plural(last.skipped, 'offset')} to keep up.`);
    if (last.deleted > 0) texts.push(`Records are missing: ${deletedText(last.deleted)}.`);
  } else {
    if (last.remaining > 0) texts.push(`The search has ${plural(last.remaining, 'offset')} left to read.`);
    if (scan.received > messages.length) texts.push(`The list keeps only the last ${formatCount(MAX_KEPT)} records.`);
  }
  return texts;
}

export function ScanNotices({
  scan,
  query,
  onOpen,
  onAllPartitions,
}: {
  scan: Scan;
  query: Query;
  onOpen: (record: Position) => void;
  onAllPartitions: () => void;
}) {
  const action = ({ id, first }: Gap) => {
    if (first) return <Button onClick={() => onOpen(first)}>Open that record</Button>;
    return id === 'likely' && <Button onClick={onAllPartitions}>Search all partitions</Button>;
  };
  const notices = gapsOf(scan).map((gap) => (
    <Notice key={gap.id} tone="warn" action={action(gap)}>
      {gap.text}
      {gap.first && (
        <span className="scan-reason">
          {' '}
          At offset {gap.first.offset} of partition {gap.first.partition}: {gap.first.reason}
        </span>
      )}
    </Notice>
  ));
  return (
    <>
      <Missing from={scan.last} />
      {query.from === 'live' && scan.running && scan.last?.unknown && (
        <p className="field-hint">That is not being read now. The live tail will show its new records once it can read them.</p>
      )}
      {notices}
    </>
  );
}

function TailState({ scan: { last, running, reconnecting, waiting, error } }: { scan: Scan }) {
  if (error) return <Badge tone="warn">Stopped</Badge>;
  if (!running) return <Badge>Paused</Badge>;
  if (waiting) return <Badge tone="warn">Waiting</Badge>;
  if (reconnecting) return <Badge tone="warn">Reconnecting</Badge>;
  return last?.unknown ? <Badge tone="warn">Partial</Badge> : <Badge tone="ok">Live</Badge>;
}

export function ScanProgress({ scan, query }: { scan: Scan; query: Query }) {
  const { last, messages, running } = scan;
  const live = query.from === 'live';
  const lacksPart = last?.unknown !== undefined;
  const parts = last ? [`${formatCount(last.scanned)} scanned (${formatBytes(last.bytes)})`] : [];
  if (last && live && last.matched > messages.length) parts.push(`${plural(last.matched, 'match', 'matches')} in all`);
  if (last && live && last.skipped > 0) parts.push(`${formatCount(last.skipped)} skipped to keep up`);
  if (last && last.deleted > 0) parts.push(`${formatCount(last.deleted)} deleted before they were read`);
  if (last && last.absent > 0)
    parts.push(
      `${plural(last.absent, 'offset')} of ${query.committed ? 'aborted or removed records and markers' : 'removed records and markers'}`,
    );
  if (last && !live && last.remaining > 0) parts.push(`${lacksPart ? 'at least ' : ''}${plural(last.remaining, 'offset')} left`);
  if (scan.received > messages.length && !live) parts.push(`only the last ${formatCount(MAX_KEPT)} are kept`);
  return (
    <div className="scan-progress" data-testid="scan-progress">
      {live && last && <TailState scan={scan} />}
      {!live && running && <Badge tone="info">Searching</Badge>}
      {!live && running && last && <Progress label="Records searched" value={last.scanned} max={last.scanned + last.remaining} />}
      {!live && !running && last?.end === 'budget' && <Badge tone="warn">Stopped at the limit of one search</Badge>}
      {!running && last?.end === 'partial' && <Badge tone="warn">Partial</Badge>}
      {last && (
        <b>
          <AtLeast incomplete={lacksPart || scan.error !== undefined}>{plural(messages.length, 'record')}</AtLeast>
        </b>
      )}
      <span className="muted">{parts.join(' · ')}</span>
    </div>
  );
}
