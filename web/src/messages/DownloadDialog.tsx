import { useEffect, useRef, useState } from 'react';
import { Button, Dialog, download, downloadCsv, ErrorNotice, Notice, plural, Progress, SelectField, useAction } from '../ui';
import { type Datum, type Formats, type Message, readRecord } from './record';

/** Bounds the text of one download, which the browser holds in memory. */
const MAX_CHARACTERS = 64 << 20;

const KINDS = [
  { value: 'jsonl', label: 'JSON, one record per line' },
  { value: 'csv', label: 'CSV' },
];

const textOf = (datum: Datum) => (datum.format === 'null' ? null : datum.text);

/** Text that was asked for has U+FFFD in place of bytes that are not UTF-8. */
const problemOf = ({ problem, format, text }: Datum) =>
  problem ??
  (format === 'text' && text.includes('\uFFFD') ? 'the text has U+FFFD, which may stand for bytes that are not UTF-8' : undefined);

function flatten(m: Message) {
  return {
    partition: m.partition,
    offset: m.offset,
    timestamp: m.timestampMs,
    key: textOf(m.key),
    keyFormat: m.key.format,
    value: textOf(m.value),
    valueFormat: m.value.format,
    headers: m.headers.map(({ name, value }) => ({ name, value: textOf(value), format: value.format })),
    problem: problemOf(m.value) ?? problemOf(m.key) ?? null,
  };
}

function save(name: string, kind: string, records: ReturnType<typeof flatten>[]) {
  if (kind === 'jsonl')
    return download(
      `${name}.jsonl`,
      records.map((record) => `${JSON.stringify(record)}\n`),
    );
  const cell = (field: unknown) => (Array.isArray(field) ? JSON.stringify(field) : String(field ?? ''));
  downloadCsv(`${name}.csv`, [Object.keys(records[0] ?? {}), ...records.map((record) => Object.values(record).map(cell))]);
}

export function DownloadDialog({
  topic,
  messages,
  omissions,
  formats,
  onClose,
}: {
  topic: string;
  messages: Message[];
  /** What the records lack of the search's whole result. */
  omissions: string[];
  formats: Formats;
  onClose: () => void;
}) {
  const [kind, setKind] = useState('jsonl');
  const [done, setDone] = useState(0);
  const running = useRef<AbortController>(null);
  useEffect(() => () => running.current?.abort(), []);
  const action = useAction(
    async () => {
      const { signal } = (running.current = new AbortController());
      const records = [];
      let characters = 0;
      for (const shown of messages) {
        // The list has only the beginning of a large record.
        const m = shown.truncated ? await readRecord(topic, shown.partition, shown.offset, formats, signal) : shown;
        characters += m.key.text.length + m.value.text.length + m.headers.reduce((n, h) => n + h.value.text.length, 0);
        if (m.truncated || characters > MAX_CHARACTERS)
          throw new Error('The records are too large to download here. Choose fewer, or use barnabas console-consumer.');
        setDone(records.push(flatten(m)));
      }
      save(omissions.length > 0 ? `${topic}-partial` : topic, kind, records);
    },
    { onSuccess: onClose },
  );
  return (
    <Dialog
      title={`Download ${plural(messages.length, 'record')}`}
      onClose={onClose}
      footer={
        <>
          <Button onClick={onClose}>Cancel</Button>
          <Button kind="primary" disabled={action.isPending} onClick={() => action.mutate()}>
            Save
          </Button>
        </>
      }
    >
      {omissions.length > 0 && (
        <Notice tone="warn" title="This download is partial">
          {omissions.map((text) => (
            <div key={text}>{text}</div>
          ))}
        </Notice>
      )}
      <SelectField
        label="File format"
        options={KINDS}
        value={kind}
        onChange={setKind}
        hint={kind === 'csv' && 'A cell that a spreadsheet would run as a formula gets a leading apostrophe.'}
      />
      {action.isPending && <Progress label="Records read" value={done} max={messages.length} />}
      <ErrorNotice error={action.error} />
    </Dialog>
  );
}
