import type { UseQueryResult } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { Age, Card, known, Loaded } from '../ui';

interface Props<T> {
  title: string;
  query: UseQueryResult<T>;
  flush?: boolean;
  /** Shown beside the age, while the data is current. */
  actions?: (data: T) => ReactNode;
  children: (data: T) => ReactNode;
}

/** A card that loads by itself and shows the age of its data. */
export function ReadingCard<T>({ title, query, flush, actions, children }: Props<T>) {
  const data = known(query);
  const header = (
    <>
      {data !== undefined && actions?.(data)}
      {query.dataUpdatedAt > 0 && <Age since={query.dataUpdatedAt} />}
    </>
  );
  return (
    <Card title={title} flush={flush} actions={header}>
      <Loaded query={query}>{children}</Loaded>
    </Card>
  );
}
