import { KeyRound, Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';
import {
  api,
  Badge,
  Button,
  Checkbox,
  Confirm,
  Empty,
  formatCount,
  FormDialog,
  Link,
  Loaded,
  Notice,
  Page,
  type Paged,
  plural,
  Row,
  SearchBox,
  Table,
  TextField,
  Toolbar,
  useGet,
  usePaging,
  useSearch,
  useSession,
} from '../ui';
import { aclsOf } from './AclsPage';

interface User {
  name: string;
  credentials: { mechanism: string; iterations: number }[];
  basis: string;
}

const MECHANISMS = ['SCRAM-SHA-256', 'SCRAM-SHA-512'];

export function UsersPage() {
  const self = useSession().user;
  const [q, setQ] = useSearch('q');
  const [editing, setEditing] = useState<User | 'new'>();
  const [deleting, setDeleting] = useState<User>();
  const paging = usePaging();
  const query = useGet<Paged<User>>('/api/users', { ...paging.params, q }, { every: 3000, keep: true });
  return (
    <Page
      title="Users"
      subtitle="SCRAM users. Those of PLAIN, OAuth, Kerberos and client certificates are defined outside Kafka."
      actions={
        <Button kind="primary" icon={Plus} writes onClick={() => setEditing('new')}>
          Create user
        </Button>
      }
    >
      <Toolbar>
        <SearchBox label="Search users" value={q} onChange={setQ} />
      </Toolbar>
      <Loaded query={query}>
        {(list) => (
          <Table
            label="Users"
            rows={list.rows}
            rowKey={(u) => u.name}
            paging={paging}
            total={list.total}
            columns={[
              {
                header: 'User',
                cell: (u) => (
                  <>
                    <strong>{u.name}</strong> {u.name === self && <Badge tone="info">You</Badge>}
                  </>
                ),
              },
              {
                header: 'Mechanisms',
                cell: (u) =>
                  u.credentials.map((c) => (
                    <Badge key={c.mechanism} title={`${formatCount(c.iterations)} iterations`}>
                      {c.mechanism}
                    </Badge>
                  )),
              },
              { header: 'Rights', cell: (u) => <Link to={aclsOf(`User:${u.name}`)}>Show ACLs</Link> },
              {
                header: '',
                right: true,
                cell: (u) => (
                  <>
                    <Button kind="ghost" icon={KeyRound} label={`Change the password of ${u.name}`} writes onClick={() => setEditing(u)} />
                    <Button kind="ghost" icon={Trash2} label={`Delete ${u.name}`} writes onClick={() => setDeleting(u)} />
                  </>
                ),
              },
            ]}
            empty={
              q ? (
                <Empty title="No user matches">Change the search.</Empty>
              ) : (
                <Empty title="No SCRAM users">
                  Create a user for each application, then add its ACLs. Clients log in on a listener with SASL and a SCRAM mechanism.
                </Empty>
              )
            }
          />
        )}
      </Loaded>
      {editing && <PasswordDialog user={editing === 'new' ? undefined : editing} onClose={() => setEditing(undefined)} />}
      {deleting !== undefined && <DeleteDialog user={deleting} onClose={() => setDeleting(undefined)} />}
    </Page>
  );
}

/** The deletion waits until the user's connectors are known, or Connect has failed to name them. */
function DeleteDialog({ user: { name, basis }, onClose }: { user: User; onClose: () => void }) {
  const { user: self, connect } = useSession();
  const owned = useGet<Paged<{ name: string }>>('/api/connectors', { owner: name, limit: 500 }, { enabled: connect });
  const { rows = [], total = 0 } = owned.data ?? {};
  return (
    <Confirm
      title="Delete user"
      confirm="Delete"
      typed={name}
      disabled={connect && !owned.isFetchedAfterMount}
      done="The user was deleted."
      onClose={onClose}
      onConfirm={() => api('DELETE', '/api/users', { params: { name }, basis })}
    >
      <p>
        The user can no longer log in. Its ACLs and quotas stay, and apply to a new user with this name.{' '}
        {name === self && <strong>This is your own user.</strong>}
      </p>
      {owned.error && (
        <Notice tone="warn" title="The console cannot tell whether this user owns connectors">
          {owned.error.message}
        </Notice>
      )}
      {total > 0 && (
        <Notice tone="warn" title={`This stops ${plural(total, 'connector')} of the user`}>
          {rows.map((c) => c.name).join(', ')}
          {total > rows.length && ' and others'}. To keep one running, first change its <code>barnabas.owner</code>.
        </Notice>
      )}
    </Confirm>
  );
}

/** A new password replaces that of all the user's mechanisms, so that the old one stops working. */
function PasswordDialog({ user, onClose }: { user?: User; onClose: () => void }) {
  const self = useSession().user;
  const [name, setName] = useState(user?.name ?? '');
  const [password, setPassword] = useState('');
  const [repeated, setRepeated] = useState('');
  const stored = (mechanism: string) => user?.credentials.find((c) => c.mechanism === mechanism);
  const [mechanisms, setMechanisms] = useState(user ? MECHANISMS.filter(stored) : MECHANISMS);
  const body = { name, password, create: !user, credentials: mechanisms.map((mechanism) => stored(mechanism) ?? { mechanism }) };
  return (
    <FormDialog
      title={user ? 'Change password' : 'Create user'}
      submit={user ? 'Change' : 'Create'}
      danger={user !== undefined}
      done={user ? 'The password was changed.' : 'The user was created.'}
      disabled={password !== repeated || mechanisms.length === 0}
      onClose={onClose}
      onSubmit={() => api('PUT', '/api/users', { body, basis: user?.basis })}
    >
      {user && (
        <Notice tone="warn">
          {user.name === self ? 'You have to sign in again with the new password.' : 'Clients with the old password can no longer log in.'}
        </Notice>
      )}
      <TextField label="Name" required disabled={user !== undefined} value={name} onChange={setName} />
      <TextField
        label="New password"
        type="password"
        required
        value={password}
        onChange={setPassword}
        hint="Kafka stores only a salted hash, so the password cannot be shown again."
      />
      <TextField
        label="Repeat the password"
        type="password"
        required
        value={repeated}
        onChange={setRepeated}
        error={!password.startsWith(repeated) && 'The passwords differ.'}
      />
      <Row>
        {MECHANISMS.map((m) => (
          <Checkbox
            key={m}
            label={m}
            checked={mechanisms.includes(m)}
            disabled={stored(m) !== undefined}
            onChange={(on) => setMechanisms(on ? [...mechanisms, m] : mechanisms.filter((other) => other !== m))}
          />
        ))}
      </Row>
    </FormDialog>
  );
}
