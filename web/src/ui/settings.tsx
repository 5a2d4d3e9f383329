import type { ReactNode } from 'react';
import { useGet } from './api';
import { Checkbox, SearchBox } from './fields';
import { formatBytes, formatDuration } from './format';
import { Card, Toolbar } from './layout';
import { useSearch } from './router';
import { Badge, Empty } from './status';
import { Loaded } from './reading';
import { type Column, Table } from './table';

export interface Setting {
  name: string;
  value: string;
  source: string;
  sensitive: boolean;
  readOnly: boolean;
  inherited: string | null;
}

const SOURCES: Record<string, string> = {
  DYNAMIC_TOPIC_CONFIG: 'Topic',
  DYNAMIC_BROKER_CONFIG: 'Broker',
  DYNAMIC_DEFAULT_BROKER_CONFIG: 'Cluster',
  STATIC_BROKER_CONFIG: 'Broker’s file',
};

/** Returns a time or size in a larger unit, or nothing if that would add nothing. */
export function readableValue(name: string, value: string) {
  if (value === '9223372036854775807' || (value === '-1' && /^(log\.)?retention\./.test(name))) return 'unlimited';
  if (!/^\d{4,}$/.test(value)) return undefined;
  return name.endsWith('.ms') ? formatDuration(Number(value)) : name.endsWith('.bytes') ? formatBytes(Number(value)) : undefined;
}

function Value({ name, value }: { name: string; value: string }) {
  const readable = readableValue(name, value);
  return (
    <>
      <code>{value}</code> {readable && <span className="muted nowrap">({readable})</span>}
    </>
  );
}

/** The configuration of a topic or a broker, with the keys that are set first. */
export function SettingsTable({ path, actions }: { path: string; actions?: (setting: Setting) => ReactNode }) {
  const query = useGet<Setting[]>(path, undefined, { every: 2000 });
  const [filter, setFilter] = useSearch('q');
  const [changed, setChanged] = useSearch('changed');
  const isSet = (s: Setting) => s.source in SOURCES;
  const columns: Column<Setting>[] = [
    { header: 'Key', cell: (s) => <code>{s.name}</code>, sort: (s) => s.name, width: '34%' },
    { header: 'Value', cell: (s) => (s.sensitive ? <span className="muted">hidden</span> : <Value {...s} />) },
    {
      header: 'Set by',
      cell: (s) => (isSet(s) ? <Badge tone="info">{SOURCES[s.source]}</Badge> : <span className="muted nowrap">Default</span>),
    },
    { header: 'Overrides', cell: (s) => s.inherited !== null && <Value name={s.name} value={s.inherited} /> },
    ...(actions ? [{ header: '', cell: actions, right: true }] : []),
  ];
  return (
    <>
      <Toolbar>
        <SearchBox label="Search keys" value={filter} onChange={setFilter} />
        <Checkbox label="Only keys that are set" checked={changed !== ''} onChange={(on) => setChanged(on ? 'true' : '')} />
      </Toolbar>
      <Loaded query={query}>
        {(settings) => (
          <Card flush>
            <Table
              label="Configuration"
              rows={settings
                .filter((s) => s.name.includes(filter.toLowerCase()) && (!changed || isSet(s)))
                .sort((a, b) => Number(isSet(b)) - Number(isSet(a)))}
              rowKey={(s) => s.name}
              columns={columns}
              empty={<Empty title="No key matches">Change the search, or show all keys.</Empty>}
            />
          </Card>
        )}
      </Loaded>
    </>
  );
}
