import { useState } from 'react';
import { api, Confirm, navigate, plural, SelectField } from '../ui';
import { type Group, hasMembers, isShare, useSettled } from './model';

interface Props {
  group: Group;
  onClose: () => void;
}

export function DeleteGroupDialog({ group, onClose }: Props) {
  const [seen, reload] = useSettled(group, hasMembers);
  return (
    <Confirm
      title="Delete group"
      confirm="Delete"
      typed={group.id}
      done="The group was deleted."
      disabled={hasMembers(seen)}
      onClose={onClose}
      onConflict={reload}
      onConfirm={async () => {
        await api('DELETE', '/api/groups', { params: { group: group.id }, basis: seen.basis });
        navigate('/groups');
      }}
    >
      {hasMembers(seen) && <strong>The group has {plural(seen.members.length, 'member')}. Stop its consumers first. </strong>}
      {isShare(group)
        ? 'The group’s start offsets, acknowledgements and delivery counts are deleted. A consumer that uses this id again starts where the group’s share.auto.offset.reset says.'
        : 'The group’s committed offsets are deleted. A consumer that uses this id again starts where its auto.offset.reset says.'}
      {group.type === 'Streams' && ' The application’s internal topics and local state remain.'}
    </Confirm>
  );
}

export const topicsWithOffsets = (group: Group) => Object.keys(group.topicBases).toSorted();

export function DeleteOffsetsDialog({ group, onClose }: Props) {
  const [topic, setTopic] = useState(topicsWithOffsets(group)[0] ?? '');
  const [seen, reload] = useSettled(group, (g) => g.members.some((m) => Object.hasOwn(m.assignment, topic)));
  const topics = topicsWithOffsets(seen);
  return (
    <Confirm
      title="Delete offsets"
      confirm="Delete"
      done="The offsets were deleted."
      disabled={!topics.includes(topic)}
      onClose={onClose}
      onConflict={reload}
      onConfirm={() => api('DELETE', '/api/groups/offsets', { params: { group: group.id, topic }, basis: seen.topicBases[topic] })}
    >
      <SelectField
        label="Topic"
        value={topic}
        onChange={setTopic}
        options={[...new Set([...topics, topic])]}
        error={!topics.includes(topic) && 'The group no longer has offsets of this topic.'}
        hint={`The group forgets its position in this topic. ${isShare(group) ? 'It must have no members.' : 'No member may subscribe to it.'}`}
      />
    </Confirm>
  );
}
