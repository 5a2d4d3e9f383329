import { Eraser, Pencil, Plus, RotateCcw, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { Messages } from '../messages/Messages';
import {
  api,
  Badge,
  Button,
  Card,
  Confirm,
  Dialog,
  formatBytes,
  formatCount,
  FormDialog,
  href,
  Link,
  Loaded,
  navigate,
  Notice,
  Page,
  plural,
  readableValue,
  type Setting,
  SettingsTable,
  Stat,
  Stats,
  Table,
  Tabs,
  TextField,
  toast,
  UNKNOWN,
  useGet,
  useParams,
  useSession,
} from '../ui';
import { formatRetention, HealthBadges, type Partition, ServiceTopicNotice, type Topic, topicPath } from './shared';

const TABS = { messages: 'Messages', partitions: 'Partitions', configuration: 'Configuration', retention: 'Retention' };

export function TopicPage() {
  const { name = '', tab: given = '' } = useParams();
  const tab = Object.hasOwn(TABS, given) ? given : 'messages';
  const query = useGet<Topic>(topicPath(name), undefined, { every: 3000 });
  const [dialog, setDialog] = useState<'grow' | 'empty' | 'delete'>();
  const [emptied, setEmptied] = useState(0);
  const close = () => setDialog(undefined);
  const q = encodeURIComponent(name);
  const onlyCompacted = Boolean(query.data?.cleanupPolicy.includes('compact') && !query.data.cleanupPolicy.includes('delete'));
  const { registry } = useSession();
  return (
    <Page
      title={name}
      crumbs={[{ label: 'Topics', to: '/topics' }]}
      actions={
        query.data && (
          <>
            <Button icon={Plus} writes onClick={() => setDialog('grow')}>
              Add partitions
            </Button>
            <Button icon={Eraser} kind="ghost" writes onClick={() => setDialog('empty')}>
              Delete records
            </Button>
            <Button icon={Trash2} kind="ghost" writes onClick={() => setDialog('delete')}>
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
                It follows the source’s backup, and cannot be read or written until <code>barnabas cluster promote</code> releases it.
              </Notice>
            )}
            <div className="topic-facts">
              <Stats>
                <Stat label="Health" value={<HealthBadges topic={topic} />} />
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
              <Tabs current={tab} tabs={Object.entries(TABS).map(([id, label]) => ({ id, label, to: href('topics', name, id) }))} />
              <nav aria-label="Related" className="related">
                <span className="muted">Related:</span>
                <Link to={`/groups?topic=${q}`}>Consumers</Link>
                {registry && <Link to={`/schemas?q=${q}`}>Subjects</Link>}
                <Link to={`/acls?q=${q}`}>Permissions</Link>
              </nav>
            </div>
            {tab === 'messages' && !topic.standby && <Messages key={emptied} topic={name} partitions={topic.partitions} />}
            {tab === 'partitions' && <Partitions topic={topic} />}
            {tab === 'configuration' && <Configuration name={name} />}
            {tab === 'retention' && <Retention name={name} />}
            {dialog === 'grow' && <Grow topic={topic} onClose={close} />}
          </>
        )}
      </Loaded>
      {dialog === 'empty' && onlyCompacted && <Compacted name={name} onClose={close} />}
      {dialog === 'empty' && !onlyCompacted && (
        <Confirm
          title={`Delete all records of ${name}?`}
          confirm="Delete"
          typed={name}
          done="Records deleted"
          onClose={close}
          onConfirm={() => api('DELETE', `${topicPath(name)}/records`).finally(() => setEmptied(emptied + 1))}
        >
          <p>The records cannot be restored. The topic, its configuration and its offsets remain.</p>
          <ServiceTopicNotice name={name}>The service loses all of that.</ServiceTopicNotice>
        </Confirm>
      )}
      {dialog === 'delete' && (
        <Confirm
          title={`Delete the topic ${name}?`}
          confirm="Delete"
          typed={name}
          onClose={close}
          onConfirm={async () => {
            await api('DELETE', topicPath(name));
            toast(`Topic ${name} deleted`);
            navigate('/topics');
          }}
        >
          <p>Its records, its configuration and the offsets that groups have committed for it cannot be restored.</p>
          <ServiceTopicNotice name={name}>The service loses all of that.</ServiceTopicNotice>
        </Confirm>
      )}
    </Page>
  );
}

function Compacted({ name, onClose }: { name: string; onClose: () => void }) {
  return (
    <Dialog title={`${name} is compacted`} onClose={onClose} footer={<Button onClick={onClose}>Cancel</Button>}>
      <p>
        Kafka deletes records only from a topic whose <code>cleanup.policy</code> includes <code>delete</code>. To remove one key, produce a
        record with that key and a null value.
      </p>
      <ServiceTopicNotice name={name}>The service loses all of that if the topic is emptied.</ServiceTopicNotice>
      <Notice tone="warn">
        To empty the topic, set the policy to <code>compact,delete</code> under Configuration, delete the records, and set it back. Until
        then, retention deletes old records too.
      </Notice>
    </Dialog>
  );
}

function Grow({ topic, onClose }: { topic: Topic; onClose: () => void }) {
  const [total, setTotal] = useState(String(topic.partitions + 1));
  return (
    <FormDialog
      title="Add partitions"
      submit="Add"
      done="Partitions added"
      onClose={onClose}
      onSubmit={() => api('POST', `${topicPath(topic.name)}/partitions`, { body: { total: Number(total) } })}
    >
      <TextField
        label="New number of partitions"
        type="number"
        min={topic.partitions + 1}
        value={total}
        onChange={setTotal}
        required
        hint={`The topic has ${topic.partitions}.`}
      />
      <Notice tone="warn">
        Partitions cannot be removed. Keys will map to other partitions, so a key’s new records are not ordered after its old ones.
      </Notice>
    </FormDialog>
  );
}

function Replicas({ partition: { replicas, inSync } }: { partition: Partition }) {
  return replicas.map((id) =>
    inSync.includes(id) ? (
      <Badge key={id}>{id}</Badge>
    ) : (
      <Badge key={id} tone="warn">
        {id} out of sync
      </Badge>
    ),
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
          { header: 'Records', right: true, sort: (p) => p.records ?? -1, cell: (p) => formatCount(p.records) },
          { header: sizeLabel(topic), right: true, sort: (p) => p.bytes ?? -1, cell: (p) => formatBytes(p.bytes) },
        ]}
      />
    </Card>
  );
}

const DATA_LOSS = 'This key decides which records are kept. A stricter value deletes records, and they cannot be restored.';
const decidesRetention = (key: string) => /retention\.|cleanup\.policy/.test(key);

function Configuration({ name }: { name: string }) {
  const path = `${topicPath(name)}/configs`;
  const [edited, setEdited] = useState<Setting>();
  const [reset, setReset] = useState<Setting>();
  const change = (key: string, value: string | null) => api('PATCH', path, { body: { [key]: value } });
  return (
    <>
      <SettingsTable
        path={path}
        actions={(s) => (
          <>
            {s.source === 'DYNAMIC_TOPIC_CONFIG' && (
              <Button kind="ghost" icon={RotateCcw} label={`Reset ${s.name}`} writes onClick={() => setReset(s)} />
            )}
            <Button kind="ghost" icon={Pencil} label={`Edit ${s.name}`} writes disabled={s.readOnly} onClick={() => setEdited(s)} />
          </>
        )}
      />
      {edited && (
        <FormDialog
          title={`Edit ${edited.name}`}
          submit="Save"
          done="Configuration saved"
          onClose={() => setEdited(undefined)}
          onSubmit={() => change(edited.name, edited.value)}
        >
          <TextField
            label="Value"
            mono
            value={edited.value}
            onChange={(value) => setEdited({ ...edited, value })}
            hint={readableValue(edited.name, edited.value)}
          />
          {decidesRetention(edited.name) && <Notice tone="warn">{DATA_LOSS}</Notice>}
        </FormDialog>
      )}
      {reset && (
        <Confirm
          title={`Reset ${reset.name}?`}
          confirm="Reset"
          done="Configuration saved"
          onClose={() => setReset(undefined)}
          onConfirm={() => change(reset.name, null)}
        >
          The topic will use the cluster’s value
          {reset.inherited !== null && (
            <>
              , <code>{reset.inherited}</code>
            </>
          )}
          . {decidesRetention(reset.name) && DATA_LOSS}
        </Confirm>
      )}
    </>
  );
}

interface RetentionReport {
  rules: string[];
  partitions: { partition: number; reasons: { text: string }[] | null; facts: Extent & { remote: RemoteFacts | null } }[];
  missing: string;
}

interface Extent {
  bytes: number;
  segments: number;
}

type RemoteFacts = Extent & { lagBytes: number };

const sizeLabel = (topic: Topic) => (topic.tiered ? 'Local size' : 'Size');

const formatExtent = (extent: Extent) => `${formatBytes(extent.bytes)} in ${plural(extent.segments, 'segment')}`;

function formatRemote(remote: RemoteFacts | null) {
  if (remote === null) return UNKNOWN;
  return remote.lagBytes > 0 ? `${formatExtent(remote)}; ${formatBytes(remote.lagBytes)} to upload` : formatExtent(remote);
}

/** The sum is shown only if every partition reports its remote segments. */
function RemoteSize({ topic }: { topic: Topic }) {
  const report = useGet<RetentionReport>(`${topicPath(topic.name)}/retention`, undefined, { every: 15000 }).data;
  const sizes = report?.partitions.flatMap((p) => p.facts.remote?.bytes ?? []) ?? [];
  const total = sizes.length === topic.partitions ? sizes.reduce((sum, size) => sum + size, 0) : null;
  return <Stat label="Remote size" value={formatBytes(total)} />;
}

const Reasons = ({ texts }: { texts: string[] }) => (
  <ul className="reasons">
    {texts.map((text) => (
      <li key={text}>{text}</li>
    ))}
  </ul>
);

function Retention({ name }: { name: string }) {
  return (
    <Loaded query={useGet<RetentionReport>(`${topicPath(name)}/retention`, undefined, { every: 5000 })}>
      {({ rules, partitions, missing }) => (
        <>
          <Card title="When records are deleted" actions={<Link to={href('topics', name, 'configuration')}>Change the configuration</Link>}>
            <Reasons texts={rules} />
          </Card>
          {missing && <Notice title="Not every partition has a report">{missing}</Notice>}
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
