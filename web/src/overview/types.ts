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

export interface Throughput {
  samples: { timeMs: number; records: Rates; bytes: Rates }[];
  busiest: { topic: string; records: number }[];
}
