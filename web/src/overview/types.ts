import type { Incomplete } from '../ui';

export interface Broker {
  id: number;
  address: string;
  rack: string;
  online: boolean;
  leaders: number;
  replicas: number;
  outOfSync: number;
}

export interface Placement {
  topic: string;
  partition: number;
  /** -1 if there is none. */
  leader: number;
  replicas: number[];
  inSync: number[];
}

export interface Cluster {
  id: string;
  brokers: Broker[];
  topics: number;
  partitions: number;
  offline: number;
  underReplicated: number;
  map: Placement[];
  matching: number;
}

export interface Quorum {
  leader: number;
  epoch: number;
  highWatermark: number;
  members: { id: number; voter: boolean; lag: number | null; silentMs: number | null }[];
}

/** Rates per second by broker id. */
export type Rates = Record<string, number>;

export interface Throughput extends Incomplete {
  samples: { timeMs: number; records: Rates; bytes: Rates }[];
  busiest: { topic: string; records: number }[];
}

export type Condition = 'inSync' | 'moving' | 'underReplicated' | 'atMinimum' | 'refusesWrites' | 'offline';

export interface Finding {
  severity: 'critical' | 'warning' | 'note';
  problem: string;
  examples?: string[];
  action: string;
  topics?: string[];
  brokers?: number[];
  unchecked?: boolean;
}

/** What barnabas doctor --json prints. */
export interface Report {
  verdict: 'healthy' | 'partlyChecked' | 'warning' | 'critical' | 'unreachable';
  findings: Finding[];
  presences?: Record<number, 'responds' | 'silent' | 'down'>;
  /** Missing if the counts are unknown. */
  conditions?: Partial<Record<Condition, number>>;
}

export interface Health {
  report: Report | null;
  examining: boolean;
  ageMs: number;
}
