import { Check, Copy } from 'lucide-react';
import { Fragment, memo, type ReactNode, useMemo, useState } from 'react';
import { Button } from './button';
import { visible } from './visible';

const MAX_HIGHLIGHTED = 100_000;
const MAX_INDENT = 32;

const TOKEN = /"(?:[^"\\]|\\.)*"?|[{}[\],:]|[^\s{}[\],:"]+/g;

/** Splits JSON into strings, punctuation and literals. The text may end early. */
export const jsonTokens = (json: string): string[] => json.match(TOKEN) ?? [];

const classOf = (token: string, next?: string) => (next === ':' ? 'json-key' : token.startsWith('"') ? 'json-string' : 'json-literal');

/** Indents and colours JSON by its tokens. Parsing it would round large integers and drop repeated keys. */
function highlight(json: string): ReactNode[] {
  const tokens = jsonTokens(json);
  let depth = 0;
  const newline = () => `\n${'  '.repeat(Math.max(0, Math.min(depth, MAX_INDENT)))}`;
  const opens = (token?: string) => token === '{' || token === '[';
  const closes = (token?: string) => token === '}' || token === ']';
  return tokens.map((token, i) => {
    if (opens(token)) {
      depth++;
      return closes(tokens[i + 1]) ? token : token + newline();
    }
    if (closes(token)) {
      depth--;
      return opens(tokens[i - 1]) ? token : newline() + token;
    }
    if (token === ',') return `,${newline()}`;
    if (token === ':') return ': ';
    return (
      <span key={i} className={classOf(token, tokens[i + 1])}>
        {visible(token)}
      </span>
    );
  });
}

/** Colours JSON without indenting it. Spaces between tokens stay, and a line may end after a comma or a colon. */
export const InlineJson = memo(function InlineJson({ children: json }: { children: string }) {
  const tokens = jsonTokens(json);
  const spaces = json.split(TOKEN);
  return (
    <code>
      {tokens.map((token, i) => (
        <Fragment key={i}>
          {spaces[i]}
          {'{}[],:'.includes(token) ? token : <span className={classOf(token, tokens[i + 1])}>{visible(token)}</span>}
          {(token === ',' || token === ':') && <wbr />}
        </Fragment>
      ))}
    </code>
  );
});

interface CodeProps {
  label: string;
  json?: boolean;
  children: string;
  /** What Copy takes, if that is not the text shown. With null there is no Copy. */
  whole?: string | null;
}

export function Code({ label, json, children, whole = children }: CodeProps) {
  const [copied, setCopied] = useState<string>();
  const content = useMemo(() => (json && children.length <= MAX_HIGHLIGHTED ? highlight(children) : visible(children)), [json, children]);
  return (
    <div className="code">
      <pre tabIndex={0} role="group" aria-label={label}>
        {content}
      </pre>
      {isSecureContext && whole !== null && (
        <Button
          kind="ghost"
          icon={copied === whole ? Check : Copy}
          label="Copy"
          onClick={() =>
            void navigator.clipboard.writeText(whole).then(
              () => setCopied(whole),
              () => setCopied(undefined),
            )
          }
        />
      )}
    </div>
  );
}
