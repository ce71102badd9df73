/** Maps a scroll position to the rows to render. */

export const ROW_HEIGHT_PX = 20;
/** Browsers limit an element's height, Firefox to 17.9 million pixels. Taller content scrolls faster. */
export const MAX_SCROLL_HEIGHT_PX = 15_000_000;
/** Shorter documents are rendered completely, so that the browser can select and search them. */
export const MAX_UNWINDOWED_ROWS = 300;
const OVERSCAN_ROWS = 20;

export interface RowWindow {
  readonly start: number;
  readonly end: number;
  /** The position of row `start` in the scrolled element. */
  readonly topPx: number;
}

export function scrollHeightPx(rowCount: number): number {
  return Math.min(rowCount * ROW_HEIGHT_PX, MAX_SCROLL_HEIGHT_PX);
}

/** The number of content pixels per scrolled pixel. */
export function scrollScale(rowCount: number, viewportPx: number): number {
  const contentPx = rowCount * ROW_HEIGHT_PX;
  return contentPx <= MAX_SCROLL_HEIGHT_PX
    ? 1
    : (contentPx - viewportPx) / (MAX_SCROLL_HEIGHT_PX - viewportPx);
}

export function rowWindow(rowCount: number, scrollTopPx: number, viewportPx: number): RowWindow {
  if (rowCount <= MAX_UNWINDOWED_ROWS) return { start: 0, end: rowCount, topPx: 0 };
  const scrolledPx = Math.max(0, Math.min(scrollTopPx, scrollHeightPx(rowCount) - viewportPx));
  const contentTopPx = Math.round(scrolledPx * scrollScale(rowCount, viewportPx));
  const start = Math.max(0, Math.floor(contentTopPx / ROW_HEIGHT_PX) - OVERSCAN_ROWS);
  const end = Math.min(rowCount, Math.ceil((contentTopPx + viewportPx) / ROW_HEIGHT_PX) + OVERSCAN_ROWS);
  return { start, end, topPx: scrolledPx + start * ROW_HEIGHT_PX - contentTopPx };
}
