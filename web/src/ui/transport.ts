// One HTTP exchange with the console's server.
import { BASE } from './address';
import { ApiError } from './errors';

// Pages poll, so each request says when the user last did something. The server ends an idle session by that.
let lastAction = Date.now();
for (const type of ['pointerdown', 'keydown', 'wheel', 'click', 'popstate']) {
  addEventListener(type, () => (lastAction = Date.now()), { capture: true, passive: true });
}

export const lastActionAt = () => lastAction;

/** The header in which the server says how far its record of this session's changes has come. A proxy's own responses lack it. */
export const MARK_HEADER = 'Barnabas-Change-Mark';
let mark = '';

export const lastMark = () => mark;

export type Init = Omit<RequestInit, 'headers'> & { headers?: Record<string, string> };

export async function send(url: string, init: Init): Promise<Response> {
  const headers = { ...init.headers, 'Barnabas-Idle-Ms': String(Math.max(0, Date.now() - lastAction)) };
  const response = await fetch(BASE + url, { ...init, headers }).catch((error: unknown) => {
    throw init.signal?.aborted ? error : new ApiError(0, 'The console’s server does not respond.');
  });
  mark = response.headers.get(MARK_HEADER) ?? mark;
  return response;
}
