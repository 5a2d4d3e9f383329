import { Pencil, Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';
import {
  api,
  Badge,
  Button,
  Confirm,
  Empty,
  formatBytes,
  FormDialog,
  Loaded,
  Page,
  type Paged,
  Row,
  SearchBox,
  SelectField,
  Table,
  TextField,
  Toolbar,
  useGet,
  usePaging,
  useSearch,
} from '../ui';

/** A name of null is the default of its type. */
type Entity = Record<string, string | null>;

interface Quota {
  entity: Entity;
  values: Record<string, number | undefined>;
  basis: string;
}

const TYPES: Record<string, string> = { user: 'User', 'client-id': 'Client id', ip: 'IP address' };

const byteRate = (n: number) => `${formatBytes(n)}/s`;

const LIMITS = [
  { key: 'producer_byte_rate', label: 'Produce', unit: 'bytes per second', format: byteRate },
  { key: 'consumer_byte_rate', label: 'Consume', unit: 'bytes per second', format: byteRate },
  { key: 'request_percentage', label: 'Request time', unit: 'percent of one thread', format: (n: number) => `${n}%` },
  { key: 'controller_mutation_rate', label: 'Partition changes', unit: 'per second', format: (n: number) => `${n}/s` },
  { key: 'connection_creation_rate', label: 'New connections', unit: 'per second', format: (n: number) => `${n}/s`, ofAddress: true },
];

const typesOf = (entity: Entity) => Object.keys(entity).toSorted().toReversed();

const describe = (entity: Entity) =>
  typesOf(entity)
    .map((type) => (entity[type] === null ? `default ${type}` : `${type} ${entity[type]}`))
    .join(' and ');

/** Without a basis, the entity must have no quota. */
const setQuota = (entity: Entity, values: [string, number | null][], basis: string | undefined) =>
  api('PUT', '/api/quotas', { params: { create: basis === undefined }, body: { entity, values: Object.fromEntries(values) }, basis });

export function QuotasPage() {
  const [q, setQ] = useSearch('q');
  const [editing, setEditing] = useState<Quota | 'new'>();
  const [deleting, setDeleting] = useState<Quota>();
  const paging = usePaging();
  const query = useGet<Paged<Quota>>('/api/quotas', { ...paging.params, q }, { every: 3000, keep: true });
  return (
    <Page
      title="Quotas"
      subtitle="Each broker applies the most specific quota by itself, and delays the clients that exceed it."
      actions={
        <Button kind="primary" icon={Plus} writes onClick={() => setEditing('new')}>
          Add quota
        </Button>
      }
    >
      <Toolbar>
        <SearchBox label="Search quotas" value={q} onChange={setQ} />
      </Toolbar>
      <Loaded query={query}>
        {(list) => (
          <Table
            label="Quotas"
            rows={list.rows}
            rowKey={(quota) => JSON.stringify(quota.entity)}
            paging={paging}
            total={list.total}
            columns={[
              {
                header: 'Applies to',
                cell: ({ entity }) =>
                  typesOf(entity).map((type) => (
                    <div key={type}>
                      <span className="muted">{TYPES[type] ?? type}</span>{' '}
                      {entity[type] === null ? <Badge tone="info">Default</Badge> : <strong>{entity[type]}</strong>}
                    </div>
                  )),
              },
              ...LIMITS.map(({ key, label, format }) => ({
                header: label,
                right: true,
                cell: ({ values }: Quota) => (values[key] === undefined ? <span className="muted">Not set</span> : format(values[key])),
              })),
              {
                header: '',
                right: true,
                cell: (quota) => (
                  <>
                    <Button
                      kind="ghost"
                      icon={Pencil}
                      label={`Edit the quota of ${describe(quota.entity)}`}
                      writes
                      onClick={() => setEditing(quota)}
                    />
                    <Button
                      kind="ghost"
                      icon={Trash2}
                      label={`Delete the quota of ${describe(quota.entity)}`}
                      writes
                      onClick={() => setDeleting(quota)}
                    />
                  </>
                ),
              },
            ]}
            empty={
              q ? (
                <Empty title="No quota matches">Change the search.</Empty>
              ) : (
                <Empty title="No quotas">
                  Any client can use all of a broker’s capacity. Add a quota for the default user to limit each user.
                </Empty>
              )
            }
          />
        )}
      </Loaded>
      {editing && <QuotaDialog quota={editing === 'new' ? undefined : editing} onClose={() => setEditing(undefined)} />}
      {deleting && (
        <Confirm
          title="Delete quota"
          confirm="Delete"
          done="The quota was deleted."
          onClose={() => setDeleting(undefined)}
          onConfirm={() =>
            setQuota(
              deleting.entity,
              Object.keys(deleting.values).map((key) => [key, null]),
              deleting.basis,
            )
          }
        >
          The limits of <strong>{describe(deleting.entity)}</strong> are removed. A less specific quota applies instead, if there is one.
        </Confirm>
      )}
    </Page>
  );
}

const KINDS = [
  { value: 'user', label: 'A user' },
  { value: 'client-id', label: 'A client id' },
  { value: 'user client-id', label: 'A user with a client id' },
  { value: 'ip', label: 'An IP address' },
];

function QuotaDialog({ quota, onClose }: { quota?: Quota; onClose: () => void }) {
  const [kind, setKind] = useState(quota ? typesOf(quota.entity).join(' ') : 'user');
  const [names, setNames] = useState<Entity>(quota?.entity ?? {});
  const [texts, setTexts] = useState<Record<string, string>>(
    Object.fromEntries(Object.entries(quota?.values ?? {}).map(([key, n]) => [key, String(n)])),
  );
  const types = kind.split(' ');
  const limits = LIMITS.filter((limit) => Boolean(limit.ofAddress) === (kind === 'ip'));
  const entity = quota?.entity ?? Object.fromEntries(types.map((type) => [type, names[type] || null]));
  const changes = limits
    .filter(({ key }) => texts[key] || quota?.values[key] !== undefined)
    .map(({ key }): [string, number | null] => [key, texts[key] ? Number(texts[key]) : null]);
  return (
    <FormDialog
      title={quota ? 'Edit quota' : 'Add quota'}
      submit="Save"
      done="The quota was saved."
      disabled={changes.length === 0}
      onClose={onClose}
      onSubmit={() => setQuota(entity, changes, quota?.basis)}
    >
      <SelectField label="Applies to" disabled={quota !== undefined} value={kind} onChange={setKind} options={KINDS} />
      <Row>
        {types.map((type) => (
          <TextField
            key={type}
            label={TYPES[type] ?? type}
            placeholder="Default"
            hint={!quota && 'Empty sets the default for each one.'}
            disabled={quota !== undefined}
            value={names[type] ?? ''}
            onChange={(name) => setNames({ ...names, [type]: name })}
          />
        ))}
      </Row>
      {[limits.slice(0, 2), limits.slice(2)]
        .filter((pair) => pair.length > 0)
        .map((pair) => (
          <Row key={pair[0]!.key}>
            {pair.map(({ key, label, unit, format }) => (
              <TextField
                key={key}
                label={label}
                type="number"
                placeholder="Not set"
                hint={format === byteRate && texts[key] ? `${unit}: ${format(Number(texts[key]))}` : unit}
                value={texts[key] ?? ''}
                onChange={(text) => setTexts({ ...texts, [key]: text })}
              />
            ))}
          </Row>
        ))}
    </FormDialog>
  );
}
