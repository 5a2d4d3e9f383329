import { type SyntheticEvent, useState } from 'react';

type Control = HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement;

const valueOf = (control: Control) =>
  'checked' in control && ['checkbox', 'radio'].includes(control.type) ? control.checked : control.value;

/** Follows the controls that match a selector, below the element that gets the listeners. */
export function useDraft(selector: string) {
  const [first] = useState(() => new WeakMap<EventTarget, string | boolean>());
  const [edited] = useState(() => new Set<Control>());
  const listeners = {
    onFocus({ target }: SyntheticEvent) {
      if (!edited.has(target as Control)) first.set(target, valueOf(target as Control));
    },
    onChange({ target, currentTarget }: SyntheticEvent) {
      // React also delivers the events of a dialog that this one has opened.
      const control = target as Control;
      if (currentTarget.contains(control) && control.matches(selector)) edited.add(control);
    },
  };
  return { listeners, isChanged: () => [...edited].some((control) => valueOf(control) !== first.get(control)) };
}
