import { useState } from 'react';
import { Button, Checkbox, Dialog, formatCount, SearchBox, visible } from '../ui';
import { DEFAULT_COLUMNS, fieldsOf, MAX_COLUMNS } from './columns';
import type { Message } from './record';

/** The choices are the fields of this many records. */
const SAMPLED = 200;
const MAX_CHOICES = 200;

export function ColumnsDialog({
  messages,
  columns,
  onChange,
  onClose,
}: {
  messages: Message[];
  columns: string[];
  onChange: (columns: string[]) => void;
  onClose: () => void;
}) {
  const [q, setQ] = useState('');
  // Taken once, so that a live tail does not move the choices.
  const [examples] = useState(() => {
    const all = new Map([
      ['key', 'The whole key'],
      ['value', 'The whole value'],
    ]);
    for (const message of messages.slice(0, SAMPLED)) for (const [name, text] of fieldsOf(message)) if (!all.has(name)) all.set(name, text);
    for (const name of columns) if (!all.has(name)) all.set(name, '');
    return [...all];
  });
  const matching = examples.filter(([name]) => name.toLowerCase().includes(q.toLowerCase()));
  function toggle(name: string, shown: boolean) {
    const next = shown ? [...columns, name] : columns.filter((other) => other !== name);
    const rank = (column: string) => (column === 'key' ? -1 : column === 'value' ? 1 : 0);
    onChange(next.toSorted((a, b) => rank(a) - rank(b)));
  }
  return (
    <Dialog
      title="Columns"
      onClose={onClose}
      footer={
        <>
          <Button onClick={() => onChange(DEFAULT_COLUMNS)}>Reset</Button>
          <Button kind="primary" onClick={onClose}>
            Done
          </Button>
        </>
      }
    >
      <SearchBox label="Search fields" value={q} onChange={setQ} />
      <div className="column-choices">
        {matching.slice(0, MAX_CHOICES).map(([name, example]) => (
          <Checkbox
            key={name}
            label={name}
            hint={visible(example.slice(0, 80))}
            checked={columns.includes(name)}
            disabled={columns.length === (columns.includes(name) ? 1 : MAX_COLUMNS)}
            onChange={(shown) => toggle(name, shown)}
          />
        ))}
      </div>
      <p className="muted">
        {matching.length > MAX_CHOICES && `Search to see ${formatCount(matching.length - MAX_CHOICES)} more. `}
        Choose up to {MAX_COLUMNS} fields and headers of the listed records.
      </p>
    </Dialog>
  );
}
