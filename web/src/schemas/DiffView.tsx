import { ChevronDown, ChevronUp } from 'lucide-react';
import { useLayoutEffect, useRef, useState } from 'react';
import { Badge, Button, plural, Toolbar } from '../ui';

export interface Diff {
  lines: { old?: number; new?: number; text: string }[];
  added: number;
  removed: number;
  omitted: number;
}

/** The unchanged lines that stay in view above a change. */
const CONTEXT_LINES = 3;

const isChanged = (line?: Diff['lines'][number]) => line !== undefined && (!line.old || !line.new);

/** Opens at the first change. */
export function DiffView({ diff }: { diff: Diff }) {
  const changes = diff.lines.flatMap((line, i) => (isChanged(line) && !isChanged(diff.lines[i - 1]) ? [i] : []));
  const [chosen, setChosen] = useState({ diff, index: 0 });
  const index = chosen.diff === diff ? chosen.index : 0;
  const first = changes[index] ?? 0;
  const view = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const top = view.current!.children[Math.max(0, first - CONTEXT_LINES)];
    if (top instanceof HTMLElement) view.current!.scrollTop = top.offsetTop;
  }, [diff, first]);
  const step = (by: number) => setChosen({ diff, index: (index + by + changes.length) % changes.length });
  return (
    <>
      <Toolbar>
        <div className="diff-counts">
          <Badge tone="ok">{plural(diff.added, 'line')} added</Badge>
          <Badge tone="bad">{plural(diff.removed, 'line')} removed</Badge>
          {diff.omitted > 0 && <Badge>{plural(diff.omitted, 'line')} not shown</Badge>}
        </div>
        {changes.length > 1 && (
          <div className="diff-steps">
            <span role="status">
              Change {index + 1} of {changes.length}
            </span>
            <Button icon={ChevronUp} label="Previous change" onClick={() => step(-1)} />
            <Button icon={ChevronDown} label="Next change" onClick={() => step(1)} />
          </div>
        )}
      </Toolbar>
      <div ref={view} className="diff" tabIndex={0} role="group" aria-label="Differences">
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
