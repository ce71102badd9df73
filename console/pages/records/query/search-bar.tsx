/** One form for text, a key or a field, above the conditions that are in effect. */
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { Button, IconButton } from '../../../ui/button.tsx';
import { Field, Form, Select, TextField } from '../../../ui/form.tsx';
import { selectRecord } from '../record-table.tsx';
import { changeView, type RecordView } from '../view-state.ts';
import {
  appliesTo,
  conditionOf,
  hasOperand,
  OPERATOR_LABELS,
  type Operator,
  withCondition,
} from './conditions.ts';
import { labelled, useDraft } from './controls.ts';
import { type SampledField, suggestedValues } from './fields.ts';
import type { Sample } from './use-sample.ts';

const SCOPE_LABELS = {
  all: 'Any text',
  key: 'Text in keys',
  value: 'Text in values',
  headers: 'Text in headers',
};
const MATCHES = labelled({ 'case-insensitive': 'Ignore case', substring: 'Match case', regex: 'Regex' });
const VERSIONS = labelled({ latest: 'Latest record', all: 'All records' });
const OPERATORS = labelled(OPERATOR_LABELS);
/** Any other target is a text scope or the name of a field. */
const KEY_TARGET = 'exact-key';
const EXPRESSION_TARGET = 'expression';

interface SearchBarProps {
  readonly view: RecordView;
  readonly sample: Sample;
  readonly onRepeat: () => void;
  /** The buttons next to the form. */
  readonly children: ComponentChildren;
}

interface FormProps {
  readonly view: RecordView;
  readonly onSearch: (changes: Partial<RecordView>) => void;
}

export function SearchBar({ view, sample, onRepeat, children }: SearchBarProps): VNode {
  const viewTarget = view.key !== '' ? KEY_TARGET : view.q !== '' ? view.in : null;
  const [chosen, setChosen] = useState<string>(viewTarget ?? view.in);
  useLayoutEffect(() => setChosen((last) => viewTarget ?? last), [viewTarget]);
  const field = sample.fields.find(({ name }) => name === chosen);
  const target =
    field || isScope(chosen) || [KEY_TARGET, EXPRESSION_TARGET].includes(chosen) ? chosen : view.in;
  const choose = (next: string): void => {
    setChosen(next);
    if (isScope(next)) changeView({ in: next, cursor: view.cursor });
  };
  const onSearch = (changes: Partial<RecordView>): void => {
    const isSame = Object.entries(changes).every(([name, value]) => view[name as keyof RecordView] === value);
    if (isSame) return onRepeat();
    changeView({ ...(view.latest && { key: '', latest: false }), ...changes });
    // The open record would pass for a result of the new search.
    selectRecord(null);
  };
  const form = { view, onSearch };
  return (
    <div class="records-query">
      <div class="toolbar">
        <div class="records-search">
          <TargetSelect target={target} sample={sample} onChange={choose} />
          {isScope(target) && <TextForm {...form} />}
          {target === KEY_TARGET && <KeyForm {...form} keys={sample.keys} />}
          {field && <FieldForm key={field.name} {...form} field={field} />}
          {target === EXPRESSION_TARGET && (
            <span class="muted">Use key, value, headers, timestamp, partition and offset.</span>
          )}
        </div>
        <div class="row">{children}</div>
      </div>
      <div class="row records-conditions">
        {view.q !== '' && !isScope(target) && (
          <Chip label="Text" text={view.q} onRemove={() => changeView({ q: '' })} />
        )}
        {view.key !== '' && target !== KEY_TARGET && (
          <Chip label="Key" text={view.key} onRemove={() => changeView({ key: '', latest: false })} />
        )}
        {(view.filter !== '' || target === EXPRESSION_TARGET) && <ExpressionForm {...form} />}
      </div>
    </div>
  );
}

function isScope(target: string): target is RecordView['in'] {
  return Object.hasOwn(SCOPE_LABELS, target);
}

interface TargetSelectProps {
  readonly target: string;
  readonly sample: Sample;
  readonly onChange: (target: string) => void;
}

function TargetSelect({ target, sample, onChange }: TargetSelectProps): VNode {
  return (
    <Field label="Find by">
      {(control) => (
        <select
          {...control}
          class="input"
          value={target}
          onChange={(event) => onChange(event.currentTarget.value)}
        >
          <option value={KEY_TARGET}>Key</option>
          <option value={EXPRESSION_TARGET}>CEL expression</option>
          <optgroup label="Text">
            {Object.entries(SCOPE_LABELS).map(([value, label]) => (
              <option key={value} value={value}>
                {label}
              </option>
            ))}
          </optgroup>
          <optgroup label="Fields">
            {sample.fields.length === 0 && <option disabled>{sample.emptyText}</option>}
            {sample.fields.map(({ name }) => (
              <option key={name} value={name}>
                {name}
              </option>
            ))}
          </optgroup>
        </select>
      )}
    </Field>
  );
}

function SearchForm(props: { readonly onSubmit: () => void; readonly children: ComponentChildren }): VNode {
  return (
    <Form class="records-search-form" onSubmit={props.onSubmit}>
      {props.children}
      <Button type="submit" icon="search">
        Search
      </Button>
    </Form>
  );
}

function TextForm({ view, onSearch }: FormProps): VNode {
  const [q, setQ] = useDraft(view.q);
  const edit = (text: string): void => {
    setQ(text);
    if (text === '' && view.q !== '') changeView({ q: '' });
  };
  return (
    <SearchForm onSubmit={() => onSearch({ q })}>
      <Select
        label="Matching"
        hideLabel
        value={view.match}
        options={MATCHES}
        onChange={(match) => onSearch({ q, match })}
      />
      <TextField
        type="search"
        label="Search records"
        hideLabel
        placeholder="Text to find"
        value={q}
        onChange={edit}
      />
    </SearchForm>
  );
}

function KeyForm({ view, onSearch, keys }: FormProps & { readonly keys: readonly string[] }): VNode {
  const [key, setKey] = useDraft(view.key);
  const [versions, setVersions] = useDraft(view.live || (view.key !== '' && !view.latest) ? 'all' : 'latest');
  const search = (chosen: string): void => {
    setVersions(chosen);
    if (key === '') return;
    // Under other conditions, an outdated record would pass for the latest one.
    if (chosen === 'latest')
      onSearch({ key, latest: true, q: '', filter: '', range: 'any', from: 'end', live: false });
    else onSearch({ key, latest: false });
  };
  const edit = (text: string): void => {
    setKey(text);
    if (text === '' && view.key !== '') changeView({ key: '', latest: false });
  };
  return (
    <SearchForm onSubmit={() => search(versions)}>
      <Select label="Records to find" hideLabel value={versions} options={VERSIONS} onChange={search} />
      <TextField
        type="search"
        label="Record key"
        hideLabel
        required
        placeholder={exampleOf(keys, 'Exact key')}
        suggestions={keys}
        value={key}
        onChange={edit}
      />
    </SearchForm>
  );
}

function FieldForm({ view, onSearch, field }: FormProps & { readonly field: SampledField }): VNode {
  const [operator, setOperator] = useState<Operator>('==');
  const [operand, setOperand] = useState('');
  const values = suggestedValues(field);
  const operators = OPERATORS.filter(({ value }) => appliesTo(field, value));
  const search = (): void =>
    onSearch({ filter: withCondition(view.filter, conditionOf(field, operator, operand)) });
  return (
    <SearchForm onSubmit={search}>
      <Select label="Operator" hideLabel value={operator} options={operators} onChange={setOperator} />
      <TextField
        type="search"
        label="Field value"
        hideLabel
        disabled={!hasOperand(operator)}
        placeholder={exampleOf(values, 'Value')}
        suggestions={values}
        value={operand}
        onChange={setOperand}
      />
    </SearchForm>
  );
}

function exampleOf([first]: readonly string[], fallback: string): string {
  return first ? `e.g. ${first}` : fallback;
}

function ExpressionForm({ view, onSearch }: FormProps): VNode {
  const [filter, setFilter] = useDraft(view.filter);
  return (
    <Form class="row records-expression" onSubmit={() => onSearch({ filter: filter.trim() })}>
      <TextField
        label="Filter"
        mono
        placeholder='value.status == "FAILED" && value.total > 100'
        value={filter}
        onChange={setFilter}
      />
      <Button type="submit">Apply</Button>
      <Button variant="ghost" disabled={view.filter === ''} onClick={() => changeView({ filter: '' })}>
        Clear
      </Button>
    </Form>
  );
}

interface ChipProps {
  readonly label: string;
  readonly text: string;
  readonly onRemove: () => void;
}

function Chip({ label, text, onRemove }: ChipProps): VNode {
  return (
    <span class="records-chip">
      {label}
      <span class="mono truncate">{text}</span>
      <IconButton icon="close" label={`Remove the ${label.toLowerCase()} condition`} onClick={onRemove} />
    </span>
  );
}
