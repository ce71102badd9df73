import type { VNode } from 'preact';

/** A star-shaped spool with a hole in its center. */
const STAR =
  'M16 4l3.4 6.1 7-.1-3.6 6 3.6 6-7-.1L16 28l-3.4-6.1-7 .1 3.6-6-3.6-6 7 .1z' +
  'M16 13a3 3 0 100 6 3 3 0 000-6z';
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
