/** Streams the preview of a replay. */
import { useEffect, useState } from 'preact/hooks';
import type {
  ReplayPreview,
  ReplayPreviewEvent,
  ReplayProgress,
  ReplayRequestInput,
} from '../../../src/gateway/api/replay/model.ts';
import { asApiError } from '../../ui/data/api.ts';
import { streamJsonLines } from '../../ui/data/stream.ts';

/** Keeps every keystroke from starting a scan. */
const PREVIEW_DELAY_MS = 300;
export const INTERRUPTED = 'The response ended early.';

export interface PreviewState {
  readonly progress?: ReplayProgress;
  readonly preview?: ReplayPreview;
  readonly error?: string;
}

/** Never returns the preview of an earlier request. The request must be memoized. */
export function usePreview(request: ReplayRequestInput | null): PreviewState {
  const [state, setState] = useState<PreviewState & { readonly request?: ReplayRequestInput }>({});
  useEffect(() => {
    if (request === null) return undefined;
    const controller = new AbortController();
    const { signal } = controller;
    const load = async (): Promise<void> => {
      try {
        for await (const event of streamJsonLines<ReplayPreviewEvent>('replays/preview', {
          body: request,
          signal,
        })) {
          if (event.type === 'preview') return setState({ request, preview: event });
          if (event.type !== 'progress') return setState({ request, error: event.error.message });
          setState({ request, progress: event });
        }
        setState({ request, error: INTERRUPTED });
      } catch (error) {
        if (!signal.aborted) setState({ request, error: asApiError(error).message });
      }
    };
    const timer = setTimeout(() => void load(), PREVIEW_DELAY_MS);
    return () => {
      clearTimeout(timer);
      controller.abort();
    };
  }, [request]);
  return state.request === request ? state : {};
}
