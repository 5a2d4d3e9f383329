import { Download, Pause, Play, RefreshCw, Search, Send, SlidersHorizontal, Square } from 'lucide-react';
import { useState } from 'react';
import {
  Badge,
  Button,
  Card,
  Checkbox,
  Empty,
  ErrorNotice,
  formatBytes,
  formatCount,
  formatTime,
  Notice,
  plural,
  SelectField,
  setSearch,
  Spinner,
  TextField,
  useLocation,
} from '../ui';
import { CopyButtons, CopyDialog, type CopyJob } from './CopyDialog';
import { DownloadDialog } from './DownloadDialog';
import { FormatFields, useFormats } from './FormatFields';
import { MessageDialog } from './MessageDialog';
import { MessageList } from './MessageList';
import { type Draft, emptyDraft, ProduceDialog } from './ProduceDialog';
import { useSelection } from './selection';
import { MAX_KEPT, type Query, type Scan, useScan } from './stream';
import './messages.css';

/** The form's fields, which are also the parameters of the page's address. */
const DEFAULTS = {
  from: 'newest',
  offset: '',
  time: '',
  partition: '',
  limit: '50',
  key: '',
  value: '',
  header: '',
  regex: '',
  committed: '',
  keyFormat: 'auto',
  valueFormat: 'auto',
};
type Form = typeof DEFAULTS;

const STARTS = Object.entries({ newest: 'Newest', oldest: 'Oldest', offset: 'From offset', time: 'From time', live: 'Live tail' }).map(
  ([value, label]) => ({ value, label }),
);

function toQuery({ time, ...form }: Form): Query {
  return {
    ...form,
    offset: Number(form.offset),
    timeMs: Number(time),
    partition: form.partition === '' ? null : Number(form.partition),
    limit: Number(form.limit),
    regex: form.regex !== '',
    committed: form.committed !== '',
  };
}

export function Messages({ topic, partitions }: { topic: string; partitions: number }) {
  const search = new URLSearchParams(useLocation().search);
  const applied = Object.fromEntries(Object.entries(DEFAULTS).map(([name, value]) => [name, search.get(name) ?? value])) as Form;
  const query = toQuery(applied);
  const formats = useFormats(topic, applied);
  const live = query.from === 'live';
  const [generation, setGeneration] = useState(0);
  const { scan, stop, resume } = useScan(topic, { ...query, ...formats }, generation);
  const selection = useSelection(scan.messages, JSON.stringify([topic, query, generation]));
  const [draft, setDraft] = useState<Draft>();
  const [downloaded, setDownloaded] = useState<Scan['messages']>();
  const [copied, setCopied] = useState<CopyJob>();
  const opened = /^(\d+)-(\d+)$/.exec(search.get('record') ?? '');
  const restart = () => setGeneration(generation + 1);
  function apply(form: Form) {
    if (JSON.stringify(toQuery(form)) === JSON.stringify(query)) restart();
    else
      setSearch(
        Object.fromEntries(Object.entries(form).map(([name, value]) => [name, value === DEFAULTS[name as keyof Form] ? '' : value])),
      );
  }
  return (
    <>
      <QueryForm topic={topic} applied={applied} partitions={partitions} onApply={apply} />
      <ErrorNotice error={scan.error} retry={restart} />
      {scan.last?.offline && (
        <Notice tone="warn">These partitions have no leader and are left out: {scan.last.offline.slice(0, 20).join(', ')}.</Notice>
      )}
      <section className="card">
        <header>
          <Progress scan={scan} live={live} />
          <div className="actions">
            {scan.running && (
              <Button icon={live ? Pause : Square} onClick={stop}>
                {live ? 'Pause' : 'Stop'}
              </Button>
            )}
            {!scan.running && live && (
              <Button icon={Play} onClick={resume}>
                Resume
              </Button>
            )}
            {!scan.running && !live && scan.last?.cursor && (
              <Button onClick={resume}>{scan.last.end === 'complete' ? 'Load more' : 'Continue the search'}</Button>
            )}
            {!live && <Button icon={RefreshCw} label="Refresh" onClick={restart} />}
            <Button icon={Download} disabled={scan.messages.length === 0} onClick={() => setDownloaded(scan.messages)}>
              Download
            </Button>
            <Button kind="primary" icon={Send} writes onClick={() => setDraft(emptyDraft(topic))}>
              Produce
            </Button>
          </div>
        </header>
        {scan.messages.length > 0 ? (
          <MessageList
            messages={scan.messages}
            live={live}
            selection={selection}
            onOpen={(m) => setSearch({ record: `${m.partition}-${m.offset}` })}
          />
        ) : (
          <Nothing scan={scan} query={query} />
        )}
        {/* Below the list, so that no row moves under the pointer when it appears. */}
        {selection.positions.length > 0 && (
          <div className="selection-bar" role="group" aria-label="Selected records">
            <b>{formatCount(selection.positions.length)} selected</b>
            <div className="actions">
              <CopyButtons messages={scan.messages.filter(selection.has)} onOpen={setCopied} />
              <Button icon={Download} onClick={() => setDownloaded(scan.messages.filter(selection.has))}>
                Download selected
              </Button>
              <Button onClick={selection.clear}>Clear the selection</Button>
            </div>
          </div>
        )}
      </section>
      {opened && (
        <MessageDialog
          topic={topic}
          partition={opened[1]!}
          offset={opened[2]!}
          formats={formats}
          onClose={() => setSearch({ record: '' })}
          onProduce={(again) => {
            setSearch({ record: '' });
            setDraft(again);
          }}
        />
      )}
      {copied && (
        <CopyDialog topic={topic} {...copied} onWritten={(done) => selection.set(done, false)} onClose={() => setCopied(undefined)} />
      )}
      {draft && (
        <ProduceDialog
          topic={topic}
          partitions={partitions}
          initial={draft}
          onClose={() => setDraft(undefined)}
          onProduced={live ? undefined : restart}
        />
      )}
      {downloaded && <DownloadDialog topic={topic} messages={downloaded} formats={formats} onClose={() => setDownloaded(undefined)} />}
    </>
  );
}

function QueryForm({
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
  const [more, setMore] = useState(
    (['regex', 'committed', 'keyFormat', 'valueFormat', 'limit'] as const).some((name) => applied[name] !== DEFAULTS[name]),
  );
  function submit(change: Partial<Form>) {
    onApply({ ...form, ...change });
    setTyped({});
  }
  const text = (name: keyof Form) => ({ value: form[name], onChange: (value: string) => setTyped({ ...typed, [name]: value }) });
  const choice = (name: keyof Form) => ({ value: form[name], onChange: (value: string) => submit({ [name]: value }) });
  const flag = (name: keyof Form) => ({ checked: form[name] !== '', onChange: (on: boolean) => submit({ [name]: on ? 'true' : '' }) });
  const placeholder = form.regex ? 'Matches' : 'Contains';
  return (
    <Card>
      <form
        className="query"
        role="search"
        onSubmit={(event) => {
          event.preventDefault();
          submit({});
        }}
      >
        <div className="query-row">
          <SelectField label="Start" options={STARTS} {...choice('from')} />
          {form.from === 'offset' && <TextField label="Offset" type="number" min={0} placeholder="0" {...text('offset')} />}
          {form.from === 'time' && <TimeField {...text('time')} />}
          <TextField label="Partition" type="number" min={0} max={partitions - 1} placeholder="All" {...text('partition')} />
          <div className="query-filters">
            <TextField label="Key" placeholder={placeholder} {...text('key')} />
            <TextField label="Value" type="search" placeholder={placeholder} {...text('value')} />
            <TextField label="Header" placeholder="name=value" {...text('header')} />
          </div>
          <Button type="submit" icon={Search}>
            Search
          </Button>
          <Button icon={SlidersHorizontal} label="More options" aria-expanded={more} onClick={() => setMore(!more)} />
        </div>
        {more && (
          <div className="query-row">
            <FormatFields topic={topic} choice={form} onChange={submit} />
            <SelectField label="Records per page" options={['50', '200', '500']} disabled={form.from === 'live'} {...choice('limit')} />
            <Checkbox label="Filters are regular expressions" {...flag('regex')} />
            <Checkbox label="Only committed transactions" {...flag('committed')} />
          </div>
        )}
      </form>
    </Card>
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

function Progress({ scan: { last, messages, running, overflowed }, live }: { scan: Scan; live: boolean }) {
  const parts = last ? [`${formatCount(last.scanned)} scanned (${formatBytes(last.bytes)})`] : [];
  if (last && live && last.matched > messages.length) parts.push(`a sample of ${plural(last.matched, 'match', 'matches')}`);
  if (last && live && last.skipped > 0) parts.push(`${formatCount(last.skipped)} skipped to keep up`);
  if (last && !live && last.remaining > 0) parts.push(`${plural(last.remaining, 'offset')} left`);
  if (overflowed && !live) parts.push(`only the last ${formatCount(MAX_KEPT)} are kept`);
  return (
    <div className="scan-progress" data-testid="scan-progress">
      {live && last && (running ? <Badge tone="ok">Live</Badge> : <Badge>Paused</Badge>)}
      {!live && running && <Badge tone="info">Searching</Badge>}
      {!live && last?.end === 'budget' && <Badge tone="warn">Stopped at the limit of one search</Badge>}
      <b>{plural(messages.length, 'record')}</b>
      <span className="muted">{parts.join(' · ')}</span>
    </div>
  );
}

function Nothing({ scan, query }: { scan: Scan; query: Query }) {
  if (scan.error) return <Empty title="No records were read" />;
  if (query.from === 'live' && scan.last) return <Empty title="Waiting for records">New records appear here while the tail is live.</Empty>;
  if (scan.running) return <Spinner />;
  if (scan.last?.cursor) return <Empty title="No match so far">Continue the search, or narrow it to a partition or a time.</Empty>;
  if (query.key + query.value + query.header !== '')
    return <Empty title="No record matches">Change the filters, or search from another start.</Empty>;
  if (query.from === 'offset' || query.from === 'time') return <Empty title="No records from there on">Choose an earlier start.</Empty>;
  return <Empty title="No records">Choose “Produce” to write one, or “Live tail” to wait for some.</Empty>;
}
