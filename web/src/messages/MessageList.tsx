import { useVirtualizer } from '@tanstack/react-virtual';
import { useLayoutEffect, useRef } from 'react';
import { formatBytes, formatTime } from '../ui';
import { idOf, type Selection } from './selection';
import { type Datum, FORMAT_NAMES, type Message } from './record';

const ROW_HEIGHT = 36;
/** More than a row can show. */
const SHOWN_CHARACTERS = 300;

function Preview({ datum }: { datum: Datum }) {
  if (datum.bytes === 0) return <i className="muted">{datum.format === 'null' ? 'null' : 'empty'}</i>;
  return <code>{datum.text.slice(0, SHOWN_CHARACTERS)}</code>;
}

/** Only the rows in view are in the document. */
export function MessageList({
  messages,
  live,
  selection,
  onOpen,
}: {
  messages: Message[];
  live: boolean;
  selection: Selection;
  onOpen: (message: Message) => void;
}) {
  const scroller = useRef<HTMLDivElement>(null);
  const rows = useVirtualizer({
    count: messages.length,
    getScrollElement: () => scroller.current,
    estimateSize: () => ROW_HEIGHT,
    overscan: 6,
  });
  const items = rows.getVirtualItems();
  const selected = selection.positions.length;

  // A live tail adds rows at the top. A user who has scrolled down keeps seeing the same ones.
  const first = useRef(messages[0]);
  useLayoutEffect(() => {
    const element = scroller.current!;
    if (live && element.scrollTop > 0 && first.current) element.scrollTop += Math.max(0, messages.indexOf(first.current)) * ROW_HEIGHT;
    first.current = messages[0];
  }, [messages, live]);

  return (
    <div ref={scroller} className="messages">
      <table aria-label="Records" aria-rowcount={messages.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            <th className="select">
              <label>
                <input
                  type="checkbox"
                  aria-label="Select all records of the list"
                  checked={selected === messages.length}
                  ref={(input) => {
                    if (input) input.indeterminate = selected > 0 && selected < messages.length;
                  }}
                  onChange={(event) => selection.set(messages, event.target.checked)}
                />
              </label>
            </th>
            <th className="time">Timestamp</th>
            <th className="number">Partition</th>
            <th className="number offset">Offset</th>
            <th className="key">Key</th>
            <th>Value</th>
            <th className="format">Format</th>
            <th className="number">Size</th>
          </tr>
        </thead>
        <tbody>
          <tr aria-hidden style={{ height: items[0]?.start ?? 0 }} />
          {items.map(({ index }) => {
            const m = messages[index]!;
            return (
              <tr
                key={idOf(m)}
                className={selection.has(m) ? 'selected' : undefined}
                aria-rowindex={index + 2}
                style={{ height: ROW_HEIGHT }}
                onClick={() => onOpen(m)}
              >
                <td className="select" onClick={(event) => event.stopPropagation()}>
                  <label>
                    <input
                      type="checkbox"
                      aria-label={`Select offset ${m.offset} of partition ${m.partition}`}
                      checked={selection.has(m)}
                      onChange={(event) => selection.set([m], event.target.checked)}
                    />
                  </label>
                </td>
                <td className="time">{formatTime(m.timestampMs, 'ms')}</td>
                <td className="number">{m.partition}</td>
                <td className="number">
                  <button type="button" aria-label={`Open offset ${m.offset} of partition ${m.partition}`}>
                    {m.offset}
                  </button>
                </td>
                <td>
                  <Preview datum={m.key} />
                </td>
                <td>
                  <Preview datum={m.value} />
                </td>
                <td className="muted">{FORMAT_NAMES[m.value.format]}</td>
                <td className="number muted">{formatBytes(m.key.bytes + m.value.bytes)}</td>
              </tr>
            );
          })}
          <tr aria-hidden style={{ height: rows.getTotalSize() - (items.at(-1)?.end ?? 0) }} />
        </tbody>
      </table>
    </div>
  );
}
