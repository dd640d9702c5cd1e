import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useAction } from '../app/useAction';
import { Button } from '../ui/Button';
import { Field } from '../ui/Field';
import { Icon } from '../ui/Icon';
import { Notice } from '../ui/Notice';
import { Spinner } from '../ui/Spinner';
import { createView, type Definition } from './views';

interface CreateFormProps {
  graph: string;
  /** Fills the form whenever it is another object. */
  suggested: Definition | undefined;
  onCreated: () => void;
}

const BLANK: Definition = { name: '', query: '' };

export function CreateForm({ graph, suggested, onCreated }: CreateFormProps): JSX.Element {
  const [typed, setTyped] = useState(BLANK);
  const [mayReplace, setMayReplace] = useState(false);
  const [created, setCreated] = useState<string>();
  const creating = useAction();
  const input = useRef<HTMLInputElement>(null);

  function edit(part: Partial<Definition>): void {
    setTyped((old) => ({ ...old, ...part }));
    setCreated(undefined);
  }

  useLayoutEffect(() => {
    if (!suggested) return;
    edit(suggested);
    input.current?.focus();
  }, [suggested]);

  function submit(event: Event): void {
    event.preventDefault();
    creating.perform(async () => {
      setCreated(undefined);
      await createView(graph, typed, mayReplace);
      // A build can take long, and what the user has typed meanwhile stays.
      setTyped((latest) => (latest === typed ? BLANK : latest));
      setMayReplace(false);
      setCreated(typed.name);
      onCreated();
    });
  }

  return (
    <section class="card overview-panel" aria-label="New view">
      <header>
        <Icon name="plus" />
        <h2>New view</h2>
      </header>
      <form class="overview-message views-form" onSubmit={submit}>
        <Field label="Name">
          <input
            ref={input}
            required
            autocomplete="off"
            value={typed.name}
            onInput={(event) => edit({ name: event.currentTarget.value })}
          />
        </Field>
        <Field label="Query of the view">
          <textarea
            required
            rows={3}
            spellcheck={false}
            placeholder="MATCH (a)-[:KNOWS]->(b) RETURN a, count(*) AS friends"
            value={typed.query}
            onInput={(event) => edit({ query: event.currentTarget.value })}
          />
        </Field>
        <div class="views-submit">
          <Button type="submit" variant="primary">
            Create
          </Button>
          <label>
            <input
              type="checkbox"
              checked={mayReplace}
              onChange={(event) => setMayReplace(event.currentTarget.checked)}
            />
            Replace a view of this name
          </label>
          {creating.isPending && <Spinner label="Building the view" />}
        </div>
        {creating.error && (
          <Notice kind="error" title="The view could not be created.">
            {creating.error}
          </Notice>
        )}
        {created !== undefined && <Notice kind="success">The view {created} was created.</Notice>}
      </form>
    </section>
  );
}
