// Over HTTP/1.1, all tabs of a browser share six connections to a host, and a live tail keeps one.
// The tabs therefore tell each other of their tails, and only those that were shown last stay connected.

/** Leaves two connections for all other requests. */
export const MAX_CONNECTED = 4;

interface Claim {
  id: number;
  /** When the tail was started or shown. Null when it has ended. */
  at: number | null;
}

function isMultiplexed() {
  const [page] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  return /^h[23]/.test(page?.nextHopProtocol ?? '');
}

/** Claims a connection for a live tail until release, and again whenever the user turns to its tab. */
export function claimTurn() {
  const channel = new BroadcastChannel('barnabas-live-tails');
  const released = new AbortController();
  const { signal } = released;
  const id = Math.random();
  /** The tails that have a later claim. */
  const later = new Set<number>();
  let at = 0;
  const announce = (claim: Claim) => channel.postMessage(claim);
  function claim() {
    if (document.hidden && at > 0) return;
    at = Date.now();
    later.clear();
    announce({ id, at });
  }
  channel.onmessage = ({ data: other }: MessageEvent<Claim>) => {
    if (other.at === null) later.delete(other.id);
    else if ((other.at - at || other.id - id) > 0) later.add(other.id);
  };
  for (const type of ['visibilitychange', 'focus', 'pointerdown']) addEventListener(type, claim, { signal });
  addEventListener('pagehide', () => announce({ id, at: null }), { signal });
  claim();
  return {
    isDue: () => later.size < MAX_CONNECTED || isMultiplexed(),
    release() {
      released.abort();
      announce({ id, at: null });
      channel.close();
    },
  };
}

export type Turn = ReturnType<typeof claimTurn>;
