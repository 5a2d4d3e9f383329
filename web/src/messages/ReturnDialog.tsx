import { useQuery } from '@tanstack/react-query';
import { Pencil } from 'lucide-react';
import { useState } from 'react';
import { api, Badge, Button, Checkbox, Dialog, ErrorNotice, href, known, Link, Loaded, Notice, plural, Row, Table, useAction } from '../ui';
import { type LetterEdit, LetterEditor, requestOf } from './LetterEditor';
import type { Message } from './record';
import { idOf, type Position } from './selection';
import { keysOf, summarize } from './steps';

const STATES = {
  ready: { label: 'Ready', tone: 'ok' },
  returned: { label: 'Returned', tone: 'ok' },
  earlier: { label: 'Returned earlier', tone: 'info' },
  superseded: { label: 'Superseded', tone: 'warn' },
  undecided: { label: 'Undecided', tone: 'warn' },
  misencoded: { label: 'No schema', tone: 'bad' },
  refused: { label: 'Refused', tone: 'bad' },
  failed: { label: 'Not returned', tone: 'bad' },
  unknown: { label: 'Unknown', tone: 'warn' },
} as const;

type State = keyof typeof STATES;

const INCLUSIONS: [State, string][] = [
  ['superseded', 'Also send superseded letters, which undo later changes'],
  ['undecided', 'Also send undecided letters, which may undo later changes'],
  ['misencoded', 'Also send letters without a schema'],
];

interface Letter extends Position {
  toTopic: string;
  toPartition: number;
  toOffset: number;
  state: State;
  reason: string;
  edited: boolean;
}

interface Report {
  letters: Letter[];
  basis: string;
}

interface Props {
  topic: string;
  messages: Message[];
  onWritten: (positions: Position[]) => void;
  onClose: () => void;
}

const TITLE = 'Send dead letters back';

const inState = (letters: Letter[], ...states: State[]) => letters.filter((l) => states.includes(l.state));

/** Only the letters that the preview shows as ready are written. */
export function ReturnDialog({ topic, messages, onWritten, onClose }: Props) {
  const [include, setInclude] = useState<State[]>([]);
  const [keepFailureHeaders, setKeepFailureHeaders] = useState(false);
  const [edits, setEdits] = useState<Record<string, LetterEdit>>({});
  const [editing, setEditing] = useState<Letter>();

  const path = `/api/topics/${encodeURIComponent(topic)}/return`;
  const records = messages.map(({ partition, offset, timestampMs }) => ({ partition, offset, timestampMs }));
  const body = { records, include, keepFailureHeaders, edits: Object.values(edits).map(requestOf) };
  const send = useAction((basis: string) => api<Report>('POST', path, { body, basis }), {
    onSuccess: ({ letters }) => onWritten(inState(letters, 'returned', 'earlier')),
  });
  const preview = useQuery({
    queryKey: ['return-preview', topic, body],
    queryFn: ({ signal }) => api<Report>('POST', `${path}-preview`, { body, signal }),
    enabled: !send.isSuccess,
    gcTime: 0,
    refetchOnWindowFocus: false,
  });

  const keys = keysOf(messages);
  if (send.data) {
    return (
      <Dialog wide title={TITLE} onClose={onClose} footer={<Button onClick={onClose}>Done</Button>}>
        <Outcomes letters={send.data.letters} keys={keys} />
      </Dialog>
    );
  }
  if (editing) {
    const id = idOf(editing);
    return (
      <LetterEditor
        origin={editing.toTopic}
        message={messages.find((m) => idOf(m) === id)!}
        initial={edits[id]}
        onKeep={(edit) => setEdits({ ...edits, [id]: edit })}
        onClose={() => setEditing(undefined)}
      />
    );
  }
  const seen = known(preview);
  const ready = seen && inState(seen.letters, 'ready').length;
  const footer = (
    <>
      <Button onClick={onClose}>Cancel</Button>
      <Button kind="primary" writes disabled={!ready || preview.isFetching || send.isPending} onClick={() => send.mutate(seen!.basis)}>
        {ready === undefined ? 'Send' : `Send ${plural(ready, 'letter')}`}
      </Button>
    </>
  );
  const offered = INCLUSIONS.filter(([state]) => include.includes(state) || seen?.letters.some((l) => l.state === state));
  return (
    <Dialog wide title={TITLE} onClose={onClose} footer={footer}>
      <ErrorNotice error={send.error} />
      <p>
        Each letter goes to the topic and partition that its headers name, and every group that reads that topic receives it. It stays in{' '}
        {topic}, and is not returned a second time.
      </p>
      <Row>
        <Checkbox label="Keep the headers about the failure" checked={keepFailureHeaders} onChange={setKeepFailureHeaders} />
      </Row>
      {offered.map(([state, label]) => (
        <Checkbox
          key={state}
          label={label}
          checked={include.includes(state)}
          onChange={(checked) => setInclude(checked ? [...include, state] : include.filter((other) => other !== state))}
        />
      ))}
      <Loaded query={preview}>{({ letters }) => <Steps letters={letters} keys={keys} onEdit={setEditing} />}</Loaded>
    </Dialog>
  );
}

function Reason({ letter: { state, reason } }: { letter: Letter }) {
  const sentence = reason.charAt(0).toUpperCase() + reason.slice(1);
  const addsToLabel = reason !== '' && state !== 'earlier';
  return (
    <div className="letter-cell">
      <Badge tone={STATES[state].tone}>{STATES[state].label}</Badge> {addsToLabel && (sentence.endsWith('.') ? sentence : `${sentence}.`)}
    </div>
  );
}

/** Names a letter in one column, which leaves a narrow window the width for its state. */
function Source({ letter, keys }: { letter: Letter; keys: Map<string, string> }) {
  const { partition, offset, toTopic, toPartition } = letter;
  return (
    <div className="letter-cell">
      <code>{keys.get(idOf(letter))}</code>{' '}
      <span className="muted">
        P{partition} · offset {offset}
      </span>
      {toTopic !== '' && <div className="muted">Origin: {toPartition < 0 ? toTopic : `${toTopic}, partition ${toPartition}`}</div>}
    </div>
  );
}

/** Letters that were returned earlier need no attention, so they come last. */
const earlierLast = (letters: Letter[]) => letters.toSorted((a, b) => Number(a.state === 'earlier') - Number(b.state === 'earlier'));

function LeftOut({ letters }: { letters: Letter[] }) {
  if (letters.length === 0) return null;
  const counts = [...Map.groupBy(letters, (l) => STATES[l.state].label)].map(([label, some]) => `${label}: ${some.length}`);
  return (
    <Notice
      tone={letters.some((l) => STATES[l.state].tone === 'bad') ? 'bad' : 'warn'}
      title={`${plural(letters.length, 'letter')} ${letters.length === 1 ? 'is' : 'are'} left out`}
    >
      {counts.join(', ')}
    </Notice>
  );
}

function Steps({ letters, keys, onEdit }: { letters: Letter[]; keys: Map<string, string>; onEdit: (letter: Letter) => void }) {
  const ready = inState(letters, 'ready');
  const others = letters.filter((l) => l.state !== 'ready');
  return (
    <>
      <LeftOut letters={others} />
      {ready.length > 0 && (
        <p role="status">
          This writes <strong>{summarize(ready)}</strong>.
        </p>
      )}
      <Table
        label="Preview"
        rows={earlierLast([...ready, ...others])}
        rowKey={idOf}
        columns={[
          { header: 'Letter', cell: (l) => <Source letter={l} keys={keys} /> },
          { header: 'State', cell: (l) => <Reason letter={l} /> },
          {
            header: 'Edit',
            cell: (l) =>
              l.toTopic !== '' &&
              l.state !== 'earlier' && (
                <>
                  <Button
                    kind="ghost"
                    icon={Pencil}
                    label={`Edit offset ${l.offset} of partition ${l.partition}`}
                    onClick={() => onEdit(l)}
                  />
                  {l.edited && <Badge tone="info">Edited</Badge>}
                </>
              ),
          },
        ]}
      />
    </>
  );
}

function Outcomes({ letters, keys }: { letters: Letter[]; keys: Map<string, string> }) {
  const returned = inState(letters, 'returned');
  const unknown = inState(letters, 'unknown');
  const others = letters.filter((l) => l.state !== 'returned' && l.state !== 'unknown');
  return (
    <>
      {returned.length > 0 && <Notice tone="ok" title={`Returned: ${summarize(returned)}`} />}
      {unknown.length > 0 && (
        <Notice tone="warn" title={`Not acknowledged: ${summarize(unknown)}`}>
          They are still selected. Send them again: those that have been returned are left out.
        </Notice>
      )}
      <LeftOut letters={others} />
      <Table
        label="Outcome"
        rows={earlierLast([...unknown, ...others, ...returned])}
        rowKey={idOf}
        columns={[
          { header: 'Letter', cell: (l) => <Source letter={l} keys={keys} /> },
          {
            header: 'Outcome',
            cell: (l) =>
              l.state === 'returned' ? (
                <div className="letter-cell">
                  <Link to={`${href('topics', l.toTopic)}?record=${l.toPartition}-${l.toOffset}`}>
                    {l.toTopic}, partition {l.toPartition}, offset {l.toOffset}
                  </Link>
                </div>
              ) : (
                <Reason letter={l} />
              ),
          },
        ]}
      />
    </>
  );
}
