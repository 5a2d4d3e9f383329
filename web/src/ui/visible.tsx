import type { ReactNode } from 'react';

/** Runs of the characters that consume escapes too, apart from tabs and line ends. */
const UNPRINTABLE = /((?:(?![\t\n\r])[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}])+)/u;
/** A text with more runs gets their escapes without an element for each. */
const MAX_MARKED = 2000;

const escaped = (run: string) => Array.from(run, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`).join('');

/**
 * Shows control characters as marked escapes, such as \u001b. A browser would draw them as nothing or as a
 * box, and would obey one that reverses the direction of the text.
 */
export function visible(text: string): ReactNode {
  const parts = text.split(UNPRINTABLE).map((part, i) => (i % 2 === 1 ? escaped(part) : part));
  if (parts.length === 1 || parts.length > 2 * MAX_MARKED) return parts.join('');
  return parts.map((part, i) =>
    i % 2 === 1 ? (
      <span key={i} className="control" title="Control character">
        {part}
      </span>
    ) : (
      part
    ),
  );
}
