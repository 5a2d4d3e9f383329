import { useQuery } from '@tanstack/react-query';
import { Copy, Undo2 } from 'lucide-react';
import { useState } from 'react';
import {
  api,
  Badge,
  Button,
  Checkbox,
  Dialog,
  ErrorNotice,
  formatBytes,
  formatCount,
  href,
  known,
  Link,
  Loaded,
  Notice,
  type Paged,
  plural,
  Row,
  SelectField,
  Table,
  TextField,
  toast,
  useAction,
  useGet,
} from '../ui';
import type { Message } from './record';
import { ReturnDialog } from './ReturnDialog';
import { idOf, type Position } from './selection';
import { keysOf, sourceColumns, summarize } from './steps';

interface Step extends Position {
  toTopic: string;
  toPartition: number;
  bytes: number;
  lacksSchema: boolean;
  problem: string;
}

interface Preview {
  steps: Step[];
  partitioning: string;
  warnings: string[];
  basis: string;
}

interface Outcome extends Step {
  state: 'written' | 'refused' | 'unknown';
  toOffset: number;
}

export interface CopyJob {
  messages: Message[];
  /** The records are dead letters, whose headers name their destination. */
  sendBack: boolean;
}

interface Props extends CopyJob {
  topic: string;
  /** Receives the records that must not be sent again. */
  onWritten: (positions: Position[]) => void;
  onClose: () => void;
}

const PARTITIONINGS = [
  { value: 'same', label: 'The same number' },
  { value: 'key', label: 'By key' },
];

export const CopyButtons = ({ messages, onOpen }: { messages: Message[]; onOpen: (job: CopyJob) => void }) => (
  <>
    <Button icon={Copy} writes onClick={() => onOpen({ messages, sendBack: false })}>
      Copy to a topic
    </Button>
    <Button icon={Undo2} writes onClick={() => onOpen({ messages, sendBack: true })}>
      Send dead letters back
    </Button>
  </>
);

export const CopyDialog = ({ sendBack, ...props }: Props) => (sendBack ? <ReturnDialog {...props} /> : <PlainCopyDialog {...props} />);

/** What is written is exactly what the preview shows. */
function PlainCopyDialog({ topic, messages, onWritten, onClose }: Omit<Props, 'sendBack'>) {
  const [typed, setTyped] = useState('');
  const [partitioning, setPartitioning] = useState('');
  const [keepTimestamps, setKeepTimestamps] = useState(false);
  const [allowPlain, setAllowPlain] = useState(false);
  const [leftOut, setLeftOut] = useState(new Set<string>());

  const to = typed.trim();
  const topics = useGet<Paged<{ name: string }>>('/api/topics', { q: to, internal: true, limit: 500 }, { keep: true });
  const names = known(topics)?.rows.map((t) => t.name);
  const records = messages
    .filter((m) => !leftOut.has(idOf(m)))
    .map(({ partition, offset, timestampMs }) => ({ partition, offset, timestampMs }));
  const path = `/api/topics/${encodeURIComponent(topic)}/copy`;
  const params = { to };
  const body = { records, partitioning, keepTimestamps, allowPlain };
  // A preview reads the records, so it waits for the name of a topic that may exist.
  const named = names?.includes(to) || (to !== '' && topics.isError);
  const copy = useAction((basis: string) => api<Outcome[]>('POST', path, { params, body, basis }), {
    onSuccess(outcomes) {
      const written = outcomes.filter((o) => o.state === 'written');
      onWritten(written);
      // The dialog may have been closed in the meantime.
      toast(`${formatCount(written.length)} of ${plural(outcomes.length, 'record')} written.`);
    },
  });
  const preview = useQuery({
    queryKey: ['copy-preview', topic, params, body],
    queryFn: ({ signal }) => api<Preview>('POST', `${path}-preview`, { params, body, signal }),
    enabled: named && !copy.isSuccess,
    gcTime: 0,
    refetchOnWindowFocus: false,
  });

  const title = 'Copy records';
  const keys = keysOf(messages);
  if (copy.data) {
    return (
      <Dialog wide title={title} onClose={onClose} footer={<Button onClick={onClose}>Done</Button>}>
        <Outcomes outcomes={copy.data} keys={keys} />
      </Dialog>
    );
  }
  const ready = named && preview.isSuccess && !preview.isFetching && preview.data.steps.every((s) => !s.problem);
  const footer = (
    <>
      <Button onClick={onClose}>Cancel</Button>
      <Button kind="primary" writes disabled={!ready || copy.isPending} onClick={() => copy.mutate(preview.data!.basis)}>
        Copy {plural(records.length, 'record')}
      </Button>
    </>
  );
  return (
    <Dialog wide title={title} onClose={onClose} footer={footer}>
      <ErrorNotice error={copy.error} />
      <Row>
        <TextField label="To topic" value={typed} onChange={setTyped} list={names} mono />
        <SelectField
          label="Partition"
          value={partitioning || (preview.data?.partitioning ?? 'same')}
          onChange={setPartitioning}
          options={PARTITIONINGS}
        />
      </Row>
      <Row>
        <Checkbox label="Keep the timestamps" checked={keepTimestamps} onChange={setKeepTimestamps} />
        {(allowPlain || known(preview)?.steps.some((s) => s.lacksSchema)) && (
          <Checkbox label="Also copy records without a schema" checked={allowPlain} onChange={setAllowPlain} />
        )}
      </Row>
      {named ? (
        <Loaded query={preview}>
          {(p) => <Steps preview={p} keys={keys} onLeaveOut={(steps) => setLeftOut(new Set([...leftOut, ...steps.map(idOf)]))} />}
        </Loaded>
      ) : (
        <p className="muted">Name an existing topic to see a preview.</p>
      )}
    </Dialog>
  );
}

function Steps({ preview, keys, onLeaveOut }: { preview: Preview; keys: Map<string, string>; onLeaveOut: (steps: Step[]) => void }) {
  const bad = preview.steps.filter((s) => s.problem);
  const good = preview.steps.filter((s) => !s.problem);
  return (
    <>
      {bad.length > 0 && (
        <Notice
          tone="bad"
          title={`${plural(bad.length, 'record')} cannot be written`}
          action={good.length > 0 && <Button onClick={() => onLeaveOut(bad)}>Leave them out</Button>}
        />
      )}
      {preview.warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {warning}
        </Notice>
      ))}
      {good.length > 0 && (
        <p role="status">
          This writes <strong>{summarize(good)}</strong>.
        </p>
      )}
      <Table
        label="Preview"
        rows={[...bad, ...good]}
        rowKey={idOf}
        columns={[
          ...sourceColumns(keys),
          {
            header: 'Destination',
            cell: (s) => s.problem || `${s.toTopic}, partition ${s.toPartition}`,
          },
          { header: 'Size', right: true, cell: (s) => <span className="nowrap">{formatBytes(s.bytes)}</span> },
        ]}
      />
    </>
  );
}

function Outcomes({ outcomes, keys }: { outcomes: Outcome[]; keys: Map<string, string> }) {
  const of = (state: Outcome['state']) => outcomes.filter((o) => o.state === state);
  return (
    <>
      {of('written').length > 0 && <Notice tone="ok" title={`Written: ${summarize(of('written'))}`} />}
      {of('refused').length > 0 && (
        <Notice tone="bad" title={`Not written: ${summarize(of('refused'))}`}>
          They are still selected.
        </Notice>
      )}
      {of('unknown').length > 0 && (
        <Notice tone="warn" title={`Not acknowledged: ${summarize(of('unknown'))}`}>
          They may have been written, so look for them before you send them again. They are still selected.
        </Notice>
      )}
      <Table
        label="Outcome"
        rows={[...of('unknown'), ...of('refused'), ...of('written')]}
        rowKey={idOf}
        columns={[
          ...sourceColumns(keys),
          {
            header: 'Outcome',
            cell: (o) =>
              o.state === 'written' ? (
                <Link to={`${href('topics', o.toTopic)}?record=${o.toPartition}-${o.toOffset}`}>
                  {o.toTopic}, partition {o.toPartition}, offset {o.toOffset}
                </Link>
              ) : (
                <>
                  <Badge tone={o.state === 'refused' ? 'bad' : 'warn'}>{o.state === 'refused' ? 'Not written' : 'Unknown'}</Badge>{' '}
                  {o.problem}
                </>
              ),
          },
        ]}
      />
    </>
  );
}
