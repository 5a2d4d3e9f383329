import { keepPreviousData, QueryClient, useMutation, type UseMutationResult, useQuery, type UseQueryResult } from '@tanstack/react-query';
import { createContext, useContext, useEffect, useRef, useState } from 'react';
import { sendChange } from './changes';
import { ApiError, Overdue, refusalOf, UnknownOutcome } from './errors';
import { toast, toastFailure } from './toast';
import { lastActionAt, send } from './transport';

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

let runningActions = 0;

/** Sends a request and returns its successful response. A change is a request of an action that cannot be aborted. */
export async function request(method: string, path: string, { params = {}, body, signal, basis }: RequestOptions = {}): Promise<Response> {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    for (const item of value === undefined ? [] : [value].flat()) search.append(name, String(item));
  }
  const url = search.size > 0 ? `${path}?${search}` : path;
  const init = {
    method,
    signal,
    headers: {
      ...(basis !== undefined && { 'If-Match': `"${basis}"` }),
      ...(body !== undefined && { 'Content-Type': 'application/json' }),
    },
    body: body === undefined ? undefined : JSON.stringify(body),
  };
  const changes = runningActions > 0 && method !== 'GET' && !signal && path !== SESSION_PATH;
  const response = await (changes ? sendChange(url, init) : send(url, init));
  if (response.ok) return response;
  if (response.status === 401 && path !== SESSION_PATH) void queryClient.invalidateQueries({ queryKey: [SESSION_PATH] });
  const refusal = await refusalOf(response);
  // Kafka or a service may have acted on a request that it did not acknowledge.
  throw changes && refusal.status >= 500 ? new UnknownOutcome(refusal.status, refusal.message) : refusal;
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

/** A reading is overdue after this time, or after three times as long as the last one took. */
const OVERDUE_MS = 5000;
/** The server ends a reading after 15 s, so one that takes this long is stuck on the way. */
const GIVE_UP_MS = 30_000;
const RETRY_MS = 5000;

async function read<T>(path: string, params: QueryParams | undefined, signal: AbortSignal) {
  const limit = AbortSignal.timeout(GIVE_UP_MS);
  try {
    return await api<T>('GET', path, { params, signal: AbortSignal.any([signal, limit]) });
  } catch (error) {
    throw error instanceof ApiError || signal.aborted ? error : new ApiError(0, 'The console’s server does not respond.');
  }
}

/** Reports whether a fetch has been running for unusually long. */
function useOverdue(fetching: boolean) {
  const [overdue, setOverdue] = useState(false);
  const lastMs = useRef(0);
  useEffect(() => {
    if (!fetching) return;
    const began = Date.now();
    const timer = setTimeout(setOverdue, Math.max(OVERDUE_MS, 3 * lastMs.current), true);
    return () => {
      clearTimeout(timer);
      lastMs.current = Math.min(Date.now() - began, OVERDUE_MS);
      setOverdue(false);
    };
  }, [fetching]);
  return fetching && overdue;
}

const OVERDUE = new Overdue();

/** A reading. One that has failed for a reason that may pass is tried again. A refresh that hangs counts as failed. */
export function useGet<T>(path: string, params?: QueryParams, { every, enabled, keep }: GetOptions = {}): UseQueryResult<T> {
  const query = useQuery<T>({
    queryKey: [path, params],
    queryFn: ({ signal }) => read<T>(path, params, signal),
    refetchInterval: ({ state: { error } }) => every ?? (error instanceof ApiError && error.mayPass ? RETRY_MS : false),
    enabled,
    placeholderData: keep ? keepPreviousData : undefined,
  });
  const overdue = useOverdue(query.isFetching);
  // The library forgets the error of a first reading while it tries again.
  const subject = JSON.stringify([path, params]);
  const [last, setLast] = useState<{ subject: string; error: Error }>();
  if (query.error && query.error !== last?.error) setLast({ subject, error: query.error });
  const retrying = query.isFetching && query.dataUpdatedAt === 0 && query.errorUpdateCount > 0 && last?.subject === subject;
  const error = query.error ?? (retrying ? last.error : overdue && query.data !== undefined ? OVERDUE : null);
  if (error === query.error) return query;
  return { ...query, error, status: 'error', isError: true, isSuccess: false, isPending: false, isLoading: false } as UseQueryResult<T>;
}

/**
 * A change. Afterwards everything on the page is fetched again. The caller shows its error with ErrorNotice.
 * A repeated click does nothing, nor does one after an unknown outcome until the user has dismissed that.
 */
export function useAction<Input = void, Output = unknown>(
  run: (input: Input) => Promise<Output>,
  { done, onSuccess }: { done?: string; onSuccess?: (output: Output) => void } = {},
) {
  const mounted = useRef(false);
  const failure = useRef<{ error: Error; at: number }>(undefined);
  useEffect(() => {
    mounted.current = true;
    return () => {
      mounted.current = false;
      const unseen = failure.current;
      if (unseen && lastActionAt() < unseen.at) toastFailure(unseen.error);
    };
  }, []);
  const mutation: UseMutationResult<Output, Error, Input> = useMutation({
    async mutationFn(input: Input) {
      failure.current = undefined;
      runningActions++;
      try {
        return await run(input);
      } finally {
        runningActions--;
      }
    },
    onSuccess(output) {
      if (done) toast(done);
      onSuccess?.(output);
    },
    onError(error) {
      if (error instanceof UnknownOutcome) error.dismiss = () => mutation.reset();
      // The user has left the page, or the refresh that follows may remove the dialog with its subject.
      if (!(error instanceof ApiError)) return;
      if (!mounted.current) toastFailure(error);
      else failure.current = { error, at: Date.now() };
    },
    onSettled: () => void queryClient.invalidateQueries(),
  });
  // isPending disables a button only with a later render, and a second click can come before that.
  const started = useRef(new Set<string>());
  const { isPending, submittedAt } = mutation;
  const inDoubt = mutation.error instanceof UnknownOutcome;
  useEffect(() => {
    if (!isPending && !inDoubt) started.current.clear();
  }, [isPending, inDoubt, submittedAt]);
  const mutate: typeof mutation.mutate = (...args) => {
    const input = JSON.stringify([args[0]]);
    if (started.current.has(input)) return;
    started.current.add(input);
    mutation.mutate(...args);
  };
  return { ...mutation, mutate, inDoubt };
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
