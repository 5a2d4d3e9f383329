import { useEffect, useRef, useState } from 'react';
import UPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { formatCount, formatTime, UNKNOWN } from './format';
import { useTheme } from './theme';

interface ChartProps {
  label: string;
  /** Seconds since 1970. */
  times: number[];
  series: { label: string; values: (number | null)[] }[];
  format?: (value: number) => string;
  height?: number;
  /** Puts the grid lines at powers of two, for bytes. */
  binary?: boolean;
}

const COLORS = ['#6366f1', '#0d9f8f', '#e08a0b', '#e0529c', '#0ea5e9', '#84a80f', '#a855f7', '#8b93a5'];
const POWERS_OF_TWO = Array.from({ length: 50 }, (_, i) => 2 ** i);
const MIN_SECONDS = 30;
const clock = (seconds: number) => formatTime(seconds * 1000).slice(11);

/** A time series. The legend shows the values under the pointer, or else the latest. */
export function Chart({ label, times, series, format = formatCount, height = 170, binary }: ChartProps) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(null);
  const formatter = useRef(format);
  const [pointed, setPointed] = useState<number | null>(null);
  const theme = useTheme();
  const count = series.length;

  useEffect(() => {
    const element = box.current!;
    const style = getComputedStyle(element);
    const axis = { stroke: style.getPropertyValue('--muted'), font: `11px ${style.fontFamily}`, ticks: { show: false } };
    const chart = new UPlot(
      {
        width: element.clientWidth,
        height,
        padding: [8, 24, 0, 0],
        legend: { show: false },
        cursor: { y: false, drag: { x: false, y: false } },
        hooks: { setCursor: [(u) => setPointed(u.cursor.idx ?? null)] },
        scales: {
          x: { range: (_, min, max) => (max == null ? [null, null] : [Math.min(min, max - MIN_SECONDS), max]) },
          y: { range: (_, __, max) => [0, Math.max(max * 1.15 || 0, 4)] },
        },
        axes: [
          { ...axis, grid: { show: false }, size: 26, space: 90, values: (_, ticks) => ticks.map(clock) },
          {
            ...axis,
            ...(binary && { incrs: POWERS_OF_TWO }),
            grid: { stroke: style.getPropertyValue('--border'), width: 1 },
            size: (_, values) => 14 + 6.5 * Math.max(3, ...(values ?? []).map((text) => text.length)),
            values: (_, ticks) => ticks.map((tick) => formatter.current(tick)),
          },
        ],
        series: [
          {},
          ...Array.from({ length: count }, (_, i) => {
            const color = COLORS[i % COLORS.length];
            return { stroke: color, fill: count === 1 ? `${color}1f` : undefined, width: 1.75, points: { show: false } };
          }),
        ],
      },
      [[], ...Array.from({ length: count }, () => [])],
      element,
    );
    plot.current = chart;
    const observer = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [theme, count, height, binary]);

  useEffect(() => {
    formatter.current = format;
    plot.current?.setData([times, ...series.map((s) => s.values)]);
  }, [times, series, format, theme, height]);

  const at = pointed ?? times.length - 1;
  return (
    <figure className="chart" aria-label={label}>
      <div ref={box} style={{ height, visibility: times.length < 2 ? 'hidden' : undefined }} />
      {times.length < 2 && <div className="chart-waiting">Collecting samples…</div>}
      <figcaption>
        {series.map((s, i) => (
          <span key={s.label}>
            <i style={{ background: COLORS[i % COLORS.length] }} />
            {s.label} <b>{s.values[at] == null ? UNKNOWN : format(s.values[at])}</b>
          </span>
        ))}
        {pointed !== null && times[at] !== undefined && <span>{clock(times[at])}</span>}
      </figcaption>
    </figure>
  );
}
