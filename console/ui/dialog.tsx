/** Modal dialogs. A dialog is open while it is rendered: `{isOpen && <Dialog … />}`. */
import type { ComponentChildren, VNode } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Button, IconButton } from './button.tsx';
import { asApiError, isStalePreview } from './data/api.ts';
import { type Requirement, useDenial } from './data/permissions.ts';
import { useMutation } from './data/query.ts';
import { Form, TextField } from './form.tsx';
import { Notice } from './states.tsx';
import { toast } from './toast.tsx';

interface DialogProps {
  readonly title: string;
  /** Called for Escape, the close button, Back and Forward. It must stop rendering the dialog. */
  readonly onClose: () => void;
  readonly wide?: boolean | undefined;
  /** The buttons at the bottom. */
  readonly footer?: ComponentChildren;
  /** Makes the dialog a form, which Enter or a submit button in the footer submits. */
  readonly onSubmit?: () => void;
  readonly children?: ComponentChildren;
}

/** Where the focus starts, in order of preference. In a confirmation, the footer starts with Cancel. */
const INITIAL_FOCUS = ['[autofocus]', '.dialog-body .input:enabled', '.dialog-footer button:enabled'];

export function Dialog({ title, onClose, wide, footer, onSubmit, children }: DialogProps): VNode {
  const ref = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => {
    const dialog = ref.current;
    const opener = document.activeElement;
    dialog?.showModal();
    INITIAL_FOCUS.map((selector) => dialog?.querySelector<HTMLElement>(selector))
      .find(Boolean)
      ?.focus();
    // The browser restores the focus when a dialog is closed, but not when it is removed.
    return () => queueMicrotask(() => restoreFocus(opener));
  }, []);
  // Back and Forward can change the query parameters that name the dialog's target.
  useLayoutEffect(() => {
    const close = (): void => ref.current?.close();
    addEventListener('popstate', close);
    return () => removeEventListener('popstate', close);
  }, []);
  const content = (
    <>
      <div class="dialog-header">
        <h2 id={titleId}>{title}</h2>
        <IconButton icon="close" label="Close" onClick={onClose} />
      </div>
      <div class="dialog-body stack">{children}</div>
      {footer && <div class="dialog-footer">{footer}</div>}
    </>
  );
  return (
    <dialog ref={ref} class={wide ? 'dialog wide' : 'dialog'} aria-labelledby={titleId} onClose={onClose}>
      {onSubmit ? (
        <Form class="dialog-content" onSubmit={onSubmit}>
          {content}
        </Form>
      ) : (
        <div class="dialog-content">{content}</div>
      )}
    </dialog>
  );
}

function restoreFocus(opener: Element | null): void {
  if (document.activeElement !== document.body) return;
  const target = opener instanceof HTMLElement && opener.isConnected ? opener : document.querySelector('h1');
  target?.focus({ preventScroll: true });
}

interface FormDialogProps extends Pick<DialogProps, 'title' | 'onClose' | 'wide' | 'children'> {
  readonly submitLabel: string;
  /** The dialog closes when this resolves, and shows the error if it rejects. */
  readonly onSubmit: () => Promise<unknown>;
  readonly canSubmit?: boolean;
  /** Loads the preview again, after the action was refused because the one on screen is out of date. */
  readonly onStale?: () => void;
  /** Prevents submitting, with an explanation, if the user lacks one of these permissions. */
  readonly requires?: Requirement;
  readonly danger?: boolean;
}

export function FormDialog(props: FormDialogProps): VNode {
  const { submitLabel, onSubmit, canSubmit = true, onStale, requires, danger, children, ...dialog } = props;
  const denial = useDenial(requires);
  const isOpen = useRef(true);
  useLayoutEffect(() => () => void (isOpen.current = false), []);
  // Closing the dialog does not cancel its request, and another dialog may be open when that ends.
  const submit = useMutation(async () => {
    try {
      await onSubmit();
    } catch (error) {
      if (!isOpen.current) toast(`${submitLabel} failed: ${asApiError(error).message}`, 'danger');
      if (isStalePreview(error)) onStale?.();
      throw error;
    }
    if (isOpen.current) dialog.onClose();
  });
  const footer = (
    <>
      {denial !== null && <Notice tone="warning">{denial}</Notice>}
      {submit.error && (
        <Notice tone="danger">
          {submit.error.message}
          {onStale && isStalePreview(submit.error) && ' Review the new preview.'}
        </Notice>
      )}
      <Button onClick={dialog.onClose}>Cancel</Button>
      <Button
        type="submit"
        variant={danger ? 'danger' : 'primary'}
        busy={submit.isPending}
        disabled={!canSubmit || denial !== null}
      >
        {submitLabel}
      </Button>
    </>
  );
  return (
    <Dialog {...dialog} footer={footer} onSubmit={submit.run}>
      {children}
    </Dialog>
  );
}

interface ConfirmDialogProps extends Pick<DialogProps, 'title' | 'onClose' | 'wide' | 'children'> {
  /** Names the action, such as "Delete topic". */
  readonly confirmLabel: string;
  /** The dialog closes when this resolves, and shows the error if it rejects. */
  readonly onConfirm: () => Promise<unknown>;
  /** A name that the user must type first, for an action that destroys data. */
  readonly typeToConfirm?: string | undefined;
}

/** Confirms a destructive action. The children state its consequences. */
export function ConfirmDialog(props: ConfirmDialogProps): VNode {
  const { confirmLabel, onConfirm, typeToConfirm, children, ...dialog } = props;
  const [typed, setTyped] = useState('');
  const canSubmit = typeToConfirm === undefined || typed === typeToConfirm;
  return (
    <FormDialog {...dialog} danger submitLabel={confirmLabel} onSubmit={onConfirm} canSubmit={canSubmit}>
      <div class="prose">{children}</div>
      {typeToConfirm !== undefined && (
        <TextField label={`Type ${typeToConfirm} to confirm`} value={typed} onChange={setTyped} mono />
      )}
    </FormDialog>
  );
}
