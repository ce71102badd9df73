import type { VNode } from 'preact';
import { Store, useStore } from '../shell/store.ts';
import type { Tone } from './badge.tsx';
import { IconButton } from './button.tsx';
import { asApiError } from './data/api.ts';
import { Icon } from './icon.tsx';

interface Toast {
  readonly id: number;
  readonly message: string;
  readonly tone: Tone;
}

const MAX_TOASTS = 4;
const TOAST_MS = 6_000;

const toasts = new Store<readonly Toast[]>([]);
let nextId = 0;

/** Reports the outcome of an action. A `danger` toast stays until it is dismissed. */
export function toast(message: string, tone: Tone = 'success'): void {
  const id = nextId++;
  toasts.set([...toasts.value, { id, message, tone }].slice(-MAX_TOASTS));
  if (tone !== 'danger') setTimeout(() => dismiss(id), TOAST_MS);
}

export function toastError(error: unknown): void {
  toast(asApiError(error).message, 'danger');
}

export function Toasts(): VNode {
  return (
    <div class="toasts" role="log" aria-label="Notifications">
      {useStore(toasts).map(({ id, message, tone }) => (
        <div key={id} class={`toast tone-${tone}`}>
          <Icon name={tone === 'success' ? 'success' : tone === 'info' ? 'info' : 'alert'} />
          <span>{message}</span>
          <IconButton icon="close" label="Dismiss" onClick={() => dismiss(id)} />
        </div>
      ))}
    </div>
  );
}

function dismiss(id: number): void {
  toasts.set(toasts.value.filter((shown) => shown.id !== id));
}
