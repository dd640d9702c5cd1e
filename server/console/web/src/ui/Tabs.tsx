import type { ComponentChildren, JSX } from 'preact';
import { Icon, type IconName } from './Icon';
import './Tabs.css';

export interface Tab<Id extends string> {
  id: Id;
  label: string;
  icon?: IconName;
}

interface TabsProps<Id extends string> {
  /** A word that is unique in the page. It ties the tabs to the `TabPanel` with the same name. */
  name: string;
  label: string;
  tabs: readonly Tab<Id>[];
  selected: Id;
  onSelect: (id: Id) => void;
}

export function Tabs<Id extends string>({
  name,
  label,
  tabs,
  selected,
  onSelect,
}: TabsProps<Id>): JSX.Element {
  function onKeyDown(event: KeyboardEvent, index: number): void {
    const targets: Record<string, number> = {
      ArrowLeft: index - 1,
      ArrowRight: index + 1,
      Home: 0,
      End: -1,
    };
    const target = targets[event.key];
    const tab = target === undefined ? undefined : tabs.at(target % tabs.length);
    if (!tab) return;
    event.preventDefault();
    onSelect(tab.id);
    document.getElementById(`${name}-tab-${tab.id}`)?.focus();
  }

  return (
    <div class="tabs" role="tablist" aria-label={label}>
      {tabs.map((tab, index) => (
        <button
          key={tab.id}
          type="button"
          role="tab"
          id={`${name}-tab-${tab.id}`}
          aria-selected={tab.id === selected}
          aria-controls={`${name}-panel`}
          tabIndex={tab.id === selected ? 0 : -1}
          onClick={() => onSelect(tab.id)}
          onKeyDown={(event) => onKeyDown(event, index)}
        >
          {tab.icon && <Icon name={tab.icon} size={15} />}
          {tab.label}
        </button>
      ))}
    </div>
  );
}

interface TabPanelProps {
  name: string;
  selected: string;
  class?: string;
  children: ComponentChildren;
}

export function TabPanel({
  name,
  selected,
  class: className,
  children,
}: TabPanelProps): JSX.Element {
  return (
    <div
      role="tabpanel"
      id={`${name}-panel`}
      aria-labelledby={`${name}-tab-${selected}`}
      class={className}
      // biome-ignore lint/a11y/noNoninteractiveTabindex: A panel without controls is scrolled with the keyboard.
      tabIndex={0}
    >
      {children}
    </div>
  );
}
