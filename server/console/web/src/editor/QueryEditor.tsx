import type { Diagnostic } from '@codemirror/lint';
import type { EditorView } from '@codemirror/view';
import type { JSX } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import { type ApiError, toApiError } from '../api/errors';
import type { Schema } from '../api/schema';
import { Badge } from '../ui/Badge';
import { Button } from '../ui/Button';
import { Dropdown } from '../ui/Dropdown';
import { CodeField } from './CodeField';
import { essence, rangeOf } from './check';
import { RUN_KEYS } from './extensions';
import { HistoryList } from './HistoryList';
import { type HistoryEntry, remember } from './history';
import { parseParameters } from './parameters';
import { QueryError } from './QueryError';
import { useDiagnostics } from './useDiagnostics';
import './QueryEditor.css';

interface QueryEditorProps {
  graph: string;
  /** Whose history is shown. */
  user: string;
  schema: Schema | undefined;
  text: string;
  onText: (text: string) => void;
  parametersText: string;
  onParametersText: (text: string) => void;
  /** Called only if there is a statement and its parameters are valid. */
  onRun: () => void;
  onCancel: () => void;
  isRunning: boolean;
  /** Why the last run failed. */
  error: ApiError | undefined;
}

function readParameters(text: string): { names: string[]; problem?: string } {
  try {
    return { names: Object.keys(parseParameters(text)) };
  } catch (cause) {
    return { names: [], problem: toApiError(cause).message };
  }
}

export function QueryEditor(props: QueryEditorProps): JSX.Element {
  const { graph, user, schema, text, parametersText, isRunning, error } = props;
  const view = useRef<EditorView>(null);
  const [showsParameters, setShowsParameters] = useState(false);
  const parameters = useMemo(() => readParameters(parametersText), [parametersText]);

  // The position of an error is in the text as it was run, which the user may have changed since.
  const ran = useRef(text);
  const wasRunning = useRef(false);
  if (isRunning && !wasRunning.current) ran.current = text;
  wasRunning.current = isRunning;
  const isAsRun = ran.current === text;
  const checked = useDiagnostics(graph, text, schema);
  const diagnostics = useMemo((): Diagnostic[] => {
    if (!error?.position || !isAsRun) return checked;
    return [
      { ...rangeOf(text, error.position), severity: 'error', message: essence(error.message) },
    ];
  }, [checked, error, isAsRun, text]);

  function run(): void {
    if (isRunning) return;
    if (text.trim() === '') {
      view.current?.focus();
    } else if (parameters.problem) {
      setShowsParameters(true);
    } else {
      remember(user, { graph, statement: text, parametersText, time: Date.now() });
      props.onRun();
    }
  }

  function onRunClick({ detail }: MouseEvent): void {
    // The second click of a double click would run the statement again, or land on Cancel.
    if (detail > 1) return;
    if (isRunning) props.onCancel();
    else run();
  }

  function restore(entry: HistoryEntry): void {
    props.onText(entry.statement);
    props.onParametersText(entry.parametersText);
    view.current?.focus();
  }

  function onParametersKey(event: KeyboardEvent): void {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    run();
  }

  return (
    <div class="query-editor">
      <CodeField
        view={view}
        text={text}
        diagnostics={diagnostics}
        vocabulary={{ schema, parameters: parameters.names }}
        onText={props.onText}
        onRun={run}
      />
      <div class="query-editor-actions">
        <Button
          class="query-editor-run"
          variant={isRunning ? 'normal' : 'primary'}
          icon={isRunning ? 'stop' : 'play'}
          title={isRunning ? undefined : RUN_KEYS}
          onClick={onRunClick}
        >
          {isRunning ? 'Cancel' : 'Run'}
        </Button>
        <Button
          variant="quiet"
          isSmall
          icon="code"
          aria-expanded={showsParameters}
          onClick={() => setShowsParameters(!showsParameters)}
        >
          Parameters
          {parameters.names.length > 0 && <Badge tone="accent">{parameters.names.length}</Badge>}
          {parameters.problem && <Badge tone="danger">invalid</Badge>}
        </Button>
        <Dropdown
          button={{ variant: 'quiet', isSmall: true, icon: 'history', children: 'History' }}
        >
          {(close) => <HistoryList user={user} onChoose={restore} onCleared={close} />}
        </Dropdown>
      </div>
      {showsParameters && (
        <div class="query-editor-parameters">
          <textarea
            aria-label="Parameters as JSON"
            aria-describedby="query-parameters-help"
            aria-invalid={parameters.problem !== undefined}
            placeholder={'{"name": "Ada", "limit": 25}'}
            rows={Math.min(Math.max(parametersText.split('\n').length, 2), 6)}
            spellcheck={false}
            autocapitalize="off"
            value={parametersText}
            onInput={(event) => props.onParametersText(event.currentTarget.value)}
            onKeyDown={onParametersKey}
          />
          <p
            id="query-parameters-help"
            class={parameters.problem ? 'query-editor-problem' : 'muted'}
            aria-live="polite"
          >
            {parameters.problem ??
              'Write a JSON object, and use its values in the query as $name. 1 is an integer and 1.0 is a float.'}
          </p>
        </div>
      )}
      {error && (
        <div class="query-editor-error">
          <QueryError error={error} />
        </div>
      )}
      <p class="visually-hidden" aria-live="polite">
        {error ? '' : checked[0]?.message}
      </p>
    </div>
  );
}
