import { type Diagnostic, setDiagnostics } from '@codemirror/lint';
import { EditorView } from '@codemirror/view';
import type { JSX, RefObject } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { type EditorHooks, extensions, REPLACEMENT } from './extensions';

interface CodeFieldProps extends EditorHooks {
  text: string;
  diagnostics: Diagnostic[];
  /** Receives the editor, for a caller that has to focus it. */
  view: RefObject<EditorView | null>;
}

/** CodeMirror, in a shadow root: only there does it add its styles in a way that the CSP allows. */
export function CodeField(props: CodeFieldProps): JSX.Element {
  const { text, diagnostics, view } = props;
  const host = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  latest.current = props;

  useLayoutEffect(() => {
    const root = host.current?.attachShadow({ mode: 'open' });
    const editor = new EditorView({
      root,
      parent: root,
      doc: latest.current.text,
      extensions: extensions(() => latest.current),
    });
    view.current = editor;
    return () => editor.destroy();
  }, [view]);

  useLayoutEffect(() => {
    const editor = view.current;
    if (!editor) return;
    const insert = editor.state.toText(text);
    if (!insert.eq(editor.state.doc)) {
      const changes = { from: 0, to: editor.state.doc.length, insert };
      editor.dispatch({ changes, selection: { anchor: insert.length }, userEvent: REPLACEMENT });
    }
    // The editor drops carriage returns, so its text can be shorter than the one that was checked.
    const within = diagnostics.filter(({ to }) => to <= insert.length);
    editor.dispatch(setDiagnostics(editor.state, within));
  }, [view, text, diagnostics]);

  return <div class="query-editor-code" ref={host} />;
}
