/** A time-series line chart that follows the theme and the width of its container. */
import 'uplot/dist/uPlot.min.css';
import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import UPlot from 'uplot';
import { useStore } from '../shell/store.ts';
import { themeStore } from '../shell/theme.ts';
import { withGaps } from './chart-gaps.ts';
import { formatCompact, formatTime, MISSING } from './format.ts';

export interface Series {
  readonly label: string;
  /** One value per timestamp. Null leaves a gap. */
  readonly values: readonly (number | null)[];
}

interface ChartProps {
  /** The accessible name. */
  readonly label: string;
  /** Ascending epoch milliseconds. */
  readonly timesMs: readonly number[];
  readonly series: readonly Series[];
  readonly format?: (value: number) => string;
  /** `bytes` puts the ticks on powers of two, and `integer` on whole numbers. */
  readonly ticks?: 'bytes' | 'integer';
  readonly heightPx?: number;
}

/** The number of `--series-N` colors in the style sheet. */
const SERIES_COLORS = 6;
/** The time axis spans at least this long, so that the first samples do not fill the chart. */
const MIN_SPAN_MS = 60_000;
const TICK_STEPS = {
  bytes: Array.from({ length: 60 }, (_, power) => 2 ** power),
  integer: Array.from({ length: 19 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat(),
};

export function Chart(props: ChartProps): VNode {
  const { label, timesMs, series, format = formatCompact, ticks, heightPx = 180 } = props;
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(null);
  const [hovered, setHovered] = useState<number | null>(null);
  const { isDark } = useStore(themeStore);
  useLayoutEffect(() => {
    const element = container.current;
    if (element === null) return undefined;
    const created = new UPlot(
      plotOptions(element, { ...props, format, heightPx }, setHovered),
      [[]],
      element,
    );
    plot.current = created;
    const observer = new ResizeObserver(() =>
      created.setSize({ width: element.clientWidth, height: heightPx }),
    );
    observer.observe(element);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [isDark, series.length, heightPx, ticks]);
  const points = useMemo(() => withGaps(timesMs), [timesMs]);
  useLayoutEffect(() => {
    plot.current?.setData([
      points.map(({ timeMs }) => timeMs),
      ...series.map(({ values }) => points.map(({ index }) => values[index ?? -1] ?? null)),
    ]);
  }, [points, series, isDark, heightPx, ticks]);
  const shown = points.at(hovered ?? -1);
  return (
    <figure class="chart" aria-label={label}>
      <div ref={container} class="chart-plot" style={{ height: `${heightPx}px` }} aria-hidden="true" />
      {timesMs.length < 2 && <div class="chart-placeholder muted">Collecting samples…</div>}
      <figcaption>
        {series.map(({ label: name, values }, position) => {
          const value = values[shown?.index ?? -1] ?? null;
          return (
            <span key={name}>
              <span class="swatch" style={{ background: `var(${seriesColor(position)})` }} />
              {name} <strong>{value === null ? MISSING : format(value)}</strong>
            </span>
          );
        })}
        {shown && <span class="chart-time">{formatTime(shown.timeMs)}</span>}
      </figcaption>
    </figure>
  );
}

function plotOptions(
  element: HTMLElement,
  { series, format, ticks, heightPx }: ChartProps & Required<Pick<ChartProps, 'format' | 'heightPx'>>,
  onHover: (index: number | null) => void,
): UPlot.Options {
  const axis: UPlot.Axis = {
    stroke: resolveColor(element, '--text-muted'),
    font: `11px ${getComputedStyle(element).fontFamily}`,
    ticks: { show: false },
    grid: { stroke: resolveColor(element, '--border'), width: 1 },
  };
  const timeLabels: UPlot.Axis.Values = (_plot, values, _axis, _space, stepMs) =>
    values.map((value) => formatTime(value).slice(11, stepMs < 60_000 ? 19 : 16));
  return {
    width: element.clientWidth,
    height: heightPx,
    ms: 1,
    padding: [10, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [({ cursor }) => onHover(cursor.idx ?? null)] },
    scales: {
      x: { range: (_plot, min, max) => (max ? [Math.min(min, max - MIN_SPAN_MS), max] : [null, null]) },
      y: { range: (_plot, _min, max) => [0, Math.max(max * 1.1 || 0, 1)] },
    },
    axes: [
      { ...axis, grid: { show: false }, size: 26, space: 90, values: timeLabels },
      {
        ...axis,
        size: ticks === 'bytes' ? 76 : 60,
        values: (_plot, values) => values.map((value) => format(value)),
        ...(ticks && { incrs: TICK_STEPS[ticks] }),
      },
    ],
    series: [
      {},
      ...series.map((_, position): UPlot.Series => {
        const stroke = resolveColor(element, seriesColor(position));
        const fill = series.length === 1 ? stroke.replace(')', ', 0.12)') : 'transparent';
        return { stroke, fill, width: 1.75, points: { show: false } };
      }),
    ],
  };
}

function seriesColor(position: number): string {
  return `--series-${(position % SERIES_COLORS) + 1}`;
}

/** A canvas cannot use CSS variables, so this returns a variable's current color as `rgb(…)`. */
function resolveColor(element: HTMLElement, variable: string): string {
  element.style.color = `var(${variable})`;
  return getComputedStyle(element).color;
}
