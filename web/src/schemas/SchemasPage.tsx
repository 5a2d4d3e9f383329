import { Plus } from 'lucide-react';
import { useState } from 'react';
import {
  Badge,
  Button,
  Empty,
  href,
  Link,
  Loaded,
  Page,
  type Paged,
  SearchBox,
  Table,
  Toolbar,
  UNKNOWN,
  useGet,
  usePaging,
  useSearch,
  useSession,
} from '../ui';
import { FORMATS, RegisterDialog } from './RegisterDialog';

interface Row {
  subject: string;
  schemaType: string;
  version: number;
  id: number;
  compatibility: string;
}

export function SchemasPage() {
  const { registry } = useSession();
  const [q, setQ] = useSearch('q');
  const [registering, setRegistering] = useState(false);
  const paging = usePaging();
  const query = useGet<Paged<Row>>('/api/schemas', { ...paging.params, q }, { every: 15_000, keep: true, enabled: registry });
  if (!registry)
    return (
      <Page title="Schemas">
        <Empty title="The console knows no schema registry">
          Start the console with <code>--schema-registry-url</code>. <code>barnabas schema-registry</code> runs a registry.
        </Empty>
      </Page>
    );
  return (
    <Page
      title="Schemas"
      actions={
        <Button kind="primary" icon={Plus} writes onClick={() => setRegistering(true)}>
          Register schema
        </Button>
      }
    >
      <Toolbar>
        <SearchBox label="Search subjects" value={q} onChange={setQ} />
      </Toolbar>
      <Loaded query={query}>
        {(list) => (
          <Table
            label="Subjects"
            rows={list.rows}
            rowKey={(s) => s.subject}
            paging={paging}
            total={list.total}
            columns={[
              { header: 'Subject', cell: (s) => <Link to={href('schemas', s.subject)}>{s.subject}</Link> },
              {
                header: 'Format',
                cell: (s) => (s.schemaType ? <Badge tone="info">{FORMATS[s.schemaType] ?? s.schemaType}</Badge> : UNKNOWN),
              },
              { header: 'Compatibility', cell: (s) => s.compatibility || UNKNOWN },
              { header: 'Latest version', right: true, cell: (s) => s.version || UNKNOWN },
              { header: 'Schema id', right: true, cell: (s) => s.id || UNKNOWN },
            ]}
            empty={
              q ? (
                <Empty title="No subject matches">Change the search.</Empty>
              ) : (
                <Empty title="No schemas">Register a schema here, or let a producer’s serializer register it with its first record.</Empty>
              )
            }
          />
        )}
      </Loaded>
      {registering && <RegisterDialog onClose={() => setRegistering(false)} />}
    </Page>
  );
}
