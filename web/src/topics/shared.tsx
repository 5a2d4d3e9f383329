import { Badge, formatCount, formatDuration, Notice, UNKNOWN, useGet } from '../ui';

export interface Summary {
  name: string;
  internal: boolean;
  /** The state of a service that the topic holds, as a phrase. */
  holds?: string;
  partitions: number;
  replicas: number;
  offline: number;
  underReplicated: number;
}

export interface TopicStats {
  records: number | null;
  bytes: number | null;
  cleanupPolicy: string;
  retentionMs: string;
  tiered: boolean;
  standby: boolean;
}

export interface Partition {
  id: number;
  leader: number;
  replicas: number[];
  inSync: number[];
  start: number | null;
  end: number | null;
  records: number | null;
  bytes: number | null;
}

export type Topic = Summary & TopicStats & { rows: Partition[] };

export const topicPath = (name: string) => `/api/topics/${encodeURIComponent(name)}`;

export function formatRetention(stats?: TopicStats) {
  if (!stats?.retentionMs) return UNKNOWN;
  return stats.retentionMs.startsWith('-') || !stats.cleanupPolicy.includes('delete')
    ? 'Unlimited'
    : formatDuration(Number(stats.retentionMs));
}

export function HealthBadges({ topic }: { topic: Summary }) {
  return (
    <>
      {topic.offline > 0 && <Badge tone="bad">{formatCount(topic.offline)} offline</Badge>}
      {topic.underReplicated > 0 && <Badge tone="warn">{formatCount(topic.underReplicated)} under-replicated</Badge>}
      {topic.offline + topic.underReplicated === 0 && <Badge tone="ok">Healthy</Badge>}
    </>
  );
}

/** Warns before a change to the topic of a service. The topic's page has already loaded what it needs. */
export function ServiceTopicNotice({ name, children }: { name: string; children: string }) {
  const holds = useGet<Topic>(topicPath(name)).data?.holds;
  if (!holds) return null;
  return (
    <Notice tone="bad" title={`By its name, ${name} holds ${holds}.`}>
      {children}
    </Notice>
  );
}
