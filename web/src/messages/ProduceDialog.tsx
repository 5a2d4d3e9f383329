import { Plus, X } from 'lucide-react';
import { useState } from 'react';
import { api, Button, FormDialog, Row, SelectField, TextArea, TextField, toast, useSession } from '../ui';
import type { Datum, Message } from './stream';

interface Input {
  format: string;
  text: string;
  subject?: string;
}

export interface Draft {
  partition: string;
  key: Input;
  value: Input;
  headers: { name: string; value: Input }[];
}

const FORMATS = Object.entries({ text: 'Text', json: 'JSON', hex: 'Hex', base64: 'Base64', null: 'Null' }).map(([value, label]) => ({
  value,
  label,
}));

export function emptyDraft(topic: string): Draft {
  return {
    partition: '',
    key: { format: 'auto', text: '', subject: `${topic}-key` },
    value: { format: 'text', text: '', subject: `${topic}-value` },
    headers: [],
  };
}

/** A value with a schema stays editable, as JSON. Everything else keeps its bytes. */
export function draftOf(topic: string, m: Message): Draft {
  const exact = ({ format, text, raw }: Datum): Input =>
    raw === undefined ? { format: FORMATS.some(({ value }) => value === format) ? format : 'text', text } : { format: 'base64', text: raw };
  const editable = m.value.schemaId !== undefined && !m.headers.some((h) => h.name === '__value_schema_id');
  return {
    partition: String(m.partition),
    key: { ...exact(m.key), subject: `${topic}-key` },
    value: { ...(editable ? { format: 'registry', text: m.value.text } : exact(m.value)), subject: `${topic}-value` },
    headers: m.headers.map(({ name, value }) => ({ name, value: exact(value) })),
  };
}

interface Props {
  topic: string;
  partitions: number;
  initial: Draft;
  onClose: () => void;
  onProduced?: () => void;
}

export function ProduceDialog({ topic, partitions, initial, onClose, onProduced }: Props) {
  const [draft, setDraft] = useState(initial);
  const { key, value, headers } = draft;
  const change = (part: Partial<Draft>) => setDraft({ ...draft, ...part });
  async function submit() {
    const body = {
      partition: draft.partition === '' ? null : Number(draft.partition),
      key: key.format === 'auto' ? { ...key, format: key.text === '' ? 'null' : 'text' } : key,
      value,
      headers,
    };
    const at = await api<{ partition: number; offset: number }>('POST', `/api/topics/${encodeURIComponent(topic)}/records`, { body });
    toast(`Written to partition ${at.partition} at offset ${at.offset}`);
    onProduced?.();
  }
  return (
    <FormDialog title={`Produce to ${topic}`} submit="Send" wide onSubmit={submit} onClose={onClose}>
      <InputFields label="Key" rows={1} input={key} onChange={(next) => change({ key: next })} />
      <InputFields label="Value" rows={7} input={value} onChange={(next) => change({ value: next })} />
      {headers.map((header, i) => (
        <Row key={i}>
          <TextField
            label={`Header ${i + 1} name`}
            mono
            required
            value={header.name}
            onChange={(name) => change({ headers: headers.with(i, { ...header, name }) })}
          />
          <TextField
            label={`Header ${i + 1} value`}
            mono
            value={header.value.text}
            disabled={header.value.format === 'null'}
            onChange={(text) => change({ headers: headers.with(i, { ...header, value: { ...header.value, text } }) })}
          />
          <SelectField
            label={`Header ${i + 1} format`}
            options={FORMATS}
            value={header.value.format}
            onChange={(format) => change({ headers: headers.with(i, { ...header, value: { ...header.value, format } }) })}
          />
          <Button kind="ghost" icon={X} label={`Remove header ${i + 1}`} onClick={() => change({ headers: headers.toSpliced(i, 1) })} />
        </Row>
      ))}
      <div className="produce-part end">
        <div>
          <Button icon={Plus} onClick={() => change({ headers: [...headers, { name: '', value: { format: 'text', text: '' } }] })}>
            Add a header
          </Button>
        </div>
        <TextField
          label="Partition"
          type="number"
          min={0}
          max={partitions - 1}
          placeholder="By key"
          value={draft.partition}
          onChange={(partition) => change({ partition })}
        />
      </div>
    </FormDialog>
  );
}

function InputFields({ label, rows, input, onChange }: { label: string; rows: number; input: Input; onChange: (input: Input) => void }) {
  const options = [
    ...(label === 'Key' ? [{ value: 'auto', label: 'Text, or null if empty' }] : []),
    ...FORMATS,
    ...(useSession().registry ? [{ value: 'registry', label: 'Schema registry' }] : []),
  ];
  return (
    <div className="produce-part">
      <TextArea
        label={label}
        rows={rows}
        value={input.text}
        disabled={input.format === 'null'}
        onChange={(text) => onChange({ ...input, text })}
        hint={input.format === 'registry' && 'JSON, which is converted with the latest schema of the subject.'}
      />
      <div className="message-part">
        <SelectField
          label={`${label} format`}
          options={options}
          value={input.format}
          onChange={(format) => onChange({ ...input, format })}
        />
        {input.format === 'registry' && (
          <TextField
            label={`${label} subject`}
            required
            value={input.subject ?? ''}
            onChange={(subject) => onChange({ ...input, subject })}
          />
        )}
      </div>
    </div>
  );
}
