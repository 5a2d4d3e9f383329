// What could not be read is shown as unknown, never as good.
import type { UseQueryResult } from '@tanstack/react-query';
import { type ReactNode, useContext, useEffect, useState } from 'react';
import type { Incomplete } from './api';
import { ApiError, Overdue } from './errors';
import { ErrorNotice, Notice, Spinner, StaleContext } from './status';

/** The result of a query, unless its last attempt has failed. Use it instead of data outside Loaded. */
export const known = <T,>(query: UseQueryResult<T>) => (query.error ? undefined : query.data);

/** Stands for a value that could not be read. */
export const Unknown = ({ reason }: { reason?: string }) => (
  <span className="muted" title={reason}>
    Unknown
  </span>
);

/** Marks a sum as a lower bound if some of its terms could not be read. */
export const AtLeast = ({ incomplete, children }: { incomplete: boolean | undefined; children: ReactNode }) => (
  <span title={incomplete ? 'Some parts could not be read' : undefined}>
    {incomplete && 'at least '}
    {children}
  </span>
);

/** Says how long ago something was read. */
export function Age({ since }: { since: number }) {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  const seconds = Math.max(0, Math.floor((now - since) / 1000));
  return <span className="muted age">{seconds < 120 ? `${seconds} s` : `${Math.floor(seconds / 60)} min`} ago</span>;
}

/** Lists the parts that a response lacks. */
export function Missing({ from }: { from: unknown }) {
  const parts = (from as Incomplete | null | undefined)?.unknown;
  if (!Array.isArray(parts) || parts.length === 0) return null;
  return (
    <Notice tone="warn" title="This is incomplete">
      {parts.map(({ what, reason }) => (
        <div key={what + reason}>
          Could not read {what}: {reason}
        </div>
      ))}
    </Notice>
  );
}

/** Renders a query's result, and what it lacks. If a refresh fails for a reason that may pass, the last result stays, marked as old. */
export function Loaded<T>({ query, children }: { query: UseQueryResult<T>; children: (data: T) => ReactNode }) {
  const gone = query.error instanceof ApiError && [403, 404].includes(query.error.status);
  const data = gone ? undefined : query.data;
  const stale = useContext(StaleContext) || query.error !== null;
  const overdue = query.error instanceof Overdue;
  return (
    <>
      {!overdue && <ErrorNotice error={query.error} retry={() => void query.refetch()} />}
      {data !== undefined && query.error && (
        <Notice tone="warn" title={overdue && query.error.message}>
          {query.isPlaceholderData ? (
            'What follows is the result of your previous choice.'
          ) : (
            <>
              What follows was read <Age since={query.dataUpdatedAt} />, and may no longer be true.
            </>
          )}
        </Notice>
      )}
      <Missing from={data} />
      <StaleContext value={stale}>{data !== undefined ? children(data) : !query.error && <Spinner />}</StaleContext>
    </>
  );
}
