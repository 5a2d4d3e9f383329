import { useState } from 'react';
import { formatBytes, Notice, plural, TextField } from '../ui';
import type { Status } from './model';

const MIB = 1 << 20;
const DEFAULT_MIB = 50;
const [MIN_MIB, MAX_MIB] = [0.001, 1 << 30];

const textOf = ({ throttle }: Status) => String(throttle > 0 ? Number((throttle / MIB).toPrecision(3)) : DEFAULT_MIB);

/** The throttle of new moves. A broker has one for all moves, so it starts as the one in force. */
export function useThrottle(status: Status) {
  const [seen, setSeen] = useState(status);
  const [text, setText] = useState(textOf(status));
  const unchanged = seen.throttle > 0 && text === textOf(seen);
  const valid = unchanged || text === '' || (Number(text) >= MIN_MIB && Number(text) <= MAX_MIB);
  const rate = unchanged ? seen.throttle : Math.round(Number(text) * MIB);
  return {
    rate,
    valid,
    basis: seen.bases.start,
    reload() {
      setSeen(status);
      setText(textOf(status));
    },
    field: (
      <TextField
        label="Throttle in MiB/s"
        type="number"
        placeholder="None"
        value={text}
        onChange={setText}
        error={!valid && `Enter a rate from ${MIN_MIB} MiB/s to 1 PiB/s, or nothing for no throttle.`}
        hint={unchanged ? 'The throttle in force, for each broker.' : 'For each broker. Keep it above what producers write.'}
      />
    ),
    warning: valid && !unchanged && rate > 0 && seen.throttle > 0 && seen.total > 0 && (
      <Notice tone="warn" title={`This also changes the throttle of ${plural(seen.total, 'running move')}`}>
        The brokers of the new moves go from {formatBytes(seen.throttle)}/s to {formatBytes(rate)}/s.
      </Notice>
    ),
  };
}
