/** Prometheus's text format, written in steps so that a large page does not block the event loop (ADR 44). */
import type { Steps } from '../../base/steps.ts';

export const METRICS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
/** Every label of the series that combines those over the limit. It is not a legal topic name. */
export const OVERFLOW_LABEL = '(other)';

/** A series with a longer label counts as over the limit. A group id can have 32,767 bytes. */
const MAX_LABEL_LENGTH = 255;
const SERIES_PER_STEP = 256;
const CHUNK_LENGTH = 64 * 1024;

export interface Series {
  /** In the order of `Family.labels`. Trailing labels may be omitted. */
  readonly labels: readonly (string | number)[];
  /** Names and values of labels that only some series of the family have. */
  readonly extraLabels?: readonly (readonly [string, string])[];
  readonly value: number;
  /** Set if the sample has already combined series over the limit into this one. */
  readonly isOverflow?: boolean;
  /** Appended to the name, for the parts of a histogram. */
  readonly suffix?: '_bucket' | '_sum' | '_count';
}

/** A metric name and the series that it has in a `Sample`. */
export interface Family<Sample> {
  readonly kind: 'counter' | 'gauge' | 'histogram';
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
  /**
   * What to do with the labeled series over the limit. Required if users determine the label values. Counters
   * and offsets must be dropped: their sum would jump whenever a series crosses the limit.
   */
  readonly overflow?: 'sum' | 'max' | 'drop';
  readonly series: (sample: Sample) => Iterable<Series>;
}

/**
 * Returns the page in UTF-8 chunks.
 * @param maxSeries limits each family that has an `overflow` rule
 * @param commonLabel a formatted label, such as `worker="1"`, for every series
 */
export function* renderFamilies<Sample>(
  families: readonly Family<Sample>[],
  sample: Sample,
  maxSeries: number,
  commonLabel = '',
): Steps<Buffer[]> {
  const page = new ChunkedText();
  for (const family of families) {
    const { name, help, kind, overflow } = family;
    page.append(`# HELP ${name} ${help.replaceAll('\\', '\\\\')}\n# TYPE ${name} ${kind}\n`);
    let visited = 0;
    let written = 0;
    let rest: number | null = null;
    for (const series of family.series(sample)) {
      const { labels, value } = series;
      if (labels.length === 0 || overflow === undefined)
        page.append(formatSeries(family, commonLabel, series));
      else if (written < maxSeries && series.isOverflow !== true && labels.every(isShortLabel)) {
        page.append(formatSeries(family, commonLabel, series));
        written++;
      } else if (rest === null) rest = value;
      else rest = overflow === 'sum' ? rest + value : Math.max(rest, value);
      if (++visited % SERIES_PER_STEP === 0) yield;
    }
    if (rest !== null && overflow !== 'drop')
      page.append(
        formatSeries(family, commonLabel, { labels: family.labels.map(() => OVERFLOW_LABEL), value: rest }),
      );
    yield;
  }
  return page.finish();
}

export function isShortLabel(label: string | number): boolean {
  return typeof label === 'number' || label.length <= MAX_LABEL_LENGTH;
}

function formatSeries(
  family: Pick<Family<never>, 'name' | 'labels'>,
  commonLabel: string,
  series: Series,
): string {
  const { labels, value, suffix = '' } = series;
  let pairs = commonLabel;
  for (const [i, label] of labels.entries())
    pairs += `${pairs === '' ? '' : ','}${family.labels[i]}="${escapeLabel(label)}"`;
  for (const [name, label] of series.extraLabels ?? []) {
    // Clients choose these names, and a duplicate would fail the whole scrape.
    const isTaken = commonLabel.startsWith(`${name.replace(/^(exported_)+/, '')}=`);
    pairs += `${pairs === '' ? '' : ','}${isTaken ? 'exported_' : ''}${name}="${escapeLabel(label)}"`;
  }
  const number = Number.isFinite(value)
    ? value
    : String(value)
        .replace(/^Infinity/, '+Inf')
        .replace('-Infinity', '-Inf');
  return `${family.name}${suffix}${pairs === '' ? '' : `{${pairs}}`} ${number}\n`;
}

function escapeLabel(label: string | number): string | number {
  if (typeof label === 'number' || !/["\\\n]/.test(label)) return label;
  return label.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n');
}

class ChunkedText {
  readonly #chunks: Buffer[] = [];
  #text = '';

  append(text: string): void {
    this.#text += text;
    if (this.#text.length >= CHUNK_LENGTH) this.#flush();
  }

  finish(): Buffer[] {
    this.#flush();
    return this.#chunks;
  }

  #flush(): void {
    this.#chunks.push(Buffer.from(this.#text));
    this.#text = '';
  }
}
