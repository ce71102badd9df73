/** Hooks that load data and send changes. */
import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { type ApiError, api, asApiError } from './api.ts';

export interface QueryOptions<T> {
  /** Reloads this long after each response, while the tab is visible. */
  readonly refreshMs?: number | undefined;
  /** Replaces the GET request. The path is then only the key that identifies the data. */
  readonly load?: (signal: AbortSignal) => Promise<T>;
}

export interface Query<T> {
  /** Undefined until the first response for the current path. Kept if a later refresh fails. */
  readonly data: T | undefined;
  /** The error of the latest request. */
  readonly error: ApiError | undefined;
  /** True while there is neither data nor an error. */
  readonly isLoading: boolean;
  /** When `data` arrived, in epoch milliseconds. */
  readonly updatedAtMs: number | undefined;
  /** Reloads immediately and abandons a request in flight, which may predate a change. */
  readonly refresh: () => void;
}

interface QueryState<T> {
  readonly path: string | null;
  readonly data?: T;
  readonly error?: ApiError;
  readonly updatedAtMs?: number;
}

/** Loads an API path, again whenever it changes. A null path loads nothing. */
export function useQuery<T>(path: string | null, { refreshMs, load }: QueryOptions<T> = {}): Query<T> {
  const [state, setState] = useState<QueryState<T>>({ path });
  const [generation, setGeneration] = useState(0);
  const latestLoad = useRef(load);
  latestLoad.current = load;
  useEffect(() => {
    if (path === null) return undefined;
    const controller = new AbortController();
    const { signal } = controller;
    const poll = async (): Promise<void> => {
      do {
        try {
          const data = await (latestLoad.current?.(signal) ?? api.get<T>(path, signal));
          if (!signal.aborted) setState({ path, data, updatedAtMs: Date.now() });
        } catch (error) {
          if (!signal.aborted)
            setState((last) => ({ ...(last.path === path ? last : { path }), error: asApiError(error) }));
        }
      } while (refreshMs !== undefined && (await nextPoll(refreshMs, signal)));
    };
    void poll();
    return () => controller.abort();
  }, [path, refreshMs, generation]);
  const refresh = useCallback(() => setGeneration((last) => last + 1), []);
  const { data, error, updatedAtMs }: QueryState<T> = state.path === path ? state : { path };
  const isLoading = path !== null && data === undefined && error === undefined;
  return { data, error, isLoading, updatedAtMs, refresh };
}

/** Resolves to true once the delay has passed and the tab is visible, or to false when aborted. */
function nextPoll(delayMs: number, signal: AbortSignal): Promise<boolean> {
  if (signal.aborted) return Promise.resolve(false);
  return new Promise((resolve) => {
    const listeners = new AbortController();
    const finish = (): void => {
      clearTimeout(timer);
      listeners.abort();
      resolve(!signal.aborted);
    };
    const timer = setTimeout(() => {
      if (document.hidden)
        document.addEventListener('visibilitychange', finish, { signal: listeners.signal });
      else finish();
    }, delayMs);
    signal.addEventListener('abort', finish, { signal: listeners.signal });
  });
}

export interface Mutation<Args extends unknown[], Result> {
  /** Starts the action unless it is already running. A failure is reported in `error`. */
  readonly run: (...args: Args) => void;
  readonly isPending: boolean;
  readonly error: ApiError | undefined;
  /** The result of the latest run, if it succeeded. */
  readonly data: Result | undefined;
  readonly reset: () => void;
}

/** Tracks an action. Put what follows success, such as a toast or a refresh, at the end of the action. */
export function useMutation<Args extends unknown[], Result>(
  action: (...args: Args) => Promise<Result>,
): Mutation<Args, Result> {
  const [state, setState] = useState<{ isPending?: true; data?: Result; error?: ApiError }>({});
  const isRunning = useRef(false);
  const execute = async (args: Args): Promise<void> => {
    isRunning.current = true;
    setState({ isPending: true });
    try {
      setState({ data: await action(...args) });
    } catch (error) {
      setState({ error: asApiError(error) });
    } finally {
      isRunning.current = false;
    }
  };
  return {
    run: (...args) => {
      if (!isRunning.current) void execute(args);
    },
    isPending: state.isPending ?? false,
    error: state.error,
    data: state.data,
    reset: () => setState((last) => (last.isPending ? last : {})),
  };
}
