// The rows that stand where a list lacks records.
import { formatCount, plural } from '../ui';
import { type Gap, MAX_KEPT, type Message, type Scan } from './stream';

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

export const deletedText = (offsets: number) => `${plural(offsets, 'offset')} deleted before the live tail could read them`;

/** Returns a marker for each reason of a gap, newest first. */
function markersOf({ after, records, offsets, deleted }: Gap): Marker[] {
  const markers: Marker[] = [];
  const excess = countsOf(records, offsets);
  if (excess)
    markers.push({ id: `gap-${after}`, text: `${excess} left out here: they reached the live tail faster than it can show them.` });
  if (deleted > 0) markers.push({ id: `deleted-${after}`, text: `Records are missing here: ${deletedText(deleted)}.` });
  return markers;
}

/** Returns the records of a live tail, newest first. Its records and markers add up to all that it has matched and skipped. */
function tailRows({ messages, received, gaps, last }: Scan): Row[] {
  const rows: Row[] = [...messages];
  let olderRecords = (last?.matched ?? 0) - messages.length;
  let olderOffsets = last?.skipped ?? 0;
  // The oldest gap comes first, so no insertion moves the place of the next.
  for (const gap of gaps) {
    rows.splice(received - gap.after, 0, ...markersOf(gap));
    olderRecords -= gap.records;
    olderOffsets -= gap.offsets;
  }
  const older = countsOf(olderRecords, olderOffsets);
  if (older) rows.push({ id: 'dropped', text: `${older} left out here: the list keeps the newest ${formatCount(MAX_KEPT)}.` });
  return rows;
}

export const rowsOf = (scan: Scan, from: string) => (from === 'live' ? tailRows(scan) : searchRows(scan));
