// What the tables of a copy and of returned letters have in common.
import { plural } from '../ui';
import type { Message } from './record';
import { idOf, type Position } from './selection';

export const keysOf = (messages: Message[]) =>
  new Map(messages.map((m) => [idOf(m), m.key.format === 'null' ? 'null' : m.key.text.slice(0, 60)]));

export function sourceColumns(keys: Map<string, string>) {
  return [
    { header: 'Partition', right: true, cell: (s: Position) => s.partition },
    { header: 'Offset', right: true, cell: (s: Position) => s.offset },
    { header: 'Key', cell: (s: Position) => <code>{keys.get(idOf(s))}</code> },
  ];
}

/** Counts the records for each destination, so that none hides on a later page of the table. */
export function summarize(steps: { toTopic: string }[]) {
  return [...Map.groupBy(steps, (s) => s.toTopic)].map(([topic, some]) => `${plural(some.length, 'record')} to ${topic}`).join(', ');
}
