import { useState } from 'react';
import { AtLeast, formatCount, type Incomplete, type Tone, Unknown } from '../ui';

export interface Member {
  id: string;
  instanceId: string;
  clientId: string;
  host: string;
  assignment: Record<string, number[]>;
  lag: number;
  lagIncomplete: boolean;
  revoking: number;
  /** Only in a streams group. */
  tasks?: { process: string; active: string[]; standby: string[]; warmup: string[] };
}

export interface Partition {
  topic: string;
  partition: number;
  /** In a share group, the start offset. */
  committed: number | null;
  end: number | null;
  lag: number | null;
  /** An index into the members, or -1. */
  member: number;
  leaderless: boolean;
  /** lag is null although the partition may hold unread records. */
  lagUnknown: boolean;
  /** The group has read up to an open transaction. */
  blocked: boolean;
  /** How many members of a share group are assigned the partition. */
  consumers?: number;
}

export interface LagBound {
  lag: number | null;
  minLag: number;
  lagIncomplete: boolean;
  /** Assigned partitions that may hold records and have no committed offset. */
  uncommitted: number;
  /** Partitions whose committed offset is past the log end. */
  beyondEnd: number;
}

export interface Blocker {
  topic: string;
  transactionalId: string;
}

export interface Group extends LagBound, Incomplete {
  id: string;
  type: string;
  protocol: string;
  state: string;
  assignor: string;
  epoch: number;
  coordinator: number;
  members: Member[];
  partitions: Partition[];
  partitionCount: number;
  topics: string[];
  history: { times: number[]; lag: (number | null)[] };
  findings: { tone: Tone; title: string; text: string; blocker?: Blocker }[];
  /** The group may read other topics, which the user may not describe. */
  permittedOnly: boolean;
  basis: string;
  topicBases: Record<string, string>;
}

export interface Rebalance {
  began: string;
  tookSeconds: number;
  cause: string;
  member: string;
  client: string;
  reason: string;
  lost: string[] | null;
  lostCount: number;
  generation: number;
  members: number;
  outcome: string;
}

export interface SharePartition {
  topic: string;
  partition: number;
  inFlight: number | null;
  locked: number | null;
  redelivered: number | null;
  findings: string[];
}

export interface Why {
  rebalances: Rebalance[];
  stuck: { topic: string; partition: number; stillSeconds: number }[];
  unavailable: string;
  shares: SharePartition[];
  sharesGap: string;
}

export const isShare = (group?: { type: string }) => group?.type === 'Share';

export const hasMembers = (group: Group) => group.members.length > 0;

/**
 * The group as a dialog first showed it at rest, and a function that loads the current one. Offsets move by themselves
 * while they are in use, so until then it follows the page: the user can stop the consumers with the dialog open.
 */
export function useSettled(group: Group, inUse: (group: Group) => boolean) {
  const [seen, setSeen] = useState(group);
  if (seen !== group && inUse(seen)) setSeen(group);
  return [seen, () => setSeen(group)] as const;
}

export function Lag({ of: { lag, minLag, lagIncomplete } }: { of: Omit<LagBound, 'uncommitted' | 'beyondEnd'> }) {
  if (!lagIncomplete) return formatCount(lag);
  return minLag > 0 ? <AtLeast incomplete>{formatCount(minLag)}</AtLeast> : <Unknown />;
}

export const PERMITTED_ONLY = 'Only topics that you may describe count';

export const keyOf = (p: { topic: string; partition: number }) => `${p.topic}/${p.partition}`;

/** A stable group is green only if its progress is known. */
export function stateTone({ state, lagIncomplete }: { state: string; lagIncomplete: boolean }): Tone {
  if (state === 'Stable') return lagIncomplete ? 'neutral' : 'ok';
  return ['Empty', 'Dead', ''].includes(state) ? 'neutral' : 'warn';
}

/** The value of group.protocol, with the kind of application if it is not a consumer. */
export const protocolOf = ({ type, protocol }: { type: string; protocol: string }) =>
  type === 'Classic' && protocol !== '' && protocol !== 'consumer' ? `classic (${protocol})` : type.toLowerCase();

/** Says that the count of stuck groups may be too low, and why. */
export const StuckGap = ({ reason }: { reason: string }) => (
  <p className="muted">A group may count as stuck only after the console has watched it for a minute. {reason}</p>
);
