import { Badge, type Tone } from '../ui';

export interface Member {
  id: string;
  instanceId: string;
  clientId: string;
  host: string;
  assignment: Record<string, number[]>;
  lag: number;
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
  /** How many members of a share group are assigned the partition. */
  consumers?: number;
}

export interface Group {
  id: string;
  type: string;
  protocol: string;
  state: string;
  assignor: string;
  epoch: number;
  coordinator: number;
  lag: number | null;
  members: Member[];
  partitions: Partition[];
  partitionCount: number;
  topics: string[];
  history: { times: number[]; lag: (number | null)[] };
  findings: { tone: Tone; title: string; text: string }[];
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

export const keyOf = (p: { topic: string; partition: number }) => `${p.topic}/${p.partition}`;

export const stateTone = (state: string): Tone => (state === 'Stable' ? 'ok' : ['Empty', 'Dead', ''].includes(state) ? 'neutral' : 'warn');

export const State = ({ state }: { state: string }) => <Badge tone={stateTone(state)}>{state || 'Unknown'}</Badge>;

/** The value of group.protocol, with the kind of application if it is not a consumer. */
export const protocolOf = ({ type, protocol }: { type: string; protocol: string }) =>
  type === 'Classic' && protocol !== '' && protocol !== 'consumer' ? `classic (${protocol})` : type.toLowerCase();

/** Says that the count of stuck groups may be too low, and why. */
export const StuckGap = ({ reason }: { reason: string }) => (
  <p className="muted">A group may count as stuck only after the console has watched it for a minute. {reason}</p>
);
