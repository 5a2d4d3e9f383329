// The rows that stand where a list lacks records.
import { formatCount, plural } from '../ui';
import { MAX_KEPT, type Message, type Scan } from './stream';

export interface Marker {
  id: string;
  text: string;
}

export type Row = Message | Marker;

export const isMarker = (row: Row): row is Marker => 'text' in row;

/** Returns the records of a search, with a marker for those that the list has dropped. */
function searchRows({ messages, received }: Scan): Row[] {
  const dropped = received - messages.length;
  if (dropped === 0) return messages;
  return [{ id: 'dropped', text: `${plural(dropped, 'record')} left out here: the list keeps ${formatCount(MAX_KEPT)}.` }, ...messages];
}

function countsOf(records: number, offsets: number) {
  return [records > 0 && plural(records, 'record'), offsets > 0 && plural(offsets, 'unread offset')].filter(Boolean).join(' and ');
}

/** Returns the records of a live tail, newest first. Its records and markers add up to all that it has matched and skipped. */
function tailRows({ messages, received, gaps, last }: Scan): Row[] {
  const rows: Row[] = [...messages];
  let olderRecords = (last?.matched ?? 0) - messages.length;
  let olderOffsets = last?.skipped ?? 0;
  // The oldest gap comes first, so no insertion moves the place of the next.
  for (const { after, records, offsets } of gaps) {
    const text = `${countsOf(records, offsets)} left out here: they came faster than a live tail can show.`;
    rows.splice(received - after, 0, { id: `gap-${after}`, text });
    olderRecords -= records;
    olderOffsets -= offsets;
  }
  const older = countsOf(olderRecords, olderOffsets);
  if (older) rows.push({ id: 'dropped', text: `${older} left out here: the list keeps the newest ${formatCount(MAX_KEPT)}.` });
  return rows;
}

export const rowsOf = (scan: Scan, from: string) => (from === 'live' ? tailRows(scan) : searchRows(scan));
