import type { UseQueryResult } from '@tanstack/react-query';
import { Server } from 'lucide-react';
import { useState } from 'react';
import { Age, Badge, Card, formatCount, formatTime, href, Link, Loaded, navigate, plural, SearchBox } from '../ui';
import { presenceOf } from './Health';
import type { Broker, Cluster, Health, Placement } from './types';

const MAX_EVENTS = 12;
const STATES = { leader: 'Leader', follower: 'In sync', behind: 'Out of sync', offline: 'No leader' };

const nameOf = (p: Placement) => `${p.topic}-${p.partition}`;

function stateOf(p: Placement, broker: number): keyof typeof STATES {
  return p.leader < 0 ? 'offline' : p.leader === broker ? 'leader' : p.inSync.includes(broker) ? 'follower' : 'behind';
}

/** Describes what has happened between two states of a cluster. */
function compare(before: Cluster, after: Cluster) {
  const events: string[] = [];
  for (const b of after.brokers) {
    const was = before.brokers.find(({ id }) => id === b.id)?.online ?? false;
    if (was !== b.online) events.push(`Broker ${b.id} ${b.online ? 'has joined' : 'is down'}`);
  }
  const leaders = new Map(before.map.map((p) => [nameOf(p), p.leader]));
  const moves = new Map<string, string[]>();
  for (const p of after.map) {
    const old = leaders.get(nameOf(p)) ?? p.leader;
    if (old === p.leader) continue;
    const move =
      p.leader < 0 ? `lost on broker ${old}` : old < 0 ? `restored on broker ${p.leader}` : `moved from broker ${old} to ${p.leader}`;
    moves.set(move, [...(moves.get(move) ?? []), nameOf(p)]);
  }
  for (const [move, names] of moves)
    events.push(`Leadership ${move}: ${names[0]}${names.length > 1 ? ` and ${names.length - 1} more` : ''}`);
  if (before.underReplicated + before.offline > 0 && after.underReplicated + after.offline === 0) events.push('All replicas are in sync');
  return { events, moved: [...moves.values()].flat() };
}

/** Returns the changes since the page was opened, newest first, and the partitions of the last election. */
function useChanges(cluster: Cluster, time: number) {
  const [state, setState] = useState({ cluster, moved: new Set<string>(), events: [] as { id: number; time: number; text: string }[] });
  if (state.cluster !== cluster) {
    const { events, moved } = compare(state.cluster, cluster);
    const added = events.map((text, i) => ({ id: (state.events[0]?.id ?? 0) + i + 1, time, text })).reverse();
    setState({ cluster, moved: moved.length > 0 ? new Set(moved) : state.moved, events: [...added, ...state.events].slice(0, MAX_EVENTS) });
  }
  return state;
}

interface MapProps {
  query: UseQueryResult<Cluster>;
  health: UseQueryResult<Health>;
  controller?: number;
}

export function ReplicaMap({ filter, onFilter, ...props }: MapProps & { filter: string; onFilter: (filter: string) => void }) {
  const { query } = props;
  const actions = (
    <>
      {query.dataUpdatedAt > 0 && <Age since={query.dataUpdatedAt} />}
      <SearchBox label="Filter the map by topic" value={filter} onChange={onFilter} />
    </>
  );
  return (
    <Card title="Leaders and replicas" actions={actions}>
      <Loaded query={query}>{(cluster) => <Racks {...props} cluster={cluster} />}</Loaded>
    </Card>
  );
}

function Racks({ cluster, query, health, controller }: MapProps & { cluster: Cluster }) {
  const { events, moved } = useChanges(cluster, query.dataUpdatedAt);
  const [pointed, setPointed] = useState<string>();
  const racks = [...new Set(cluster.brokers.map((b) => b.rack))].sort();
  const detail = cluster.map.find((p) => nameOf(p) === pointed);
  return (
    <>
      <div className="racks">
        {racks.map((rack) => {
          const brokers = cluster.brokers.filter((b) => b.rack === rack);
          const named = racks.some(Boolean);
          return (
            <div key={rack} className={named ? 'rack named' : 'rack'} style={{ flexGrow: brokers.length, flexBasis: brokers.length * 260 }}>
              {named && <h3>{rack === '' ? 'No rack' : rack}</h3>}
              <div className="rack-brokers">
                {brokers.map((b) => (
                  <BrokerBox
                    key={b.id}
                    broker={b}
                    health={health}
                    isController={b.id === controller}
                    map={cluster.map}
                    moved={moved}
                    pointed={pointed}
                    onPoint={setPointed}
                  />
                ))}
              </div>
            </div>
          );
        })}
      </div>
      <div className="map-legend">
        {Object.entries(STATES).map(([state, label]) => (
          <span key={state}>
            <i className={`replica ${state}`} />
            {label}
          </span>
        ))}
        <span className="map-detail">
          {detail
            ? `${nameOf(detail)}: leader ${detail.leader < 0 ? 'none' : detail.leader}, replicas ${detail.replicas.join(', ')}, in sync ${detail.inSync.join(', ')}`
            : cluster.matching > cluster.map.length
              ? `${cluster.map.length} of ${plural(cluster.matching, 'partition')}, those out of sync first`
              : cluster.matching === 0
                ? 'No partition to show. Create a topic, or change the filter.'
                : 'One square for each replica'}
        </span>
      </div>
      <div className="map-events" role="log" aria-label="Changes">
        {events.map((event) => (
          <div key={event.id}>
            <span className="muted">{formatTime(event.time).slice(11)}</span> {event.text}
          </div>
        ))}
      </div>
    </>
  );
}

interface BoxProps {
  broker: Broker;
  health: UseQueryResult<Health>;
  isController: boolean;
  map: Placement[];
  moved: Set<string>;
  pointed?: string;
  onPoint: (name?: string) => void;
}

/** The squares are a picture. The counts above them, and each topic's partitions, have the same facts as text. */
function BrokerBox({ broker, health, isController, map, moved, pointed, onPoint }: BoxProps) {
  const [presence, tone] = presenceOf(broker, health);
  return (
    <div className={tone === 'bad' ? 'broker down' : 'broker'} role="group" aria-label={`Broker ${broker.id}`}>
      <div className="broker-title">
        <Server size={15} aria-hidden />
        <Link to={href('brokers', broker.id)}>Broker {broker.id}</Link>
        {tone !== 'ok' ? <Badge tone={tone}>{presence}</Badge> : isController && <Badge tone="info">Controller</Badge>}
        <code className="muted">{broker.address}</code>
      </div>
      <div className="broker-counts">
        {plural(broker.leaders, 'leader')} · {plural(broker.replicas, 'replica')}
        {broker.outOfSync > 0 && ` · ${formatCount(broker.outOfSync)} out of sync`}
      </div>
      <div className="replicas" aria-hidden onMouseLeave={() => onPoint(undefined)}>
        {map
          .filter((p) => p.replicas.includes(broker.id))
          .map((p) => {
            const name = nameOf(p);
            const state = stateOf(p, broker.id);
            return (
              <i
                key={name}
                aria-hidden
                data-partition={name}
                className={`replica ${state} ${name === pointed ? 'pointed' : ''} ${state === 'leader' && moved.has(name) ? 'elected' : ''}`}
                onMouseEnter={() => onPoint(name)}
                onClick={() => navigate(href('topics', p.topic, 'partitions'))}
              />
            );
          })}
      </div>
    </div>
  );
}
