import { Badge, Card, type Column, formatCount, Notice, Table } from '../ui';
import { keyOf, type Partition, type Why } from './model';

const SHOWN_PARTITIONS = 3;

/** The columns of a share group's partitions. Those of the leaders appear only if the cluster reports them. */
export function shareColumns(why?: Why): Column<Partition>[] {
  const reports = new Map(why?.shares.map((p) => [keyOf(p), p]));
  const reported = (header: string, field: 'inFlight' | 'locked' | 'redelivered'): Column<Partition> => {
    const value = (p: Partition) => reports.get(keyOf(p))?.[field] ?? null;
    return { header, right: true, sort: (p) => value(p) ?? -1, cell: (p) => formatCount(value(p)) };
  };
  return [
    {
      header: 'Members',
      right: true,
      sort: (p) => p.consumers ?? 0,
      cell: (p) => (
        <>
          {p.leaderless && <Badge tone="bad">No leader</Badge>} {formatCount(p.consumers ?? 0)}
        </>
      ),
    },
    ...(reports.size > 0 ? [reported('In flight', 'inFlight'), reported('Locked', 'locked'), reported('Redelivered', 'redelivered')] : []),
    { header: 'Start offset', right: true, sort: (p) => p.committed ?? -1, cell: (p) => formatCount(p.committed) },
  ];
}

/** Says why a share group does not move and which records come back. Partitions with the same finding share a row. */
export function ShareFindings({ why }: { why: Why }) {
  const byText = new Map<string, string[]>();
  for (const p of why.shares) {
    for (const text of p.findings) {
      if (!byText.has(text)) byText.set(text, []);
      byText.get(text)?.push(`${p.topic}-${p.partition}`);
    }
  }
  return (
    <>
      {why.unavailable && <p className="muted">Records in flight are not shown. {why.unavailable}</p>}
      {why.sharesGap && (
        <Notice tone="warn" title="Some figures are missing">
          {why.sharesGap}
        </Notice>
      )}
      {byText.size > 0 && (
        <Card flush title="Findings">
          <Table
            label="Findings"
            rows={[...byText]}
            rowKey={([text]) => text}
            columns={[
              {
                header: 'Partitions',
                width: '25%',
                cell: ([, names]) => (
                  <>
                    {names.slice(0, SHOWN_PARTITIONS).join(', ')}
                    {names.length > SHOWN_PARTITIONS && (
                      <span className="muted"> and {formatCount(names.length - SHOWN_PARTITIONS)} more</span>
                    )}
                  </>
                ),
              },
              { header: 'Finding', cell: ([text]) => text },
            ]}
          />
        </Card>
      )}
    </>
  );
}
