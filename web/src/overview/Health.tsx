// Shows doctor's report. Whether something is healthy is decided there, and nowhere in the console.
import type { UseQueryResult } from '@tanstack/react-query';
import { Age, Badge, Card, formatCount, href, known, Link, Loaded, Notice, plural, Stat, Stats, useGet } from '../ui';
import type { Broker, Cluster, Condition, Finding, Health, Quorum, Report } from './types';

export const TONES = { critical: 'bad', warning: 'warn', note: 'info' } as const;

const VERDICTS = {
  healthy: ['Healthy', 'ok'],
  partlyChecked: ['Partial', undefined],
  warning: ['Warning', 'warn'],
  critical: ['Critical', 'bad'],
  unreachable: ['Down', 'bad'],
} as const;

const PRESENCES = {
  responds: ['Online', 'ok'],
  silent: ['Not responding', 'bad'],
  down: ['Down', 'bad'],
  unknown: ['Unknown', 'neutral'],
} as const;

export const useHealth = () => useGet<Health>('/api/health', undefined, { every: 1000 });

/** The label and tone of a broker. The metadata can show that it is down, but only doctor that it runs. */
export function presenceOf(broker: Broker, health: UseQueryResult<Health>) {
  return PRESENCES[broker.online ? (known(health)?.report?.presences?.[broker.id] ?? 'unknown') : 'down'];
}

export function Presence({ broker, health }: { broker: Broker; health: UseQueryResult<Health> }) {
  const [label, tone] = presenceOf(broker, health);
  return <Badge tone={tone}>{label}</Badge>;
}

function Verdict({ query }: { query: UseQueryResult<Health> }) {
  const health = known(query);
  if (query.error) return <Stat label="Health" value="Unknown" tone="warn" />;
  if (!health?.report) return <Stat label="Health" value="Checking" />;
  const { verdict, conditions } = health.report;
  // A problem counts as soon as it is found, and the absence of problems only after the last check.
  const undecided = health.examining && (verdict === 'healthy' || verdict === 'partlyChecked');
  const [label, tone] = undecided ? ['Checking', undefined] : VERDICTS[verdict];
  const moving = conditions?.moving ? `${plural(conditions.moving, 'partition is', 'partitions are')} being moved` : undefined;
  return <Stat label="Health" value={label} tone={tone} hint={moving ?? (label === 'Partial' && 'Some checks could not run')} />;
}

export function Summary({ health, cluster, quorum }: { health: UseQueryResult<Health>; cluster?: Cluster; quorum?: Quorum }) {
  const report = known(health)?.report;
  const presences = report?.presences && Object.values(report.presences);
  const online = presences?.filter((presence) => presence === 'responds').length;
  const counts = report?.conditions;
  const partitions = (label: string, tone: 'warn' | 'bad', ...conditions: Condition[]) => {
    const count = counts && conditions.reduce((sum, condition) => sum + (counts[condition] ?? 0), 0);
    return <Stat label={label} value={count === undefined ? 'Unknown' : formatCount(count)} tone={count ? tone : undefined} />;
  };
  return (
    <Stats>
      <Verdict query={health} />
      <Stat label="Brokers online" value={presences ? `${online} of ${presences.length}` : 'Unknown'} />
      <Stat label="Active controller" value={quorum && quorum.leader >= 0 ? `Node ${quorum.leader}` : 'Unknown'} />
      <Stat
        label="Topics"
        value={cluster ? formatCount(cluster.topics) : 'Unknown'}
        hint={cluster && plural(cluster.partitions, 'partition')}
      />
      <div className="partition-counts">
        {partitions('Under-replicated', 'warn', 'underReplicated', 'atMinimum', 'refusesWrites')}
        {partitions('Refusing writes', 'bad', 'refusesWrites')}
        {partitions('Offline', 'bad', 'offline')}
      </div>
    </Stats>
  );
}

function FindingNotice({ finding }: { finding: Finding }) {
  const { severity, problem, examples, action, topics = [], brokers = [] } = finding;
  return (
    <Notice tone={TONES[severity]} title={problem}>
      {examples && (
        <ul className="finding-examples">
          {examples.map((example, i) => (
            <li key={i}>{example}</li>
          ))}
        </ul>
      )}
      <div>{action}</div>
      {topics.length + brokers.length > 0 && (
        <div className="finding-links">
          {topics.map((topic) => (
            <Link key={topic} to={href('topics', topic, 'partitions')}>
              {topic}
            </Link>
          ))}
          {brokers.map((id) => (
            <Link key={`broker ${id}`} to={href('brokers', id)}>
              Broker {id}
            </Link>
          ))}
        </div>
      )}
    </Notice>
  );
}

const notices = (findings: Finding[]) => findings.map((finding, i) => <FindingNotice key={i} finding={finding} />);

function Findings({ report, examining }: { report: Report; examining: boolean }) {
  const problems = report.findings.filter((f) => f.severity !== 'note');
  const notes = report.findings.filter((f) => f.severity === 'note');
  const folded = [
    ['Not checked', notes.filter((f) => f.unchecked)],
    ['Notes', notes.filter((f) => !f.unchecked)],
  ] as const;
  return (
    <>
      {report.verdict === 'unreachable' && (
        <Notice tone="bad" title="The cluster is down, or the console cannot reach it.">
          No broker responds, so nothing in the cluster could be checked.
        </Notice>
      )}
      <div className="findings" role="group" aria-label="Problems">
        {notices(problems)}
      </div>
      {examining && <p className="muted">More checks are running…</p>}
      {report.verdict === 'healthy' && !examining && <p>No problems found.</p>}
      {report.verdict === 'partlyChecked' && !examining && <p>No problems found, but not everything was checked.</p>}
      {folded.map(
        ([title, findings]) =>
          findings.length > 0 && (
            <details key={title}>
              <summary>
                {title}: {findings.length}
              </summary>
              <div className="findings">{notices(findings)}</div>
            </details>
          ),
      )}
    </>
  );
}

export function FindingsCard({ query }: { query: UseQueryResult<Health> }) {
  return (
    <Card title="Findings" actions={query.data?.report && <Age since={query.dataUpdatedAt - query.data.ageMs} />}>
      <Loaded query={query}>
        {({ report, examining }) =>
          report ? <Findings report={report} examining={examining} /> : <p className="muted">Waiting for a broker to respond…</p>
        }
      </Loaded>
    </Card>
  );
}
