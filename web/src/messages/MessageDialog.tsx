import { useQuery } from '@tanstack/react-query';
import { Download, Send } from 'lucide-react';
import { Badge, Button, Code, Dialog, download, formatBytes, formatCount, formatTime, known, Loaded, Notice, Table, visible } from '../ui';
import { type Draft, draftOf, hasSchema } from './draft';
import { type Datum, FORMAT_NAMES, type Formats, isJson, readRecord, schemaName } from './record';

const SHOWN_CHARACTERS = 200_000;

interface Props {
  topic: string;
  partition: string;
  offset: string;
  formats: Formats;
  onClose: () => void;
  onProduce: (draft: Draft) => void;
}

function bytesOf({ format, text, raw }: Datum) {
  if (raw !== undefined) return Uint8Array.from(atob(raw), (c) => c.charCodeAt(0));
  if (format !== 'hex') return new TextEncoder().encode(text);
  return Uint8Array.from({ length: text.length / 2 }, (_, i) => parseInt(text.slice(2 * i, 2 * i + 2), 16));
}

export function MessageDialog({ topic, partition, offset, formats, onClose, onProduce }: Props) {
  const query = useQuery({
    queryKey: ['record', topic, partition, offset, formats],
    queryFn: ({ signal }) => readRecord(topic, partition, offset, formats, signal),
  });
  const read = known(query);
  const whole = read?.hasBytes ? read : undefined;
  return (
    <Dialog
      title={`Partition ${partition}, offset ${offset}`}
      wide
      onClose={onClose}
      footer={
        whole && (
          <>
            <Button
              icon={Download}
              disabled={whole.value.format === 'null'}
              onClick={() => download(`${topic}-${partition}-${offset}.bin`, [bytesOf(whole.value)])}
            >
              Download the value
            </Button>
            <Button icon={Send} writes onClick={() => onProduce(draftOf(topic, whole))}>
              Produce again
            </Button>
          </>
        )
      }
    >
      <Loaded query={query}>
        {(m) => (
          <>
            <div className="muted">
              {formatTime(m.timestampMs, 'ms')} local time · timestamp {m.timestampMs}
            </div>
            {m.truncated && <Notice tone="warn">The record is too large to show completely. Read it with barnabas consume.</Notice>}
            <Part label="Key" datum={m.key} />
            <Part label="Value" datum={m.value} />
            {m.headers.length > 0 && (
              <Table
                label="Headers"
                rows={m.headers.map((header, index) => ({ ...header, index }))}
                rowKey={(h) => h.index}
                columns={[
                  { header: 'Header', width: '30%', cell: (h) => <code>{visible(h.name)}</code> },
                  { header: 'Value', cell: (h) => <code>{visible(h.value.text)}</code> },
                  { header: 'Format', right: true, cell: (h) => <Badge>{FORMAT_NAMES[h.value.format]}</Badge> },
                ]}
              />
            )}
          </>
        )}
      </Loaded>
    </Dialog>
  );
}

function Part({ label, datum }: { label: string; datum: Datum }) {
  const text = datum.text.slice(0, SHOWN_CHARACTERS);
  return (
    <div className="message-part">
      <div className="actions">
        <h3>{label}</h3>
        <Badge tone={datum.format === 'null' ? 'neutral' : 'info'}>{FORMAT_NAMES[datum.format]}</Badge>
        {hasSchema(datum) && <Badge>{schemaName(datum)}</Badge>}
        {datum.message && <code>{datum.message}</code>}
        {datum.format !== 'null' && <span className="muted">{formatBytes(datum.bytes)}</span>}
      </div>
      {datum.problem && <Notice tone="warn">Not decoded: {datum.problem}</Notice>}
      {datum.format !== 'null' && (
        <Code label={label} json={isJson(datum)} whole={datum.truncated ? null : datum.text}>
          {datum.format === 'hex' ? text.replace(/..(?!$)/g, '$& ') : text}
        </Code>
      )}
      {datum.loss && <div className="muted">{datum.loss}</div>}
      {text !== datum.text && (
        <div className="muted">
          These are the first {formatCount(SHOWN_CHARACTERS)} characters.{!datum.truncated && ' Copy and a download take all of them.'}
        </div>
      )}
    </div>
  );
}
