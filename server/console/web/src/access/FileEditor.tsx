import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { Prec } from '@codemirror/state';
import { EditorView, keymap, lineNumbers } from '@codemirror/view';
import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { typingOverSelection } from '../editor/extensions';
import { theme } from '../editor/theme';
import { type EditorContent, useEditor } from '../editor/useEditor';

const fileTheme = EditorView.theme({
  '&': { maxHeight: '50vh' },
  '.cm-gutters': {
    border: 'none',
    backgroundColor: 'var(--color-surface-sunken)',
    color: 'var(--color-text-muted)',
  },
  '.cm-lineNumbers .cm-gutterElement': { minWidth: '40px', padding: '0 var(--space-2)' },
});

/** The editor of an access file. It numbers the lines, because the server's errors name them. */
export function FileEditor(props: EditorContent & { onPreview: () => void }): JSX.Element {
  const latest = useRef(props);
  latest.current = props;
  const run = (): boolean => {
    latest.current.onPreview();
    return true;
  };
  const host = useEditor(props, () => [
    keymap.of([
      { key: 'Mod-Enter', run },
      { key: 'Ctrl-Enter', run },
      ...defaultKeymap,
      ...historyKeymap,
    ]),
    history(),
    lineNumbers(),
    typingOverSelection,
    Prec.high(fileTheme),
    theme,
    EditorView.lineWrapping,
    EditorView.contentAttributes.of({ 'aria-label': 'Access file', tabindex: '0' }),
  ]);
  return <div class="access-editor" ref={host} />;
}
