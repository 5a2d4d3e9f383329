import type { ReactNode } from 'react';
import { Age, Card, formatDuration, formatTime, known, Missing, Notice, Spinner, UNKNOWN, useGet } from '../ui';
import { TONES } from './Health';

const REFRESH_MS = 5000;

export interface Point {
  number: number;
  time: string;
}

/** What the reports of the backup and the standby have in common. */
export interface ServiceStatus {
  time: string;
  problems: { severity: keyof typeof TONES; text: string; details?: string[]; action: string }[];
}

/** The time from an event to a report. It does not depend on the browser's clock. */
export const age = (status: ServiceStatus, time: string) => formatDuration(Math.max(0, Date.parse(status.time) - Date.parse(time)));

export const describePoint = (status: ServiceStatus, p?: Point) =>
  p ? `${p.number}, of ${formatTime(Date.parse(p.time))} (${age(status, p.time)} ago)` : UNKNOWN;

/** The problems and facts of a service. A state that could not be read is unknown, never the last that was seen. */
export function ServiceCard<T extends ServiceStatus>({
  title,
  path,
  facts,
}: {
  title: string;
  path: string;
  facts: (status: T) => ReactNode;
}) {
  const query = useGet<T>(path, undefined, { every: REFRESH_MS });
  const status = known(query);
  return (
    <Card title={title} actions={status && <Age since={query.dataUpdatedAt} />}>
      {query.error ? (
        <Notice tone="bad" title={`The state of the ${title.toLowerCase()} is unknown.`}>
          {query.error.message}
        </Notice>
      ) : status ? (
        <>
          <Missing from={status} />
          {status.problems.map((p) => (
            <Notice key={p.text} tone={TONES[p.severity]} title={p.text}>
              {p.details?.map((detail) => (
                <div key={detail}>{detail}</div>
              ))}
              {p.action}
            </Notice>
          ))}
          {facts(status)}
        </>
      ) : (
        <Spinner />
      )}
    </Card>
  );
}
