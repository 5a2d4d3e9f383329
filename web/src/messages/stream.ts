import { useEffect, useRef, useState } from 'react';
import { ApiError, type Incomplete, request } from '../ui';
import type { Datum, Formats, Message } from './record';
import { claimTurn, type Turn } from './turns';

export type { Datum, Formats, Message };

export interface Query extends Formats {
  from: string;
  offset: number;
  timeMs: number;
  partition: number | null;
  limit: number;
  committed: boolean;
  key: string;
  value: string;
  header: string;
  regex: boolean;
  expression: string;
  exactKey: { format: string; text: string; likelyPartitions: boolean } | null;
}

type Cursor = Record<string, number>;

/** Counts records, and describes the first. */
export interface Problem {
  count: number;
  partition: number;
  offset: number;
  reason: string;
}

interface Update extends Incomplete {
  messages: Message[] | null;
  scanned: number;
  bytes: number;
  matched: number;
  skipped: number;
  deleted: number;
  cursor: Cursor | null;
  remaining: number;
  topicId: string;
  starts: Cursor | null;
  epochs: Cursor | null;
  unsearched: number[] | null;
  keyPartitions: { partition: number; producer: string }[] | null;
  undecoded: Problem;
  failed: Problem;
  oversized: Problem;
  absent: number;
  /** Null if it could not be read. */
  uncommitted: number | null;
  recordLimit: number;
  end: '' | 'complete' | 'partial' | 'budget' | 'error';
  error: string;
  interrupted: boolean;
}

/** What a live tail has left out at one place. */
export interface Gap {
  /** The number of messages that were received before it. */
  after: number;
  /** Matches that were not sent, and offsets that were not read, to keep up. */
  records: number;
  offsets: number;
  /** Offsets that were deleted before they were read. */
  deleted: number;
}

export interface Scan {
  running: boolean;
  messages: Message[];
  /** The last update, with the counts of all pages. */
  last?: Update;
  /** Counts the messages, including those that were dropped to stay within MAX_KEPT. */
  received: number;
  /** The gaps among the messages of a live tail, oldest first. */
  gaps: Gap[];
  /** A whole request has passed without progress. */
  stalled?: boolean;
  /** Why a live tail is connecting again. */
  reconnecting?: string;
  /** A live tail has left its connection to those of other tabs. */
  waiting?: boolean;
  error?: Error;
}

/** Bounds the browser's memory. The server bounds the size of each message. */
export const MAX_KEPT = 2000;

const RECONNECT_MS = 1000;
/** A live tail sends several updates a second, so after this silence its connection counts as broken. */
const SILENCE_MS = 30_000;

async function* updates(response: Response): AsyncGenerator<Update> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  for (let pending = ''; ;) {
    const chunk = await reader.read().catch(() => undefined);
    if (!chunk || chunk.done) throw new ApiError(0, 'The connection to the console’s server was lost.');
    const lines = (pending + chunk.value).split('\n');
    pending = lines.pop()!;
    for (const line of lines) {
      const update = JSON.parse(line) as Update;
      yield update;
      if (update.end !== '') return;
    }
  }
}

/** Returns an update with the counts of the requests before it. */
function accumulate(before: Update | undefined, update: Update): Update {
  const sum = { ...update, messages: null };
  if (!before) return sum;
  for (const count of ['scanned', 'bytes', 'matched', 'skipped', 'deleted', 'absent'] as const) sum[count] += before[count];
  for (const kind of ['undecoded', 'failed', 'oversized'] as const)
    sum[kind] = { ...(before[kind].count > 0 ? before : update)[kind], count: before[kind].count + update[kind].count };
  // A further page does not look at the partitions that are done.
  sum.uncommitted = before.uncommitted === null || update.uncommitted === null ? null : Math.max(before.uncommitted, update.uncommitted);
  return sum;
}

type Report = (scan: Scan) => void;

/** Sends one request of a search or a live tail, which continues after an update. */
async function open(topic: string, query: Query, after: Update | undefined, signal: AbortSignal) {
  const path = `/api/topics/${encodeURIComponent(topic)}/${query.from === 'live' ? 'tail' : 'search'}`;
  const body = { ...query, cursor: after?.cursor, topicId: after?.topicId, starts: after?.starts, epochs: after?.epochs };
  return updates(await request('POST', path, { body, signal }));
}

/** Reads one page of a search, reports each new state, and returns the last. */
async function readPage(topic: string, query: Query, before: Scan, signal: AbortSignal, report: Report) {
  let scan = before;
  let found: Message[] = [];
  for await (const update of await open(topic, query, before.last, signal)) {
    found = update.messages ?? found;
    scan = {
      ...before,
      messages: [...before.messages, ...found].slice(-MAX_KEPT),
      received: before.received + found.length,
      last: accumulate(before.last, update),
      error: update.error ? new Error(update.error) : undefined,
    };
    report(scan);
  }
  return scan;
}

/** How far a search goes if its page does not fill: to the console's limit on records, or to the end of the topic. */
export type Reach = 'limit' | 'end';

async function search(topic: string, query: Query, before: Scan, reach: Reach, signal: AbortSignal, report: Report) {
  for (let scan = before; ;) {
    const earlier = scan.last;
    scan = await readPage(topic, { ...query, limit: query.limit - (scan.received - before.received) }, scan, signal, report);
    const last = scan.last!;
    const unfinished = last.end === 'budget' && last.cursor !== null;
    const stalled = unfinished && JSON.stringify(last.cursor) === JSON.stringify(earlier?.cursor);
    const withinReach = reach === 'end' || last.scanned - (before.last?.scanned ?? 0) < last.recordLimit;
    const isFull = scan.received - before.received === query.limit;
    if (!unfinished || stalled || !withinReach || isFull) return report({ ...scan, stalled });
  }
}

function withGap(gaps: Gap[], gap: Gap): Gap[] {
  if (gap.records + gap.offsets + gap.deleted === 0) return gaps;
  const newest = gaps.at(-1);
  if (newest?.after !== gap.after) return [...gaps, gap];
  return gaps.with(-1, {
    after: gap.after,
    records: newest.records + gap.records,
    offsets: newest.offsets + gap.offsets,
    deleted: newest.deleted + gap.deleted,
  });
}

/** Adds the messages of one update to a live tail. last has the counts of all requests, including that update. */
function extendTail(scan: Scan, added: Message[], last: Update): Scan {
  const received = scan.received + added.length;
  const messages = [...added.toReversed(), ...scan.messages].slice(0, MAX_KEPT);
  const growth = (count: 'matched' | 'skipped' | 'deleted') => last[count] - (scan.last?.[count] ?? 0);
  const unsent = { after: scan.received, records: growth('matched') - added.length, offsets: 0, deleted: growth('deleted') };
  const unread = { after: received, records: 0, offsets: growth('skipped'), deleted: 0 };
  const gaps = withGap(withGap(scan.gaps, unsent), unread).filter(({ after }) => received - after <= messages.length);
  return { ...scan, messages, received, gaps, last, reconnecting: undefined, waiting: false };
}

/** Reads a live tail until it ends, its connection breaks or its turn is over. */
async function readTail(topic: string, query: Query, before: Scan, turn: Turn, signal: AbortSignal, report: Report) {
  const silence = new AbortController();
  const watch = () => setTimeout(() => silence.abort(), SILENCE_MS);
  let timer = watch();
  let scan = before;
  try {
    for await (const update of await open(topic, query, before.last, AbortSignal.any([signal, silence.signal]))) {
      clearTimeout(timer);
      timer = watch();
      scan = extendTail(scan, update.messages ?? [], accumulate(before.last, update));
      report(scan);
      if (update.error)
        throw update.interrupted ? new ApiError(0, 'The console’s server has ended the connection.') : new Error(update.error);
      if (update.end === '' && !turn.isDue()) return 'yielded';
    }
    return 'ended';
  } catch (error) {
    throw silence.signal.aborted ? new ApiError(0, 'The console’s server does not respond.') : error;
  } finally {
    clearTimeout(timer);
    silence.abort(); // closes the connection
  }
}

// The slot of a broken connection may still be taken, which gives 429.
const mayPass = (error: unknown): error is ApiError =>
  error instanceof ApiError && (error.status >= 500 || [0, 429].includes(error.status));

/** Runs a live tail. Once it has begun, it connects again from its cursor after each failure that may pass. */
async function tail(topic: string, query: Query, current: () => Scan, signal: AbortSignal, report: Report) {
  const turn = claimTurn();
  try {
    while (!signal.aborted) {
      try {
        // A tail needs a cursor before it can wait without missing a record.
        const reads = turn.isDue() || !current().last;
        if (reads && (await readTail(topic, query, current(), turn, signal, report)) === 'ended') return;
        report({ ...current(), reconnecting: undefined, waiting: true });
      } catch (error) {
        if (!current().last || !mayPass(error)) throw error;
        report({ ...current(), reconnecting: error.message, waiting: false });
      }
      await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
    }
  } finally {
    turn.release();
  }
}

/** Runs a search or a live tail that continues an earlier one, and shows each new state. */
async function run(topic: string, query: Query, { before, reach }: { before: Scan; reach: Reach }, signal: AbortSignal, show: Report) {
  let scan = before;
  function report(next: Scan) {
    scan = next;
    if (!signal.aborted) show(scan);
  }
  report({ ...before, running: true, error: undefined, stalled: false, waiting: false });
  try {
    if (query.from === 'live') await tail(topic, query, () => scan, signal, report);
    else await search(topic, query, scan, reach, signal, report);
    report({ ...scan, running: false });
  } catch (error) {
    report({ ...scan, running: false, reconnecting: undefined, error: error as Error });
  }
}

const START: Scan = { running: true, messages: [], received: 0, gaps: [] };

/** Reads a topic. It starts anew when the query or the generation changes. */
export function useScan(topic: string, query: Query, generation: number) {
  const [scan, setScan] = useState(START);
  const current = useRef<AbortController>(null);
  const encoded = JSON.stringify(query);
  useEffect(() => {
    current.current = new AbortController();
    void run(topic, JSON.parse(encoded) as Query, { before: START, reach: 'limit' }, current.current.signal, setScan);
    return () => current.current?.abort();
  }, [topic, encoded, generation]);
  return {
    scan,
    stop() {
      current.current?.abort();
      setScan((s) => ({ ...s, running: false, reconnecting: undefined }));
    },
    resume(reach: Reach) {
      current.current?.abort();
      current.current = new AbortController();
      void run(topic, query, { before: scan, reach }, current.current.signal, setScan);
    },
  };
}
