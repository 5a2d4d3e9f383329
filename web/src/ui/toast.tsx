import { CircleCheck } from 'lucide-react';
import { createStore } from './store';

const store = createStore<{ id: number; text: string }[]>([]);
let lastId = 0;

/** Reports a success for a few seconds. */
export function toast(text: string) {
  const id = ++lastId;
  store.set([
    ...store
      .get()
      .filter((t) => t.text !== text)
      .slice(-2),
    { id, text },
  ]);
  setTimeout(() => store.set(store.get().filter((t) => t.id !== id)), 5000);
}

export function Toasts() {
  return (
    <div className="toasts" aria-live="polite">
      {store.useValue().map((t) => (
        <div key={t.id} className="toast">
          <CircleCheck size={16} aria-hidden />
          {t.text}
        </div>
      ))}
    </div>
  );
}
