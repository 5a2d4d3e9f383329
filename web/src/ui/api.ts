import { keepPreviousData, QueryClient, useMutation, useQuery } from '@tanstack/react-query';
import { createContext, useContext, useEffect, useRef } from 'react';
import { BASE } from './address';
import { toast } from './toast';

/** A refusal by the console's server. The status is 0 if there was no response. */
export class ApiError extends Error {
  readonly status: number;
  /** The status, or the more specific code of the registry. */
  readonly code: number;

  constructor(status: number, message: string, code = status) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

export type QueryParams = Record<string, string | number | boolean | string[] | undefined>;

export interface RequestOptions {
  params?: QueryParams;
  body?: unknown;
  signal?: AbortSignal;
  /** The basis of the state that the user saw. The server refuses the change with 412 if that state has changed. */
  basis?: string;
}

export const SESSION_PATH = '/api/session';

export const queryClient = new QueryClient({
  defaultOptions: {
    // A console on this machine works while the browser is offline.
    queries: { retry: false, gcTime: 30_000, networkMode: 'always' },
    mutations: { networkMode: 'always' },
  },
});

// Pages poll, so each request says when the user last did something. The server ends an idle session by that.
let lastAction = Date.now();
for (const type of ['pointerdown', 'keydown', 'wheel', 'click', 'popstate']) {
  addEventListener(type, () => (lastAction = Date.now()), { capture: true, passive: true });
}

/** Sends a request and returns its successful response. */
export async function request(method: string, path: string, { params = {}, body, signal, basis }: RequestOptions = {}): Promise<Response> {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    for (const item of value === undefined ? [] : [value].flat()) search.append(name, String(item));
  }
  const response = await fetch(BASE + (search.size > 0 ? `${path}?${search}` : path), {
    method,
    signal,
    headers: {
      'Barnabas-Idle-Ms': String(Math.max(0, Date.now() - lastAction)),
      ...(basis !== undefined && { 'If-Match': `"${basis}"` }),
      ...(body !== undefined && { 'Content-Type': 'application/json' }),
    },
    body: body === undefined ? undefined : JSON.stringify(body),
  }).catch((error: unknown) => {
    throw signal?.aborted ? error : new ApiError(0, 'The console’s server does not respond.');
  });
  if (response.ok) return response;
  if (response.status === 401 && path !== SESSION_PATH) void queryClient.invalidateQueries({ queryKey: [SESSION_PATH] });
  const refusal = (await response.json().catch(() => ({}))) as { message?: string; error_code?: number };
  throw new ApiError(response.status, refusal.message ?? `HTTP status ${response.status}`, refusal.error_code);
}

export async function api<T = unknown>(method: string, path: string, options?: RequestOptions): Promise<T> {
  const text = await (await request(method, path, options)).text();
  return (text === '' ? null : JSON.parse(text)) as T;
}

export interface GetOptions {
  /** Milliseconds between refreshes while the tab is visible. */
  every?: number;
  enabled?: boolean;
  /** Keeps showing the previous result while one for new parameters loads. */
  keep?: boolean;
}

export function useGet<T>(path: string, params?: QueryParams, { every, enabled, keep }: GetOptions = {}) {
  return useQuery<T>({
    queryKey: [path, params],
    queryFn: ({ signal }) => api<T>('GET', path, { params, signal }),
    refetchInterval: every,
    enabled,
    placeholderData: keep ? keepPreviousData : undefined,
  });
}

/** A change. Afterwards everything on the page is fetched again. The caller shows its error. A repeated click does nothing. */
export function useAction<Input = void, Output = unknown>(
  run: (input: Input) => Promise<Output>,
  { done, onSuccess }: { done?: string; onSuccess?: (output: Output) => void } = {},
) {
  const mutation = useMutation({
    mutationFn: run,
    onSuccess(output) {
      if (done) toast(done);
      onSuccess?.(output);
    },
    onSettled: () => void queryClient.invalidateQueries(),
  });
  // isPending disables a button only with a later render, and a second click can come before that.
  const started = useRef(new Set<string>());
  const { isPending, submittedAt } = mutation;
  useEffect(() => {
    if (!isPending) started.current.clear();
  }, [isPending, submittedAt]);
  const mutate: typeof mutation.mutate = (...args) => {
    const input = JSON.stringify([args[0]]);
    if (started.current.has(input)) return;
    started.current.add(input);
    mutation.mutate(...args);
  };
  return { ...mutation, mutate };
}

export interface Session {
  /** Empty if the address names none of the clusters, or the only one has no name. */
  cluster: string;
  clusters: string[];
  /** The SASL mechanism with which users sign in, or empty. */
  mechanism: string;
  /** Users sign in at an OpenID Connect provider. failure says why that has just failed. */
  openId: boolean;
  failure?: string;
  user: string;
  readOnly: boolean;
  registry: boolean;
  connect: boolean;
  backup: boolean;
  standby: boolean;
  version: string;
}

export const SessionContext = createContext<Session>({
  cluster: '',
  clusters: [],
  mechanism: '',
  openId: false,
  user: '',
  readOnly: false,
  registry: false,
  connect: false,
  backup: false,
  standby: false,
  version: '',
});
export const useSession = () => useContext(SessionContext);

/** A response that lists the parts that the server could not read. */
export interface Incomplete {
  unknown?: { what: string; reason: string }[];
}

export interface Paged<T> extends Incomplete {
  rows: T[];
  total: number;
}
