import { X } from 'lucide-react';
import { type ReactNode, useId, useLayoutEffect, useRef, useState } from 'react';
import { createPortal } from 'react-dom';
import { CLUSTER } from './address';
import { ApiError, useAction } from './api';
import { Button } from './button';
import { TextField } from './fields';
import { Badge, ErrorNotice } from './status';

interface DialogProps {
  title: string;
  onClose: () => void;
  wide?: boolean;
  children: ReactNode;
}

/** The browser's modal dialog, which traps the focus, closes on Escape and returns the focus. */
function Modal({ title, onClose, wide, children }: DialogProps) {
  const ref = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const dialog = ref.current!;
    dialog.showModal();
    dialog.querySelector<HTMLElement>('.dialog-body :is(input, select, textarea):enabled')?.focus();
    return () => dialog.close();
  }, []);
  return createPortal(
    <dialog
      ref={ref}
      aria-labelledby={id}
      className={wide ? 'wide' : undefined}
      onClose={(event) => {
        event.stopPropagation();
        onClose();
      }}
    >
      <header>
        <h2 id={id}>{title}</h2>
        {CLUSTER && <Badge tone="info">Cluster {CLUSTER}</Badge>}
        <Button kind="ghost" icon={X} label="Close" onClick={onClose} />
      </header>
      {children}
    </dialog>,
    document.body,
  );
}

/** A dialog is open while it is mounted. */
export function Dialog({ children, footer, ...modal }: DialogProps & { footer?: ReactNode }) {
  return (
    <Modal {...modal}>
      <div className="dialog-body">{children}</div>
      {footer && <footer>{footer}</footer>}
    </Modal>
  );
}

interface FormDialogProps extends DialogProps {
  submit: string;
  onSubmit: () => Promise<unknown>;
  /** The toast after a success. */
  done?: string;
  danger?: boolean;
  disabled?: boolean;
  /** Loads the current state and its basis into the form. The dialog offers that after a conflict. */
  onConflict?: () => unknown;
}

/** A form that makes a change. It shows a failure, and closes after a success. */
export function FormDialog({ submit, onSubmit, done, danger, disabled, onConflict, children, ...modal }: FormDialogProps) {
  const action = useAction(onSubmit, { done, onSuccess: modal.onClose });
  return (
    <Modal {...modal}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          event.stopPropagation();
          action.mutate();
        }}
      >
        <div className="dialog-body">{children}</div>
        <ErrorNotice error={action.error} />
        {onConflict && action.error instanceof ApiError && action.error.status === 412 && (
          <Button onClick={() => void Promise.resolve(onConflict()).then(action.reset)}>Load the current state</Button>
        )}
        <footer>
          <Button onClick={modal.onClose}>Cancel</Button>
          <Button type="submit" kind={danger ? 'danger' : 'primary'} writes disabled={disabled || action.isPending}>
            {submit}
          </Button>
        </footer>
      </form>
    </Modal>
  );
}

interface ConfirmProps extends DialogProps {
  confirm: string;
  onConfirm: () => Promise<unknown>;
  /** A name that the user must type first. */
  typed?: string;
  disabled?: boolean;
  done?: string;
  onConflict?: () => unknown;
}

export function Confirm({ confirm, onConfirm, typed, disabled, children, ...dialog }: ConfirmProps) {
  const [text, setText] = useState('');
  return (
    <FormDialog {...dialog} danger submit={confirm} onSubmit={onConfirm} disabled={disabled || (typed !== undefined && text !== typed)}>
      <div>{children}</div>
      {typed !== undefined && <TextField label={`Type ${typed} to confirm`} value={text} onChange={setText} mono />}
    </FormDialog>
  );
}
