import type { ComponentChildren, VNode } from 'preact';
import { useId } from 'preact/hooks';
import { setQueryParams, useQueryParam } from '../shell/router.ts';
import { formatInt } from './format.ts';

export interface Tab {
  readonly id: string;
  readonly label: string;
  readonly count?: number | undefined;
  /** Called only while the tab is selected. It must not call hooks itself: return a component. */
  readonly render: () => ComponentChildren;
}

interface TabsProps {
  readonly label: string;
  /** The first is the default. */
  readonly tabs: readonly Tab[];
  /** The query parameter that holds the selected tab. */
  readonly param?: string;
}

export function Tabs({ label, tabs, param = 'tab' }: TabsProps): VNode {
  const id = useId();
  const [selectedId] = useQueryParam(param);
  const selected = tabs.find((tab) => tab.id === selectedId) ?? tabs[0];
  // A table's filter and order do not carry over to the table of another tab.
  const select = (tab: Tab): void => {
    if (tab !== selected) setQueryParams({ [param]: tab === tabs[0] ? null : tab.id, q: null, sort: null });
  };
  const onKeyDown = (event: KeyboardEvent, index: number): void => {
    const target = { ArrowLeft: index - 1, ArrowRight: (index + 1) % tabs.length, Home: 0, End: -1 }[
      event.key
    ];
    const tab = target === undefined || event.altKey ? undefined : tabs.at(target);
    if (tab === undefined) return;
    event.preventDefault();
    select(tab);
    document.getElementById(`${id}-${tab.id}`)?.focus();
  };
  return (
    <div class="stack">
      <div class="tabs" role="tablist" aria-label={label}>
        {tabs.map((tab, index) => (
          <button
            key={tab.id}
            id={`${id}-${tab.id}`}
            type="button"
            role="tab"
            aria-selected={tab === selected}
            aria-controls={id}
            tabIndex={tab === selected ? 0 : -1}
            onClick={() => select(tab)}
            onKeyDown={(event) => onKeyDown(event, index)}
          >
            {tab.label}
            {tab.count !== undefined && <span class="tab-count">{formatInt(tab.count)}</span>}
          </button>
        ))}
      </div>
      <div key={selected?.id} id={id} class="stack" role="tabpanel" aria-labelledby={`${id}-${selected?.id}`}>
        {selected?.render()}
      </div>
    </div>
  );
}
