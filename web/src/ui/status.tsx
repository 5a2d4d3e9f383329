import { CircleAlert, CircleCheck, Inbox, Info, TriangleAlert } from 'lucide-react';
import { createContext, type ReactNode, useContext } from 'react';
import { Button } from './button';
import { ApiError, UnknownOutcome } from './errors';

export type Tone = 'ok' | 'warn' | 'bad' | 'info' | 'neutral';

/** Is true around data whose refresh has failed. */
export const StaleContext = createContext(false);

/** Returns the tone in which to draw something. Old data is never drawn as good. */
export function useTone(tone: Tone) {
  return useContext(StaleContext) && tone === 'ok' ? 'neutral' : tone;
}

export function Badge({ tone = 'neutral', title, children }: { tone?: Tone; title?: string; children: ReactNode }) {
  return (
    <span className={`badge ${useTone(tone)}`} title={title}>
      {children}
    </span>
  );
}

const icons = { ok: CircleCheck, warn: TriangleAlert, bad: CircleAlert, info: Info, neutral: Info };

export function Notice({
  tone: wanted = 'info',
  title,
  action,
  children,
}: {
  tone?: Tone;
  title?: ReactNode;
  action?: ReactNode;
  children?: ReactNode;
}) {
  const tone = useTone(wanted);
  const Icon = icons[tone];
  return (
    <div className={`notice ${tone}`} role={tone === 'bad' ? 'alert' : undefined}>
      <Icon size={17} aria-hidden />
      <div className="notice-text">
        {title && <strong>{title}</strong>}
        {children && <div>{children}</div>}
      </div>
      {action}
    </div>
  );
}

function advice(error: Error) {
  if (!(error instanceof ApiError)) return undefined;
  if (error.status === 0) return 'Check that barnabas console or barnabas dev is still running.';
  if (error.status === 403 && !error.message.includes('read-only'))
    return 'Ask an administrator for the permission, or sign in as another user.';
  if (error.status === 404 && error.message.startsWith('There is no ')) return 'Check the name, or go back to the list.';
  if (error.status === 502 || error.status === 503) return 'Check that the servers are running and that the console can reach them.';
  return undefined;
}

/** Shows an error, if there is one, with what to do about it. */
export function ErrorNotice({ error, retry }: { error: Error | null | undefined; retry?: () => void }) {
  if (!error) return null;
  if (error instanceof UnknownOutcome) {
    return (
      <Notice tone="bad" title="The change may have been made" action={<Button onClick={error.dismiss}>Allow sending again</Button>}>
        {error.message.replace(/\.?$/, '.')} Check its effect before you send it again.
      </Notice>
    );
  }
  return (
    <Notice tone="bad" title={error.message} action={retry && <Button onClick={retry}>Try again</Button>}>
      {advice(error)}
    </Notice>
  );
}

export function Spinner() {
  return (
    <div className="loading" role="status" aria-label="Loading">
      <span className="spinner" />
    </div>
  );
}

export function Empty({ title, action, children }: { title: string; action?: ReactNode; children?: ReactNode }) {
  return (
    <div className="empty">
      <span className="empty-icon">
        <Inbox size={22} aria-hidden />
      </span>
      <strong>{title}</strong>
      {children && <div className="muted">{children}</div>}
      {action}
    </div>
  );
}

export function Progress({ label, value, max }: { label: string; value: number; max: number }) {
  return <progress aria-label={label} value={value} max={Math.max(max, 1)} />;
}
