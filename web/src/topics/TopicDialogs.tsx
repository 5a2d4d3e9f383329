// The changes to a topic as a whole. Each dialog gets the topic as it was when the dialog opened.
import { useState } from 'react';
import { api, Button, Confirm, Dialog, FormDialog, navigate, Notice, TextField, toast } from '../ui';
import { isOnlyCompacted, ServiceTopicNotice, type Topic, topicPath } from './shared';

interface Props {
  topic: Topic;
  onClose: () => void;
}

export function DeleteTopic({ topic: { name, basis }, onClose }: Props) {
  return (
    <Confirm
      title={`Delete the topic ${name}?`}
      confirm="Delete"
      typed={name}
      onClose={onClose}
      onConfirm={async () => {
        await api('DELETE', topicPath(name), { basis });
        toast(`Topic ${name} deleted`);
        navigate('/topics');
      }}
    >
      <p>Its records, its configuration and the offsets that groups have committed for it cannot be restored.</p>
      <ServiceTopicNotice name={name}>The service loses all of that.</ServiceTopicNotice>
    </Confirm>
  );
}

export function DeleteRecords({ topic, onClose, onSettled }: Props & { onSettled: () => void }) {
  const { name, basis } = topic;
  if (isOnlyCompacted(topic)) return <Compacted name={name} onClose={onClose} />;
  return (
    <Confirm
      title={`Delete all records of ${name}?`}
      confirm="Delete"
      typed={name}
      done="Records deleted"
      onClose={onClose}
      onConfirm={() => api('DELETE', `${topicPath(name)}/records`, { basis }).finally(onSettled)}
    >
      <p>
        This includes the records that arrive until you confirm, and they cannot be restored. The topic, its configuration and its offsets
        remain.
      </p>
      <ServiceTopicNotice name={name}>The service loses all of that.</ServiceTopicNotice>
    </Confirm>
  );
}

function Compacted({ name, onClose }: { name: string; onClose: () => void }) {
  return (
    <Dialog title={`${name} is compacted`} onClose={onClose} footer={<Button onClick={onClose}>Cancel</Button>}>
      <p>
        Kafka deletes records only from a topic whose <code>cleanup.policy</code> includes <code>delete</code>. To remove one key, produce a
        record with that key and a null value.
      </p>
      <ServiceTopicNotice name={name}>The service loses all of that if the topic is emptied.</ServiceTopicNotice>
      <Notice tone="warn">
        To empty the topic, set the policy to <code>compact,delete</code> under Configuration, delete the records, and set it back. Until
        then, retention deletes old records too.
      </Notice>
    </Dialog>
  );
}

const gcd = (a: number, b: number): number => (b === 0 ? a : gcd(b, a % b));

/** The share of keys whose hash has another remainder after a growth, in percent. */
const movedPercent = (from: number, to: number) => Math.floor(100 * (1 - gcd(from, to) / to));

export function AddPartitions({ topic: opened, onClose }: Props) {
  const [topic, setTopic] = useState(opened);
  const [text, setText] = useState(String(topic.partitions + 1));
  const total = Number(text);
  const grows = Number.isInteger(total) && total > topic.partitions;
  return (
    <FormDialog
      title="Add partitions"
      submit="Add"
      done="Partitions added"
      onClose={onClose}
      onSubmit={() => api('POST', `${topicPath(topic.name)}/partitions`, { body: { total }, basis: topic.basis })}
      onConflict={async () => setTopic(await api<Topic>('GET', topicPath(topic.name)))}
    >
      <Notice
        tone="warn"
        title={`${grows ? `About ${movedPercent(topic.partitions, total)}% of the keys` : 'Keys'} will move to another partition`}
      >
        A key’s new records are then not ordered after its old ones.{' '}
        {topic.cleanupPolicy.includes('compact') && 'Compaction keeps its old value too, which a later tombstone does not delete. '}
        Partitions cannot be removed.
      </Notice>
      <ServiceTopicNotice name={topic.name}>The service may no longer find that.</ServiceTopicNotice>
      <TextField
        label="New number of partitions"
        type="number"
        min={topic.partitions + 1}
        value={text}
        onChange={setText}
        required
        hint={`The topic has ${topic.partitions}.`}
      />
    </FormDialog>
  );
}
