import { Card, formatBytes, href, known, Link, Loaded, plural, Stat, Table, Unknown, UNKNOWN, useGet } from '../ui';
import { type Topic, topicPath } from './shared';

interface RetentionReport {
  rules: string[];
  partitions: { partition: number; reasons: { text: string }[] | null; facts: Extent & { remote: RemoteFacts | null } }[];
}

interface Extent {
  bytes: number;
  segments: number;
}

type RemoteFacts = Extent & { lagBytes: number };

export const sizeLabel = (topic: Topic) => (topic.tiered ? 'Local size' : 'Size');

const formatExtent = (extent: Extent) => `${formatBytes(extent.bytes)} in ${plural(extent.segments, 'segment')}`;

function formatRemote(remote: RemoteFacts | null) {
  if (remote === null) return UNKNOWN;
  return remote.lagBytes > 0 ? `${formatExtent(remote)}; ${formatBytes(remote.lagBytes)} to upload` : formatExtent(remote);
}

/** The sum is shown only if every partition reports its remote segments. */
export function RemoteSize({ topic }: { topic: Topic }) {
  const query = useGet<RetentionReport>(`${topicPath(topic.name)}/retention`, undefined, { every: 15000 });
  const report = known(query);
  const sizes = report?.partitions.flatMap((p) => p.facts.remote?.bytes ?? []) ?? [];
  const total = sizes.length === topic.partitions ? sizes.reduce((sum, size) => sum + size, 0) : null;
  return <Stat label="Remote size" value={total === null ? <Unknown reason={query.error?.message} /> : formatBytes(total)} />;
}

const Reasons = ({ texts }: { texts: string[] }) => (
  <ul className="reasons">
    {texts.map((text) => (
      <li key={text}>{text}</li>
    ))}
  </ul>
);

export function Retention({ name }: { name: string }) {
  return (
    <Loaded query={useGet<RetentionReport>(`${topicPath(name)}/retention`, undefined, { every: 5000 })}>
      {({ rules, partitions }) => (
        <>
          <Card title="When records are deleted" actions={<Link to={href('topics', name, 'configuration')}>Change the configuration</Link>}>
            <Reasons texts={rules} />
          </Card>
          {partitions.length > 0 && (
            <Card title="Why the oldest records are still there" flush>
              <Table
                label="Retention by partition"
                rows={partitions}
                rowKey={(p) => p.partition}
                columns={[
                  { header: 'Partition', cell: (p) => p.partition, width: 90 },
                  { header: 'Reasons', cell: (p) => <Reasons texts={p.reasons?.map((r) => r.text) ?? []} /> },
                  { header: 'Log', right: true, cell: (p) => formatExtent(p.facts) },
                  ...(partitions.some((p) => p.facts.remote !== null)
                    ? [{ header: 'Remote', right: true, cell: (p: RetentionReport['partitions'][number]) => formatRemote(p.facts.remote) }]
                    : []),
                ]}
              />
            </Card>
          )}
        </>
      )}
    </Loaded>
  );
}
