const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat('en-US', { maximumFractionDigits: 1 });

/** Stands for a value that is not known. */
export const UNKNOWN = '–';

type Maybe = number | null | undefined;

export const formatCount = (n: Maybe) => (n == null ? UNKNOWN : (Math.abs(n) < 10 ? short : whole).format(n));

export function formatBytes(n: Maybe) {
  if (n == null) return UNKNOWN;
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  const power = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), units.length - 1);
  return `${(power === 0 ? whole : short).format(n / 1024 ** power)} ${units[power]}`;
}

export function formatDuration(ms: Maybe) {
  if (ms == null) return UNKNOWN;
  const [size, unit] = (
    [
      [86_400_000, 'd'],
      [3_600_000, 'h'],
      [60_000, 'min'],
      [1000, 's'],
    ] as const
  ).find(([s]) => ms >= s) ?? [1, 'ms'];
  return `${short.format(ms / size)} ${unit}`;
}

/** Formats a time in the browser's zone, as 2026-01-31 23:59:59 with or without milliseconds. */
export function formatTime(ms: Maybe, precision: 's' | 'ms' = 's') {
  if (ms == null || ms < 0) return UNKNOWN;
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  if (!(local.getUTCFullYear() <= 9999)) return String(ms);
  return local
    .toISOString()
    .slice(0, precision === 's' ? 19 : 23)
    .replace('T', ' ');
}

export const plural = (n: number, noun: string, many = `${noun}s`) => `${formatCount(n)} ${n === 1 ? noun : many}`;
