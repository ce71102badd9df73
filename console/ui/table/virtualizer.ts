import {
  elementScroll,
  observeElementOffset,
  observeElementRect,
  Virtualizer,
  type VirtualizerOptions,
} from '@tanstack/virtual-core';
import { useLayoutEffect, useState } from 'preact/hooks';

type Options = VirtualizerOptions<HTMLElement, HTMLElement>;

/** Binds TanStack Virtual to a component, which renders again whenever the visible range changes. */
export function useVirtualizer(
  options: Pick<Options, 'count' | 'getScrollElement' | 'estimateSize'> & Partial<Options>,
): Virtualizer<HTMLElement, HTMLElement> {
  const [, setRevision] = useState(0);
  const resolved: Options = {
    observeElementRect,
    observeElementOffset,
    scrollToFn: elementScroll,
    // Rendering inside a ResizeObserver callback would resize observed elements again in the same frame.
    useAnimationFrameWithResizeObserver: true,
    onChange: () => setRevision((last) => last + 1),
    ...options,
  };
  const [virtualizer] = useState(() => new Virtualizer(resolved));
  virtualizer.setOptions(resolved);
  useLayoutEffect(() => virtualizer._didMount(), [virtualizer]);
  useLayoutEffect(() => virtualizer._willUpdate());
  return virtualizer;
}
