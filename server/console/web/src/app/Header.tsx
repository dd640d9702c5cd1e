import type { JSX } from 'preact';
import type { Session } from '../api/session';
import { Button } from '../ui/Button';
import { Icon } from '../ui/Icon';
import { toggleTheme, useTheme } from '../ui/theme';
import type { Page } from './address';
import './Header.css';

interface HeaderProps {
  session: Session;
  graphs: string[];
  graph: string | undefined;
  page: Page;
  onGraph: (graph: string) => void;
  onPage: (page: Page) => void;
  onLogOut: () => void;
}

const PAGES: [Page, string][] = [
  ['explore', 'Explore'],
  ['views', 'Views'],
  ['overview', 'Overview'],
  ['access', 'Access'],
  ['usage', 'Usage'],
];

export function Header({
  session,
  graphs,
  graph,
  page,
  onGraph,
  onPage,
  onLogOut,
}: HeaderProps): JSX.Element {
  const names = graph === undefined || graphs.includes(graph) ? graphs : [graph, ...graphs];
  return (
    <header class="header">
      {graph === undefined ? (
        <Brand />
      ) : (
        <>
          <button
            type="button"
            class="header-home"
            aria-label="Retrograph: start again"
            title="Start again"
            onClick={() => onGraph(graph)}
          >
            <Brand />
          </button>
          <span class="header-graph">
            <Icon name="database" size={15} />
            <select
              aria-label="Current graph"
              value={graph}
              onChange={(event) => onGraph(event.currentTarget.value)}
            >
              {names.map((name) => (
                <option key={name} value={name}>
                  {name}
                </option>
              ))}
            </select>
            <Icon name="chevronDown" size={14} />
          </span>
        </>
      )}
      <nav aria-label="Pages">
        {PAGES.map(([id, label]) => (
          <Button
            key={id}
            variant="quiet"
            aria-current={id === page ? 'page' : undefined}
            onClick={() => onPage(id)}
          >
            {label}
          </Button>
        ))}
      </nav>
      <ThemeButton />
      {session.loginRequired && (
        <>
          <span class="header-user">
            <Icon name="user" size={15} />
            <span class="truncate">{session.user}</span>
          </span>
          <Button variant="quiet" icon="logOut" label="Log out" onClick={onLogOut} />
        </>
      )}
    </header>
  );
}

export function Brand(): JSX.Element {
  return (
    <span class="brand">
      <img src="favicon.svg" alt="" />
      <span>Retrograph</span>
    </span>
  );
}

export function ThemeButton(): JSX.Element {
  const isDark = useTheme() === 'dark';
  return (
    <Button
      variant="quiet"
      icon={isDark ? 'sun' : 'moon'}
      label={`Use the ${isDark ? 'light' : 'dark'} theme`}
      onClick={toggleTheme}
    />
  );
}
