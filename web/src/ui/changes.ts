// A change is sent once. If its response is lost, the page asks the server for the outcome by the change's key.
import { ApiError, UnknownOutcome } from './errors';
import { createStore } from './store';
import { type Init, lastMark, MARK_HEADER, send } from './transport';

/** After this time without a response, the page asks for the outcome. The server ends most changes within 15 s. */
const PATIENCE_MS = 20_000;
/** The page gives up after this many requests for the outcome have failed in a row. */
const ATTEMPTS = 10;
const PAUSE_MS = 1000;
const ATTEMPT_MS = 5000;

/** The changes under way, by key. In the state "asking" the response is overdue or lost. */
const underWay = createStore<Record<string, 'sending' | 'asking'>>({});

export function useSending() {
  const states = Object.values(underWay.useValue());
  return states.includes('asking') ? 'asking' : states[0];
}

type Outcome = { state: 'running' | 'not-received' | 'unknown' } | { state: 'finished'; status: number; response?: unknown };

const pause = (ms: number) => new Promise<undefined>((resolve) => setTimeout(resolve, ms));

/** Returns the whole response of the console, or undefined if it was lost or came from a proxy that has given up. */
async function receive(url: string, init: Init) {
  try {
    const response = await send(url, init);
    if (response.status >= 500 && !response.headers.has(MARK_HEADER)) return undefined;
    await response.clone().arrayBuffer();
    return response;
  } catch {
    return undefined;
  }
}

async function readOutcome(key: string, mark: string): Promise<Outcome | undefined> {
  const response = await receive(`/api/changes/outcome?${new URLSearchParams({ key, mark })}`, {
    method: 'POST',
    signal: AbortSignal.timeout(ATTEMPT_MS),
  });
  if (response?.status === 401) return { state: 'unknown' };
  return response?.ok ? (response.json().catch(() => undefined) as Promise<Outcome | undefined>) : undefined;
}

/** Returns the response that the server has recorded, or the original one if that arrives first. */
async function recover(key: string, mark: string, original: Promise<Response | undefined>): Promise<Response> {
  let late: Response | undefined;
  void original.then((response) => (late = response));
  for (let failures = 0; failures < ATTEMPTS; await pause(PAUSE_MS)) {
    const outcome = await readOutcome(key, mark);
    if (late) return late;
    failures = outcome ? 0 : failures + 1;
    if (outcome) underWay.set({ ...underWay.get(), [key]: 'sending' });
    switch (outcome?.state) {
      case 'finished':
        return Response.json(outcome.response ?? null, { status: outcome.status });
      case 'not-received':
        throw new ApiError(409, 'The request did not reach the console’s server, so nothing was done. You can send it again.');
      case 'unknown':
        throw new UnknownOutcome(
          0,
          'The response was lost, and the console has no record of it. It may have restarted, or the session has ended.',
        );
    }
  }
  throw new UnknownOutcome(0, 'The response was lost, and the console’s server does not respond.');
}

export async function sendChange(url: string, init: Init): Promise<Response> {
  // crypto.randomUUID needs HTTPS.
  const key = crypto.getRandomValues(new Uint32Array(4)).join('-');
  const mark = lastMark();
  underWay.set({ ...underWay.get(), [key]: 'sending' });
  try {
    const original = receive(url, { ...init, headers: { ...init.headers, 'Idempotency-Key': key } });
    const response = await Promise.race([original, pause(PATIENCE_MS)]);
    if (response) return response;
    underWay.set({ ...underWay.get(), [key]: 'asking' });
    return await recover(key, mark, original);
  } finally {
    const { [key]: _, ...others } = underWay.get();
    underWay.set(others);
  }
}
