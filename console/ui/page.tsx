import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';

interface PageLayoutProps {
  /** The heading and the document title. */
  readonly title: string;
  /** The pages above this one. */
  readonly breadcrumbs?: readonly { readonly label: string; readonly href: string }[];
  /** Shown next to the title, such as badges or a copy button. */
  readonly badges?: ComponentChildren;
  readonly description?: ComponentChildren;
  readonly actions?: ComponentChildren;
  readonly children?: ComponentChildren;
}

/** The root of every page. Render it while data is loading too, because its heading receives the focus. */
export function Page({ title, breadcrumbs, badges, description, actions, children }: PageLayoutProps): VNode {
  useTitle(title);
  return (
    <div class="page">
      <div class="page-header">
        <div class="page-heading">
          {breadcrumbs && (
            <nav class="breadcrumbs" aria-label="Breadcrumbs">
              {breadcrumbs.map(({ label, href }) => (
                <span key={href}>
                  <a href={href || '.'}>{label}</a>
                </span>
              ))}
            </nav>
          )}
          <div class="row">
            <h1 tabIndex={-1}>{title}</h1>
            {badges}
          </div>
          {description && <div class="muted">{description}</div>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </div>
      {children}
    </div>
  );
}

export function useTitle(title: string): void {
  useLayoutEffect(() => {
    document.title = `${title} · Odradek`;
  }, [title]);
}
