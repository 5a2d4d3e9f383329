import { useQuery } from '@tanstack/react-query';
import { Plus, X } from 'lucide-react';
import { useId, useState } from 'react';
import { ServiceTopicNotice } from '../topics/shared';
import {
  api,
  ApiError,
  Button,
  Checkbox,
  ErrorNotice,
  FormDialog,
  known,
  Notice,
  Row,
  SelectField,
  TextArea,
  TextField,
  toast,
  useSession,
} from '../ui';
import { describe, useDefinitions } from './definitions';
import { type Draft, framingWarning, type HeaderInput, type Input, isUnchanged, lossOf, resolveKey, toRequest } from './draft';
import { InputFields, PLAIN_FORMATS } from './InputFields';

export { type Draft, emptyDraft } from './draft';

const SUBJECT_NOT_FOUND = 40401;

/** The server's objections to a record that the user can overrule, by their error codes. */
const OBJECTIONS: Record<number, { name: string; label: string }> = {
  42201: { name: 'keyEncoding', label: 'Write the key with this encoding anyway' },
  42202: { name: 'valueEncoding', label: 'Write the value with this encoding anyway' },
  42203: { name: 'expiry', label: 'Write the record although it expires at once' },
};

interface Props {
  topic: string;
  partitions: number;
  initial: Draft;
  onClose: () => void;
  onProduced?: () => void;
}

/** The result is the subject if the registry has it, and otherwise null. */
function useSubject(subject: string) {
  return useQuery({
    queryKey: ['subject', subject],
    enabled: useSession().registry,
    async queryFn({ signal }) {
      try {
        await describe({ format: 'registry', subject }, signal);
        return subject;
      } catch (error) {
        if (error instanceof ApiError && error.code === SUBJECT_NOT_FOUND) return null;
        throw error;
      }
    },
  });
}

/** Reads which topic has this name. Once that is known, only refetch reads it again. */
function useDestination(topic: string) {
  return useQuery({
    queryKey: ['destination', topic, useId()],
    queryFn: ({ signal }) => api<{ basis: string }>('GET', `/api/topics/${encodeURIComponent(topic)}/destination`, { signal }),
    staleTime: 'static',
  });
}

function withDefaultFormat(input: Input, subject: string | null | undefined, message: string | undefined, plain: string): Input {
  if (input.format !== '') return input;
  if (subject) return { ...input, format: 'registry' };
  return message ? { ...input, format: 'protobuf', message } : { ...input, format: plain };
}

export function ProduceDialog({ topic, partitions, initial, onClose, onProduced }: Props) {
  const [draft, setDraft] = useState(initial);
  const [chosenPartition, setChosenPartition] = useState<string>();
  // The codes of the objections so far, each with whether the user has overruled it.
  const [overruled, setOverruled] = useState<Record<number, boolean>>({});
  const objections = Object.entries(overruled).map(([code, on]) => ({ code, on, ...OBJECTIONS[Number(code)]! }));
  const destination = useDestination(topic);
  const basis = known(destination)?.basis;
  const { stored } = useDefinitions(topic);
  const keySubject = useSubject(`${topic}-key`);
  const valueSubject = useSubject(`${topic}-value`);
  const unchecked = keySubject.error ?? valueSubject.error;
  // A registry that fails is asked again after each attempt to send, which must not block the next one.
  const checking = [keySubject, valueSubject].some((query) => query.isLoading && !query.isFetched);
  const { headers } = draft;
  const key = withDefaultFormat(draft.key, keySubject.data, stored?.keyMessage, 'auto');
  const value = withDefaultFormat(draft.value, valueSubject.data, stored?.valueMessage, 'text');
  const keyWarning = framingWarning('key', resolveKey(key), headers, keySubject.data ?? undefined);
  const valueWarning = framingWarning('value', value, headers, valueSubject.data ?? undefined);
  const loses = [key, value, ...headers.map((header) => header.value)].some(
    (input) => input.format !== 'null' && lossOf(input) && !isUnchanged(input),
  );
  // The partition of a record that is produced again belongs to its key.
  const partition = chosenPartition ?? (key.original && !isUnchanged(key) ? '' : initial.partition);
  const change = (part: Partial<Draft>) => setDraft({ ...draft, ...part });
  // Text that is typed before the registry has responded does not settle the format.
  const keepDefault = (next: Input, shown: Input, own: Input) =>
    checking && own.format === '' && next.format === shown.format ? { ...own, text: next.text } : next;
  async function submit() {
    const body = {
      partition: partition === '' ? null : Number(partition),
      key: toRequest(resolveKey(key)),
      value: toRequest(value),
      headers: headers.map((header) => ({ ...header, value: toRequest(header.value) })),
      files: [key.format, value.format].includes('protobuf') ? stored?.files : undefined,
      // "Send anyway" already overrules what the form has warned of.
      allow: [keyWarning && 'keyEncoding', valueWarning && 'valueEncoding', ...objections.map(({ name, on }) => on && name)].filter(
        Boolean,
      ),
    };
    const path = `/api/topics/${encodeURIComponent(topic)}/records`;
    const at = await api<{ partition: number; offset: number }>('POST', path, { body, basis }).catch((error: unknown) => {
      if (error instanceof ApiError && error.code in OBJECTIONS) setOverruled({ ...overruled, [error.code]: false });
      throw error;
    });
    toast(`Written to partition ${at.partition} at offset ${at.offset}`);
    onProduced?.();
  }
  return (
    <FormDialog
      title={`Produce to ${topic}`}
      submit={keyWarning || valueWarning || loses ? 'Send anyway' : 'Send'}
      disabled={checking || basis === undefined}
      wide
      onSubmit={submit}
      onConflict={() => destination.refetch()}
      onClose={onClose}
    >
      <ServiceTopicNotice name={topic}>A record that the service did not write can damage that state.</ServiceTopicNotice>
      <ErrorNotice error={destination.error} retry={() => void destination.refetch()} />
      {unchecked && (
        <Notice tone="warn" title="The console cannot tell whether this topic has schemas">
          {unchecked.message}
        </Notice>
      )}
      <InputFields
        topic={topic}
        label="Key"
        input={key}
        warning={keyWarning}
        onChange={(next) => change({ key: keepDefault(next, key, draft.key) })}
      />
      <InputFields
        topic={topic}
        label="Value"
        input={value}
        warning={valueWarning}
        onChange={(next) => change({ value: keepDefault(next, value, draft.value) })}
      />
      {headers.map((header, i) => (
        <HeaderFields
          key={i}
          number={i + 1}
          header={header}
          onChange={(next) => change({ headers: headers.with(i, next) })}
          onRemove={() => change({ headers: headers.toSpliced(i, 1) })}
        />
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
          value={partition}
          onChange={setChosenPartition}
        />
      </div>
      {objections.map(({ code, label, on }) => (
        <Checkbox key={code} label={label} checked={on} onChange={(next) => setOverruled({ ...overruled, [code]: next })} />
      ))}
    </FormDialog>
  );
}

interface HeaderProps {
  number: number;
  header: HeaderInput;
  onChange: (header: HeaderInput) => void;
  onRemove: () => void;
}

function HeaderFields({ number, header, onChange, onRemove }: HeaderProps) {
  const { value } = header;
  const valueField = {
    label: `Header ${number} value`,
    value: value.text,
    disabled: value.format === 'null',
    hint: lossOf(value),
    onChange: (text: string) => onChange({ ...header, value: { ...value, text } }),
  };
  return (
    <Row>
      <TextField
        label={`Header ${number} name`}
        mono
        required={!value.original}
        value={header.name}
        hint={header.rawName !== undefined && 'Not UTF-8. An edit replaces its bytes.'}
        onChange={(name) => onChange({ name, value })}
      />
      {/* A field of one line would drop the line ends. */}
      {/[\r\n]/.test(value.original?.text ?? '') ? <TextArea rows={2} {...valueField} /> : <TextField mono {...valueField} />}
      <SelectField
        label={`Header ${number} format`}
        options={PLAIN_FORMATS}
        value={value.format}
        onChange={(format) => onChange({ ...header, value: { ...value, format } })}
      />
      <Button kind="ghost" icon={X} label={`Remove header ${number}`} onClick={onRemove} />
    </Row>
  );
}
