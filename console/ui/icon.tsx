import type { VNode } from 'preact';

const CIRCLE = 'M12 3a9 9 0 100 18 9 9 0 000-18z';

/** Stroked paths on a 24 by 24 grid. */
const PATHS = {
  overview: 'M4 4h7v9H4zM15 4h5v5h-5zM15 13h5v7h-5zM4 17h7v3H4z',
  topics: 'M12 3l9 4.5-9 4.5-9-4.5zM3 12l9 4.5 9-4.5M3 16.5l9 4.5 9-4.5',
  groups: 'M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4',
  transactions: 'M4 8h15M15 4l4 4-4 4M20 16H5M9 12l-4 4 4 4',
  schemas: 'M9 4H8a2 2 0 00-2 2v3l-2 3 2 3v3a2 2 0 002 2h1M15 4h1a2 2 0 012 2v3l2 3-2 3v3a2 2 0 01-2 2h-1',
  acls: 'M12 3l8 3v6c0 4-3 7.5-8 9-5-1.5-8-5-8-9V6zM9 12l2 2 4-4',
  users: 'M9 4a4 4 0 100 8 4 4 0 000-8zM2 20c1-6 13-6 14 0M17 4.5a4 4 0 010 7M19 16c1.5.7 2.6 2 3 4',
  clients: 'M3 12h4l3-8 4 16 3-8h4',
  quotas: 'M5 19a9 9 0 1114 0zM12 14l4-5',
  user: 'M12 4a4 4 0 100 8 4 4 0 000-8zM5 20c1-6 13-6 14 0',
  alert: 'M12 3l10 17H2zM12 10v4M12 17v.01',
  info: `${CIRCLE}M12 11v5M12 8v.01`,
  success: `${CIRCLE}M8 12l3 3 5-6`,
  clock: `${CIRCLE}M12 7v5l3 2`,
  lock: 'M5 11h14v10H5zM8 11V7a4 4 0 018 0v4',
  empty: 'M3 13l3-8h12l3 8v6H3zM3 13h5l1 3h6l1-3h5',
  check: 'M5 12l5 5 9-10',
  close: 'M6 6l12 12M18 6L6 18',
  plus: 'M12 5v14M5 12h14',
  edit: 'M4 20l1-5L16 4l4 4L9 19zM14 6l4 4',
  trash: 'M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13M10 11v5M14 11v5',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  search: 'M11 4a7 7 0 100 14 7 7 0 000-14zM16 16l5 5',
  refresh: 'M20 4v5h-5M19.5 9A8 8 0 1020 13',
  download: 'M12 4v11M7 11l5 5 5-5M4 20h16',
  send: 'M21 3L3 10l7 4 4 7zM21 3L10 14',
  play: 'M7 4l13 8-13 8z',
  pause: 'M8 5v14M16 5v14',
  stop: 'M6 6h12v12H6z',
  chevronLeft: 'M15 6l-6 6 6 6',
  chevronRight: 'M9 6l6 6-6 6',
  chevronDown: 'M6 9l6 6 6-6',
  chevronUp: 'M6 15l6-6 6 6',
  external: 'M14 4h6v6M20 4l-9 9M18 14v6H4V6h6',
  menu: 'M4 6h16M4 12h16M4 18h16',
  signOut: 'M10 4H4v16h6M9 12h12M17 8l4 4-4 4',
  sun: 'M12 8a4 4 0 100 8 4 4 0 000-8zM12 2v2M12 20v2M2 12h2M20 12h2M5 5l1 1M18 18l1 1M5 19l1-1M18 6l1-1',
  moon: 'M20 14A8.5 8.5 0 1110 4a7 7 0 0010 10z',
  monitor: 'M3 4h18v12H3zM8 20h8M12 16v4',
} as const;

export type IconName = keyof typeof PATHS;

/** Decorative: the adjacent text or the control's label must carry the meaning. */
export function Icon({ name }: { readonly name: IconName }): VNode {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
