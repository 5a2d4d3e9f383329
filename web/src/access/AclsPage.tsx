import { Plus, Trash2, X } from 'lucide-react';
import { useState } from 'react';
import {
  api,
  Button,
  Checkbox,
  Confirm,
  Empty,
  known,
  Link,
  Loaded,
  Page,
  type Paged,
  SearchBox,
  SelectField,
  Table,
  Toolbar,
  useGet,
  usePaging,
  useSearch,
} from '../ui';
import { type Acl, aclKey, Resource, ruleColumns, typeOptions, words } from './acl';
import { AclDialog } from './AclDialog';

type AclRow = Acl & { basis: string };

export const aclsOf = (principal: string) => `/acls?principal=${encodeURIComponent(principal)}`;

export function AclsPage() {
  const [q, setQ] = useSearch('q');
  const [type, setType] = useSearch('type');
  const [principal, setPrincipal] = useSearch('principal');
  const [adding, setAdding] = useState(false);
  const [deleting, setDeleting] = useState<AclRow>();
  const paging = usePaging();
  const query = useGet<Paged<AclRow> & { disabled: boolean }>(
    '/api/acls',
    { ...paging.params, q, type, principal },
    { every: 3000, keep: true },
  );
  if (known(query)?.disabled)
    return (
      <Page title="ACLs">
        <Empty title="The cluster has no authorizer">
          Every client may do everything. To use ACLs, set{' '}
          <code>authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer</code> and <code>super.users</code> on every
          node, or try <code>barnabas dev --secure</code>.
        </Empty>
      </Page>
    );
  return (
    <Page
      title="ACLs"
      subtitle="A Deny wins over an Allow. Super users need no ACLs."
      actions={
        <Button kind="primary" icon={Plus} writes onClick={() => setAdding(true)}>
          Add ACLs
        </Button>
      }
    >
      <Toolbar>
        <SearchBox label="Search principals and resources" value={q} onChange={setQ} />
        <SelectField label="Resources" value={type} onChange={setType} options={[{ value: '', label: 'All' }, ...typeOptions]} />
        {principal && (
          <Button icon={X} title="Remove this filter" onClick={() => setPrincipal('')}>
            Principal: {principal}
          </Button>
        )}
      </Toolbar>
      <Loaded query={query}>
        {(list) => (
          <Table
            label="ACLs"
            rows={list.rows}
            rowKey={aclKey}
            paging={paging}
            total={list.total}
            columns={[
              { header: 'Principal', cell: (a) => <Link to={aclsOf(a.principal)}>{a.principal}</Link> },
              ...ruleColumns,
              { header: 'Host', cell: (a) => (a.host === '*' ? <span className="muted">any</span> : a.host) },
              {
                header: '',
                right: true,
                cell: (a) => (
                  <Button
                    kind="ghost"
                    icon={Trash2}
                    label={`Delete ACLs of ${a.principal} on ${a.name}`}
                    writes
                    onClick={() => setDeleting(a)}
                  />
                ),
              },
            ]}
            empty={
              q || type || principal ? (
                <Empty title="No ACL matches">Change the search or the filters, or add ACLs.</Empty>
              ) : (
                <Empty title="No ACLs">
                  Only super users have access, unless allow.everyone.if.no.acl.found is set. Add ACLs for each application.
                </Empty>
              )
            }
          />
        )}
      </Loaded>
      {adding && <AclDialog principal={principal} onClose={() => setAdding(false)} />}
      {deleting && <DeleteDialog row={deleting} onClose={() => setDeleting(undefined)} />}
    </Page>
  );
}

function DeleteDialog({ row: { basis, ...acl }, onClose }: { row: AclRow; onClose: () => void }) {
  const [operations, setOperations] = useState(acl.operations);
  return (
    <Confirm
      title="Delete ACLs"
      confirm="Delete"
      done="The ACLs were deleted."
      onClose={onClose}
      onConfirm={() => api('DELETE', '/api/acls', { body: [{ ...acl, operations }], basis })}
    >
      <p>
        <strong>{acl.principal}</strong> is no longer {acl.permission === 'ALLOW' ? 'allowed' : 'denied'} these operations on{' '}
        <Resource acl={acl} />
      </p>
      <p className="muted">This also affects running clients.</p>
      <div className="row" style={{ marginTop: 12 }}>
        {acl.operations.map((op) => (
          <Checkbox
            key={op}
            label={words(op)}
            checked={operations.includes(op)}
            disabled={operations.length === 1 && operations[0] === op}
            onChange={(on) => setOperations(on ? [...operations, op] : operations.filter((o) => o !== op))}
          />
        ))}
      </div>
    </Confirm>
  );
}
