import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { ApiError, Button, Dialog, Notice, useSession } from '../ui';
import { describe, useDefinitions } from './definitions';
import { hasSchema, type Input, inputOf, isUnchanged, resolveKey, toRequest } from './draft';
import { InputFields } from './InputFields';
import type { Datum, Message } from './record';
import type { Position } from './selection';

const SUBJECT_NOT_FOUND = 40401;

export interface LetterEdit extends Position {
  key: Input;
  value: Input;
  /** The origin's Protobuf definitions, if the edit needs them. */
  files?: unknown;
}

/** Returns the edit as the server takes it. What was not changed is left out, and keeps its bytes. */
export const requestOf = ({ key, value, ...rest }: LetterEdit) => ({
  ...rest,
  key: isUnchanged(key) ? undefined : toRequest(resolveKey(key)),
  value: isUnchanged(value) ? undefined : toRequest(value),
});

function useHasSubject(subject: string) {
  return useQuery({
    queryKey: ['origin-subject', subject],
    enabled: useSession().registry,
    async queryFn({ signal }) {
      try {
        await describe({ format: 'registry', subject }, signal);
        return true;
      } catch (error) {
        if (error instanceof ApiError && error.code === SUBJECT_NOT_FOUND) return false;
        throw error;
      }
    },
  });
}

/** Proposes the origin's subject for text that has no schema of its own. */
function propose(original: Datum, subject: string, exists: boolean | undefined): Input {
  const input = { ...inputOf(original), subject };
  return exists && !hasSchema(original) && ['text', 'json'].includes(input.format) ? { ...input, format: 'registry' } : input;
}

interface Props {
  origin: string;
  message: Message;
  initial?: LetterEdit;
  onKeep: (edit: LetterEdit) => void;
  onClose: () => void;
}

/** Edits a letter for its origin. It sends nothing. */
export function LetterEditor({ origin, message, initial, onKeep, onClose }: Props) {
  const [typedKey, setKey] = useState(initial?.key);
  const [typedValue, setValue] = useState(initial?.value);
  const { stored } = useDefinitions(origin);
  const keySubject = useHasSubject(`${origin}-key`);
  const valueSubject = useHasSubject(`${origin}-value`);
  const checking = keySubject.isLoading || valueSubject.isLoading;
  const unchecked = keySubject.error ?? valueSubject.error;
  const key = typedKey ?? propose(message.key, `${origin}-key`, keySubject.data);
  const value = typedValue ?? propose(message.value, `${origin}-value`, valueSubject.data);
  const { partition, offset } = message;
  // The list has only the beginning of a large key or value.
  const cut = [message.key, message.value].some((part) => part.truncated && part.raw === undefined);
  function keep() {
    onKeep({ partition, offset, key, value, files: [key.format, value.format].includes('protobuf') ? stored?.files : undefined });
    onClose();
  }
  const footer = (
    <>
      <Button onClick={onClose}>Back</Button>
      <Button kind="primary" disabled={checking || cut} onClick={keep}>
        Keep the edit
      </Button>
    </>
  );
  return (
    <Dialog wide title={`Edit the letter for ${origin}`} onClose={onClose} footer={footer}>
      {unchecked && (
        <Notice tone="warn" title="The console cannot tell whether the origin has schemas">
          {unchecked.message}
        </Notice>
      )}
      {cut && (
        <Notice tone="warn" title="The letter is too large to edit here">
          Use barnabas dead-letters return --edits.
        </Notice>
      )}
      {!checking && !cut && (
        <>
          <InputFields topic={origin} label="Key" input={key} onChange={setKey} />
          <InputFields topic={origin} label="Value" input={value} onChange={setValue} />
        </>
      )}
    </Dialog>
  );
}
