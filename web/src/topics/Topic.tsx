import { Eraser, Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { Messages } from '../messages/Messages';
import {
  Badge,
  Button,
  Card,
  formatBytes,
  formatCount,
  href,
  known,
  Link,
  Loaded,
  Notice,
  Page,
  Stat,
  Stats,
  Table,
  Tabs,
  UNKNOWN,
  useGet,
  useLocation,
  useParams,
  useSession,
} from '../ui';
import { Configuration } from './Configuration';
import { RemoteSize, Retention, sizeLabel } from './Retention';
import { CONDITIONS, formatRetention, HealthBadges, type Partition, type Topic, topicPath } from './shared';
import { AddPartitions, DeleteRecords, DeleteTopic } from './TopicDialogs';

const TABS = { messages: 'Messages', partitions: 'Partitions', configuration: 'Configuration', retention: 'Retention' };

export function TopicPage() {
  const { name = '', tab: given = '' } = useParams();
  const tab = Object.hasOwn(TABS, given) ? given : 'messages';
  const query = useGet<Topic>(topicPath(name), undefined, { every: 3000 });
  const [dialog, setDialog] = useState<{ kind: 'grow' | 'empty' | 'delete'; topic: Topic }>();
  const [emptied, setEmptied] = useState(0);
  const close = () => setDialog(undefined);
  const q = encodeURIComponent(name);
  const current = known(query);
  // Each tab has its own query string. That of the messages holds their search, which their link restores.
  const { search } = useLocation();
  const [messageSearch, setMessageSearch] = useState('');
  if (tab === 'messages' && search !== messageSearch) setMessageSearch(search);
  const tabs = Object.entries(TABS).map(([id, label]) => ({
    id,
    label,
    to: href('topics', name, id) + (id === 'messages' ? messageSearch : ''),
  }));
  const { registry } = useSession();
  return (
    <Page
      title={name}
      crumbs={[{ label: 'Topics', to: '/topics' }]}
      actions={
        current && (
          <>
            <Button icon={Plus} writes onClick={() => setDialog({ kind: 'grow', topic: current })}>
              Add partitions
            </Button>
            <Button icon={Eraser} kind="ghost" writes onClick={() => setDialog({ kind: 'empty', topic: current })}>
              Delete records
            </Button>
            <Button icon={Trash2} kind="ghost" writes onClick={() => setDialog({ kind: 'delete', topic: current })}>
              Delete topic
            </Button>
          </>
        )
      }
    >
      <Loaded query={query}>
        {(topic) => (
          <>
            {topic.standby && (
              <Notice title="This is a standby’s topic.">
                It follows the source’s backup, and cannot be written until <code>barnabas cluster promote</code> releases it.
                {topic.closed &&
                  ' It cannot be read now: it is being loaded, is an internal topic of a service or a Streams application, or has a problem that the overview names.'}
              </Notice>
            )}
            <div className="topic-facts">
              <Stats>
                <Stat label="Health" value={<HealthBadges topic={topic} stats={current} />} />
                <Stat label="Partitions" value={formatCount(topic.partitions)} />
                <Stat label="Replication factor" value={topic.replicas} />
                <Stat label="Records" value={formatCount(topic.records)} />
                <Stat label={sizeLabel(topic)} value={formatBytes(topic.bytes)} />
                {topic.tiered && <RemoteSize topic={topic} />}
                <Stat label="Cleanup" value={topic.cleanupPolicy || UNKNOWN} />
                <Stat label="Retention" value={formatRetention(topic)} />
              </Stats>
            </div>
            <div className="topic-tabs">
              <Tabs current={tab} tabs={tabs} />
              <nav aria-label="Related" className="related">
                <span className="muted">Related:</span>
                <Link to={`/groups?topic=${q}`}>Consumers</Link>
                {registry && <Link to={`/schemas?q=${q}`}>Subjects</Link>}
                <Link to={`/acls?q=${q}`}>Permissions</Link>
              </nav>
            </div>
            {tab === 'messages' && !topic.closed && <Messages key={emptied} topic={name} partitions={topic.partitions} />}
            {tab === 'partitions' && <Partitions topic={topic} />}
            {tab === 'configuration' && <Configuration topic={topic} />}
            {tab === 'retention' && <Retention name={name} />}
          </>
        )}
      </Loaded>
      {dialog?.kind === 'grow' && <AddPartitions topic={dialog.topic} onClose={close} />}
      {dialog?.kind === 'empty' && <DeleteRecords topic={dialog.topic} onClose={close} onSettled={() => setEmptied(emptied + 1)} />}
      {dialog?.kind === 'delete' && <DeleteTopic topic={dialog.topic} onClose={close} />}
    </Page>
  );
}

function Replicas({ partition: { replicas, inSync, condition } }: { partition: Partition }) {
  const { tone, label } = CONDITIONS[condition];
  const badges = replicas.map((id) =>
    inSync.includes(id) ? (
      <Badge key={id}>{id}</Badge>
    ) : (
      <Badge key={id} tone={condition === 'moving' ? 'info' : 'warn'}>
        {id} out of sync
      </Badge>
    ),
  );
  return (
    <>
      {badges}
      {condition !== 'inSync' && <Badge tone={tone}>{label}</Badge>}
    </>
  );
}

function Partitions({ topic }: { topic: Topic }) {
  return (
    <Card flush>
      <Table
        label="Partitions"
        rows={topic.rows}
        rowKey={(p) => p.id}
        columns={[
          {
            header: 'Partition',
            sort: (p) => p.id,
            cell: (p) => <Link to={`${href('topics', topic.name)}?partition=${p.id}`}>Partition {p.id}</Link>,
          },
          { header: 'Leader', sort: (p) => p.leader, cell: (p) => (p.leader < 0 ? <Badge tone="bad">None</Badge> : `Broker ${p.leader}`) },
          { header: 'Replicas', cell: (p) => <Replicas partition={p} /> },
          { header: 'Start offset', right: true, cell: (p) => formatCount(p.start) },
          { header: 'End offset', right: true, cell: (p) => formatCount(p.end) },
          { header: 'Records', right: true, sort: (p) => p.records ?? Number.MAX_VALUE, cell: (p) => formatCount(p.records) },
          { header: sizeLabel(topic), right: true, sort: (p) => p.bytes ?? Number.MAX_VALUE, cell: (p) => formatBytes(p.bytes) },
        ]}
      />
    </Card>
  );
}
