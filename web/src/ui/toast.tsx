import { CircleAlert, CircleCheck, X } from 'lucide-react';
import { useSending } from './changes';
import { UnknownOutcome } from './errors';
import { createStore } from './store';

const store = createStore<{ id: number; text: string; failed?: true }[]>([]);
let lastId = 0;

const remove = (id: number) => store.set(store.get().filter((t) => t.id !== id));

function add(entry: { text: string; failed?: true }) {
  const others = store.get().filter((t) => t.text !== entry.text);
  store.set([...others.filter((t, i) => t.failed || i >= others.length - 2), { ...entry, id: ++lastId }]);
  return lastId;
}

/** Reports a success for a few seconds. */
export function toast(text: string) {
  setTimeout(remove, 5000, add({ text }));
}

/** Reports the failure of a change whose dialog or page is gone, until the user dismisses it. */
export function toastFailure(error: Error) {
  add({ text: error instanceof UnknownOutcome ? `The change may have been made. ${error.message}` : error.message, failed: true });
}

/** Shows that a change is under way. */
export function Sending() {
  const state = useSending();
  if (!state) return null;
  return (
    <div className="sending" role="status" aria-label="Sending">
      <span className="spinner" />
      {state === 'asking' ? 'No response. The change may have been made; asking the console’s server…' : 'Sending…'}
    </div>
  );
}

export function Toasts() {
  return (
    <div className="toasts" aria-live="polite">
      <Sending />
      {store.useValue().map(({ id, text, failed }) => (
        <div key={id} className={failed ? 'toast failed' : 'toast'} role={failed && 'alert'}>
          {failed ? <CircleAlert size={16} aria-hidden /> : <CircleCheck size={16} aria-hidden />}
          {text}
          {failed && (
            <button type="button" className="button ghost icon-only" aria-label="Dismiss" onClick={() => remove(id)}>
              <X size={15} aria-hidden />
            </button>
          )}
        </div>
      ))}
    </div>
  );
}
