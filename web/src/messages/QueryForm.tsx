import { CircleHelp, Search, SlidersHorizontal } from 'lucide-react';
import { useState } from 'react';
import { Badge, Button, Card, Checkbox, formatTime, SelectField, TextField } from '../ui';
import { FormatFields } from './FormatFields';
import type { Query } from './stream';

/** The form's fields, which are also the parameters of the page's address. */
export const DEFAULTS = {
  from: 'newest',
  offset: '',
  time: '',
  partition: '',
  limit: '50',
  key: '',
  keyMatch: 'contains',
  likely: '',
  value: '',
  header: '',
  expression: '',
  regex: '',
  committed: '',
  keyFormat: 'auto',
  valueFormat: 'auto',
};
export type Form = typeof DEFAULTS;

/** The fields behind “More options”. */
const FOLDED = ['partition', 'keyMatch', 'header', 'keyFormat', 'valueFormat', 'limit', 'regex', 'committed'] as const;

const STARTS = Object.entries({ newest: 'Newest', oldest: 'Oldest', offset: 'From offset', time: 'From time', live: 'Live tail' }).map(
  ([value, label]) => ({ value, label }),
);

const KEY_MATCHES = Object.entries({
  contains: 'Part of the key',
  text: 'Exact text',
  integer: 'Exact integer',
  hex: 'Exact hex',
  json: 'Exact JSON',
  null: 'No key',
}).map(([value, label]) => ({ value, label }));

/** Only the bytes of a key say where it belongs. A live tail reads all partitions, because added ones move the key. */
const hasLikelyPartitions = (form: Form) =>
  ['text', 'integer', 'hex'].includes(form.keyMatch) && form.partition === '' && form.from !== 'live';

export function toQuery(all: Form): Query {
  const { time, keyMatch, likely, ...form } = all;
  const exact = keyMatch === 'null' || (keyMatch !== 'contains' && form.key !== '');
  return {
    ...form,
    key: exact ? '' : form.key,
    exactKey: exact ? { format: keyMatch, text: form.key, likelyPartitions: likely !== '' && hasLikelyPartitions(all) } : null,
    offset: Number(form.offset),
    timeMs: Number(time),
    partition: form.partition === '' ? null : Number(form.partition),
    limit: Number(form.limit),
    regex: form.regex !== '',
    committed: form.committed !== '',
  };
}

export function QueryForm({
  topic,
  applied,
  partitions,
  onApply,
}: {
  topic: string;
  applied: Form;
  partitions: number;
  onApply: (form: Form) => void;
}) {
  // Typed text waits here until the form is submitted. A choice applies at once.
  const [typed, setTyped] = useState<Partial<Form>>({});
  const form = { ...applied, ...typed };
  const folded = FOLDED.filter((name) => applied[name] !== DEFAULTS[name]).length;
  const [more, setMore] = useState(folded > 0);
  const [help, setHelp] = useState(false);
  function submit(change: Partial<Form>) {
    onApply({ ...form, ...change });
    setTyped({});
  }
  const text = (name: keyof Form) => ({ value: form[name], onChange: (value: string) => setTyped({ ...typed, [name]: value }) });
  const choice = (name: keyof Form) => ({ value: form[name], onChange: (value: string) => submit({ [name]: value }) });
  const flag = (name: keyof Form) => ({ checked: form[name] !== '', onChange: (on: boolean) => submit({ [name]: on ? 'true' : '' }) });
  const verb = form.regex ? 'matches' : 'contains';
  return (
    <form
      className="query"
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        submit({});
      }}
    >
      <div className="query-row query-bar">
        <SelectField label="Start" options={STARTS} {...choice('from')} />
        {form.from === 'offset' && <TextField label="Offset" type="number" min={0} placeholder="Offset" {...text('offset')} />}
        {form.from === 'time' && <TimeField {...text('time')} />}
        <div className="query-text">
          <TextField
            label="Key"
            type="search"
            placeholder={form.keyMatch === 'null' ? 'No key' : `Key ${form.keyMatch === 'contains' ? verb : 'equals'}`}
            disabled={form.keyMatch === 'null'}
            {...text('key')}
          />
        </div>
        <div className="query-text">
          <TextField label="Value" type="search" placeholder={`Value ${verb}`} {...text('value')} />
        </div>
        <div className="query-expression">
          <TextField label="Expression" mono placeholder="Expression: value.id > 9" {...text('expression')} />
        </div>
        <div className="actions">
          <Button type="submit" icon={Search} label="Search" />
          <Button icon={CircleHelp} label="Examples of expressions" aria-expanded={help} onClick={() => setHelp(!help)} />
          <Button icon={SlidersHorizontal} title="More options" aria-expanded={more} onClick={() => setMore(!more)}>
            <span className="query-more">More options</span> {folded > 0 && <Badge tone="info">{folded} set</Badge>}
          </Button>
        </div>
      </div>
      {help && (
        <Card>
          <Examples />
        </Card>
      )}
      {more && (
        <Card>
          <div className="query-row">
            <TextField label="Partition" type="number" min={0} max={partitions - 1} placeholder="All" {...text('partition')} />
            <div className="query-filters">
              <SelectField label="Key match" options={KEY_MATCHES} {...choice('keyMatch')} />
              <TextField label="Header" placeholder="name=value" {...text('header')} />
            </div>
          </div>
          <div className="query-row">
            <SelectField label="Records per page" options={['50', '200', '500']} disabled={form.from === 'live'} {...choice('limit')} />
            <FormatFields topic={topic} choice={form} onChange={submit} />
          </div>
          <div className="toolbar">
            <Checkbox label="Filters are regular expressions" {...flag('regex')} />
            <Checkbox label="Only committed transactions" {...flag('committed')} />
            {hasLikelyPartitions(form) && <Checkbox label="Only the key’s likely partitions" {...flag('likely')} />}
          </div>
        </Card>
      )}
    </form>
  );
}

const EXAMPLES = {
  'A nested field': 'value.total.amount >= 19.99',
  'One of several values': 'value.country in ["DE", "FR"]',
  'An element of a list': 'value.items.exists(i, i.sku == "A-1")',
  'A field that may be missing': 'has(value.coupon) && value.coupon != null',
  'A pattern': 'value.email.matches("(?i)^anna")',
  'A header': 'headers["retry-count"] > 3',
  'A time': 'timestamp < timestamp("2026-05-04T12:00:00Z")',
  Tombstones: 'value == null',
};

function Examples() {
  return (
    <div className="query-examples">
      <p className="muted">
        An expression is a condition in CEL on key, value, headers, partition, offset and timestamp. Numbers compare exactly.
      </p>
      <dl>
        {Object.entries(EXAMPLES).map(([purpose, source]) => (
          <div key={purpose}>
            <dt className="muted">{purpose}</dt>
            <dd>
              <code>{source}</code>
            </dd>
          </div>
        ))}
      </dl>
    </div>
  );
}

/** Shows local time. The value is in milliseconds, so that a link means the same in every zone. */
function TimeField({ value, onChange }: { value: string; onChange: (value: string) => void }) {
  const [text, setText] = useState(value === '' ? '' : formatTime(Number(value)).replace(' ', 'T'));
  return (
    <TextField
      label="Time"
      type="datetime-local"
      value={text}
      onChange={(next) => {
        setText(next);
        onChange(next === '' ? '' : String(Math.max(0, new Date(next).getTime())));
      }}
    />
  );
}
