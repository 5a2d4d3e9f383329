import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { api, Badge, formatCount, formatTime, FormDialog, Loaded, Notice, plural, Row, SelectField, Table, TextField } from '../ui';
import { type Group, hasMembers, isShare, useSettled } from './model';

interface Change {
  topic: string;
  partition: number;
  offset: number;
  committed: number | null;
  lag: number;
  skipped: number;
  repeated: number;
  adjusted: string;
}

const SCENARIOS = [
  { value: 'earliest', label: 'The earliest offset' },
  { value: 'latest', label: 'The latest offset' },
  { value: 'time', label: 'A point in time' },
  { value: 'offset', label: 'An offset' },
  { value: 'shift', label: 'A shift by records' },
];

const ADJUSTMENTS: Record<string, string> = {
  'above-log-end': 'Limited to the end',
  'below-log-start': 'Limited to the start',
  'no-later-record': 'No later record',
};

/** Stands for a topic that the group has no offsets of. No topic has this name. */
const OTHER = '?';

/** The offsets that are applied are exactly those of the preview, and only if the group is still where that began. */
export function ResetDialog({ group, onClose }: { group: Group; onClose: () => void }) {
  const [choice, setChoice] = useState(group.topics.length > 0 ? '' : OTHER);
  const [otherTopic, setOtherTopic] = useState('');
  const [partitions, setPartitions] = useState('');
  const [to, setTo] = useState('earliest');
  const [number, setNumber] = useState('');
  const [time, setTime] = useState(() => formatTime(Date.now() - 3_600_000).replace(' ', 'T'));

  const topic = choice === OTHER ? otherTopic.trim() : choice;
  const numbers = topic === '' ? [] : partitions.split(/[\s,]+/).filter(Boolean);
  const badPartitions = numbers.some((n) => !/^\d{1,9}$/.test(n));
  const value = to === 'time' ? Date.parse(time) : to === 'offset' || to === 'shift' ? Number(number || NaN) : 0;
  const complete = !badPartitions && Number.isSafeInteger(value) && (choice !== OTHER || topic !== '');
  const body = { topic, partitions: numbers.map(Number), to, value };
  const params = { group: group.id };
  const [seen] = useSettled(group, hasMembers);
  const [reloads, setReloads] = useState(0);
  const preview = useQuery({
    // It is computed again once the consumers have stopped, and otherwise only when the user asks.
    queryKey: ['reset-preview', params, body, hasMembers(seen), reloads],
    staleTime: 'static',
    queryFn: ({ signal }) => api<{ changes: Change[]; basis: string }>('POST', '/api/groups/reset-preview', { params, body, signal }),
    enabled: complete,
    gcTime: 0,
  });
  const active = hasMembers(group);
  return (
    <FormDialog
      wide
      danger
      title="Reset offsets"
      submit="Apply"
      done="The offsets were reset."
      onClose={onClose}
      disabled={active || !complete || !preview.isSuccess}
      onConflict={() => setReloads(reloads + 1)}
      onSubmit={() => api('PUT', '/api/groups/offsets', { params, body: preview.data?.changes, basis: preview.data?.basis })}
    >
      {active && (
        <Notice tone="warn" title={`The group has ${plural(group.members.length, 'member')}`}>
          Stop its consumers first. Kafka changes the offsets only of a group without members.
        </Notice>
      )}
      {isShare(group) && (
        <Notice>
          A reset drops the acknowledgements and delivery counts of its partitions. Every record from the new start offset on is delivered,
          also one that was accepted before.
        </Notice>
      )}
      <Row>
        <SelectField
          label="Topic"
          value={choice}
          onChange={setChoice}
          options={[{ value: '', label: 'All partitions with an offset' }, ...group.topics, { value: OTHER, label: 'Another topic' }]}
        />
        {choice === OTHER && <TextField label="Topic name" value={otherTopic} onChange={setOtherTopic} />}
        {choice !== '' && (
          <TextField
            label="Partitions"
            placeholder="All"
            value={partitions}
            onChange={setPartitions}
            error={badPartitions && 'Use numbers, such as 0, 2.'}
          />
        )}
        <SelectField label="Reset to" value={to} onChange={setTo} options={SCENARIOS} />
        {to === 'time' && <TextField label="Local time" type="datetime-local" value={time} onChange={setTime} />}
        {to === 'offset' && <TextField label="Offset" type="number" min={0} value={number} onChange={setNumber} />}
        {to === 'shift' && <TextField label="Records" type="number" value={number} onChange={setNumber} hint="Negative goes back." />}
      </Row>
      {complete ? (
        <Loaded query={preview}>{({ changes }) => <Preview changes={changes} />}</Loaded>
      ) : (
        <p className="muted">Fill in the fields to see a preview.</p>
      )}
    </FormDialog>
  );
}

function Preview({ changes }: { changes: Change[] }) {
  const sum = (key: 'skipped' | 'repeated') => changes.reduce((total, c) => total + c[key], 0);
  const uncommitted = changes.filter((c) => c.committed === null).length;
  return (
    <>
      <p role="status">
        The group reads <strong>{plural(sum('repeated'), 'record')}</strong> again and skips{' '}
        <strong>{plural(sum('skipped'), 'record')}</strong>.
        {uncommitted > 0 && ` It has no offset in ${plural(uncommitted, 'partition')}, where all records count as unread.`}
      </p>
      <div className="reset-preview">
        <Table
          label="Preview"
          rows={changes}
          rowKey={(c) => `${c.topic}/${c.partition}`}
          columns={[
            { header: 'Topic', cell: (c) => c.topic },
            { header: 'Partition', right: true, cell: (c) => c.partition },
            { header: 'Current offset', right: true, cell: (c) => formatCount(c.committed) },
            {
              header: 'New offset',
              right: true,
              cell: (c) => (
                <>
                  {c.adjusted && <Badge tone="warn">{ADJUSTMENTS[c.adjusted]}</Badge>} <strong>{formatCount(c.offset)}</strong>
                </>
              ),
            },
            { header: 'New lag', right: true, cell: (c) => formatCount(c.lag) },
          ]}
        />
      </div>
    </>
  );
}
