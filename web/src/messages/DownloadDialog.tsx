import { useEffect, useRef, useState } from 'react';
import {
  Button,
  Dialog,
  download,
  downloadCsv,
  ErrorNotice,
  Notice,
  plural,
  Progress,
  SelectField,
  Spinner,
  toast,
  useAction,
} from '../ui';
import { type Datum, type Formats, type Message, readLines, readRecord } from './record';

/** Bounds the text of one download, which the browser holds in memory. */
const MAX_CHARACTERS = 64 << 20;

const KINDS = [
  {
    value: 'lines',
    label: 'JSON lines, as barnabas consume prints them',
    hint: 'Exact records, by partition and offset. barnabas produce writes them back unchanged.',
  },
  { value: 'csv', label: 'CSV', hint: 'A cell that a spreadsheet would run as a formula gets a leading apostrophe.' },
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

function saveCsv(name: string, records: ReturnType<typeof flatten>[]) {
  const cell = (field: unknown) => (Array.isArray(field) ? JSON.stringify(field) : String(field ?? ''));
  downloadCsv(`${name}.csv`, [Object.keys(records[0] ?? {}), ...records.map((record) => Object.values(record).map(cell))]);
}

export function DownloadDialog({
  topic,
  messages,
  omissions,
  committed,
  formats,
  onClose,
}: {
  topic: string;
  messages: Message[];
  /** What the records lack of the search's whole result. */
  omissions: string[];
  /** The search has left out aborted and open transactions. */
  committed: boolean;
  formats: Formats;
  onClose: () => void;
}) {
  const [kind, setKind] = useState('lines');
  const [done, setDone] = useState(0);
  const running = useRef<AbortController>(null);
  useEffect(() => () => running.current?.abort(), []);
  const name = omissions.length > 0 ? `${topic}-partial` : topic;
  async function saveLines(signal: AbortSignal) {
    const { lines, undecoded } = await readLines(topic, messages, formats, signal);
    download(`${name}.jsonl`, [lines]);
    if (undecoded > 0) toast(`Downloaded. The file has ${plural(undecoded, 'record')} as text or hex, because decoding failed.`);
  }
  async function saveFlat(signal: AbortSignal) {
    const records = [];
    let characters = 0;
    for (const shown of messages) {
      // The list has only the beginning of a large record.
      const m = shown.truncated ? await readRecord(topic, shown.partition, shown.offset, formats, signal) : shown;
      if (m.timestampMs !== shown.timestampMs)
        throw new Error(
          `Nothing was downloaded, because another record is now at offset ${m.offset} of partition ${m.partition}. Search again.`,
        );
      characters += m.key.text.length + m.value.text.length + m.headers.reduce((n, h) => n + h.value.text.length, 0);
      if (m.truncated || characters > MAX_CHARACTERS)
        throw new Error('The records are too large to download here. Choose fewer, or use barnabas consume.');
      setDone(records.push(flatten(m)));
    }
    saveCsv(name, records);
  }
  const action = useAction(
    () => {
      running.current = new AbortController();
      return (kind === 'lines' ? saveLines : saveFlat)(running.current.signal);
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
        hint={KINDS.find(({ value }) => value === kind)?.hint}
      />
      {!committed && (
        <p className="field-hint">
          Like the list, the file includes any records of aborted and open transactions. To leave them out, choose “Only committed
          transactions” under “More options”.
        </p>
      )}
      {action.isPending && (kind === 'lines' ? <Spinner /> : <Progress label="Records read" value={done} max={messages.length} />)}
      <ErrorNotice error={action.error} />
    </Dialog>
  );
}
