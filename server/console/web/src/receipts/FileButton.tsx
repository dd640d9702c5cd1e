import type { ComponentChildren, JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { Button } from '../ui/Button';

interface FileButtonProps {
  isMultiple?: boolean;
  isSmall?: boolean;
  onFiles: (files: [File, ...File[]]) => void;
  children: ComponentChildren;
}

/** A button that opens the browser's file dialog. */
export function FileButton({
  isMultiple,
  isSmall,
  onFiles,
  children,
}: FileButtonProps): JSX.Element {
  const input = useRef<HTMLInputElement>(null);

  function onChange(element: HTMLInputElement): void {
    const [first, ...others] = element.files ?? [];
    // Otherwise, choosing the same file again would not count as a change.
    element.value = '';
    if (first) onFiles([first, ...others]);
  }

  return (
    <>
      <Button icon="upload" isSmall={isSmall} onClick={() => input.current?.click()}>
        {children}
      </Button>
      <input
        ref={input}
        type="file"
        multiple={isMultiple}
        hidden
        onChange={(event) => onChange(event.currentTarget)}
      />
    </>
  );
}
