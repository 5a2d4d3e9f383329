import { useEffect, useRef, useState } from 'react';
import { ApiError, request } from '../ui';
import type { Datum, Formats, Message } from './record';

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
}

type Cursor = Record<string, number>;

interface Update {
  messages: Message[] | null;
  scanned: number;
  bytes: number;
  matched: number;
  skipped: number;
  cursor: Cursor | null;
  remaining: number;
  offline: number[] | null;
  end: '' | 'complete' | 'budget' | 'error';
  error: string;
}

export interface Scan {
  running: boolean;
  messages: Message[];
  /** The last update, with the counts of all pages. */
  last?: Update;
  /** Messages have been dropped to stay within MAX_KEPT. */
  overflowed?: boolean;
  error?: Error;
}

/** Bounds the browser's memory. The server bounds the size of each message. */
export const MAX_KEPT = 2000;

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

/** Runs a search or a live tail that continues an earlier one, and reports each new state. */
async function run(topic: string, query: Query, before: Scan, signal: AbortSignal, report: (scan: Scan) => void) {
  const live = query.from === 'live';
  let scan: Scan = { ...before, running: true, error: undefined };
  let found: Message[] = [];
  report(scan);
  try {
    const path = `/api/topics/${encodeURIComponent(topic)}/${live ? 'tail' : 'search'}`;
    for await (const update of updates(await request('POST', path, { body: { ...query, cursor: before.last?.cursor }, signal }))) {
      found = update.messages ?? (live ? [] : found);
      const all = live ? [...found.toReversed(), ...scan.messages] : [...before.messages, ...found];
      const last = { ...update, messages: null };
      for (const count of ['scanned', 'bytes', 'matched', 'skipped'] as const) last[count] += before.last?.[count] ?? 0;
      scan = {
        running: update.end === '',
        messages: live ? all.slice(0, MAX_KEPT) : all.slice(-MAX_KEPT),
        last,
        overflowed: scan.overflowed || all.length > MAX_KEPT,
        error: update.error ? new Error(update.error) : undefined,
      };
      if (!signal.aborted) report(scan);
    }
  } catch (error) {
    if (!signal.aborted) report({ ...scan, running: false, error: error as Error });
  }
}

const START: Scan = { running: true, messages: [] };

/** Reads a topic. It starts anew when the query or the generation changes. */
export function useScan(topic: string, query: Query, generation: number) {
  const [scan, setScan] = useState(START);
  const current = useRef<AbortController>(null);
  const encoded = JSON.stringify(query);
  useEffect(() => {
    current.current = new AbortController();
    void run(topic, JSON.parse(encoded) as Query, START, current.current.signal, setScan);
    return () => current.current?.abort();
  }, [topic, encoded, generation]);
  return {
    scan,
    stop() {
      current.current?.abort();
      setScan((s) => ({ ...s, running: false }));
    },
    resume() {
      current.current?.abort();
      current.current = new AbortController();
      void run(topic, query, scan, current.current.signal, setScan);
    },
  };
}
