import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { Button } from '../ui/Button';
import { Notice } from '../ui/Notice';

interface ConfirmationProps {
  title: string;
  /** The caption of the button that goes ahead. */
  verb: string;
  onConfirm: () => void;
  onCancel: () => void;
  children: ComponentChildren;
}

/** The harmless choice gets the focus, which also scrolls to the question. */
export function Confirmation({
  title,
  verb,
  onConfirm,
  onCancel,
  children,
}: ConfirmationProps): JSX.Element {
  const host = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const [opener, section] = [document.activeElement, host.current];
    section?.querySelector('button')?.focus();
    return () => {
      if (opener instanceof HTMLElement && section?.contains(document.activeElement))
        opener.focus();
    };
  }, []);
  const actions = (
    <>
      <Button isSmall onClick={onCancel}>
        Cancel
      </Button>
      <Button isSmall variant="primary" onClick={onConfirm}>
        {verb}
      </Button>
    </>
  );
  return (
    <section ref={host} aria-label="Confirmation">
      <Notice kind="warning" title={title} actions={actions}>
        {children}
      </Notice>
    </section>
  );
}
