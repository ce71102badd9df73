/** Draws ratios as a horizontal bar chart in SVG. */
import { formatFactor, type Spread } from '../ratios.ts';

export interface ChartBar {
  /** The row of the chart. */
  readonly group: string;
  /** The color within the row. There are at most two series. */
  readonly series: string;
  readonly ratio: Spread;
}

/** Panels are drawn side by side and share their rows. */
export interface ChartPanel {
  readonly title: string;
  readonly bars: readonly ChartBar[];
}

const LABEL_WIDTH = 270;
/** Width of a bar with a ratio of 1. */
const UNIT_WIDTH = 200;
/** Longer bars are clipped; their label still shows the value. */
const MAX_RATIO = 1.25;
const PANEL_WIDTH = UNIT_WIDTH * MAX_RATIO + 60;
const TOP = 66;
const BAR_HEIGHT = 14;
const ROW_HEIGHT = 40;
/** Blue and orange, which color-blind readers can tell apart. */
const COLORS = ['#3b82c4', '#e69f00'];
const INK = '#1f2328';
const MUTED = '#656d76';

/**
 * Returns an SVG document. Whiskers span the lowest and highest round. The chart has its own background,
 * because an image cannot tell the theme of the page that embeds it.
 */
export function ratioChart(panels: readonly ChartPanel[], referenceName: string): string {
  const bars = panels.flatMap((panel) => panel.bars);
  const groups = [...new Set(bars.map(({ group }) => group))];
  const series = [...new Set(bars.map((bar) => bar.series))];
  const width = LABEL_WIDTH + panels.length * PANEL_WIDTH;
  const bottom = TOP + groups.length * ROW_HEIGHT;
  const height = bottom + 32;
  const elements = [
    `<rect width="${width}" height="${height}" rx="6" fill="#fff"/>`,
    text(
      16,
      26,
      `Odradek relative to ${referenceName}; lower is better`,
      'font-size="15" font-weight="bold"',
    ),
    ...series.flatMap((name, i) => [
      `<rect x="${width - 250 + i * 100}" y="15" width="12" height="12" fill="${COLORS[i]}"/>`,
      text(width - 232 + i * 100, 26, name),
    ]),
    ...groups.map((group, row) =>
      text(LABEL_WIDTH - 10, TOP + (row + 0.5) * ROW_HEIGHT + 4, group, 'text-anchor="end"'),
    ),
    ...panels.flatMap((panel, i) => {
      const left = LABEL_WIDTH + i * PANEL_WIDTH;
      const rule = (ratio: number, label: string): string[] => {
        const x = left + ratio * UNIT_WIDTH;
        return [
          `<path d="M${x} ${TOP}V${bottom}" stroke="${MUTED}"/>`,
          text(x, bottom + 16, label, `text-anchor="middle" fill="${MUTED}"`),
        ];
      };
      return [
        text(left, TOP - 10, panel.title, 'font-weight="bold"'),
        ...rule(0, '0'),
        ...rule(1, referenceName),
        ...panel.bars.flatMap(({ group, series: name, ratio }) => {
          const index = series.indexOf(name);
          const middle = TOP + (groups.indexOf(group) + 0.5) * ROW_HEIGHT;
          return barElements(
            left,
            middle + (index - series.length / 2) * BAR_HEIGHT,
            ratio,
            COLORS[index] ?? INK,
          );
        }),
      ];
    }),
  ];
  const root = `xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}"`;
  return `<svg ${root} font-family="sans-serif" font-size="12" fill="${INK}">\n${elements.join('\n')}\n</svg>\n`;
}

function barElements(left: number, top: number, { median, min, max }: Spread, color: string): string[] {
  const widthOf = (ratio: number): number => Math.round(Math.min(ratio, MAX_RATIO) * UNIT_WIDTH);
  const labelLeft = left + widthOf(max) + 4;
  return [
    `<rect x="${left}" y="${top}" width="${widthOf(median)}" height="${BAR_HEIGHT - 1}" fill="${color}"/>`,
    `<path d="M${left + widthOf(min)} ${top + (BAR_HEIGHT - 1) / 2}H${left + widthOf(max)}" stroke="${INK}"/>`,
    // Keeps the rules from crossing the label.
    `<rect x="${labelLeft - 1}" y="${top}" width="38" height="${BAR_HEIGHT}" fill="#fff"/>`,
    text(labelLeft, top + BAR_HEIGHT - 3, `${formatFactor(median)}×`, 'font-size="11"'),
  ];
}

function text(x: number, y: number, content: string, style = ''): string {
  return `<text x="${x}" y="${y}" ${style}>${content.replaceAll('<', '&lt;')}</text>`;
}
