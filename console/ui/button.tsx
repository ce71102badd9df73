import type { ButtonHTMLAttributes, ComponentChildren, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { sessionStore } from '../shell/session.ts';
import { type Requirement, useDenial } from './data/permissions.ts';
import { Icon, type IconName } from './icon.tsx';

type Variant = 'default' | 'primary' | 'danger' | 'ghost';

interface ButtonProps extends Omit<ButtonHTMLAttributes<HTMLButtonElement>, 'class' | 'icon' | 'onClick'> {
  readonly variant?: Variant | undefined;
  readonly small?: boolean;
  readonly icon?: IconName | undefined;
  /** Shows a spinner and ignores clicks. Unlike `disabled`, this keeps the keyboard focus. */
  readonly busy?: boolean | undefined;
  /** Hides the button in read-only mode. */
  readonly mutating?: boolean;
  /** Disables the button, with an explanation, if the user lacks one of these permissions. */
  readonly requires?: Requirement;
  readonly onClick?: ((event: MouseEvent) => void) | undefined;
}

const COPIED_MS = 1_500;

export function Button(props: ButtonProps): VNode | null {
  const {
    variant = 'default',
    small,
    icon,
    busy,
    mutating,
    requires,
    onClick,
    children,
    ...attributes
  } = props;
  const isHidden = mutating && sessionStore.value?.readOnly;
  const denial = useDenial(isHidden ? undefined : requires);
  if (isHidden) return null;
  const isInert = busy || denial !== null;
  const shownIcon = denial !== null && children !== undefined ? 'lock' : icon;
  return (
    <button
      type="button"
      {...attributes}
      class={`button ${variant}${small ? ' small' : ''}${children === undefined ? ' icon-only' : ''}`}
      {...(denial !== null && { title: denial, 'data-denial': denial })}
      aria-disabled={isInert || undefined}
      onClick={(event) => (isInert ? event.preventDefault() : onClick?.(event))}
    >
      {busy ? <span class="spinner" /> : shownIcon && <Icon name={shownIcon} />}
      {children}
    </button>
  );
}

interface IconButtonProps extends Omit<ButtonProps, 'children'> {
  readonly icon: IconName;
  /** The accessible name and the tooltip. */
  readonly label: string;
}

export function IconButton({ label, ...props }: IconButtonProps): VNode {
  return <Button variant="ghost" small {...props} aria-label={label} title={label} />;
}

export function IconLink({
  icon,
  label,
  href,
}: Pick<IconButtonProps, 'icon' | 'label'> & { readonly href: string }): VNode {
  return (
    <a class="button ghost small icon-only" href={href} aria-label={label} title={label}>
      <Icon name={icon} />
    </a>
  );
}

interface LinkButtonProps {
  readonly href: string;
  readonly variant?: Variant;
  readonly small?: boolean;
  readonly icon?: IconName;
  readonly download?: boolean;
  /** Hides the link in read-only mode. */
  readonly mutating?: boolean;
  readonly requires?: Requirement;
  readonly children: ComponentChildren;
}

export function LinkButton(props: LinkButtonProps): VNode | null {
  const { href, variant = 'default', small = false, icon, download, mutating, requires, children } = props;
  const denial = useDenial(requires);
  if (mutating && sessionStore.value?.readOnly) return null;
  if (denial !== null)
    return (
      <Button variant={variant} small={small} requires={requires}>
        {children}
      </Button>
    );
  return (
    <a class={`button ${variant}${small ? ' small' : ''}`} href={href} download={download ? '' : undefined}>
      {icon && <Icon name={icon} />}
      {children}
    </a>
  );
}

interface CopyButtonProps {
  /** A function defers building a large string until the click. */
  readonly text: string | (() => string);
  readonly label?: string;
}

export function CopyButton({ text, label = 'Copy' }: CopyButtonProps): VNode {
  const [outcome, setOutcome] = useState<'Copied' | 'Copy failed' | null>(null);
  useEffect(() => {
    if (outcome === null) return undefined;
    const timer = setTimeout(() => setOutcome(null), COPIED_MS);
    return () => clearTimeout(timer);
  }, [outcome]);
  const copy = (): void => {
    writeClipboard(typeof text === 'string' ? text : text()).then(
      () => setOutcome('Copied'),
      () => setOutcome('Copy failed'),
    );
  };
  const icon = outcome === null ? 'copy' : outcome === 'Copied' ? 'check' : 'alert';
  return <IconButton icon={icon} label={outcome ?? label} aria-live="polite" onClick={copy} />;
}

async function writeClipboard(text: string): Promise<void> {
  if (isSecureContext) return navigator.clipboard.writeText(text);
  // Plain HTTP on a host other than localhost has no clipboard API.
  const onCopy = (event: ClipboardEvent): void => {
    event.clipboardData?.setData('text/plain', text);
    event.preventDefault();
  };
  document.addEventListener('copy', onCopy);
  const isCopied = document.execCommand('copy');
  document.removeEventListener('copy', onCopy);
  if (!isCopied) throw new Error('The browser denied access to the clipboard');
}
