import type { Paged } from '../ui';

export interface Running {
  topic: string;
  partition: number;
  replicas: number[];
  adding: number[];
  removing: number[];
  bytes: number;
  copied: number;
  sizesIncomplete: boolean;
  /** Why the move cannot end, or empty. */
  obstacle: string;
  afterCancel: number[];
  /** afterCancel is the previous order of the replicas. */
  orderKnown: boolean;
  basis: string;
}

export interface Status extends Paged<Running> {
  bytes: number;
  copied: number;
  sizesIncomplete: boolean;
  obstacles: Record<string, number>;
  orderUnknown: number;
  brokers: { id: number; throttle: number | null; removable: boolean }[];
  /** The lowest one that a broker is known to have, or 0. */
  throttle: number;
  unpreferred: number;
  moves: string[];
  bases: { start: string; cancelAll: string; release: string; elect: string };
}

export const nameOf = (p: { topic: string; partition: number }) => `${p.topic}-${p.partition}`;
