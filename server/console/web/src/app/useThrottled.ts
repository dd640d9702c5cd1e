import { useLayoutEffect, useRef, useState } from 'preact/hooks';

/** Follows a value at once, but changes at most once in an interval. The last value always arrives. */
export function useThrottled<T>(value: T, milliseconds: number): T {
  const [throttled, setThrottled] = useState(value);
  const changedAt = useRef(Number.NEGATIVE_INFINITY);
  useLayoutEffect(() => {
    if (value === throttled) return;
    const follow = (): void => {
      changedAt.current = performance.now();
      setThrottled(value);
    };
    const wait = changedAt.current + milliseconds - performance.now();
    if (wait <= 0) return follow();
    const timer = setTimeout(follow, wait);
    return () => clearTimeout(timer);
  }, [value, throttled, milliseconds]);
  return throttled;
}
