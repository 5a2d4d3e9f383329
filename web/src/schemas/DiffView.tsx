import { Badge, plural } from '../ui';

export interface Diff {
  lines: { old?: number; new?: number; text: string }[];
  added: number;
  removed: number;
  omitted: number;
}

export function DiffView({ diff }: { diff: Diff }) {
  return (
    <>
      <div>
        <Badge tone="ok">{plural(diff.added, 'line')} added</Badge>
        <Badge tone="bad">{plural(diff.removed, 'line')} removed</Badge>
        {diff.omitted > 0 && <Badge>{plural(diff.omitted, 'line')} not shown</Badge>}
      </div>
      <div className="diff" tabIndex={0} role="group" aria-label="Differences">
        {diff.lines.map((line, i) => {
          const [Line, sign] = !line.old ? (['ins', '+'] as const) : !line.new ? (['del', '−'] as const) : (['div', ''] as const);
          return (
            <Line key={i}>
              <span>{line.old}</span>
              <span>{line.new}</span>
              <span>{sign}</span>
              <span>{line.text}</span>
            </Line>
          );
        })}
      </div>
    </>
  );
}
