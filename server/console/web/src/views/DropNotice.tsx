import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { useAction } from '../app/useAction';
import { Button } from '../ui/Button';
import { Notice } from '../ui/Notice';
import { dropView } from './views';

interface DropNoticeProps {
  graph: string;
  name: string;
  onDropped: () => void;
  onCancel: () => void;
}

/** Asks before a view is dropped. The harmless choice gets the focus, which also scrolls to the question. */
export function DropNotice({ graph, name, onDropped, onCancel }: DropNoticeProps): JSX.Element {
  const dropping = useAction();
  const host = useRef<HTMLElement>(null);
  useLayoutEffect(() => host.current?.querySelector('button')?.focus(), []);

  const actions = (
    <>
      <Button isSmall disabled={dropping.isPending} onClick={onCancel}>
        Keep it
      </Button>
      <Button
        isSmall
        variant="primary"
        onClick={() => dropping.perform(() => dropView(graph, name).then(onDropped))}
      >
        Drop it
      </Button>
    </>
  );
  return (
    <section ref={host} class="views-drop" aria-label="Drop a view">
      <Notice kind="warning" title={`Drop the view ${name}?`} actions={actions}>
        The graph and the answers to queries stay the same, but the queries may take longer.
      </Notice>
      {dropping.error && (
        <Notice kind="error" title="The view was not dropped.">
          {dropping.error}
        </Notice>
      )}
    </section>
  );
}
