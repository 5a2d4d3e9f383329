import { Facts, formatCount, plural, UNKNOWN, useSession } from '../ui';
import { age, describePoint, type Point, ServiceCard, type ServiceStatus } from './ServiceCard';

interface Status extends ServiceStatus {
  store: string;
  protectedUntil?: string;
  newestPoint?: Point;
  oldestPoint?: Point;
  topics: number;
  /** 0 or missing if the service has not counted them. */
  clusterTopics?: number;
  unprotectedTopics: number;
  unprotected: { name: string; offsets: number }[];
}

/** The state of barnabas backup. */
export function BackupCard() {
  const { backup } = useSession();
  return backup ? <ServiceCard title="Backup" path="/api/backup" facts={facts} /> : null;
}

function describeCoverage({ topics, clusterTopics, newestPoint }: Status) {
  if (clusterTopics) return `${formatCount(topics)} of ${plural(clusterTopics, 'topic')}`;
  return newestPoint ? plural(topics, 'topic') : UNKNOWN;
}

function facts(status: Status) {
  const topics = status.unprotected.map((t) => `${t.name} (${plural(t.offsets, 'offset')})`);
  if (status.unprotectedTopics > topics.length) topics.push(`and ${status.unprotectedTopics - topics.length} more`);
  return (
    <Facts
      items={[
        ['Last complete round', status.protectedUntil ? `${age(status, status.protectedUntil)} ago` : UNKNOWN],
        ['Newest restore point', describePoint(status, status.newestPoint)],
        ['Oldest restore point', describePoint(status, status.oldestPoint)],
        ['Covers', describeCoverage(status)],
        ['Left by the last round', topics.join(', ') || (status.protectedUntil ? 'Nothing of the covered topics' : UNKNOWN)],
        ['Store', status.store],
      ]}
    />
  );
}
