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
/** The steps of the time axis, whose labels have whole seconds. */
const SECONDS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21_600, 43_200, 86_400, 604_800];
const LEGEND_HEIGHT = 22;
const clock = (seconds: number) => formatTime(seconds * 1000).slice(11);

/** A time series. Until it has the two samples that a line needs, it shows the current value. */
export function Chart({ format = formatCount, height = 170, ...chart }: ChartProps) {
  const current = chart.series.flatMap((s) => s.values.at(-1) ?? []);
  if (chart.times.length >= 2) return <Plot {...chart} format={format} height={height} />;
  return (
    <figure className="chart chart-waiting" aria-label={chart.label} style={{ height: height + LEGEND_HEIGHT }}>
      {current.length > 0 && <div className="stat-value">{format(current.reduce((a, b) => a + b))}</div>}
      <div>Sampling. The chart appears in a few seconds.</div>
    </figure>
  );
}

const hasGap = (values: (number | null)[]) =>
  values
    .slice(
      values.findIndex((v) => v !== null),
      values.findLastIndex((v) => v !== null),
    )
    .includes(null);

/**
 * The legend shows the values under the pointer, or else the latest. A dashed line crosses the times
 * without a sample, because an empty stretch would look like a value of zero.
 */
function Plot({ label, times, series, format, height, binary }: ChartProps & Required<Pick<ChartProps, 'format' | 'height'>>) {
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
          y: { range: (_, __, max) => [0, Math.max(max * 1.15 || 0, 4)] },
        },
        axes: [
          { ...axis, grid: { show: false }, size: 26, space: 90, incrs: SECONDS, values: (_, ticks) => ticks.map(clock) },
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
            const line = { stroke: color, points: { show: false } };
            // The solid line covers the dashed one wherever there are samples.
            return [
              { ...line, width: 1, dash: [4, 4], spanGaps: true, fill: count === 1 ? `${color}1f` : undefined },
              { ...line, width: 1.75 },
            ];
          }).flat(),
        ],
      },
      [[], ...Array.from({ length: 2 * count }, () => [])],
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
    plot.current?.setData([times, ...series.flatMap((s) => [s.values, s.values])]);
  }, [times, series, format, theme, height]);

  const at = pointed ?? times.length - 1;
  return (
    <figure className="chart" aria-label={label}>
      <div ref={box} style={{ height }} />
      <figcaption>
        {series.map((s, i) => (
          <span key={s.label}>
            <i style={{ background: COLORS[i % COLORS.length] }} />
            {s.label} <b>{s.values[at] == null ? UNKNOWN : format(s.values[at])}</b>
          </span>
        ))}
        {series.some((s) => hasGap(s.values)) && (
          <span>
            <i className="dashed" />
            Not sampled
          </span>
        )}
        {pointed !== null && times[at] !== undefined && <span>{clock(times[at])}</span>}
      </figcaption>
    </figure>
  );
}
