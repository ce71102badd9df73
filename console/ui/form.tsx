/** Labelled form controls. Each `onChange` receives the new value, on every keystroke. */
import type { ComponentChildren, VNode } from 'preact';
import { useId } from 'preact/hooks';

interface FormProps {
  /** Called once the browser's validation, such as `required`, has passed. */
  readonly onSubmit: () => void;
  /** Defaults to `stack`. `toolbar` puts the fields in a row. */
  readonly class?: string;
  readonly children: ComponentChildren;
}

export function Form({ onSubmit, class: className = 'stack', children }: FormProps): VNode {
  const submit = (event: Event): void => {
    event.preventDefault();
    event.stopPropagation();
    onSubmit();
  };
  return (
    <form class={className} onSubmit={submit}>
      {children}
    </form>
  );
}

interface LabelProps {
  readonly label: string;
  /** Keeps the label for screen readers only. */
  readonly hideLabel?: boolean;
  readonly hint?: ComponentChildren;
  /** Replaces the hint and marks the control as invalid. */
  readonly error?: string | null | undefined;
}

interface ControlAttributes {
  readonly id: string;
  readonly 'aria-describedby': string | undefined;
  readonly 'aria-invalid': true | undefined;
}

/** Labels a custom control, which must spread the attributes that it is given. */
export function Field(
  props: LabelProps & { readonly children: (control: ControlAttributes) => VNode },
): VNode {
  const { label, hideLabel, hint, error, children } = props;
  const id = useId();
  const note = error || hint;
  return (
    <div class="field">
      <label for={id} class={hideLabel ? 'visually-hidden' : undefined}>
        {label}
      </label>
      {children({
        id,
        'aria-describedby': note ? `${id}-note` : undefined,
        'aria-invalid': error ? true : undefined,
      })}
      {note && (
        <div id={`${id}-note`} class={error ? 'field-note danger-text' : 'field-note muted'}>
          {note}
        </div>
      )}
    </div>
  );
}

interface TextProps extends LabelProps {
  readonly value: string;
  readonly onChange: (value: string) => void;
  readonly placeholder?: string | undefined;
  readonly required?: boolean;
  readonly disabled?: boolean;
  readonly autofocus?: boolean;
}

interface TextFieldProps extends TextProps {
  /** For a 64-bit integer, use `text` with `inputMode="numeric"`. */
  readonly type?: 'text' | 'password' | 'search' | 'number' | 'datetime-local';
  readonly inputMode?: 'numeric' | 'decimal';
  readonly autocomplete?: string;
  readonly pattern?: string;
  readonly min?: number;
  readonly max?: number;
  readonly step?: number | 'any';
  readonly mono?: boolean;
  /** Values that the browser offers while the user types. */
  readonly suggestions?: readonly string[] | undefined;
}

/** Browsers become slow with long suggestion lists, so only this many matches are offered. */
const MAX_SUGGESTIONS = 100;

export function TextField(props: TextFieldProps): VNode {
  const { label, hideLabel = false, hint, error, onChange, mono, suggestions, type, ...attributes } = props;
  const listId = useId();
  const typed = props.value.toLowerCase();
  const matches = suggestions
    ?.filter((value) => value.toLowerCase().includes(typed))
    .slice(0, MAX_SUGGESTIONS);
  // Preact types each input type separately, so a union of them matches none.
  const kind = { type: type ?? 'text', list: matches && listId } as { type: 'text' };
  return (
    <Field label={label} hideLabel={hideLabel} hint={hint} error={error}>
      {(control) => (
        <>
          <input
            autocomplete="off"
            spellcheck={false}
            {...attributes}
            {...control}
            {...kind}
            class={mono ? 'input mono' : 'input'}
            onInput={(event) => onChange(event.currentTarget.value)}
          />
          {matches && (
            <datalist id={listId}>
              {matches.map((value) => (
                <option key={value} value={value} />
              ))}
            </datalist>
          )}
        </>
      )}
    </Field>
  );
}

export function TextArea(props: TextProps & { readonly rows?: number }): VNode {
  const { label, hideLabel = false, hint, error, onChange, rows = 5, ...attributes } = props;
  return (
    <Field label={label} hideLabel={hideLabel} hint={hint} error={error}>
      {(control) => (
        <textarea
          {...attributes}
          {...control}
          class="input mono"
          rows={rows}
          spellcheck={false}
          onInput={(event) => onChange(event.currentTarget.value)}
        />
      )}
    </Field>
  );
}

/** A plain string is its own label. */
export type Option<T extends string> = T | { readonly value: T; readonly label: string };

interface ChoiceProps<T extends string> {
  readonly label: string;
  readonly value: T;
  readonly options: readonly Option<T>[];
  readonly onChange: (value: NoInfer<T>) => void;
  readonly disabled?: boolean;
}

export function Select<T extends string>(props: ChoiceProps<T> & LabelProps): VNode {
  const { value, options, onChange, disabled, ...labelProps } = props;
  return (
    <Field {...labelProps}>
      {(control) => (
        <select
          {...control}
          class="input"
          value={value}
          disabled={disabled}
          onChange={(event) => onChange(event.currentTarget.value as T)}
        >
          {options.map(withLabel).map((option) => (
            <option key={option.value} value={option.value}>
              {option.label}
            </option>
          ))}
        </select>
      )}
    </Field>
  );
}

/** Radio buttons that look like a row of toggles, for a few short options. The label is not shown. */
export function Segmented<T extends string>({
  label,
  value,
  options,
  onChange,
  disabled,
}: ChoiceProps<T>): VNode {
  const name = useId();
  return (
    <div class="segmented" role="radiogroup" aria-label={label}>
      {options.map(withLabel).map((option) => (
        <label key={option.value}>
          <input
            type="radio"
            name={name}
            checked={option.value === value}
            disabled={disabled}
            onChange={() => onChange(option.value)}
          />
          {option.label}
        </label>
      ))}
    </div>
  );
}

interface CheckboxProps {
  readonly label: ComponentChildren;
  readonly checked: boolean;
  readonly onChange: (checked: boolean) => void;
  readonly disabled?: boolean;
}

export function Checkbox({ label, onChange, ...attributes }: CheckboxProps): VNode {
  return (
    <label class="checkbox">
      <input type="checkbox" {...attributes} onChange={(event) => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  );
}

function withLabel<T extends string>(option: Option<T>): { readonly value: T; readonly label: string } {
  return typeof option === 'string' ? { value: option, label: option } : option;
}
