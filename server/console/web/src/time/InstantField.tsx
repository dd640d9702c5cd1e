import type { JSX } from 'preact';
import { useId, useState } from 'preact/hooks';
import { formatInstant, type Instant, parseInstant, toIso } from './instant';
import './InstantField.css';

interface InstantFieldProps {
  label: string;
  value: Instant | undefined;
  /** What the field shows without a value. */
  placeholder: string;
  /** An emptied field gives undefined. */
  onChange: (value: Instant | undefined) => void;
}

/** Shows an instant for reading, and in ISO 8601 while it is edited. */
export function InstantField({
  label,
  value,
  placeholder,
  onChange,
}: InstantFieldProps): JSX.Element {
  const [typed, setTyped] = useState<string>();
  const [hasFocus, setHasFocus] = useState(false);
  const [isWrong, setIsWrong] = useState(false);
  const hintId = useId();
  const editable = (instant: Instant): string =>
    toIso(instant)
      .replace(/(T00:00:00)?Z/, '')
      .replace('T', ' ');
  const text = typed ?? (value === undefined ? '' : (hasFocus ? editable : formatInstant)(value));

  function discard(): void {
    setTyped(undefined);
    setIsWrong(false);
  }

  function commit(): void {
    if (typed === undefined) return;
    const instant = parseInstant(typed);
    if (instant === undefined && !/^\s*(now)?\s*$/i.test(typed)) {
      setIsWrong(true);
      return;
    }
    discard();
    onChange(instant);
  }

  return (
    <span class="instant-field">
      <input
        aria-label={label}
        aria-invalid={isWrong}
        aria-describedby={isWrong ? hintId : undefined}
        title="Type a date in UTC, such as 2026-01-10 or 2026-01-10 15:30"
        style={{ '--length': hasFocus ? Math.max(text.length, 19) : (text || placeholder).length }}
        placeholder={hasFocus ? 'YYYY-MM-DD hh:mm' : placeholder}
        spellcheck={false}
        autocomplete="off"
        value={text}
        onInput={(event) => setTyped(event.currentTarget.value)}
        onFocus={(event) => {
          // The text is replaced at once, so that the selection covers the editable form.
          if (typed === undefined && value !== undefined)
            event.currentTarget.value = editable(value);
          event.currentTarget.select();
          setHasFocus(true);
        }}
        onBlur={() => {
          commit();
          discard();
          setHasFocus(false);
        }}
        onKeyDown={(event) => {
          if (event.key === 'Enter') commit();
          if (event.key === 'Escape') discard();
        }}
      />
      {isWrong && (
        <span class="instant-field-hint" id={hintId} role="alert">
          Type a date such as 2026-01-10 or 2026-01-10 15:30.
        </span>
      )}
    </span>
  );
}
