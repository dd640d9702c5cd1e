import { type Diagnostic, setDiagnostics } from '@codemirror/lint';
import type { Extension } from '@codemirror/state';
import { EditorView } from '@codemirror/view';
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

export interface EditorContent {
  text: string;
  diagnostics: Diagnostic[];
  /** Receives the editor, for a caller that has to focus it. */
  view: RefObject<EditorView | null>;
  onText: (text: string) => void;
}

/** Marks a change that comes from the page, which need not be told of it. */
const REPLACEMENT = 'replacement';

/**
 * Puts CodeMirror into the element that gets the returned ref, in a shadow root: only there does it
 * add its styles in a way that the CSP allows. `extensions` is called once.
 */
export function useEditor(
  content: EditorContent,
  extensions: () => Extension,
): RefObject<HTMLDivElement | null> {
  const { text, diagnostics, view } = content;
  const host = useRef<HTMLDivElement>(null);
  const latest = useRef(content);
  latest.current = content;

  useLayoutEffect(() => {
    const root = host.current?.attachShadow({ mode: 'open' });
    const reporting = EditorView.updateListener.of(({ docChanged, transactions, state }) => {
      const isOwn = transactions.some((transaction) => !transaction.isUserEvent(REPLACEMENT));
      if (docChanged && isOwn) latest.current.onText(state.doc.toString());
    });
    const editor = new EditorView({
      root,
      parent: root,
      doc: latest.current.text,
      extensions: [extensions(), reporting],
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

  return host;
}
