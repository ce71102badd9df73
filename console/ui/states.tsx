/** Loading, empty and error states. */
import type { ComponentChildren, VNode } from 'preact';
import type { Tone } from './badge.tsx';
import { Button } from './button.tsx';
import type { ApiError } from './data/api.ts';
import type { Query } from './data/query.ts';
import { formatTime } from './format.ts';
import { Icon, type IconName } from './icon.tsx';

const TONE_ICONS: Readonly<Record<Tone, IconName>> = {
  neutral: 'info',
  info: 'info',
  success: 'success',
  warning: 'alert',
  danger: 'alert',
};

/** The title and icon of an error, by its code or else its HTTP status. */
const ERROR_KINDS: Readonly<Record<string, readonly [string, IconName]>> = {
  BROKER_NOT_AVAILABLE: ['The broker is unavailable', 'alert'],
  403: ['Not authorized', 'lock'],
  404: ['Not found', 'search'],
  501: ['Not available on this cluster', 'info'],
  503: ['The cluster is unavailable', 'alert'],
  504: ['The cluster did not respond in time', 'clock'],
};

interface QueryViewProps<T> {
  readonly query: Query<T>;
  readonly children: (data: T) => ComponentChildren;
}

/** Shows a query's loading state, its error, or its data with a warning if the latest refresh failed. */
export function QueryView<T>({ query, children }: QueryViewProps<T>): VNode {
  const { data, error, updatedAtMs, refresh } = query;
  if (data === undefined) return error ? <ErrorState error={error} onRetry={refresh} /> : <Loading />;
  return (
    <>
      {error && (
        <div class="stale-notice">
          <Notice
            tone="warning"
            action={
              <Button small onClick={refresh}>
                Retry
              </Button>
            }
          >
            Showing data from {formatTime(updatedAtMs)}. The refresh failed: {error.message}
          </Notice>
        </div>
      )}
      {children(data)}
    </>
  );
}

export function Loading({ label = 'Loading…' }: { readonly label?: string }): VNode {
  return (
    <div class="state loading" role="status">
      <span class="spinner" />
      {label}
    </div>
  );
}

interface EmptyStateProps {
  readonly title: string;
  readonly icon?: IconName;
  readonly action?: ComponentChildren;
  /** Says why there is nothing, or how to create the first item. */
  readonly children?: ComponentChildren;
}

export function EmptyState({ title, icon = 'empty', action, children }: EmptyStateProps): VNode {
  return (
    <div class="state">
      <span class="state-icon">
        <Icon name={icon} />
      </span>
      <p class="state-title">{title}</p>
      {children && <div class="state-text">{children}</div>}
      {action && <div class="row">{action}</div>}
    </div>
  );
}

interface ErrorStateProps {
  readonly error: Pick<ApiError, 'status' | 'code' | 'message'>;
  readonly onRetry?: (() => void) | undefined;
}

export function ErrorState({ error, onRetry }: ErrorStateProps): VNode {
  const [title, icon] = ERROR_KINDS[error.code] ??
    ERROR_KINDS[error.status] ?? ['The request failed', 'alert'];
  const retry = onRetry && error.status !== 501 && (
    <Button icon="refresh" onClick={onRetry}>
      Retry
    </Button>
  );
  return (
    <div role="alert">
      <EmptyState title={title} icon={icon} action={retry}>
        <p>{error.message}</p>
        {!error.message.includes(error.code) && <code>{error.code}</code>}
      </EmptyState>
    </div>
  );
}

interface NoticeProps {
  readonly tone?: Tone | undefined;
  readonly action?: ComponentChildren;
  readonly children: ComponentChildren;
}

/** An inline message. Screen readers announce the `danger` tone immediately. */
export function Notice({ tone = 'info', action, children }: NoticeProps): VNode {
  return (
    <div class={`notice tone-${tone}`} role={tone === 'danger' ? 'alert' : 'status'}>
      <Icon name={TONE_ICONS[tone]} />
      <div class="notice-text">{children}</div>
      {action}
    </div>
  );
}
