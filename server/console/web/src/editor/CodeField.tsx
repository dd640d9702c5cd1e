import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { type EditorHooks, extensions } from './extensions';
import { type EditorContent, useEditor } from './useEditor';

/** The editor of Cypher. */
export function CodeField(props: EditorContent & EditorHooks): JSX.Element {
  const latest = useRef(props);
  latest.current = props;
  const host = useEditor(props, () => extensions(() => latest.current));
  return <div class="query-editor-code" ref={host} />;
}
