import type { ComponentChildren, VNode } from 'preact';
import { useId } from 'preact/hooks';
import type { Tone } from './badge.tsx';

interface CardProps {
  readonly title?: string;
  readonly description?: ComponentChildren;
  readonly actions?: ComponentChildren;
  /** Removes the padding, for a table that fills the card. */
  readonly flush?: boolean;
  readonly children: ComponentChildren;
}

export function Card({ title, description, actions, flush, children }: CardProps): VNode {
  const id = useId();
  return (
    <section class="card" aria-labelledby={title === undefined ? undefined : id}>
      {title !== undefined && (
        <div class="card-header">
          <div>
            <h2 id={id}>{title}</h2>
            {description && <div class="muted">{description}</div>}
          </div>
          {actions && <div class="row">{actions}</div>}
        </div>
      )}
      <div class={flush ? 'card-body flush' : 'card-body stack'}>{children}</div>
    </section>
  );
}

/** A row of `Stat`s. */
export function Stats({ children }: { readonly children: ComponentChildren }): VNode {
  return <dl class="stats">{children}</dl>;
}

interface StatProps {
  readonly label: string;
  readonly value: ComponentChildren;
  readonly hint?: ComponentChildren;
  readonly tone?: Tone | undefined;
}

export function Stat({ label, value, hint, tone }: StatProps): VNode {
  return (
    <div class="stat">
      <dt>{label}</dt>
      <dd class={tone ? `stat-value tone-${tone}` : 'stat-value'}>{value}</dd>
      {hint && <dd class="muted">{hint}</dd>}
    </div>
  );
}

/** A list of names and values. */
export function Properties({
  items,
}: {
  readonly items: readonly (readonly [string, ComponentChildren])[];
}): VNode {
  return (
    <dl class="properties">
      {items.map(([name, value], index) => (
        <div key={index}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Preformatted text that scrolls, also by keyboard. */
export function CodeBlock({
  label,
  children,
}: {
  readonly label: string;
  readonly children: ComponentChildren;
}): VNode {
  return (
    <pre class="code-block" role="group" aria-label={label} tabIndex={0}>
      {children}
    </pre>
  );
}
