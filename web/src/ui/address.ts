// Where this page is: below which path prefix, and in which cluster. Neither changes until the next
// page load, so nothing in memory can reach another cluster.

/** The path prefix, without a final slash. The server puts it into the address of this script. */
export const ROOT = new URL(import.meta.url).pathname.replace(/\/assets\/[^/]*$/, '');

// The console was opened at its listener, and not through its proxy.
if (!`${location.pathname}/`.startsWith(`${ROOT}/`)) history.replaceState(null, '', ROOT + location.pathname + location.search);

/** The name of the cluster in the address, or empty. */
export const CLUSTER = /^\/clusters\/([^/]+)/.exec(location.pathname.slice(ROOT.length))?.[1] ?? '';

/** Returns the path below which a cluster's pages and API are. */
export const baseOf = (cluster: string) => (cluster ? `${ROOT}/clusters/${cluster}` : ROOT);

export const BASE = baseOf(CLUSTER);

/** Returns a key of localStorage or sessionStorage that no other cluster or console of this host uses. */
export const storageKey = (name: string) => `barnabas:${BASE}:${name}`;
