import { Plus } from 'lucide-react';
import { useState } from 'react';
import {
  api,
  Badge,
  Button,
  Card,
  Checkbox,
  Empty,
  ErrorNotice,
  formatBytes,
  formatCount,
  FormDialog,
  href,
  known,
  Link,
  Loaded,
  navigate,
  Page,
  type Paged,
  plural,
  Row,
  SearchBox,
  SelectField,
  Table,
  TextArea,
  TextField,
  toast,
  Toolbar,
  UNKNOWN,
  useGet,
  usePaging,
  useSearch,
} from '../ui';
import { formatRetention, HealthBadges, type Summary, type TopicStats } from './shared';

export function TopicsPage() {
  const [q, setQ] = useSearch('q');
  const [internal, setInternal] = useSearch('internal', 'false');
  const [unhealthy, setUnhealthy] = useSearch('unhealthy', 'false');
  const [creating, setCreating] = useState(false);
  const paging = usePaging();
  const list = useGet<Paged<Summary> & { hidden: number }>(
    '/api/topics',
    { ...paging.params, q, internal, unhealthy },
    { every: 3000, keep: true },
  );
  // The list does not wait for the columns that every leader has to report.
  const names = list.data?.rows.map((t) => t.name) ?? [];
  const stats = useGet<Record<string, TopicStats>>(
    '/api/topic-stats',
    { topic: names },
    { every: 3000, keep: true, enabled: names.length > 0 },
  );
  const statsByName = new Map(Object.entries(known(stats) ?? {}));
  const of = (t: Summary) => statsByName.get(t.name);
  const counted = known(list);
  const create = (
    <Button kind="primary" icon={Plus} writes onClick={() => setCreating(true)}>
      Create topic
    </Button>
  );
  return (
    <Page
      title="Topics"
      subtitle={
        counted ? `${plural(counted.total, 'topic')}${counted.hidden > 0 ? `, and ${formatCount(counted.hidden)} internal` : ''}` : '\u00a0'
      }
      actions={create}
    >
      <Toolbar>
        <SearchBox label="Search topics" value={q} onChange={setQ} />
        <Checkbox label="Show internal topics" checked={internal === 'true'} onChange={(on) => setInternal(String(on))} />
        <Checkbox label="Only unhealthy" checked={unhealthy === 'true'} onChange={(on) => setUnhealthy(String(on))} />
      </Toolbar>
      {!list.error && <ErrorNotice error={stats.error} retry={() => void stats.refetch()} />}
      <Loaded query={list}>
        {({ rows, total }) => (
          <Card flush>
            <Table
              label="Topics"
              rows={rows}
              total={total}
              paging={paging}
              rowKey={(t) => t.name}
              columns={[
                {
                  header: 'Name',
                  sortKey: 'name',
                  width: '32%',
                  cell: (t) => (
                    <>
                      <Link to={href('topics', t.name)}>{t.name}</Link> {t.internal && <Badge>internal</Badge>}{' '}
                      {of(t)?.standby && <Badge>standby</Badge>}
                    </>
                  ),
                },
                { header: 'Health', cell: (t) => <HealthBadges topic={t} stats={of(t)} /> },
                { header: 'Cleanup', optional: true, cell: (t) => <span className="nowrap">{of(t)?.cleanupPolicy || UNKNOWN}</span> },
                { header: 'Retention', optional: true, right: true, cell: (t) => formatRetention(of(t)) },
                { header: 'Partitions', sortKey: 'partitions', right: true, cell: (t) => formatCount(t.partitions) },
                { header: 'Replicas', sortKey: 'replicas', right: true, cell: (t) => t.replicas },
                { header: 'Records', right: true, cell: (t) => formatCount(of(t)?.records) },
                { header: 'Size', sortKey: 'size', right: true, cell: (t) => formatBytes(of(t)?.bytes) + (of(t)?.tiered ? ' local' : '') },
              ]}
              empty={
                q !== '' || unhealthy === 'true' ? (
                  <Empty title="No topic matches">Change the search or the options above.</Empty>
                ) : (
                  <Empty title="No topics yet">Choose “Create topic” to make one. Topics that you may not describe are not listed.</Empty>
                )
              }
            />
          </Card>
        )}
      </Loaded>
      {creating && <CreateTopic onClose={() => setCreating(false)} />}
    </Page>
  );
}

const HOUR = 3_600_000;
const DEFAULT = { value: '', label: 'Cluster default' };
const RETENTIONS = [
  DEFAULT,
  ...Object.entries({ '1 hour': HOUR, '1 day': 24 * HOUR, '7 days': 168 * HOUR, '30 days': 720 * HOUR, Unlimited: -1 }).map(
    ([label, ms]) => ({ label, value: String(ms) }),
  ),
];

function parseSettings(text: string) {
  const lines = text
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean);
  return lines.map((line): [string, string] => {
    const at = line.indexOf('=');
    if (at < 1) throw new Error(`“${line}” is not of the form key=value.`);
    return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
  });
}

function mergeSettings(settings: [string, string][]) {
  const merged = new Map<string, string>();
  for (const [key, value] of settings) {
    const earlier = merged.get(key) ?? value;
    if (earlier !== value) throw new Error(`The form sets ${key} to both ${earlier} and ${value}. Remove one of them.`);
    merged.set(key, value);
  }
  return Object.fromEntries(merged);
}

function CreateTopic({ onClose }: { onClose: () => void }) {
  const [name, setName] = useState('');
  const [partitions, setPartitions] = useState('');
  const [replicas, setReplicas] = useState('');
  const [policy, setPolicy] = useState('');
  const [retention, setRetention] = useState('');
  const [more, setMore] = useState('');
  const invalid = /[^\w.-]/.test(name);
  async function submit() {
    const chosen = Object.entries({ 'cleanup.policy': policy, 'retention.ms': retention }).filter(([, value]) => value !== '');
    const configs = mergeSettings([...chosen, ...parseSettings(more)]);
    await api('POST', '/api/topics', { body: { name, partitions: Number(partitions), replicas: Number(replicas), configs } });
    navigate(href('topics', name));
    toast(`Topic ${name} created`);
  }
  return (
    <FormDialog title="Create a topic" submit="Create" onSubmit={submit} onClose={onClose} disabled={invalid}>
      <TextField label="Name" value={name} onChange={setName} required error={invalid && 'Use only letters, digits, “.”, “_” and “-”.'} />
      <Row>
        <TextField label="Partitions" type="number" min={1} value={partitions} onChange={setPartitions} placeholder={DEFAULT.label} />
        <TextField label="Replication factor" type="number" min={1} value={replicas} onChange={setReplicas} placeholder={DEFAULT.label} />
      </Row>
      <Row>
        <SelectField
          label="Cleanup policy"
          value={policy}
          onChange={setPolicy}
          options={[DEFAULT, 'delete', 'compact', 'compact,delete']}
        />
        <SelectField label="Retention" value={retention} onChange={setRetention} options={RETENTIONS} />
      </Row>
      <TextArea
        label="Other settings"
        rows={3}
        value={more}
        onChange={setMore}
        placeholder="min.insync.replicas=2"
        hint="One key=value on each line."
      />
    </FormDialog>
  );
}
