import { useMutation } from '@tanstack/react-query';
import { Plus, ShieldCheck, X } from 'lucide-react';
import { useState } from 'react';
import { api, Button, ErrorNotice, FormDialog, href, navigate, Notice, Row, SelectField, TextArea, TextField, toast } from '../ui';
import { type Diff, DiffView } from './DiffView';

export interface Reference {
  name: string;
  subject: string;
  version: number;
}

export interface Definition {
  schemaType: string;
  schema: string;
  references?: Reference[];
}

interface Check {
  is_compatible: boolean;
  messages: string[];
  diff: Diff | null;
}

interface Registered {
  id: number;
  version: number | null;
  added: boolean | null;
}

/** A subject as it was when the dialog opened. */
interface Existing {
  subject: string;
  definition: Definition;
  basis: string;
}

export const FORMATS: Record<string, string> = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' };

const EXAMPLES: Record<string, string> = {
  AVRO: '{\n  "type": "record",\n  "name": "Order",\n  "fields": [{"name": "id", "type": "long"}]\n}',
  PROTOBUF: 'syntax = "proto3";\n\nmessage Order {\n  int64 id = 1;\n}',
  JSON: '{\n  "type": "object",\n  "properties": {"id": {"type": "integer"}}\n}',
};

const scrollIntoView = (element: HTMLElement | null) => void element?.scrollIntoView({ block: 'nearest' });

/** Registers the first version of a subject, or with existing a further one. */
export function RegisterDialog({ existing, onClose }: { existing?: Existing; onClose: () => void }) {
  const [typed, setTyped] = useState(existing?.subject ?? '');
  // A pasted name often ends in a space, with which no serializer would find the subject.
  const subject = existing?.subject ?? typed.trim();
  const [schemaType, setSchemaType] = useState(existing?.definition.schemaType ?? 'AVRO');
  const [schema, setSchema] = useState(existing?.definition.schema ?? '');
  const [references, setReferences] = useState(existing?.definition.references ?? []);
  const [basis, setBasis] = useState(existing?.basis);
  const request = { params: { subject }, body: { schemaType, schema, references } };
  const check = useMutation({ mutationFn: (sent: typeof request) => api<Check>('POST', '/api/schemas/check', sent) });
  const checked = JSON.stringify(check.variables) === JSON.stringify(request) && !check.isPending;
  const change = (i: number, part: Partial<Reference>) => setReferences(references.with(i, { ...references[i]!, ...part }));
  async function register() {
    const { id, version, added } = await api<Registered>('POST', '/api/schemas', {
      params: { subject, create: !existing },
      body: request.body,
      basis,
    });
    if (version === null) toast(`The schema has the id ${id}. It is not known whether a version was added.`);
    else toast(added ? `The schema was registered as version ${version}.` : `This is version ${version}; nothing was added.`);
    navigate(href('schemas', subject) + (added === false ? `?version=${version}` : ''));
  }
  // The draft stays, and the check shows how it differs from the other user's version.
  async function compareWithLatest() {
    setBasis((await api<{ basis: string }>('GET', '/api/schemas/subject', { params: { subject } })).basis);
    check.mutate(request);
  }
  return (
    <FormDialog
      wide
      title={existing ? 'New version' : 'Register schema'}
      submit="Register"
      onClose={onClose}
      onSubmit={register}
      onConflict={compareWithLatest}
    >
      <Row>
        <TextField
          label="Subject"
          required
          disabled={existing !== undefined}
          value={typed}
          onChange={setTyped}
          hint={!existing && 'Serializers look for TOPIC-value and TOPIC-key.'}
        />
        <SelectField
          label="Format"
          value={schemaType}
          onChange={setSchemaType}
          options={Object.entries(FORMATS).map(([value, label]) => ({ value, label }))}
        />
      </Row>
      <TextArea label="Schema" required rows={13} value={schema} onChange={setSchema} placeholder={EXAMPLES[schemaType]} />
      {references.map((reference, i) => (
        <Row key={i}>
          <TextField label="Imported name" required value={reference.name} onChange={(name) => change(i, { name })} />
          <TextField label="Its subject" required value={reference.subject} onChange={(value) => change(i, { subject: value })} />
          <TextField
            label="Its version"
            required
            type="number"
            min={1}
            value={String(reference.version || '')}
            onChange={(value) => change(i, { version: Number(value) })}
          />
          <Button icon={X} label={`Remove reference ${i + 1}`} onClick={() => setReferences(references.toSpliced(i, 1))} />
        </Row>
      ))}
      <div className="actions">
        <Button icon={ShieldCheck} disabled={subject === '' || schema === ''} onClick={() => check.mutate(request)}>
          Check compatibility
        </Button>
        <Button icon={Plus} kind="ghost" onClick={() => setReferences([...references, { name: '', subject: '', version: 1 }])}>
          Add reference
        </Button>
      </div>
      {checked && (
        <div ref={scrollIntoView} role="status">
          <ErrorNotice error={check.error} />
          {check.data && <Verdict check={check.data} />}
        </div>
      )}
      {checked && check.data?.diff && <DiffView diff={check.data.diff} />}
    </FormDialog>
  );
}

function Verdict({ check }: { check: Check }) {
  const differs = check.diff && check.diff.added + check.diff.removed > 0;
  if (check.is_compatible)
    return (
      <Notice tone="ok" title="The schema is compatible">
        {!check.diff
          ? 'It is the first version of this subject.'
          : differs
            ? 'It differs from the latest version as shown below.'
            : 'It has the text of the latest version.'}
      </Notice>
    );
  return (
    <Notice tone="bad" title="The schema is not compatible">
      <ul>
        {check.messages.map((message, i) => (
          <li key={i}>{message}</li>
        ))}
      </ul>
    </Notice>
  );
}
