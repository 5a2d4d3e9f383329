import { Check, Copy } from 'lucide-react';
import { type ReactNode, useMemo, useState } from 'react';
import { Button } from './button';

const MAX_HIGHLIGHTED = 100_000;
const MAX_INDENT = 32;

/** Indents and colours JSON by its tokens. Parsing it would round large integers and drop repeated keys. */
function highlight(json: string): ReactNode[] {
  const tokens = json.match(/"(?:[^"\\]|\\.)*"?|[{}[\],:]|[^\s{}[\],:"]+/g) ?? [];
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
      <span key={i} className={tokens[i + 1] === ':' ? 'json-key' : token.startsWith('"') ? 'json-string' : 'json-literal'}>
        {token}
      </span>
    );
  });
}

export function Code({ label, json, children }: { label: string; json?: boolean; children: string }) {
  const [copied, setCopied] = useState<string>();
  const content = useMemo(() => (json && children.length <= MAX_HIGHLIGHTED ? highlight(children) : children), [json, children]);
  return (
    <div className="code">
      <pre tabIndex={0} role="group" aria-label={label}>
        {content}
      </pre>
      {isSecureContext && (
        <Button
          kind="ghost"
          icon={copied === children ? Check : Copy}
          label="Copy"
          onClick={() =>
            void navigator.clipboard.writeText(children).then(
              () => setCopied(children),
              () => setCopied(undefined),
            )
          }
        />
      )}
    </div>
  );
}
