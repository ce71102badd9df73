/** A read-only view of a text of any size. Only the rows near the viewport are in the DOM. */
import type { RefObject, VNode } from 'preact';
import { useCallback, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Loading } from '../../../ui/states.tsx';
import type { Layout, TextDocument } from './document.ts';
import { ROW_HEIGHT_PX, rowWindow, scrollHeightPx, scrollScale } from './row-window.ts';
import { Tokens } from './tokens.tsx';
import { useLayout } from './use-layout.ts';

interface TextViewerProps {
  readonly label: string;
  /** Must be memoized. */
  readonly layOut: (columns: number) => Layout<TextDocument>;
  readonly highlight?: RegExp | null | undefined;
  /** A source position to scroll to, whenever the object changes. */
  readonly target?: { readonly position: number } | null | undefined;
}

const CHAR_WIDTH_PX = 7.3;
/** The line numbers, the padding and the scrollbar. */
const MARGIN_CHARS = 12;
const MIN_COLUMNS = 24;
/** The width changes in steps, so that resizing does not repeat the layout for every pixel. */
const COLUMN_STEP = 4;

export function TextViewer(props: TextViewerProps): VNode {
  const frame = useRef<HTMLDivElement>(null);
  const widthPx = useSize(frame, 'clientWidth');
  const fitting = Math.floor((widthPx / CHAR_WIDTH_PX - MARGIN_CHARS) / COLUMN_STEP) * COLUMN_STEP;
  return (
    <div ref={frame} class="text-viewer">
      {widthPx > 0 && <LaidOutText {...props} columns={Math.max(fitting, MIN_COLUMNS)} />}
    </div>
  );
}

function LaidOutText(props: TextViewerProps & { readonly columns: number }): VNode {
  const { layOut, columns } = props;
  const text = useLayout(useCallback(() => layOut(columns), [layOut, columns]));
  return text === undefined ? <Loading label="Formatting…" /> : <Rows {...props} text={text} />;
}

function Rows({ label, text, highlight, target }: TextViewerProps & { readonly text: TextDocument }): VNode {
  const scroller = useRef<HTMLDivElement>(null);
  const viewportPx = useSize(scroller, 'clientHeight');
  const [scrollTopPx, setScrollTopPx] = useState(0);
  const scale = scrollScale(text.rowCount, viewportPx);
  const targetRow = target ? text.rowAt(target.position) : null;
  useLayoutEffect(() => {
    if (targetRow !== null)
      scroller.current?.scrollTo({ top: (targetRow * ROW_HEIGHT_PX - viewportPx / 2) / scale });
  }, [target, text]);
  // The browser's own steps would skip rows when the scroll range is scaled.
  const onKeyDown = (event: KeyboardEvent): void => {
    const pagePx = viewportPx - ROW_HEIGHT_PX;
    const allPx = text.rowCount * ROW_HEIGHT_PX;
    const steps = { ArrowDown: ROW_HEIGHT_PX, ArrowUp: -ROW_HEIGHT_PX, PageDown: pagePx, PageUp: -pagePx };
    const stepPx = { ...steps, End: allPx, Home: -allPx }[event.key];
    if (stepPx === undefined || event.shiftKey) return;
    event.preventDefault();
    scroller.current?.scrollBy({ top: stepPx / scale });
  };
  const { start, end, topPx } = rowWindow(text.rowCount, scrollTopPx, viewportPx);
  const rows = Array.from({ length: end - start }, (_, offset) => {
    const index = start + offset;
    const row = text.row(index);
    return (
      <div key={index} class={index === targetRow ? 'text-row current' : 'text-row'}>
        <span class="text-label" data-label={row.label} style={{ width: `${text.labelLength + 3}ch` }} />
        <Tokens tokens={row.tokens} highlight={highlight} />
      </div>
    );
  });
  return (
    <div
      ref={scroller}
      class="text-scroller"
      role="group"
      aria-label={label}
      tabIndex={0}
      onScroll={(event) => setScrollTopPx(event.currentTarget.scrollTop)}
      onKeyDown={onKeyDown}
    >
      <div class="text-content" style={{ height: `${scrollHeightPx(text.rowCount)}px` }}>
        <div style={{ top: `${topPx}px` }}>{rows}</div>
      </div>
    </div>
  );
}

function useSize(ref: RefObject<HTMLElement | null>, dimension: 'clientWidth' | 'clientHeight'): number {
  const [sizePx, setSizePx] = useState(0);
  useLayoutEffect(() => {
    const element = ref.current;
    if (element === null) return undefined;
    setSizePx(element[dimension]);
    const observer = new ResizeObserver(() => setSizePx(element[dimension]));
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  return sizePx;
}
