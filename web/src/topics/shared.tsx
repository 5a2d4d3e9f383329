import { Badge, formatBytes, formatCount, formatDuration, Notice, type Tone, Unknown, UNKNOWN, useGet } from '../ui';

/** The conditions of a partition as doctor judges them, from the worst to the best. */
export const CONDITIONS = {
  offline: { tone: 'bad', label: 'Offline' },
  refusesWrites: { tone: 'bad', label: 'Refuses writes' },
  atMinimum: { tone: 'warn', label: 'One failure from refusing writes' },
  underReplicated: { tone: 'warn', label: 'Under-replicated' },
  moving: { tone: 'info', label: 'Being moved' },
  inSync: { tone: 'ok', label: 'Healthy' },
} satisfies Record<string, { tone: Tone; label: string }>;

type Condition = keyof typeof CONDITIONS;

export interface Summary {
  name: string;
  internal: boolean;
  /** The state of a service that the topic holds, as a phrase. */
  holds?: string;
  partitions: number;
  replicas: number;
  conditions: Partial<Record<Condition, number>>;
}

export interface TopicStats {
  records: number | null;
  bytes: number | null;
  cleanupPolicy: string;
  retentionMs: string;
  retentionBytes: string;
  tiered: boolean;
  standby: boolean;
  closed: boolean;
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
  condition: Condition;
}

export type Topic = Summary & TopicStats & { rows: Partition[]; basis: string };

export const topicPath = (name: string) => `/api/topics/${encodeURIComponent(name)}`;

export const isOnlyCompacted = ({ cleanupPolicy }: TopicStats) => cleanupPolicy.includes('compact') && !cleanupPolicy.includes('delete');

export function formatRetention(stats?: TopicStats) {
  if (!stats?.retentionMs) return UNKNOWN;
  if (isOnlyCompacted(stats)) return 'Latest of each key';
  const limits = [
    !stats.retentionMs.startsWith('-') && formatDuration(Number(stats.retentionMs)),
    /^\d/.test(stats.retentionBytes) && `${formatBytes(Number(stats.retentionBytes))} per partition`,
  ].filter(Boolean);
  return stats.cleanupPolicy.includes('delete') && limits.length > 0 ? limits.join(' or ') : 'Unlimited';
}

/** Metadata can be out of date, so a topic is healthy only if its leaders have also reported their offsets. */
export function HealthBadges({ topic, stats }: { topic: Summary; stats: TopicStats | undefined }) {
  const notable = (Object.keys(CONDITIONS) as Condition[]).filter((c) => c !== 'inSync' && topic.conditions[c]);
  if (notable.length > 0)
    return notable.map((c) => (
      <Badge key={c} tone={CONDITIONS[c].tone}>
        {CONDITIONS[c].label}: {formatCount(topic.conditions[c])} of {formatCount(topic.partitions)}
      </Badge>
    ));
  const confirmed = topic.partitions > 0 && stats !== undefined && (stats.records !== null || stats.closed);
  return confirmed ? <Badge tone="ok">{CONDITIONS.inSync.label}</Badge> : <Unknown reason="Not every leader has responded" />;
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
