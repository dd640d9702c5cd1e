import { bytesToHex } from '@noble/hashes/utils.js';
import type { JSX } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { readStored, writeStored } from '../api/storage';
import { Button } from '../ui/Button';
import { Icon } from '../ui/Icon';
import { Notice } from '../ui/Notice';
import { type PublicKey, parseKeys } from './check/keys';
import { FileButton } from './FileButton';
import { readKeyFile } from './files';
import { useTask } from './useTask';
import './KeySection.css';

const STORAGE_KEY = 'retrograph.receiptKeys';

export interface TrustedKeys {
  keys: PublicKey[];
  /** Takes the text of signing.pub, or forgets the keys. */
  setText(text: string | undefined): void;
}

/** The keys that the user has given. This browser remembers them; they never come from the server. */
export function useTrustedKeys(): TrustedKeys {
  const [text, setText] = useState(() => readStored(STORAGE_KEY));
  const keys = useMemo(() => {
    try {
      return parseKeys(text ?? '');
    } catch {
      return [];
    }
  }, [text]);
  return {
    keys,
    setText(next) {
      writeStored(STORAGE_KEY, next);
      setText(next);
    },
  };
}

export function KeySection({ keys, setText }: TrustedKeys): JSX.Element {
  const section = useRef<HTMLElement>(null);
  const hasActed = useRef(false);

  // The form and the list replace each other, which would leave the keyboard without a focus.
  useLayoutEffect(() => {
    if (hasActed.current)
      section.current?.querySelector<HTMLElement>(keys.length > 0 ? 'button' : 'textarea')?.focus();
  }, [keys]);

  function change(text: string | undefined): void {
    hasActed.current = true;
    setText(text);
  }

  return (
    <section ref={section} class="receipt-section" aria-label="Trusted keys">
      {keys.length === 0 ? (
        <KeyForm onText={change} />
      ) : (
        <div class="receipt-keys">
          <Icon name="key" />
          <span>
            {keys.length === 1 ? 'Your key ' : 'Your keys '}
            <code>{keys.map((key) => bytesToHex(key.id)).join(', ')}</code>
          </span>
          <Button variant="quiet" isSmall onClick={() => change(undefined)}>
            Forget
          </Button>
        </div>
      )}
    </section>
  );
}

function KeyForm({ onText }: { onText: (text: string) => void }): JSX.Element {
  const [draft, setDraft] = useState('');
  const task = useTask();

  function accept(read: () => Promise<string>): void {
    task.run(async () => {
      const text = await read();
      parseKeys(text);
      return text;
    }, onText);
  }

  return (
    <>
      <h3 class="eyebrow">Public key</h3>
      <p class="muted">
        Paste or load the server’s <code>signing.pub</code>. Get it from somebody you trust; the
        console never asks the server for it.
      </p>
      <textarea
        class="receipt-key-text"
        aria-label="Public key"
        rows={2}
        spellcheck={false}
        placeholder="retrograph+1a2b3c4d+…"
        value={draft}
        onInput={(event) => setDraft(event.currentTarget.value)}
      />
      {task.error && <Notice kind="error">{task.error}</Notice>}
      <div class="receipt-actions">
        <Button isSmall icon="key" onClick={() => accept(async () => draft)}>
          Use this key
        </Button>
        <FileButton isSmall onFiles={([file]) => accept(() => readKeyFile(file))}>
          Load key file
        </FileButton>
      </div>
    </>
  );
}
