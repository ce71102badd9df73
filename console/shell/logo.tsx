import type { VNode } from 'preact';

/** A star-shaped spool with a hole in its center. */
const STAR =
  'M16 4 18.5 10 24.5 7.5 22 13.5 28 16 22 18.5 24.5 24.5 18.5 22 ' +
  '16 28 13.5 22 7.5 24.5 10 18.5 4 16 10 13.5 7.5 7.5 13.5 10zM16 13a3 3 0 100 6 3 3 0 000-6z';
const COLOR = '#4f46e5';

export function Logo(): VNode {
  return (
    <svg class="logo" viewBox="0 0 32 32" aria-hidden="true">
      <rect width="32" height="32" rx="8" fill={COLOR} />
      <path d={STAR} fill="#fff" fill-rule="evenodd" />
    </svg>
  );
}

export function installFavicon(): void {
  const svg =
    '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32">' +
    `<rect width="32" height="32" rx="8" fill="${COLOR}"/>` +
    `<path d="${STAR}" fill="#fff" fill-rule="evenodd"/></svg>`;
  const link = document.querySelector<HTMLLinkElement>('link[rel=icon]') ?? document.createElement('link');
  link.rel = 'icon';
  link.href = `data:image/svg+xml,${encodeURIComponent(svg)}`;
  document.head.append(link);
}
