import { useVirtualizer } from '@tanstack/react-virtual';
import { useLayoutEffect, useRef } from 'react';
import { formatBytes, formatTime, InlineJson, UNKNOWN, visible } from '../ui';
import { fieldsOf } from './columns';
import { isMarker, type Row } from './markers';
import { idOf, type Selection } from './selection';
import { type Datum, FORMAT_NAMES, isJson, type Message } from './record';

/** A row has two lines. */
const ROW_HEIGHT = 42;
/** More than a row can show. */
const SHOWN_CHARACTERS = 400;

// A column other than the value is as wide as its texts in the first rows, within these bounds.
const MEASURED_ROWS = 50;
const [MIN_CHARACTERS, MAX_CHARACTERS] = [4, 20];
const [CHARACTER_WIDTH, CELL_PADDING] = [7.6, 18];
/** The table scrolls sideways rather than give the value less. */
const MIN_VALUE_WIDTH = 200;

const datumOf = (m: Message, column: string) => (column === 'key' || column === 'value' ? m[column] : undefined);

const titleOf = (column: string) => (column === 'key' ? 'Key' : column === 'value' ? 'Value' : column.replace(/^value\./, ''));

function widthOf(column: string, messages: Message[]) {
  const lengths = messages.slice(0, MEASURED_ROWS).map((m) => (datumOf(m, column)?.text ?? fieldsOf(m).get(column) ?? '').length);
  const longest = Math.max(MIN_CHARACTERS, ...lengths);
  return Math.ceil(Math.min(Math.max(longest, titleOf(column).length), MAX_CHARACTERS) * CHARACTER_WIDTH) + CELL_PADDING;
}

function Plain({ text }: { text: string }) {
  const shown = text.slice(0, SHOWN_CHARACTERS);
  return <code className={/\s/.test(shown) ? undefined : 'unspaced'}>{visible(shown)}</code>;
}

function Preview({ datum }: { datum: Datum }) {
  if (datum.bytes === 0) return <i className="muted">{datum.format === 'null' ? 'null' : 'empty'}</i>;
  return isJson(datum) ? <InlineJson>{datum.text.slice(0, SHOWN_CHARACTERS)}</InlineJson> : <Plain text={datum.text} />;
}

function Cell({ message, column }: { message: Message; column: string }) {
  const datum = datumOf(message, column);
  if (datum) return <Preview datum={datum} />;
  const text = fieldsOf(message).get(column);
  if (text !== undefined) return <Plain text={text} />;
  return <i className="muted">{message.truncated ? 'not loaded' : UNKNOWN}</i>;
}

/** Only the rows in view are in the document. */
export function MessageList({
  messages,
  lines,
  columns,
  live,
  selection,
  onOpen,
}: {
  messages: Message[];
  /** The messages with the markers between them. */
  lines: Row[];
  columns: string[];
  live: boolean;
  selection: Selection;
  onOpen: (message: Message) => void;
}) {
  const scroller = useRef<HTMLDivElement>(null);
  const rows = useVirtualizer({
    count: lines.length,
    getScrollElement: () => scroller.current,
    estimateSize: () => ROW_HEIGHT,
    overscan: 6,
  });
  const items = rows.getVirtualItems();
  const selected = selection.positions.length;
  const widths = columns.map((column) => (column === 'value' ? undefined : widthOf(column, messages)));
  const needed = widths.reduce<number>((sum, width) => sum + (width ?? MIN_VALUE_WIDTH), 0);
  // The value takes the rest of the width. Without it, the last column does.
  if (!columns.includes('value')) widths[widths.length - 1] = undefined;

  // A live tail adds rows at the top. A user who has scrolled down keeps seeing the same ones.
  const anchor = useRef<{ message: Row; index: number }>(undefined);
  useLayoutEffect(() => {
    const element = scroller.current!;
    const before = anchor.current;
    if (live && element.scrollTop > 0 && before)
      element.scrollTop += Math.max(0, lines.indexOf(before.message) - before.index) * ROW_HEIGHT;
    const index = lines.findIndex((line) => !isMarker(line));
    anchor.current = { message: lines[index]!, index };
  }, [lines, live]);

  return (
    <div ref={scroller} className="messages">
      <table aria-label="Records" aria-rowcount={lines.length + 1} style={{ minWidth: `calc(var(--fixed-width) + ${needed}px)` }}>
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
            <th className="position">Time and position</th>
            {columns.map((column, i) => (
              <th key={column} title={column} style={{ width: widths[i] }}>
                {titleOf(column)}
              </th>
            ))}
            <th className="format">Format</th>
          </tr>
        </thead>
        <tbody>
          <tr aria-hidden style={{ height: items[0]?.start ?? 0 }} />
          {items.map(({ index }) => {
            const m = lines[index]!;
            if (isMarker(m))
              return (
                <tr key={m.id} className="marker" aria-rowindex={index + 2} style={{ height: ROW_HEIGHT }}>
                  <td colSpan={columns.length + 3}>{m.text}</td>
                </tr>
              );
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
                <td className="position">
                  <div>
                    <time>{formatTime(m.timestampMs, 'ms')}</time>
                  </div>
                  <div title={`Partition ${m.partition}, offset ${m.offset}`}>
                    <span className="muted">P{m.partition} · offset </span>
                    <button type="button" aria-label={`Open offset ${m.offset} of partition ${m.partition}`}>
                      {m.offset}
                    </button>
                  </div>
                </td>
                {columns.map((column) => (
                  <td key={column}>
                    <Cell message={m} column={column} />
                  </td>
                ))}
                <td className="format muted">
                  <div>{FORMAT_NAMES[m.value.format]}</div>
                  <div>{formatBytes(m.key.bytes + m.value.bytes)}</div>
                </td>
              </tr>
            );
          })}
          <tr aria-hidden style={{ height: rows.getTotalSize() - (items.at(-1)?.end ?? 0) }} />
        </tbody>
      </table>
    </div>
  );
}
