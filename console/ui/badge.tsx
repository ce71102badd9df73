import type { ComponentChildren, VNode } from 'preact';

export type Tone = 'neutral' | 'info' | 'success' | 'warning' | 'danger';

interface BadgeProps {
  readonly tone?: Tone | undefined;
  readonly title?: string | undefined;
  readonly children: ComponentChildren;
}

export function Badge({ tone = 'neutral', title, children }: BadgeProps): VNode {
  return (
    <span class={`badge tone-${tone}`} title={title}>
      {children}
    </span>
  );
}

interface ProgressBarProps {
  readonly label: string;
  /** From 0 to 1. */
  readonly fraction: number;
  readonly tone?: Tone | undefined;
}

export function ProgressBar({ label, fraction, tone = 'info' }: ProgressBarProps): VNode {
  const percent = Math.min(Math.max(fraction || 0, 0), 1) * 100;
  return (
    <span
      class={`progress tone-${tone}`}
      role="progressbar"
      aria-label={label}
      aria-valuenow={Math.floor(percent)}
    >
      <span style={{ width: `${percent}%` }} />
    </span>
  );
}
